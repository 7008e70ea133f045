/** Reads leases, and the locks and elections that they take part in. */
import type { KeyValue, LeaseTimeToLiveResponse } from "@quorate/api";
import { compareBytes, compareIds, hexId, type LeaseId } from "@quorate/base";
import { type Client, decodeKeyValue, SortOrder, SortTarget } from "@quorate/client";
import { holderCount } from "@quorate/client/queue-rules";
import { rangeOfPrefix, readKeys } from "@quorate/keys";
import { LeaseKeys } from "./lease-keys.ts";
import { LeaseScan } from "./lease-scan.ts";
import { LockSearch, sortedLockNames } from "./lock-search.ts";
import { type LeasePage, type LeaseRow, type LockRow, type PageNumbers } from "./messages.ts";
import { nearestPage } from "./paging.ts";
import { isPermissionDenied, rightsFreshMs, toRights, type UserRanges, type UserRights } from "./rights.ts";

const queueMax = 10;
const valueBytesMax = 200;

const leaseRow = (id: LeaseId, { ttl, grantedTtl }: LeaseTimeToLiveResponse, keys: LeaseKeys): LeaseRow => ({
  id: hexId(id),
  secondsLeft: ttl,
  ttlSeconds: grantedTtl,
  keyCount: keys.count,
  keys: keys.first,
  hasHiddenKeys: false,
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

/** What a denial has shown. Until `endMs`, no refused call is repeated. */
interface ReadLimit extends UserRanges {
  readonly endMs: number;
  readonly withHiddenKeys: Set<LeaseId>;
}

export class LeasePages {
  readonly #client: Client;
  readonly #rights: UserRights;
  readonly #search: LockSearch;
  readonly #scan: LeaseScan;
  /** While it lasts, the pages come from the scan. */
  #limit: ReadLimit | undefined;

  constructor(client: Client, rights: UserRights) {
    const nowMs = (): number => performance.now();
    this.#client = client;
    this.#rights = rights;
    this.#search = new LockSearch(async (id) => (await readLease(client, id))?.lockNames ?? [], nowMs);
    this.#scan = new LeaseScan(() => this.#readableKeys(), nowMs);
  }

  /** @param only a lease to show in place of the page of leases. */
  async read(pages: PageNumbers, only?: LeaseId): Promise<LeasePage> {
    if (this.#limit === undefined || performance.now() >= this.#limit.endMs) {
      try {
        return await this.#pageOf(await this.#listAll(), pages, only);
      } catch (error) {
        const ranges = await this.#rights.after(error);
        this.#limit = { ...ranges, endMs: performance.now() + rightsFreshMs, withHiddenKeys: new Set() };
      }
    }
    return await this.#pageOf(await this.#listReadable(this.#limit), pages, only);
  }

  async #listAll(): Promise<Listing> {
    const ids = (await this.#client.leases()).leases.map(({ id }) => id).sort(compareIds);
    return { ids, ...(await this.#search.step(ids)), rowOf: async (id) => (await readLease(this.#client, id))?.row };
  }

  /** It reads the values too, because etcd 3.7 leaves out the lease with `keysOnly`. */
  async *#readableKeys(): AsyncGenerator<KeyValue, void> {
    for (const range of this.#limit?.ranges ?? []) yield* readKeys(this.#client, range, 0);
  }

  async #listReadable(limit: ReadLimit): Promise<Listing> {
    const { leases, isComplete } = await this.#scan.step();
    return {
      ids: [...leases.keys()].sort(compareIds),
      names: sortedLockNames([...leases.values()].flatMap(({ lockNames }) => [...lockNames])),
      searched: leases.size,
      scan: { rights: toRights(limit), isComplete },
      rowOf: async (id) => {
        if (!limit.withHiddenKeys.has(id)) {
          try {
            return (await readLease(this.#client, id))?.row;
          } catch (error) {
            if (!isPermissionDenied(error)) throw error;
            limit.withHiddenKeys.add(id);
          }
        }
        const response = await this.#client.leaseTimeToLive(id, false);
        if (response.ttl < 0) return undefined;
        return { ...leaseRow(id, response, leases.get(id) ?? new LeaseKeys(id)), hasHiddenKeys: true };
      },
    };
  }

  async #pageOf({ ids, names, rowOf, ...progress }: Listing, pages: PageNumbers, only?: LeaseId): Promise<LeasePage> {
    const ofLeases = nearestPage(ids, pages.leases);
    const ofLocks = nearestPage(names, pages.locks);
    const leases = await Promise.all((only === undefined ? ofLeases.rows : [only]).map(rowOf));
    const locks = await Promise.all(ofLocks.rows.map((name) => readLock(this.#client, name).catch(skipDenied)));
    return {
      ...progress,
      pages: { leases: ofLeases.page, locks: ofLocks.page },
      total: ids.length,
      leases: leases.flatMap((lease) => lease ?? []),
      lockTotal: names.length,
      locks: locks.flatMap((lock) => (lock === undefined || lock.count === 0 ? [] : lock)),
    };
  }
}
