import {
  decodeCommitted,
  encodeLeaseGrantRequest,
  type KvErrorCode,
  leasepb,
  readLeaseGrantRequest,
} from "@quorate/api";
import { compareBytes, compareIds, concatBytes, IdMap, type LeaseId, PartMeter, type Steps } from "@quorate/base";
import type { KeyChange, LeasedSlot, MvccStore } from "@quorate/mvcc";
import { AttachedKeys, type AttachedLease, noSlots } from "./attached-keys.ts";
import type { StateTable } from "./ports.ts";
import { eachRow } from "./table-rows.ts";

const noLease = 0n as LeaseId;

/** Number of keys that are attached or written at once. */
const keysPerPart = 500;

/** Maximum time to live of a lease, in seconds. */
export const leaseTtlSecondsMax = 9_000_000_000;

const finalTtlMark: Uint8Array = leasepb.encodeLeaseGrantMarks({ isTtlFinal: true });

/** A lease, as all members know it. Only the leader knows when it ends. */
export interface LeaseState {
  readonly id: LeaseId;
  /** Granted time to live. */
  readonly ttlSeconds: number;
  /** Remaining time at the last checkpoint. 0 means the full time. */
  readonly remainingTtlSeconds: number;
}

/**
 * When a member writes the checkpoints of leases to its database. `from-3.6` follows the version of the cluster.
 *
 * Suppose that a lease has a checkpoint of 40 s, you save a snapshot, and the client renews the lease for an hour. With the
 * checkpoint in the snapshot, a restored cluster would end the lease after 40 s. So would etcd with its default flags after
 * each renewal. So the default is `never`. The price is that a member forgets its checkpoints at a restart.
 */
export type CheckpointStorage = "never" | "from-3.6" | "always";

/** Counters of leases since the start, for metrics. */
export class LeaseCounts {
  granted = 0;
  revoked = 0;
  /** Sum of all granted times to live. */
  ttlSeconds = 0;
  /** Histogram of the times to live, with the upper bounds 1, 2, 4, … seconds. The last bucket has no bound. */
  readonly byTtl: number[] = Array.from({ length: 25 }, () => 0);

  onGranted(ttlSeconds: number): void {
    this.granted += 1;
    this.ttlSeconds += ttlSeconds;
    const at = Math.min(this.byTtl.length - 1, Math.ceil(Math.log2(ttlSeconds)));
    this.byTtl[at] = (this.byTtl[at] as number) + 1;
  }
}

/** Called when leases are granted and removed. */
export interface LeaseListener {
  onGranted(lease: LeaseState): void;
  onRemoved(id: LeaseId): void;
}

interface Lease extends LeaseState, AttachedLease {
  remainingTtlSeconds: number;
}

/** Returns the key of a lease in its bucket: the ID as eight bytes, big-endian. */
function rowKey(id: LeaseId): Uint8Array {
  const key = new Uint8Array(8);
  new DataView(key.buffer).setBigInt64(0, id);
  return key;
}

/** Gives each lease in the table its full time again. */
export function* dropStoredCheckpoints(table: StateTable): Steps<void> {
  const found: Pick<leasepb.Lease, "id" | "ttl">[] = [];
  yield* eachRow(table, (_key, row) => {
    const { id, ttl, remainingTtl } = leasepb.decodeLease(row);
    if (remainingTtl !== 0) found.push({ id, ttl });
    return true;
  });
  const meter = new PartMeter(keysPerPart);
  for (const lease of found) {
    table.put(rowKey(lease.id), leasepb.encodeLease(lease));
    if (meter.add()) yield;
  }
}

/**
 * The leases and their attached keys, in memory. The `lease` bucket contains the leases.
 *
 * They are the same on all members. The attached keys are not stored with a lease, because the newest row of each key
 * contains the ID of its lease.
 */
export class Leases {
  readonly #table: StateTable;
  readonly #index: Pick<MvccStore["index"], "find" | "keyOf">;
  /** The shortest lease that this member grants. It depends on the election timeout. */
  readonly ttlSecondsMin: number;
  readonly #leases: IdMap<LeaseId, Lease> = new IdMap();
  readonly #attached: AttachedKeys<Lease> = new AttachedKeys();
  readonly counts: LeaseCounts = new LeaseCounts();
  /** The lessor, while this member is the leader. */
  listener: LeaseListener | undefined = undefined;

  /**
   * Call `load` before the first use if the bucket may have leases.
   *
   * @param index has the keys.
   */
  constructor(table: StateTable, index: Pick<MvccStore["index"], "find" | "keyOf">, ttlSecondsMin: number) {
    this.#table = table;
    this.#index = index;
    this.ttlSecondsMin = ttlSecondsMin;
  }

  /** Reads all leases from the database. With `never`, it also removes the checkpoints that it finds there. */
  *load(checkpoints: CheckpointStorage): Steps<void> {
    let hasUnwanted = false;
    yield* eachRow(this.#table, (_key, row) => {
      const { id, ttl, remainingTtl } = leasepb.decodeLease(row);
      const lease = this.#add(id, ttl, checkpoints === "never" ? 0 : remainingTtl);
      hasUnwanted ||= lease.remainingTtlSeconds !== remainingTtl;
      return true;
    });
    if (hasUnwanted) yield* dropStoredCheckpoints(this.#table);
  }

  #add(id: LeaseId, ttlSeconds: number, remainingTtlSeconds: number): Lease {
    const lease: Lease = { id, ttlSeconds, remainingTtlSeconds, slots: noSlots };
    this.#leases.set(id, lease);
    return lease;
  }

  #write({ id, ttlSeconds, remainingTtlSeconds }: Lease): void {
    this.#table.put(rowKey(id), leasepb.encodeLease({ id, ttl: ttlSeconds, remainingTtl: remainingTtlSeconds }));
  }

  get size(): number {
    return this.#leases.size;
  }

  has(id: LeaseId): boolean {
    return this.#leases.has(id);
  }

  get(id: LeaseId): LeaseState | undefined {
    return this.#leases.get(id);
  }

  /** Iterates over all leases in no particular order. Leases may change meanwhile. */
  all(): IterableIterator<LeaseState> {
    return this.#leases.values();
  }

  /** Returns all leases, sorted by ID. */
  list(): LeaseState[] {
    return [...this.#leases.values()].sort((a, b) => compareIds(a.id, b.id));
  }

  /** Returns the keys of a lease in ascending order, or none if it is unknown. */
  keysOf(id: LeaseId): Uint8Array[] {
    return this.slotsOf(id)
      .map((slot) => this.#index.keyOf(slot))
      .sort(compareBytes);
  }

  /** Returns the slots of the keys of a lease, in no particular order. */
  slotsOf(id: LeaseId): number[] {
    return this.#leases.get(id)?.slots.slice() ?? [];
  }

  /** Returns the key of a slot, or undefined if it does not belong to the lease any more. */
  keyAt(slot: number, id: LeaseId): Uint8Array | undefined {
    return this.#attached.ownerOf(slot)?.id === id ? this.#index.keyOf(slot) : undefined;
  }

  /** Returns the lease of an existing key, or 0. */
  leaseOfKey(key: Uint8Array): LeaseId {
    return this.#attached.ownerOf(this.#index.find(key))?.id ?? noLease;
  }

  /**
   * Encodes a grant for the log, with the time to live that all members use.
   *
   * In etcd, each member raises that time to its own minimum. Suppose that m1 has a longer election timeout than m2. Then
   * m1 answers a grant or a renewal with 8 s, and m2 as the leader ends the lease after 2 s. So only the proposer raises it.
   */
  encodeGrant(id: LeaseId, ttlSeconds: number): Uint8Array {
    return concatBytes([encodeLeaseGrantRequest({ id, ttl: Math.max(ttlSeconds, this.ttlSecondsMin) }), finalTtlMark]);
  }

  /** Applies a committed grant. Without the mark of `encodeGrant`, its proposer expects each member to raise the time. */
  applyGrant(body: Uint8Array): LeaseState | KvErrorCode {
    const { id, ttl } = decodeCommitted(readLeaseGrantRequest, body);
    const { isTtlFinal } = decodeCommitted(leasepb.readLeaseGrantMarks, body);
    return this.grant(id, Math.max(ttl, isTtlFinal ? 1 : this.ttlSecondsMin));
  }

  /** Grants a lease, or returns the code of the error. */
  grant(id: LeaseId, ttlSeconds: number): LeaseState | KvErrorCode {
    if (id === noLease) return "leaseNotFound";
    if (ttlSeconds > leaseTtlSecondsMax) return "leaseTtlTooLarge";
    if (this.#leases.has(id)) return "leaseExist";
    const lease = this.#add(id, ttlSeconds, 0);
    this.#write(lease);
    this.counts.onGranted(lease.ttlSeconds);
    this.listener?.onGranted(lease);
    return lease;
  }

  /** Removes a lease. Its keys must be deleted before. */
  remove(id: LeaseId): void {
    const lease = this.#leases.get(id);
    if (lease === undefined) return;
    for (const slot of lease.slots.slice()) this.#attached.detach(slot);
    this.#leases.delete(id);
    this.#table.delete(rowKey(id));
    this.counts.revoked += 1;
    this.listener?.onRemoved(id);
  }

  /**
   * Sets the remaining time of a lease. Ignores an unknown lease.
   *
   * @param persist whether to write it to the database. If false, the lease has its full time again after a restart.
   */
  checkpoint(id: LeaseId, remainingTtlSeconds: number, persist: boolean): void {
    const lease = this.#leases.get(id);
    if (lease === undefined) return;
    lease.remainingTtlSeconds = remainingTtlSeconds;
    if (persist) this.#write(lease);
  }

  /** Attaches the keys that the store found at its start. Returns the number of those whose lease does not exist. */
  *attachAll(keys: Iterable<LeasedSlot>): Steps<number> {
    const meter = new PartMeter(keysPerPart);
    let orphans = 0;
    for (const { slot, lease: id } of keys) {
      const lease = this.#leases.get(id);
      if (lease === undefined) orphans += 1;
      else this.#attached.attach(slot, lease);
      if (meter.add()) yield;
    }
    return orphans;
  }

  /** Updates the attached keys after a transaction. A key belongs to the lease in its newest row. */
  onChanges(changes: readonly KeyChange[]): void {
    for (const { slot, lease: id } of changes) {
      const before = this.#attached.ownerOf(slot);
      if (before === undefined && id === noLease) continue;
      const lease = id === noLease ? undefined : this.#leases.get(id);
      if (lease === before) continue;
      if (before !== undefined) this.#attached.detach(slot);
      if (lease !== undefined) this.#attached.attach(slot, lease);
    }
  }
}
