import { invariant } from "@quorate/base";

/** Runs of pages that one transaction freed: first page and length, alternating. */
interface Pending {
  readonly txid: number;
  readonly runs: number[];
  pages: number;
}

/** For runs up to this length, the freelist remembers where a search can start. */
const knownLengthMax = 64;

/** Returns the position of the lowest bit that is set. */
const lowestBit = (word: number): number => 31 - Math.clz32(word & -word);

/** Returns the lowest position in a word where `count` bits in a row are set, or -1. */
function runIn(word: number, count: number): number {
  let starts = word;
  for (let length = 1; starts !== 0 && length < count;) {
    const more = Math.min(length, count - length);
    starts &= starts >>> more;
    length += more;
  }
  return starts === 0 ? -1 : lowestBit(starts);
}

/**
 * The free pages of a database file, as a bitmap. Pages that a transaction frees are first pending. They become free
 * when no durable meta page and no reader needs them any more.
 */
export class Freelist {
  #bits: Uint32Array = new Uint32Array(64);
  #free = 0;
  #pendingPages = 0;
  readonly #pending: Pending[] = [];
  /** For each length, the lowest word in which a run of free pages can start. The last item also counts for longer runs. */
  readonly #starts: Uint32Array = new Uint32Array(knownLengthMax + 1);
  /** The lowest page that has become free since `#starts` was updated. */
  #lowestAdded: number = Number.POSITIVE_INFINITY;
  /** The shortest run that `allocate` did not find. Reset when pages become free. */
  #missingLength: number = Number.POSITIVE_INFINITY;

  /** Pages that `allocate` can return. */
  get freePages(): number {
    return this.#free;
  }

  /** Pages that readers or the durable tree may still need. */
  get pendingPages(): number {
    return this.#pendingPages;
  }

  /** Marks `count` pages starting at `first` as free. */
  add(first: number, count: number): void {
    this.#reserve(first + count);
    const bits = this.#bits;
    for (let page = first; page < first + count; page++) {
      const word = page >>> 5;
      const mask = 1 << (page & 31);
      invariant(((bits[word] as number) & mask) === 0, "page is freed twice", () => ({ page }));
      bits[word] = (bits[word] as number) | mask;
    }
    this.#free += count;
    if (first < this.#lowestAdded) this.#lowestAdded = first;
    this.#missingLength = Number.POSITIVE_INFINITY;
  }

  /** Records that the transaction `txid` freed `count` pages starting at `first`. */
  free(txid: number, first: number, count: number): void {
    invariant(first >= 2, "meta pages cannot be freed", () => ({ first }));
    let last = this.#pending[this.#pending.length - 1];
    if (last === undefined || last.txid !== txid) {
      invariant(last === undefined || last.txid < txid, "transactions free pages in order", () => ({ txid }));
      last = { txid, runs: [], pages: 0 };
      this.#pending.push(last);
    }
    last.runs.push(first, count);
    last.pages += count;
    this.#pendingPages += count;
  }

  /** Counts the free pages and those that transactions up to `txid` freed. */
  unusedPages(txid: number): number {
    let unused = this.#free;
    for (const pending of this.#pending) if (pending.txid <= txid) unused += pending.pages;
    return unused;
  }

  /** Makes the pages free that transactions up to `txid` freed. */
  release(txid: number): void {
    let released = 0;
    for (const { txid: owner, runs } of this.#pending) {
      if (owner > txid) break;
      released += 1;
      for (let i = 0; i < runs.length; i += 2) {
        this.add(runs[i] as number, runs[i + 1] as number);
        this.#pendingPages -= runs[i + 1] as number;
      }
    }
    this.#pending.splice(0, released);
  }

  /**
   * Allocates the lowest run of `count` free pages.
   *
   * @returns the first page, or 0 if there is no such run.
   */
  allocate(count: number): number {
    if (count > this.#free || count >= this.#missingLength) return 0;
    if (this.#lowestAdded < Number.POSITIVE_INFINITY) this.#lowerStarts();
    const first = this.#findRun(count);
    if (first === 0) {
      this.#missingLength = count;
      return 0;
    }
    if (count <= knownLengthMax) this.#starts[count] = first >>> 5;
    for (let page = first; page < first + count; page++) {
      const word = page >>> 5;
      this.#bits[word] = (this.#bits[word] as number) & ~(1 << (page & 31));
    }
    this.#free -= count;
    return first;
  }

  /** Checks the counters against the bitmap and the pending pages. For tests. */
  verify(): void {
    this.#lowerStarts();
    let free = 0;
    this.#bits.forEach((word, at) => {
      invariant(word === 0 || at >= (this.#starts[1] as number), "a free page is below the first word to search");
      for (let rest = word; rest !== 0; rest &= rest - 1) free += 1;
    });
    invariant(free === this.#free, "free pages are miscounted", () => ({ free, counted: this.#free }));
    let pending = 0;
    for (const { runs, pages } of this.#pending) {
      let own = 0;
      for (let i = 1; i < runs.length; i += 2) own += runs[i] as number;
      invariant(own === pages, "the pages that a transaction freed are miscounted", () => ({ own, pages }));
      pending += own;
    }
    invariant(pending === this.#pendingPages, "pending pages are miscounted");
  }

  /** A new free page can be the last one of a run. */
  #lowerStarts(): void {
    for (let length = 1; length <= knownLengthMax; length++) {
      const word = Math.max(0, this.#lowestAdded - length + 1) >>> 5;
      if (word < (this.#starts[length] as number)) this.#starts[length] = word;
    }
    this.#lowestAdded = Number.POSITIVE_INFINITY;
  }

  #findRun(count: number): number {
    const bits = this.#bits;
    /** Number of free pages directly before the word. */
    let before = 0;
    for (let word = this.#starts[Math.min(count, knownLengthMax)] as number; word < bits.length; word++) {
      const set = (bits[word] as number) | 0;
      if (set === -1) before += 32;
      if (before >= count) return word * 32 + 32 - before;
      if (set === -1) continue;
      if (set === 0) {
        before = 0;
        continue;
      }
      if (before > 0 && before + lowestBit(~set) >= count) return word * 32 - before;
      const at = count > 32 ? -1 : runIn(set, count);
      if (at >= 0) return word * 32 + at;
      before = Math.clz32(~set);
    }
    return 0;
  }

  #reserve(pages: number): void {
    const words = (pages + 31) >>> 5;
    if (words <= this.#bits.length) return;
    const grown = new Uint32Array(Math.max(words, this.#bits.length * 2));
    grown.set(this.#bits);
    this.#bits = grown;
  }
}
