import { compareBytes, concatBytes } from "@quorate/base";
import type { PermissionRecord } from "./records.ts";
import { permitsEmptyRange, type KeyInterval, type IntervalNode, intervalTree } from "./interval-tree.ts";

const isOpenEnd = (rangeEnd: Uint8Array): boolean => rangeEnd.length === 1 && rangeEnd[0] === 0;

/** Tells whether a permission names at least one key. */
export function isValidRange({ key, rangeEnd }: PermissionRecord): boolean {
  return key.length > 0 && (rangeEnd.length === 0 || isOpenEnd(rangeEnd) || compareBytes(key, rangeEnd) < 0);
}

/** The keys that some permissions cover together. Ranges that overlap or touch are joined. */
export class PermittedKeys {
  /** Sorted, with gaps between them. */
  readonly #intervals: KeyInterval[] = [];
  readonly #tree: () => IntervalNode | undefined;

  /** @param isVersion37 tells whether the cluster has version 3.7 or a later one. */
  constructor(permissions: readonly PermissionRecord[], isVersion37: () => boolean) {
    const intervals = permissions.filter(isValidRange).map(({ key: from, rangeEnd }) => ({
      from,
      to: rangeEnd.length === 0 ? concatBytes([from, Uint8Array.of(0)]) : isOpenEnd(rangeEnd) ? undefined : rangeEnd,
    }));
    const trees: (IntervalNode | undefined)[] = [];
    this.#tree = () => (trees[Number(isVersion37())] ??= intervalTree(intervals, isVersion37()));
    for (const { from, to } of intervals.toSorted((a, b) => compareBytes(a.from, b.from))) {
      const last = this.#intervals.at(-1);
      if (last !== undefined && last.to === undefined) break;
      if (last?.to === undefined || compareBytes(last.to, from) < 0) this.#intervals.push({ from, to });
      else if (to === undefined || compareBytes(last.to, to) < 0)
        this.#intervals.splice(-1, 1, { from: last.from, to });
    }
  }

  /** @param rangeEnd as in a request. */
  contains(key: Uint8Array, rangeEnd: Uint8Array): boolean {
    const isEmpty = rangeEnd.length > 0 && !isOpenEnd(rangeEnd) && compareBytes(rangeEnd, key) <= 0;
    if (isEmpty) return permitsEmptyRange(this.#tree(), key, rangeEnd);
    let low = 0;
    let high = this.#intervals.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (compareBytes((this.#intervals[middle] as KeyInterval).from, key) <= 0) low = middle + 1;
      else high = middle;
    }
    const interval = this.#intervals[low - 1];
    if (interval?.to === undefined) return interval !== undefined;
    return compareBytes(key, interval.to) < 0 && !isOpenEnd(rangeEnd) && compareBytes(rangeEnd, interval.to) <= 0;
  }
}
