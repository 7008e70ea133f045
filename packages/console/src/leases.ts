/** Reads leases, and the locks and elections that they take part in. */
import { KvError } from "@quorate/api";
import { compareBytes, compareIds, hexId, type LeaseId } from "@quorate/base";
import { type Client, decodeKeyValue, SortOrder, SortTarget } from "@quorate/client";
import { holderCount, isQueueKey } from "@quorate/client/queue-rules";
import { rangeOfPrefix } from "@quorate/keys";
import type { LockSearch } from "./lock-search.ts";
import { type LeasePage, type LeaseRow, type LockRow, rowsPerPage } from "./messages.ts";
import { encodeBase64Field } from "./rows.ts";

const keysMax = 10;
const queueMax = 10;
const valueBytesMax = 200;

/** @returns undefined if the lease has ended. */
export async function readLease(
  client: Client,
  id: LeaseId,
): Promise<{ row: LeaseRow; lockNames: string[] } | undefined> {
  const { ttl, grantedTtl, keys } = await client.leaseTimeToLive(id, true);
  if (ttl < 0) return undefined;
  const names = keys
    .filter((key) => isQueueKey({ key, lease: id }))
    .map((key) => encodeBase64Field(key.subarray(0, Buffer.from(key).lastIndexOf("/"))));
  const row = {
    id: hexId(id),
    secondsLeft: ttl,
    ttlSeconds: grantedTtl,
    keyCount: keys.length,
    keys: keys.toSorted(compareBytes).slice(0, keysMax).map(encodeBase64Field),
  };
  return { row, lockNames: [...new Set(names)] };
}

export async function readLock(client: Client, name: string): Promise<LockRow> {
  const range = rangeOfPrefix(Buffer.concat([Buffer.from(name, "base64"), Buffer.from("/")]));
  const { kvs, count } = await client.range({
    ...range,
    limit: queueMax,
    sortTarget: SortTarget.CREATE,
    sortOrder: SortOrder.ASCEND,
  });
  const candidates = kvs.map((row) => decodeKeyValue(row));
  const [holder] = candidates;
  const { ttl } = holder === undefined ? { ttl: -1 } : await client.leaseTimeToLive(holder.lease, false);
  const queue = candidates.map(({ lease, value }) => ({
    lease: hexId(lease),
    value: encodeBase64Field(value.subarray(0, valueBytesMax)),
  }));
  return { name, queue, holders: holderCount(candidates), count, secondsLeft: ttl < 0 ? undefined : ttl };
}

/** The keys of other users must not hide the locks that this user may see. */
function skipDenied(error: unknown): undefined {
  if (error instanceof KvError && error.code === "permissionDenied") return undefined;
  throw error;
}

export const lockNamesOf = async (client: Client, id: LeaseId): Promise<readonly string[]> =>
  (await readLease(client, id).catch(skipDenied))?.lockNames ?? [];

/** @param only a lease to show in place of the page of leases. */
export async function leasePage(
  client: Client,
  search: LockSearch,
  offsets: { readonly leases: number; readonly locks: number },
  only?: LeaseId,
): Promise<LeasePage> {
  const ids = (await client.leases()).leases.map(({ id }) => id).sort(compareIds);
  const { names, searched } = await search.step(ids);
  const pageOf = <Row>(rows: readonly Row[], offset: number): Row[] => rows.slice(offset, offset + rowsPerPage);
  const leases = await Promise.all(
    (only === undefined ? pageOf(ids, offsets.leases) : [only]).map((id) => readLease(client, id)),
  );
  const locks = await Promise.all(pageOf(names, offsets.locks).map((name) => readLock(client, name).catch(skipDenied)));
  return {
    total: ids.length,
    leases: leases.flatMap((lease) => lease?.row ?? []),
    searched,
    lockTotal: names.length,
    locks: locks.flatMap((lock) => (lock === undefined || lock.count === 0 ? [] : lock)),
  };
}
