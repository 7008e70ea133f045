import { compareBytes, concatBytes } from "@quorate/base";
import type { PermissionRecord } from "./records.ts";
import { permitsEmptyRange, type Span, type SpanNode, spanTree } from "./span-tree.ts";

const isOpenEnd = (rangeEnd: Uint8Array): boolean => rangeEnd.length === 1 && rangeEnd[0] === 0;

/** Tells whether a permission names at least one key. */
export function isValidRange({ key, rangeEnd }: PermissionRecord): boolean {
  return key.length > 0 && (rangeEnd.length === 0 || isOpenEnd(rangeEnd) || compareBytes(key, rangeEnd) < 0);
}

/** The keys that some permissions cover together. Ranges that overlap or touch are joined. */
export class PermittedKeys {
  /** Sorted, with gaps between them. */
  readonly #spans: Span[] = [];
  readonly #tree: () => SpanNode | undefined;

  /** @param isVersion37 tells whether the cluster has version 3.7 or a later one. */
  constructor(permissions: readonly PermissionRecord[], isVersion37: () => boolean) {
    const spans = permissions.filter(isValidRange).map(({ key: from, rangeEnd }) => ({
      from,
      to: rangeEnd.length === 0 ? concatBytes([from, Uint8Array.of(0)]) : isOpenEnd(rangeEnd) ? undefined : rangeEnd,
    }));
    const trees: (SpanNode | undefined)[] = [];
    this.#tree = () => (trees[Number(isVersion37())] ??= spanTree(spans, isVersion37()));
    for (const { from, to } of spans.toSorted((a, b) => compareBytes(a.from, b.from))) {
      const last = this.#spans.at(-1);
      if (last !== undefined && last.to === undefined) break;
      if (last?.to === undefined || compareBytes(last.to, from) < 0) this.#spans.push({ from, to });
      else if (to === undefined || compareBytes(last.to, to) < 0) this.#spans.splice(-1, 1, { from: last.from, to });
    }
  }

  /** @param rangeEnd as in a request. */
  contains(key: Uint8Array, rangeEnd: Uint8Array): boolean {
    const isEmpty = rangeEnd.length > 0 && !isOpenEnd(rangeEnd) && compareBytes(rangeEnd, key) <= 0;
    if (isEmpty) return permitsEmptyRange(this.#tree(), key, rangeEnd);
    let low = 0;
    let high = this.#spans.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (compareBytes((this.#spans[middle] as Span).from, key) <= 0) low = middle + 1;
      else high = middle;
    }
    const span = this.#spans[low - 1];
    if (span?.to === undefined) return span !== undefined;
    return compareBytes(key, span.to) < 0 && !isOpenEnd(rangeEnd) && compareBytes(rangeEnd, span.to) <= 0;
  }
}
