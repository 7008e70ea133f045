import { invariant, type LogIndex, type Term } from "@quorate/base";
import { memoryOfEntry } from "./entry-memory.ts";
import { noEntries } from "./message.ts";
import { TermStarts } from "./term-starts.ts";
import type { Entry } from "./types.ts";

/**
 * The entries in memory, and how far they have come on their way to the disk.
 *
 * ```
 *   compacted │ on the disk │ being written │ not handed out
 *           base         durable         written         lastIndex
 * ```
 *
 * The commit index is independent of the disk, because a quorum need not include this member.
 */
export class EntryLog {
  #base: LogIndex;
  #entries: Entry[] = [];
  /** Running total of memory. Position `i` includes the entry at `base + i`. */
  #totals: number[] = [0];
  #terms: TermStarts;
  #commit: LogIndex;
  #written: LogIndex;
  #durable: LogIndex;
  #rewrites = 0;

  /** Begins with the durable entries after a snapshot. */
  constructor(base: LogIndex, baseTerm: Term, entries: readonly Entry[]) {
    this.#base = this.#commit = base;
    this.#terms = new TermStarts(base, baseTerm);
    for (const entry of entries) this.push(entry);
    this.#written = this.#durable = this.lastIndex;
  }

  get firstIndex(): LogIndex {
    return this.#base + 1;
  }

  get lastIndex(): LogIndex {
    return this.#base + this.#entries.length;
  }

  get lastTerm(): Term {
    return this.#terms.at(this.lastIndex) as Term;
  }

  get commit(): LogIndex {
    return this.#commit;
  }

  get durable(): LogIndex {
    return this.#durable;
  }

  /** How often entries were replaced. A report of the disk must name the value at the time of its write. */
  get rewrites(): number {
    return this.#rewrites;
  }

  get hasUnwritten(): boolean {
    return this.#written < this.lastIndex;
  }

  /** Also knows the terms of entries that were compacted since the start. */
  termAt(index: LogIndex): Term | undefined {
    return index > this.lastIndex ? undefined : this.#terms.at(index);
  }

  /** Returns the last index at which this log can match another log that has `term` at `index`. */
  lastPossibleMatch(index: LogIndex, term: Term): LogIndex {
    return Math.max(0, this.#terms.lastAtMost(Math.min(index, this.lastIndex), term));
  }

  at(index: LogIndex): Entry {
    const entry = this.#entries[index - this.firstIndex];
    invariant(entry !== undefined, "an entry is not in memory");
    return entry;
  }

  /** Returns the entries in `(after, last]`. */
  between(after: LogIndex, last: LogIndex): readonly Entry[] {
    if (after >= last) return noEntries;
    invariant(after >= this.#base, "a range of entries begins in the compacted log");
    return this.#entries.slice(after - this.#base, last - this.#base);
  }

  push(entry: Entry): void {
    invariant(entry.index === this.lastIndex + 1, "an entry leaves a gap in the log");
    this.#totals.push((this.#totals[this.#entries.length] as number) + memoryOfEntry(entry));
    this.#entries.push(entry);
    this.#terms.add(entry.index, entry.term);
  }

  /** Adds an entry of the leader, unless the log has it. A different entry at its index goes, with all later ones. */
  merge(entry: Entry): void {
    if (entry.index <= this.lastIndex) {
      if (this.termAt(entry.index) === entry.term) return;
      this.#cutAfter(entry.index - 1);
    }
    this.push(entry);
  }

  #cutAfter(index: LogIndex): void {
    invariant(index >= this.#commit, "a committed entry would be replaced");
    this.#entries.length = index - this.#base;
    this.#totals.length = this.#entries.length + 1;
    this.#terms.cutAfter(index);
    this.#written = Math.min(this.#written, index);
    this.#durable = Math.min(this.#durable, index);
    this.#rewrites += 1;
  }

  /** Drops all entries, and continues after a snapshot. */
  restartAfter(index: LogIndex, term: Term): void {
    invariant(index > this.#commit, "a snapshot would replace newer committed entries");
    this.#cutAfter(this.#commit);
    this.#base = this.#commit = this.#written = index;
    this.#entries = [];
    this.#totals = [0];
    this.#terms = new TermStarts(index, term);
  }

  raiseCommit(index: LogIndex): void {
    invariant(index <= this.lastIndex, "the commit index would pass the end of the log");
    if (index > this.#commit) this.#commit = index;
  }

  takeUnwritten(): readonly Entry[] {
    const entries = this.between(this.#written, this.lastIndex);
    this.#written = this.lastIndex;
    return entries;
  }

  /** Ignores a write from before a rewrite (rule 1). The write of the replacements follows, and confirms all entries. */
  onDurable(lastIndex: LogIndex, rewrites: number): void {
    if (rewrites === this.#rewrites) this.#durable = lastIndex;
  }

  compact(index: LogIndex): void {
    this.#entries = this.#entries.slice(index - this.#base);
    this.#totals = this.#totals.slice(index - this.#base);
    this.#base = index;
    this.#terms.onCompacted(index);
  }

  memoryAfter(index: LogIndex): number {
    return (this.#totals[this.#entries.length] as number) - (this.#totals[index - this.#base] as number);
  }

  /** Returns the lowest index after which the entries need at most `bytesMax` of memory. */
  excessIndex(bytesMax: number): LogIndex {
    let low = this.#base;
    let high = this.lastIndex;
    while (low < high) {
      const middle = low + Math.floor((high - low) / 2);
      if (this.memoryAfter(middle) <= bytesMax) high = middle;
      else low = middle + 1;
    }
    return low;
  }
}
