/** The terms of the entries in a log, without the entries. Its size depends only on the number of terms and gaps. */
import type { LogIndex, Term } from "@quorate/base";
import type { LogPosition } from "./snapshot-record.ts";

/** The entries `first` to `last` of one term. */
interface Run {
  readonly term: Term;
  readonly first: LogIndex;
  last: LogIndex;
  /** One for each entry, or empty. */
  checksums: Uint32Array;
}

/** The term of an entry, and the checksum that it was added with, or 0. */
export type EntryDigest = readonly [term: Term, checksum: number];

export class EntryTerms {
  readonly #runs: Run[] = [];

  get last(): LogPosition | undefined {
    const run = this.#runs.at(-1);
    return run && { term: run.term, index: run.last };
  }

  /** Adds an entry in place of all from its index on. A checksum costs four bytes for each entry. */
  add({ index, term }: LogPosition, checksum?: number): void {
    this.cutAfter(index - 1);
    let run = this.#runs.at(-1);
    if (run?.term !== term || run.last !== index - 1) {
      run = { term, first: index, last: index, checksums: new Uint32Array(0) };
      this.#runs.push(run);
    }
    run.last = index;
    if (checksum === undefined) return;
    const at = index - run.first;
    if (at >= run.checksums.length) {
      const larger = new Uint32Array(2 * at + 1);
      larger.set(run.checksums);
      run.checksums = larger;
    }
    run.checksums[at] = checksum;
  }

  cutAfter(index: LogIndex): void {
    while ((this.#runs.at(-1)?.first ?? -1) > index) this.#runs.pop();
    const run = this.#runs.at(-1);
    if (run !== undefined) run.last = Math.min(run.last, index);
  }

  /** Returns the position of the last run that begins at `index` or before, or -1. */
  #runAt(index: LogIndex): number {
    let [low, high] = [0, this.#runs.length];
    while (low < high) {
      const middle = (low + high) >>> 1;
      if ((this.#runs[middle] as Run).first <= index) low = middle + 1;
      else high = middle;
    }
    return low - 1;
  }

  get(index: LogIndex): EntryDigest | undefined {
    const run = this.#runs[this.#runAt(index)];
    return run === undefined || run.last < index ? undefined : [run.term, run.checksums[index - run.first] ?? 0];
  }

  /** Returns the term of the last entry at `index` or before. */
  termUpTo(index: LogIndex): Term | undefined {
    return this.#runs[this.#runAt(index)]?.term;
  }

  /** Returns the first entry after `index`. */
  after(index: LogIndex): LogPosition | undefined {
    const at = this.#runAt(index);
    const run = index < (this.#runs[at]?.last ?? -1) ? this.#runs[at] : this.#runs[at + 1];
    return run && { term: run.term, index: Math.max(run.first, index + 1) };
  }

  countAfter(index: LogIndex): number {
    return this.#runs.reduce((sum, { first, last }) => sum + Math.max(0, last - Math.max(index, first - 1)), 0);
  }

  *[Symbol.iterator](): Generator<readonly [LogIndex, EntryDigest], void> {
    for (const { term, first, last, checksums } of this.#runs)
      for (let index = first; index <= last; index++) yield [index, [term, checksums[index - first] ?? 0]];
  }
}
