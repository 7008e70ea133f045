// Derived from etcd-io/raft. Copyright 2015 The etcd Authors, Apache License 2.0. See NOTICE.
import { invariant, type LogIndex, type Term } from "@quorate/base";
import { entrySize } from "./codec/entry.ts";
import { messageEntriesMax } from "./codec/message.ts";
import { entryMemory, memoryOfEntry } from "./entry-memory.ts";
import { noEntries } from "./message.ts";
import { type Entry, EntryType, type Snapshot } from "./types.ts";

/** Tells whether an entry changes the configuration. */
export const isConfChange = (entry: Entry): boolean => entry.type !== EntryType.normal;

/**
 * The replicated log since the last compaction, in memory, with the following positions:
 *
 * ```
 *   compacted │ first ………………………………………………………………………………… last
 *             │   applied ≤ applying ≤ committed
 *             │   stable ≤ inProgress ≤ last
 * ```
 *
 * - `stable`: durable on this member. `inProgress`: being made durable.
 * - `applied`: applied by the state machine. `applying`: being applied. Only durable entries are applied.
 * - The term of the last compacted entry is kept, because an append can follow it.
 *
 * A received snapshot replaces the whole log at once. It is the `pendingSnapshot` until it is durable.
 */
export class RaftLog {
  /** Entry `index` is at `#entries[index - #first]`. */
  readonly #entries: Entry[] = [];
  #bytes = 0;
  #first: LogIndex;
  #compactedTerm: Term;
  committed: LogIndex;
  applying: LogIndex;
  applied: LogIndex;
  stable: LogIndex;
  inProgress: LogIndex;
  /** A snapshot that is not durable yet. No entries are applied meanwhile. */
  pendingSnapshot: Snapshot | undefined = undefined;
  /** Whether the pending snapshot is being made durable. */
  snapshotInProgress = false;
  readonly #applyingBytesMax: number;
  #applyingBytes = 0;
  #applyingPaused = false;
  /** Batches that are being applied, oldest first. */
  readonly #applyQueue: (readonly Entry[])[] = [];
  /** The last result of `tail`. Followers at the same position share it. */
  #sliced: readonly Entry[] = noEntries;
  #slicedLo: LogIndex = 0;
  #slicedBytesMax = 0;

  /** @param applyingBytesMax maximum size of the entries that are being applied. One entry is always allowed. */
  constructor(snapshotIndex: LogIndex, snapshotTerm: Term, entries: readonly Entry[], applyingBytesMax: number) {
    this.#first = snapshotIndex + 1;
    this.#compactedTerm = snapshotTerm;
    for (const entry of entries) {
      invariant(entry.index === this.lastIndex + 1, "the log has a gap", () => ({ entry, last: this.lastIndex }));
      this.#entries.push(entry);
    }
    this.#bytes = entryMemory(this.#entries);
    this.committed = snapshotIndex;
    this.applying = snapshotIndex;
    this.applied = snapshotIndex;
    this.stable = this.lastIndex;
    this.inProgress = this.lastIndex;
    this.#applyingBytesMax = applyingBytesMax;
  }

  /** Estimated memory of all entries. */
  get bytes(): number {
    return this.#bytes;
  }

  get firstIndex(): LogIndex {
    return this.#first;
  }

  get lastIndex(): LogIndex {
    return this.#first + this.#entries.length - 1;
  }

  get lastTerm(): Term {
    const length = this.#entries.length;
    return length === 0 ? this.#compactedTerm : (this.#entries[length - 1] as Entry).term;
  }

  /** Returns the term of the entry at `index`, or undefined if the log does not have it. */
  term(index: LogIndex): Term | undefined {
    const at = index - this.#first;
    if (at === -1) return this.#compactedTerm;
    return at < 0 || at >= this.#entries.length ? undefined : (this.#entries[at] as Entry).term;
  }

  matchTerm(index: LogIndex, term: Term): boolean {
    return this.term(index) === term;
  }

  /** Tells whether a log that ends with `term` and `index` is at least as up to date as this one (§3.6.1). */
  isUpToDate(index: LogIndex, term: Term): boolean {
    const ours = this.lastTerm;
    return term > ours || (term === ours && index >= this.lastIndex);
  }

  /** Returns the entry at `index`, which must exist. */
  at(index: LogIndex): Entry {
    const entry = this.#entries[index - this.#first];
    invariant(entry !== undefined, "the log does not have this entry", () => ({ index, first: this.#first }));
    return entry;
  }

  /**
   * Returns the entries [lo, hi), or fewer if their encoded size exceeds `bytesMax`, but at least one if there is one.
   */
  entries(lo: LogIndex, hi: LogIndex, bytesMax: number): readonly Entry[] {
    if (lo >= hi) return noEntries;
    invariant(lo >= this.#first, "entries were compacted", () => ({ lo, first: this.#first }));
    invariant(hi <= this.lastIndex + 1, "entries are past the end of the log", () => ({ hi, last: this.lastIndex }));
    const from = lo - this.#first;
    const end = hi - this.#first;
    let to = from;
    let bytes = 0;
    while (to < end) {
      bytes += entrySize(this.#entries[to] as Entry);
      if (bytes > bytesMax && to > from) break;
      to += 1;
    }
    return this.#entries.slice(from, to);
  }

  /**
   * Returns the entries from `lo` to the end of the log, with the same limit as `entries`, and not more than fit into a
   * message. The result is shared and must not be changed.
   */
  tail(lo: LogIndex, bytesMax: number): readonly Entry[] {
    if (lo === this.#slicedLo && bytesMax === this.#slicedBytesMax) return this.#sliced;
    this.#sliced = this.entries(lo, Math.min(lo + messageEntriesMax, this.lastIndex + 1), bytesMax);
    this.#slicedLo = lo;
    this.#slicedBytesMax = bytesMax;
    return this.#sliced;
  }

  #clearSlice(): void {
    this.#sliced = noEntries;
    this.#slicedLo = 0;
  }

  /** Appends entries that follow the last one. */
  append(entries: readonly Entry[]): void {
    this.#clearSlice();
    for (let i = 0; i < entries.length; i++) {
      const entry = entries[i] as Entry;
      invariant(entry.index === this.lastIndex + 1, "an append leaves a gap", () => ({ entry, last: this.lastIndex }));
      this.#entries.push(entry);
      this.#bytes += memoryOfEntry(entry);
    }
  }

  /**
   * Appends entries of a leader after the entry with `prevIndex` and `prevTerm` (§3.5). Removes conflicting entries.
   *
   * @returns the index of the last one, or undefined if the log does not have the previous entry.
   */
  maybeAppend(
    prevIndex: LogIndex,
    prevTerm: Term,
    entries: readonly Entry[],
    leaderCommit: LogIndex,
  ): LogIndex | undefined {
    if (!this.matchTerm(prevIndex, prevTerm)) return undefined;
    const last = prevIndex + entries.length;
    let known = 0;
    while (known < entries.length) {
      const entry = entries[known] as Entry;
      if (this.term(entry.index) !== entry.term) break;
      known += 1;
    }
    if (known < entries.length) {
      const from = prevIndex + known + 1;
      invariant(from > this.committed, "an entry conflicts with a committed one", () => ({
        index: from,
        committed: this.committed,
      }));
      this.#truncate(from);
      this.append(known === 0 ? entries : entries.slice(known));
    }
    this.commitTo(Math.min(leaderCommit, last));
    return last;
  }

  /** Removes the entries from `from` to the end. They no longer count as durable. */
  #truncate(from: LogIndex): void {
    if (from > this.lastIndex) return;
    this.#clearSlice();
    this.#bytes -= entryMemory(this.#entries.splice(from - this.#first));
    this.stable = Math.min(this.stable, from - 1);
    this.inProgress = Math.min(this.inProgress, from - 1);
  }

  /**
   * Finds the last index at which this log may match another one that has `term` at `index`: the last entry up to
   * `index` with at most this term.
   *
   * @returns the index and its term in this log. The term is 0 if the log does not have the entry.
   */
  findConflictByTerm(index: LogIndex, term: Term): { readonly index: LogIndex; readonly term: Term } {
    const ours = this.term(index);
    if (index === 0 || ours === undefined) return { index, term: 0 };
    // Terms never decrease in a log. `to` is the first index after `from` with a higher term than `term`.
    let from = this.#first - 2;
    let to = index + 1;
    while (to - from > 1) {
      const middle = Math.floor((from + to) / 2);
      if ((this.term(middle) as Term) <= term) from = middle;
      else to = middle;
    }
    return { index: Math.max(from, 0), term: this.term(from) ?? 0 };
  }

  commitTo(index: LogIndex): void {
    if (index <= this.committed) return;
    invariant(index <= this.lastIndex, "commit is past the end of the log", () => ({ index, last: this.lastIndex }));
    this.committed = index;
  }

  /**
   * Commits up to `index` if its entry has the leader's own `term`. Others are not committed by a majority (§3.6.2).
   */
  maybeCommit(index: LogIndex, term: Term): boolean {
    if (index <= this.committed || !this.matchTerm(index, term)) return false;
    this.committed = index;
    return true;
  }

  /** Replaces the log by a snapshot. */
  restore(snapshot: Snapshot): void {
    const { index, term } = snapshot.metadata;
    this.#clearSlice();
    this.#entries.length = 0;
    this.#bytes = 0;
    this.#first = index + 1;
    this.#compactedTerm = term;
    this.committed = index;
    this.stable = index;
    this.inProgress = index;
    this.pendingSnapshot = snapshot;
    this.snapshotInProgress = false;
  }

  /** Called when the snapshot at `index` is durable. A newer one may have replaced it meanwhile. */
  stableSnapshotTo(index: LogIndex): void {
    if (this.pendingSnapshot?.metadata.index !== index) return;
    this.pendingSnapshot = undefined;
    this.snapshotInProgress = false;
  }

  hasUnstableEntries(): boolean {
    return this.stable < this.lastIndex;
  }

  hasEntriesToAppend(): boolean {
    return this.inProgress < this.lastIndex;
  }

  /** Returns the entries to make durable next, and marks them and the pending snapshot as in progress. */
  takeEntriesToAppend(): readonly Entry[] {
    if (this.pendingSnapshot !== undefined) this.snapshotInProgress = true;
    if (!this.hasEntriesToAppend()) return noEntries;
    const entries = this.#entries.slice(this.inProgress + 1 - this.#first);
    this.inProgress = this.lastIndex;
    return entries;
  }

  /** Called when the log up to `index` is durable. Ignored if this entry has another term meanwhile. */
  stableTo(index: LogIndex, term: Term): void {
    if (index <= this.stable || !this.matchTerm(index, term)) return;
    this.stable = index;
    this.inProgress = Math.max(this.inProgress, index);
  }

  /** The last index that can be applied: committed, and durable on this member. */
  get #appliable(): LogIndex {
    return Math.min(this.committed, this.stable);
  }

  hasCommittedEntries(): boolean {
    return !this.#applyingPaused && this.pendingSnapshot === undefined && this.applying < this.#appliable;
  }

  /** Returns the next entries to apply, within the size limit. */
  takeCommittedEntries(): readonly Entry[] {
    if (!this.hasCommittedEntries()) return noEntries;
    const appliable = this.#appliable;
    const entries = this.entries(this.applying + 1, appliable + 1, this.#applyingBytesMax - this.#applyingBytes);
    for (let i = 0; i < entries.length; i++) this.#applyingBytes += entrySize(entries[i] as Entry);
    this.applying += entries.length;
    this.#applyingPaused = this.#applyingBytes >= this.#applyingBytesMax || this.applying < appliable;
    this.#applyQueue.push(entries);
    return entries;
  }

  /**
   * Called when all entries up to `index` are applied. If a snapshot has replaced them meanwhile, only the size limit
   * is updated.
   *
   * @returns the size of the data in these entries.
   */
  appliedTo(index: LogIndex): number {
    invariant(index <= this.committed, "applied is past commit", () => ({ index, committed: this.committed }));
    let payload = 0;
    for (let batch = this.#applyQueue[0]; batch !== undefined; batch = this.#applyQueue[0]) {
      let done = 0;
      while (done < batch.length && (batch[done] as Entry).index <= index) {
        this.#applyingBytes -= entrySize(batch[done] as Entry);
        payload += (batch[done] as Entry).data.length;
        done += 1;
      }
      if (done === batch.length) {
        this.#applyQueue.shift();
        continue;
      }
      if (done > 0) this.#applyQueue[0] = batch.slice(done);
      break;
    }
    this.applied = Math.max(this.applied, index);
    this.applying = Math.max(this.applying, this.applied);
    this.#applyingPaused = this.#applyingBytes >= this.#applyingBytesMax;
    return payload;
  }

  /** Removes the entries up to `index` from memory. They must be applied. */
  compact(index: LogIndex): void {
    if (index < this.#first) return;
    invariant(index <= this.applied, "compaction is past applied", () => ({ index, applied: this.applied }));
    invariant(index <= this.stable, "compaction is past stable", () => ({ index, stable: this.stable }));
    this.#clearSlice();
    this.#compactedTerm = this.at(index).term;
    this.#bytes -= entryMemory(this.#entries.splice(0, index + 1 - this.#first));
    this.#first = index + 1;
  }

  /** Returns the index up to which entries must be removed, so that the others need at most `bytesMax` of memory. */
  excessIndex(bytesMax: number): LogIndex {
    let count = 0;
    for (let bytes = this.#bytes; bytes > bytesMax; count++) bytes -= memoryOfEntry(this.#entries[count] as Entry);
    return this.#first - 1 + count;
  }

  /** Tells whether a committed change of members is not applied yet. */
  hasUnappliedConfChange(): boolean {
    for (let index = Math.max(this.applied + 1, this.#first); index <= this.committed; index++) {
      if (isConfChange(this.at(index))) return true;
    }
    return false;
  }
}
