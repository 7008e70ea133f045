import { compareBytes } from "@quorate/base";

/** The keys of a request. */
export interface EncodedRange {
  readonly key: Uint8Array;
  /** Empty for a single key, one zero byte for all keys from `key` on. */
  readonly rangeEnd: Uint8Array;
}

export const isOpenEnd = (rangeEnd: Uint8Array): boolean => rangeEnd.length === 1 && rangeEnd[0] === 0;

export function contains({ key: from, rangeEnd }: EncodedRange, key: Uint8Array): boolean {
  const start = compareBytes(from, key);
  if (rangeEnd.length === 0) return start === 0;
  return start <= 0 && (isOpenEnd(rangeEnd) || compareBytes(key, rangeEnd) < 0);
}

/** Ranges in which keys can be found quickly. Single keys are left out. */
export class RangeSet {
  /** The merged ranges in order. Without an end, they have all further keys. */
  readonly #ranges: { readonly key: Uint8Array; end: Uint8Array | undefined }[] = [];

  constructor(ranges: readonly EncodedRange[]) {
    const sorted = ranges.filter(({ rangeEnd }) => rangeEnd.length > 0).sort((a, b) => compareBytes(a.key, b.key));
    for (const { key, rangeEnd } of sorted) {
      const end = isOpenEnd(rangeEnd) ? undefined : rangeEnd;
      const last = this.#ranges.at(-1);
      if (last === undefined || (last.end !== undefined && compareBytes(last.end, key) < 0)) {
        this.#ranges.push({ key, end });
      } else if (last.end !== undefined && (end === undefined || compareBytes(last.end, end) < 0)) last.end = end;
    }
  }

  get isEmpty(): boolean {
    return this.#ranges.length === 0;
  }

  has(key: Uint8Array): boolean {
    let from = 0;
    let to = this.#ranges.length;
    // The last range that starts at or before the key is at `from - 1`.
    while (from < to) {
      const middle = (from + to) >>> 1;
      const range = this.#ranges[middle];
      if (range !== undefined && compareBytes(range.key, key) <= 0) from = middle + 1;
      else to = middle;
    }
    const range = this.#ranges[from - 1];
    return range !== undefined && (range.end === undefined || compareBytes(key, range.end) < 0);
  }
}

export function overlaps(a: EncodedRange, b: EncodedRange): boolean {
  return contains(a, b.key) || contains(b, a.key);
}
