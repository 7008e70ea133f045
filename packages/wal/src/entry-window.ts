/** The entries that a reader of a WAL keeps. etcd saves a snapshot only after 100,000 entries, whatever their size. */
import { copyBytes, type LogIndex, type Term } from "@quorate/base";
import { type Entry, memoryOfEntry, newEntry } from "@quorate/raft";
import type { LogPosition } from "./snapshot-record.ts";

/** Which entries a reader may leave out. It always keeps the last one, and those that are not committed. */
export interface SkipRule {
  /** Only entries before this one. */
  readonly before: LogIndex;
  /** If the entries need more memory, the oldest ones are left out, until half of it is free. */
  readonly bytesMax: number;
  /** Chooses further `landmarks`. */
  isLandmark?(entry: Entry): boolean;
}

/** The rule for a reader that needs no entries. */
export const skipAll: SkipRule = { before: Number.POSITIVE_INFINITY, bytesMax: 0 };

/** The entries that were left out, between the requested position and the returned entries. */
export interface SkippedEntries {
  readonly last: LogPosition;
  /** The memory that they would need. */
  readonly bytes: number;
  /** Of each term the first entry and the first one with data, and those of `isLandmark`. */
  readonly landmarks: readonly Entry[];
}

export class EntryWindow {
  /** They follow `skipped`, or else the start, without a gap. */
  readonly entries: Entry[] = [];
  /**
   * The bytes of the WAL that are known to follow. Entries that these will displace are left out at once, because V8 needs a
   * full collection to free memory that was kept for a while.
   */
  followingBytes = 0;
  readonly #start: LogIndex;
  readonly #rule: SkipRule | undefined;
  #landmarks: Entry[] = [];
  #base: LogIndex;
  #bytes = 0;
  #skippedBytes = 0;

  constructor(start: LogIndex, rule: SkipRule | undefined) {
    this.#start = this.#base = start;
    this.#rule = rule;
  }

  get lastIndex(): LogIndex {
    return this.#base + this.entries.length;
  }

  get skipped(): SkippedEntries | undefined {
    const term = this.termAt(this.#base);
    if (term === undefined) return undefined;
    return { last: { index: this.#base, term }, bytes: this.#skippedBytes, landmarks: this.#landmarks };
  }

  /** Knows each entry after the start, also a skipped one. */
  termAt(index: LogIndex): Term | undefined {
    if (index > this.#base) return this.entries[index - this.#base - 1]?.term;
    return this.#landmarks.findLast((entry) => entry.index <= index)?.term;
  }

  /** Removes the entries after `index`, which is at least the start. */
  cutAfter(index: LogIndex): void {
    while (this.entries.length > 0 && this.lastIndex > index) this.#bytes -= memoryOfEntry(this.entries.pop() as Entry);
    if (index >= this.#base) return;
    this.#base = index;
    this.#landmarks = this.#landmarks.filter((entry) => entry.index <= index);
    if (index === this.#start) this.#skippedBytes = 0;
  }

  /** Adds the entry after `lastIndex`. */
  push(entry: Entry, commit: LogIndex): void {
    const { entries } = this;
    entries.push(entry);
    this.#bytes += memoryOfEntry(entry);
    const rule = this.#rule;
    if (rule === undefined) return;
    const bytesMax = this.followingBytes > 2 * rule.bytesMax ? 0 : rule.bytesMax;
    if (this.#bytes <= bytesMax) return;
    const countMax = Math.min(rule.before - 1, commit, entry.index - 1) - this.#base;
    let count = 0;
    for (; count < countMax && this.#bytes > bytesMax / 2; count++) this.#skip(entries[count] as Entry, rule);
    if (count === 0) return;
    entries.splice(0, count);
    this.#base += count;
  }

  #skip(entry: Entry, rule: SkipRule): void {
    const { type, term, index, data } = entry;
    this.#bytes -= memoryOfEntry(entry);
    this.#skippedBytes += memoryOfEntry(entry);
    const previous = this.#landmarks.at(-1);
    const isFirst = previous?.term !== term || (previous.data.length === 0 && data.length > 0);
    // The copy lets go of the megabyte in which the entry was read.
    if (isFirst || rule.isLandmark?.(entry) === true)
      this.#landmarks.push(newEntry(type, term, index, copyBytes(data)));
  }
}
