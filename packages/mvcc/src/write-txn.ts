import { invariant, type LeaseId } from "@quorate/base";
import { keyWork } from "./key-arena.ts";
import type { KeyIndex } from "./key-index.ts";
import { encodeKeyValue, encodeTombstone, noLease } from "./key-value.ts";
import { KeyWalk } from "./key-walk.ts";
import type { RowStore } from "./ports.ts";
import { keySpan, type RangeOutcome, type RangeQuery } from "./range-query.ts";
import { revisionKey } from "./revision.ts";
import type { RowSlab } from "./row-slab.ts";

/** The revisions of a key at one revision of the store. */
export interface KeyRevisions {
  readonly createRevision: number;
  readonly modRevision: number;
  /** The number of the change in its transaction. `modRevision` and `modSub` identify the row. */
  readonly modSub: number;
  readonly version: number;
}

/**
 * One changed key of a transaction. `row` is the encoded `KeyValue`. A tombstone has only the key. `prevRevision` and
 * `prevSub` identify the previous row. They are 0 if the key did not exist.
 */
export interface KeyChange {
  readonly kind: "put" | "delete";
  readonly key: Uint8Array;
  /** Identifies the key as long as it is in the index. A deleted key stays there until a compaction. */
  readonly slot: number;
  readonly row: Uint8Array;
  readonly revision: number;
  readonly sub: number;
  /** 0 for a delete, like `version`. */
  readonly createRevision: number;
  readonly version: number;
  /** The lease of the new row. `noLease` for a delete. */
  readonly lease: LeaseId;
  readonly prevRevision: number;
  readonly prevSub: number;
}

/** What one step of a deletion has done. */
export interface DeletedPart {
  /** Whether no keys are left. */
  readonly isDone: boolean;
  readonly work: number;
}

/** What a transaction needs from its store. */
export interface TxnHost {
  readonly index: KeyIndex;
  readonly rows: RowStore;
  readonly slab: RowSlab;
  /** Reads a range. `newest` counts as the revision of the store. */
  rangeAt(query: RangeQuery, newest: number): RangeOutcome;
  /** Ends the transaction, and sets the revision of the store. */
  commit(revision: number): void;
}

/**
 * A write transaction. All its changes have the same main revision. Their sub revisions are 0, 1, 2, … Its own reads see
 * the changes at once.
 *
 * There is no rollback, so the caller must do all checks before the first change. No other writer may run until `end`.
 */
export class WriteTxn {
  /** The main revision of its changes. */
  readonly revision: number;
  readonly #host: TxnHost;
  #changes: KeyChange[] = [];
  /** The number of changes that are not in the list any more. */
  #forgotten = 0;
  #open = true;

  constructor(host: TxnHost, revision: number) {
    this.#host = host;
    this.revision = revision;
  }

  /** The changes so far, in order, except those before the last call of `forget`. */
  get changes(): readonly KeyChange[] {
    return this.#changes;
  }

  /** The number of all changes so far. */
  get count(): number {
    return this.#forgotten + this.#changes.length;
  }

  /** Releases the memory of the changes so far. They need about 600 bytes each, and one request can delete millions of keys. */
  forget(): void {
    this.#forgotten = this.count;
    this.#changes = [];
  }

  /** The revision that reads of this transaction see: the previous revision until the first change. */
  get readRevision(): number {
    return this.count > 0 ? this.revision : this.revision - 1;
  }

  /**
   * Sets `key`. The list of changes keeps the array `key`, so the caller must not change it any more. `value` is copied.
   */
  put(key: Uint8Array, value: Uint8Array, lease: LeaseId): KeyChange {
    invariant(this.#open, "a write transaction was used after its end");
    const { index, rows, slab } = this.#host;
    const { records } = index;
    const sub = this.count;
    const slot = index.put(key, this.revision, sub);
    if (lease !== noLease) records.markLeased(slot);
    const older = records.older(slot);
    const replaced = older !== 0 && !records.isTombstone(older);
    const createRevision = records.createRevision(slot);
    const version = records.version(slot);
    const row = encodeKeyValue(key, createRevision, this.revision, version, value, lease, slab);
    rows.put(revisionKey(this.revision, sub, false), row);
    const change: KeyChange = {
      kind: "put",
      key,
      slot,
      row,
      revision: this.revision,
      sub,
      createRevision,
      version,
      lease,
      prevRevision: replaced ? records.main(older) : 0,
      prevSub: replaced ? records.sub(older) : 0,
    };
    this.#changes.push(change);
    return change;
  }

  /**
   * Deletes the keys of a range in key order.
   *
   * @param rangeEnd as in `RangeQuery`.
   * @returns one change for each deleted key.
   */
  deleteRange(key: Uint8Array, rangeEnd?: Uint8Array): readonly KeyChange[] {
    invariant(this.#open, "a write transaction was used after its end");
    const first = this.#changes.length;
    const span = keySpan(key, rangeEnd);
    if (span.single) {
      const state = this.state(key);
      if (state !== undefined) this.#delete(key, state.modRevision, state.modSub);
      return this.#changes.slice(first);
    }
    const { index } = this.#host;
    // A deletion only marks the entry and does not change the structure of the tree. So the walk can continue.
    const walk = new KeyWalk(index, span.from, span.to, this.revision);
    while (walk.next()) {
      const slot = walk.record;
      this.#delete(index.keyOf(slot), index.records.main(slot), index.records.sub(slot));
    }
    return this.#changes.slice(first);
  }

  /**
   * Like `deleteRange`, but in steps. Other requests may read between two steps.
   *
   * @returns a function that deletes the next keys, up to about `workMax`. Each visited key is work, even if it is already
   * deleted. A long key is more work.
   */
  deleteRangeInSteps(key: Uint8Array, rangeEnd: Uint8Array): (workMax: number) => DeletedPart {
    const { index } = this.#host;
    const span = keySpan(key, rangeEnd);
    const walk = new KeyWalk(index, span.from, span.to, this.revision);
    return (workMax) => {
      invariant(this.#open, "a write transaction was used after its end");
      walk.left = workMax;
      while (walk.next()) {
        const slot = walk.record;
        const found = index.keyOf(slot);
        this.#delete(found, index.records.main(slot), index.records.sub(slot));
        walk.left -= keyWork(found) - 1;
      }
      const isDone = walk.ended;
      // A compaction may remove keys before the next step.
      if (!isDone) walk.pause();
      return { isDone, work: workMax - walk.left };
    };
  }

  #delete(key: Uint8Array, prevRevision: number, prevSub: number): void {
    const { index, rows } = this.#host;
    const sub = this.count;
    const slot = index.remove(key, this.revision, sub);
    const row = encodeTombstone(key);
    rows.put(revisionKey(this.revision, sub, true), row);
    this.#changes.push({
      kind: "delete",
      key,
      slot,
      row,
      revision: this.revision,
      sub,
      createRevision: 0,
      version: 0,
      lease: noLease,
      prevRevision,
      prevSub,
    });
  }

  /** Reads a range including the changes of this transaction, by default at `readRevision`. */
  range(query: RangeQuery): RangeOutcome {
    return this.#host.rangeAt(query, this.readRevision);
  }

  /** Returns the current revisions of a key, or undefined if the key does not exist. */
  state(key: Uint8Array): KeyRevisions | undefined {
    return keyRevisionsOf(this.#host.index, this.#host.index.find(key));
  }

  /** Ends the transaction and returns `changes`. If it has changed anything, the revision of the store increases. */
  end(): readonly KeyChange[] {
    invariant(this.#open, "a write transaction ended twice");
    this.#open = false;
    this.#host.commit(this.readRevision);
    return this.#changes;
  }
}

/** Returns the revisions in a record of the index. Returns undefined for record 0 and for a tombstone. */
export function keyRevisionsOf(index: KeyIndex, record: number): KeyRevisions | undefined {
  const { records } = index;
  if (record === 0 || records.isTombstone(record)) return undefined;
  return {
    createRevision: records.createRevision(record),
    modRevision: records.main(record),
    modSub: records.sub(record),
    version: records.version(record),
  };
}
