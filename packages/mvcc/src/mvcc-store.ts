import { invariant, type Logger } from "@quorate/base";
import { CompactionJob } from "./compaction.ts";
import { HashCache, HashJob, type KvHash } from "./hash-kv.ts";
import type { KeyIndex } from "./key-index.ts";
import { withoutValue } from "./key-value.ts";
import { finishedCompact, readMark, scheduledCompact, writeMark } from "./meta-keys.ts";
import { revisionKey } from "./revision.ts";
import { RevisionPins } from "./revision-pins.ts";
import type { MetaStore, RowStore } from "./ports.ts";
import { type CursorHost, RangeCursor } from "./range-cursor.ts";
import { filterOf, keySpan, passes, type RangeOutcome, type RangeQuery, type RevisionRefusal } from "./range-query.ts";
import { IndexBuilder, RestoreJob } from "./restore.ts";
import { RowReads } from "./row-reads.ts";
import { RowSlab } from "./row-slab.ts";
import { StateWalk } from "./state-walk.ts";
import { type KeyRevisions, keyRevisionsOf, type TxnHost, WriteTxn } from "./write-txn.ts";

export interface MvccOptions {
  readonly logger: Logger;
  /** Hash the rows before each compaction, as etcd does since 3.5.5. This reads every row once more. */
  readonly hashCompactions?: boolean;
  /** It has seen the first rows or all of them, so that `restore` need not read these. */
  readonly builder?: IndexBuilder;
}

/** `ok`: the compaction is accepted, and reads below its revision fail from now on. */
export type CompactOutcome = { readonly kind: "ok" } | RevisionRefusal;

/** `held`: the compaction waits for a cursor or hash that still reads an older revision. */
export type CompactionProgress = "idle" | "working" | "held";

const noRows: readonly Uint8Array[] = [];

/** Each compaction visits all keys with old revisions. If more of them wait, the last one includes the others. */
const compactionsMax = 10;

/**
 * The multi-version store. Each change of a key is a row under its revision. An index in memory has the revisions of
 * each key.
 *
 * All methods are synchronous. Long work is a job or a cursor, and the caller runs it in steps.
 *
 * First call `restore()` and step the job to its end. Then the store can be read, written with `begin()`, and compacted
 * with `compact()` and `stepCompaction()`.
 */
export class MvccStore implements TxnHost, CursorHost {
  readonly index: KeyIndex;
  readonly rows: RowStore;
  readonly reads: RowReads;
  readonly slab: RowSlab;
  readonly #builder: IndexBuilder;
  readonly #meta: MetaStore;
  readonly #logger: Logger;
  readonly #hashCompactions: boolean;
  readonly #pins: RevisionPins = new RevisionPins();
  readonly #hashes: HashCache = new HashCache();
  /** Revisions to compact to, oldest first. The first compaction is running. */
  readonly #scheduled: number[] = [];
  #job: CompactionJob | undefined;
  #revision = 1;
  #compactRevision = -1;
  #finishedCompactRevision = -1;
  #completeFrom = -1;
  #txn: WriteTxn | undefined;
  #restored = false;
  /** The compaction that was unfinished at the start, or −1. Some of its rows are already deleted. */
  #resumedCompaction = -1;

  constructor(rows: RowStore, meta: MetaStore, options: MvccOptions) {
    this.#builder = options.builder ?? new IndexBuilder();
    this.index = this.#builder.index;
    this.rows = rows;
    this.slab = new RowSlab(rows);
    this.reads = new RowReads(rows);
    this.#meta = meta;
    this.#logger = options.logger;
    this.#hashCompactions = options.hashCompactions ?? false;
  }

  /** The revision of the last change, or 1 if there was no change. */
  get revision(): number {
    return this.#revision;
  }

  /** Reads below this revision are refused. −1 if the store was never compacted. */
  get compactRevision(): number {
    return this.#compactRevision;
  }

  /** Tells whether a jump has led to this revision, as long as no compaction has removed its row. */
  isJump(revision: number): boolean {
    return this.rows.get(revisionKey(revision, 0, false))?.length === 0;
  }

  /** The revision of the last compaction that has deleted all its rows, or −1. */
  get finishedCompactRevision(): number {
    return this.#finishedCompactRevision;
  }

  /**
   * From this revision on, all changes are still there. It is below `compactRevision` while a compaction waits for a reader.
   */
  get completeFrom(): number {
    return this.#completeFrom;
  }

  /** The number of running hashes, and of open cursors that pin their revision. */
  get openReads(): number {
    return this.#pins.readers;
  }

  /** The hashes that were computed before compactions, newest first. */
  get compactionHashes(): readonly KvHash[] {
    return this.#hashes.all;
  }

  /**
   * Rebuilds the index from the rows. Call it once, on a new store. At the end, an unfinished compaction is scheduled
   * again.
   */
  restore(): RestoreJob {
    invariant(!this.#restored, "a store is restored once");
    return new RestoreJob(this.#builder, this.rows, (lastRevision) => this.#onRestored(lastRevision));
  }

  #onRestored(lastRevision: number): void {
    const finished = readMark(this.#meta, finishedCompact);
    const scheduled = readMark(this.#meta, scheduledCompact);
    this.#revision = Math.max(1, lastRevision, finished, scheduled);
    this.#finishedCompactRevision = finished;
    this.#compactRevision = finished;
    this.#restored = true;
    if (finished >= 0) {
      this.#logger.log("info", "restored last compact revision", { "restored-compact-revision": finished });
    }
    if (scheduled > finished) {
      this.#compactRevision = scheduled;
      this.#scheduled.push(scheduled);
      this.#resumedCompaction = scheduled;
      this.#logger.log("info", "resume scheduled compaction", { "scheduled-compact-revision": scheduled });
    }
    this.#completeFrom = this.#compactRevision;
  }

  /**
   * Returns why `revision` cannot be read, or undefined if it can. 0 means the newest revision. A negative revision is
   * older than all others, as in etcd for ranges inside transactions. For `range`, it means the newest revision.
   */
  refusal(revision: number): RevisionRefusal | undefined {
    return revision === 0 ? undefined : this.#refusal(revision, this.#revision);
  }

  #refusal(revision: number, newest: number): RevisionRefusal | undefined {
    if (revision > newest) return { kind: "future", revision: newest };
    if (revision < this.#compactRevision) return { kind: "compacted", compactRevision: this.#compactRevision };
    return undefined;
  }

  /** Reads a range in one step. */
  range(query: RangeQuery): RangeOutcome {
    return this.rangeAt(query, this.#revision);
  }

  /** Like `range`, but `newest` counts as the revision of the store. */
  rangeAt(query: RangeQuery, newest: number): RangeOutcome {
    const asked = query.revision ?? 0;
    const at = asked <= 0 ? newest : asked;
    // The caller makes sure that the rows of `newest` still exist, although a compaction beyond it may be scheduled.
    const refusal = at === newest ? undefined : this.#refusal(at, newest);
    if (refusal !== undefined) return refusal;
    if (query.rangeEnd === undefined || query.rangeEnd.length === 0) return this.#point(query, at, newest);
    const cursor = new RangeCursor(this, query, at, newest, at >= this.index.newestMain, undefined);
    const slice = cursor.step(Number.POSITIVE_INFINITY, Number.POSITIVE_INFINITY);
    if (slice.kind !== "slice") return slice;
    invariant(slice.done, "a range without limits needs one step");
    return { kind: "ok", revision: newest, rows: slice.rows, count: cursor.count, more: cursor.more };
  }

  /** Reads a single key. This is the most frequent read, and needs no cursor. */
  #point(query: RangeQuery, at: number, newest: number): RangeOutcome {
    const { index } = this;
    const { records } = index;
    const slot = index.find(query.key);
    const record = slot === 0 || at >= index.newestMain ? slot : index.at(slot, at);
    if (record === 0 || records.isTombstone(record)) {
      return { kind: "ok", revision: newest, rows: noRows, count: 0, more: false };
    }
    const filter = filterOf(query);
    const main = records.main(record);
    const wanted =
      query.countOnly !== true && (filter === undefined || passes(filter, records.createRevision(record), main));
    if (!wanted) return { kind: "ok", revision: newest, rows: noRows, count: 1, more: false };
    const row = this.reads.row(main, records.sub(record));
    const rows = [query.keysOnly === true ? withoutValue(row) : row];
    return { kind: "ok", revision: newest, rows, count: 1, more: false };
  }

  /**
   * Reads a range in steps. All steps read the same revision: the one of the query, or the newest one now. The cursor
   * keeps the arrays of the query.
   *
   * @param pin if true, compactions wait until the cursor is done or closed, so the caller must limit its lifetime.
   *   If false, a step returns `compacted` after a compaction beyond its revision.
   * @param newest counts as the revision of the store. It must be pinned or belong to the open write transaction.
   */
  rangeCursor(query: RangeQuery, pin: boolean, newest: number = this.#revision): RangeCursor | RevisionRefusal {
    const asked = query.revision ?? 0;
    const at = asked <= 0 ? newest : asked;
    const refusal = at === newest ? undefined : this.#refusal(at, newest);
    if (refusal !== undefined) return refusal;
    if (pin) this.#pins.add(at);
    const onClose = pin ? (): void => this.#pins.release(at) : undefined;
    return new RangeCursor(this, query, at, newest, at >= this.index.newestMain, onClose);
  }

  /** Delays compactions beyond the newest revision until the returned function is called. */
  pinNewest(): () => void {
    return this.pin(this.#revision);
  }

  /** Delays compactions beyond `revision` that have not started, until the returned function is called. */
  pin(revision: number): () => void {
    this.#pins.add(revision);
    return () => this.#pins.release(revision);
  }

  /** Begins a write transaction. Only one can be open. */
  begin(): WriteTxn {
    invariant(this.#restored, "a store must be restored before the first write");
    invariant(this.#txn === undefined, "a write transaction is open already");
    this.#txn = new WriteTxn(this, this.#revision + 1);
    return this.#txn;
  }

  /** Only the open transaction calls this. */
  commit(revision: number): void {
    invariant(this.#txn !== undefined, "no write transaction is open");
    invariant(revision >= this.#revision, "the revision went back", () => ({ revision, before: this.#revision }));
    this.#txn = undefined;
    this.#revision = revision;
  }

  /** Returns the revisions of a key, by default the newest ones, or undefined if the key does not exist. */
  state(key: Uint8Array, at: number = this.#revision): KeyRevisions | undefined {
    return keyRevisionsOf(this.index, this.index.at(this.index.find(key), at));
  }

  /** The number of keys at the newest revision. Includes the part of a running change that is already applied. */
  get keys(): number {
    return this.index.tree.live;
  }

  /** Whether a change is only partly applied, so that the index knows revisions that cannot be read yet. */
  get isChanging(): boolean {
    return this.index.newestMain > this.#revision;
  }

  /** The number of deleted keys that are still in the index, because no compaction has removed them yet. */
  get deletedKeys(): number {
    return this.index.tree.size - this.index.tree.live;
  }

  /** About how many rows a revision of the history has. It is too high if many keys are older than the last compaction. */
  get rowsPerRevision(): number {
    return Math.max(1, this.index.records.size / (this.#revision - Math.max(0, this.#compactRevision) + 1));
  }

  /** Counts the keys of a range at the newest revision. */
  countOf(key: Uint8Array, rangeEnd: Uint8Array): number {
    const span = keySpan(key, rangeEnd);
    if (span.single) return this.state(key) === undefined ? 0 : 1;
    return this.index.countLive(span.from, span.to);
  }

  /** Counts the keys that a read of a range with a limit visits. A `revision` up to 0 means the newest one. */
  countVisited(key: Uint8Array, rangeEnd: Uint8Array, limit: number, revision: number): number {
    const span = keySpan(key, rangeEnd);
    return span.single
      ? 1
      : this.index.countVisited(span.from, span.to, limit, revision > 0 ? revision : this.#revision);
  }

  /** Iterates over the keys of a range that exist at a revision, in key order. Transactions compare them. */
  stateWalk(key: Uint8Array, rangeEnd: Uint8Array, at: number = this.#revision): StateWalk {
    return new StateWalk(this.index, keySpan(key, rangeEnd), at);
  }

  /** Returns the encoded `KeyValue` of a change that is not compacted. `KeyState` and `Change` have its revisions. */
  row(revision: number, sub: number): Uint8Array {
    return this.reads.row(revision, sub);
  }

  /**
   * Returns the encoded `KeyValue` that `key` had just before `revision`, which must be above `completeFrom`. Returns
   * undefined if the key did not exist then.
   */
  previousRow(key: Uint8Array, revision: number): Uint8Array | undefined {
    const { records } = this.index;
    const record = this.index.at(this.index.find(key), revision - 1);
    if (record === 0 || records.isTombstone(record)) return undefined;
    return this.reads.row(records.main(record), records.sub(record));
  }

  /** Schedules a compaction to `revision`. Reads below it fail at once. `stepCompaction` deletes the rows. */
  compact(revision: number): CompactOutcome {
    invariant(this.#txn === undefined, "a write transaction is open");
    if (revision <= this.#compactRevision) return { kind: "compacted", compactRevision: this.#compactRevision };
    if (revision > this.#revision) return { kind: "future", revision: this.#revision };
    this.#compactRevision = revision;
    writeMark(this.#meta, scheduledCompact, revision);
    if (this.#scheduled.length === compactionsMax) this.#scheduled.pop();
    this.#scheduled.push(revision);
    return { kind: "ok" };
  }

  /** Whether a compaction is running or scheduled. */
  get compacting(): boolean {
    return this.#scheduled.length > 0;
  }

  /** The number of rows that compactions have deleted since the start. */
  compactedRows: number = 0;

  /** Continues the oldest scheduled compaction by about `rowsMax` rows or index records. */
  stepCompaction(rowsMax: number): CompactionProgress {
    const revision = this.#scheduled[0];
    if (revision === undefined) return "idle";
    if (this.#job === undefined) {
      if (this.#pins.anyBelow(revision)) return "held";
      this.#job = this.#startJob(revision);
      this.#completeFrom = revision;
    }
    const before = this.#job.removedRows;
    const done = this.#job.step(rowsMax);
    this.compactedRows += this.#job.removedRows - before;
    if (!done) return "working";
    writeMark(this.#meta, finishedCompact, revision);
    this.#finishedCompactRevision = revision;
    if (this.#job.hash !== undefined) this.#hashes.add(this.#job.hash);
    this.#logger.log("info", "finished scheduled compaction", {
      "compact-revision": revision,
      "deleted-rows": this.#job.droppedRows,
    });
    this.#job = undefined;
    this.#scheduled.shift();
    return this.#scheduled.length > 0 ? "working" : "idle";
  }

  #startJob(revision: number): CompactionJob {
    // The hash would differ from that of other members.
    const isComplete = revision !== this.#resumedCompaction;
    const hashing =
      this.#hashCompactions && isComplete
        ? HashJob.ofCompaction(this.index, this.rows, revision, this.#finishedCompactRevision)
        : undefined;
    return new CompactionJob(this.index, this.rows, revision, hashing);
  }

  /**
   * Computes HashKV at `revision`, or at the newest revision if it is 0. Compactions wait until the job is done or
   * closed.
   *
   * If a compaction to exactly this revision has stored a hash, the job returns that one, even if the revision is
   * compacted by now. Its compact revision is then the one before this compaction, as in etcd.
   */
  hashByRev(revision: number): HashJob | RevisionRefusal {
    const stored = revision === 0 ? undefined : this.#hashes.at(revision);
    if (stored !== undefined) return HashJob.completed(stored, this.index, this.rows);
    const at = revision === 0 ? this.#revision : revision;
    if (at > this.#revision) return { kind: "future", revision: this.#revision };
    if (at > 0 && at < this.#compactRevision) return { kind: "compacted", compactRevision: this.#compactRevision };
    const compactRevision = this.#compactRevision;
    this.#pins.add(compactRevision);
    return new HashJob(this.index, this.rows, at, compactRevision, () => this.#pins.release(compactRevision));
  }
}
