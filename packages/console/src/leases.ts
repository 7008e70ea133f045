/** Reads leases, and the locks and elections that they take part in. */
import type { KeyValue, LeaseTimeToLiveResponse } from "@quorate/api";
import { compareBytes, compareIds, hexId, type LeaseId } from "@quorate/base";
import { type Client, decodeKeyValue, SortOrder, SortTarget } from "@quorate/client";
import { holderCount } from "@quorate/client/queue-rules";
import { rangeOfPrefix, readKeys } from "@quorate/keys";
import { LeaseKeys } from "./lease-keys.ts";
import { LeaseScan } from "./lease-scan.ts";
import { LockSearch, sortedLockNames } from "./lock-search.ts";
import { type LeasePage, type LeaseRow, type LockRow, rowsPerPage } from "./messages.ts";
import { isPermissionDenied, rightsFreshMs, toRights, type UserRanges, type UserRights } from "./rights.ts";

const queueMax = 10;
const valueBytesMax = 200;

const leaseRow = (id: LeaseId, { ttl, grantedTtl }: LeaseTimeToLiveResponse, keys: LeaseKeys): LeaseRow => ({
  id: hexId(id),
  secondsLeft: ttl,
  ttlSeconds: grantedTtl,
  keyCount: keys.count,
  keys: keys.first,
});

/** @returns undefined if the lease has ended. */
export async function readLease(
  client: Client,
  id: LeaseId,
): Promise<{ row: LeaseRow; lockNames: string[] } | undefined> {
  const response = await client.leaseTimeToLive(id, true);
  if (response.ttl < 0) return undefined;
  const keys = new LeaseKeys(id);
  for (const key of response.keys.toSorted(compareBytes)) keys.add(key);
  return { row: leaseRow(id, response, keys), lockNames: [...keys.lockNames] };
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
    value: value.subarray(0, valueBytesMax).toBase64(),
  }));
  return { name, queue, holders: holderCount(candidates), count, secondsLeft: ttl < 0 ? undefined : ttl };
}

/** A user may be allowed to read one key of a queue, but not the others. */
function skipDenied(error: unknown): undefined {
  if (isPermissionDenied(error)) return undefined;
  throw error;
}

/** All leases and locks that the user can see. */
interface Listing extends Pick<LeasePage, "searched" | "scan"> {
  readonly ids: readonly LeaseId[];
  readonly names: readonly string[];
  /** Returns undefined if the lease has ended. */
  readonly rowOf: (id: LeaseId) => Promise<LeaseRow | undefined>;
}

type Offsets = Readonly<Record<"leases" | "locks", number>>;

export class LeasePages {
  readonly #client: Client;
  readonly #rights: UserRights;
  readonly #search: LockSearch;
  readonly #scan: LeaseScan;
  /** Set after a denial. Until `endMs`, the pages come from the scan without another attempt. */
  #limit: (UserRanges & { readonly endMs: number }) | undefined;

  constructor(client: Client, rights: UserRights) {
    const nowMs = (): number => performance.now();
    this.#client = client;
    this.#rights = rights;
    this.#search = new LockSearch(async (id) => (await readLease(client, id))?.lockNames ?? [], nowMs);
    this.#scan = new LeaseScan(() => this.#readableKeys(), nowMs);
  }

  /** @param only a lease to show in place of the page of leases. */
  async read(offsets: Offsets, only?: LeaseId): Promise<LeasePage> {
    if (this.#limit === undefined || performance.now() >= this.#limit.endMs) {
      try {
        return await this.#pageOf(await this.#listAll(), offsets, only);
      } catch (error) {
        this.#limit = { ...(await this.#rights.after(error)), endMs: performance.now() + rightsFreshMs };
      }
    }
    return await this.#pageOf(await this.#listReadable(this.#limit), offsets, only);
  }

  async #listAll(): Promise<Listing> {
    const ids = (await this.#client.leases()).leases.map(({ id }) => id).sort(compareIds);
    return { ids, ...(await this.#search.step(ids)), rowOf: async (id) => (await readLease(this.#client, id))?.row };
  }

  /** It reads the values too, because etcd 3.7 leaves out the lease with `keysOnly`. */
  async *#readableKeys(): AsyncGenerator<KeyValue, void> {
    for (const range of this.#limit?.ranges ?? []) yield* readKeys(this.#client, range, 0);
  }

  async #listReadable(limit: UserRanges): Promise<Listing> {
    const { leases, isComplete } = await this.#scan.step();
    return {
      ids: [...leases.keys()].sort(compareIds),
      names: sortedLockNames([...leases.values()].flatMap(({ lockNames }) => [...lockNames])),
      searched: leases.size,
      scan: { rights: toRights(limit), isComplete },
      rowOf: async (id) => {
        const response = await this.#client.leaseTimeToLive(id, false);
        return response.ttl < 0 ? undefined : leaseRow(id, response, leases.get(id) ?? new LeaseKeys(id));
      },
    };
  }

  async #pageOf({ ids, names, rowOf, ...progress }: Listing, offsets: Offsets, only?: LeaseId): Promise<LeasePage> {
    const pageOf = <Row>(rows: readonly Row[], offset: number): Row[] => rows.slice(offset, offset + rowsPerPage);
    const leases = await Promise.all((only === undefined ? pageOf(ids, offsets.leases) : [only]).map(rowOf));
    const locks = await Promise.all(
      pageOf(names, offsets.locks).map((name) => readLock(this.#client, name).catch(skipDenied)),
    );
    return {
      ...progress,
      total: ids.length,
      leases: leases.flatMap((lease) => lease ?? []),
      lockTotal: names.length,
      locks: locks.flatMap((lock) => (lock === undefined || lock.count === 0 ? [] : lock)),
    };
  }
}
