/** Reads leases, and the locks and elections that they take part in. */
import { compareIds, hexId, type LeaseId } from "@quorate/base";
import { type Client, decodeKeyValue, SortOrder, SortTarget } from "@quorate/client";
import { rangeOf } from "./keys.ts";
import { type LeasePage, type LeaseRow, leasesPerPage, type LockRow } from "./messages.ts";
import { toBase64 } from "./rows.ts";

const keysMax = 10;
const queueMax = 10;
const locksMax = 50;
const valueBytesMax = 200;

/** @returns undefined if the lease has ended. */
export async function readLease(
  client: Client,
  id: LeaseId,
): Promise<{ row: LeaseRow; lockNames: string[] } | undefined> {
  const { ttl, grantedTtl, keys } = await client.leaseTimeToLive(id, true);
  if (ttl < 0) return undefined;
  // A lock or an election has the key NAME/LEASE for each of its candidates.
  const suffix = Buffer.from(`/${id.toString(16)}`);
  const names = keys
    .filter((key) => suffix.equals(key.subarray(-suffix.length)))
    .map((key) => toBase64(key.subarray(0, -suffix.length)));
  const row = {
    id: hexId(id),
    secondsLeft: ttl,
    ttlSeconds: grantedTtl,
    keyCount: keys.length,
    keys: keys.slice(0, keysMax).map(toBase64),
  };
  return { row, lockNames: names.slice(0, locksMax) };
}

export async function readLock(client: Client, name: string): Promise<LockRow> {
  const range = rangeOf(Buffer.concat([Buffer.from(name, "base64"), Buffer.from("/")]));
  const { kvs, count } = await client.range({
    ...range,
    limit: queueMax,
    sortTarget: SortTarget.CREATE,
    sortOrder: SortOrder.ASCEND,
  });
  const queue = kvs
    .map((row) => decodeKeyValue(row))
    .map(({ lease, value }) => ({ lease: hexId(lease), value: toBase64(value.subarray(0, valueBytesMax)) }));
  return { name, queue, count };
}

export async function leasePage(client: Client, offset: number): Promise<LeasePage> {
  const ids = (await client.leases()).leases.map(({ id }) => id).sort(compareIds);
  const found = await Promise.all(ids.slice(offset, offset + leasesPerPage).map((id) => readLease(client, id)));
  const names = [...new Set(found.flatMap((lease) => lease?.lockNames ?? []))].slice(0, locksMax);
  const locks = await Promise.all(names.map((name) => readLock(client, name)));
  return {
    total: ids.length,
    leases: found.flatMap((lease) => lease?.row ?? []),
    locks: locks.filter(({ count }) => count > 0),
  };
}
