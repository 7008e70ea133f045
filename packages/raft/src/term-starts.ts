import type { LogIndex, Term } from "@quorate/base";

/** The log remembers this number of terms whose entries are all compacted. */
const compactedTermsMax = 1024;

interface Start {
  readonly index: LogIndex;
  readonly term: Term;
}

/**
 * The index at which each term of a log begins. It outlives the entries, so a leader can also search the compacted part.
 *
 * ```
 *   index   4 5 6 7 8 9
 *   term    1 1 3 3 3 4      starts: 4→1  6→3  9→4
 * ```
 *
 * Searches begin at the newest term, where nearly all of them end.
 */
export class TermStarts {
  readonly #starts: Start[];

  /** Begins with the last entry of a snapshot. */
  constructor(index: LogIndex, term: Term) {
    this.#starts = [{ index, term }];
  }

  /** Returns undefined before the first known index. The last term has no end. */
  at(index: LogIndex): Term | undefined {
    return this.#starts[this.#positionOf(index)]?.term;
  }

  /** Returns the last index up to `index` whose term is at most `term`, or is unknown. */
  lastAtMost(index: LogIndex, term: Term): LogIndex {
    let last = index;
    for (let i = this.#positionOf(index); i >= 0; i--) {
      const start = this.#starts[i] as Start;
      if (start.term <= term) break;
      last = start.index - 1;
    }
    return last;
  }

  add(index: LogIndex, term: Term): void {
    if (this.at(index) !== term) this.#starts.push({ index, term });
  }

  cutAfter(index: LogIndex): void {
    this.#starts.length = this.#positionOf(index) + 1;
  }

  onCompacted(index: LogIndex): void {
    this.#starts.splice(0, Math.max(0, this.#positionOf(index) - compactedTermsMax));
  }

  #positionOf(index: LogIndex): number {
    let i = this.#starts.length - 1;
    while (i >= 0 && (this.#starts[i] as Start).index > index) i--;
    return i;
  }
}
