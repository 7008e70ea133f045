import { compareBytes, concatBytes } from "@quorate/base";
import type { PermissionRecord } from "./records.ts";

/** `[from, to)`. Without `to`, it has all further keys. */
interface Span {
  readonly from: Uint8Array;
  to: Uint8Array | undefined;
}

const isOpenEnd = (rangeEnd: Uint8Array): boolean => rangeEnd.length === 1 && rangeEnd[0] === 0;

/** Tells whether a permission names at least one key. */
export function isValidRange({ key, rangeEnd }: PermissionRecord): boolean {
  return key.length > 0 && (rangeEnd.length === 0 || isOpenEnd(rangeEnd) || compareBytes(key, rangeEnd) < 0);
}

/** The keys that some permissions cover together. Ranges that overlap or touch are joined. */
export class PermittedKeys {
  /** Sorted, with gaps between them. */
  readonly #spans: Span[] = [];

  constructor(permissions: readonly PermissionRecord[]) {
    for (const { key, rangeEnd } of permissions.filter(isValidRange).sort((a, b) => compareBytes(a.key, b.key))) {
      const to =
        rangeEnd.length === 0 ? concatBytes([key, Uint8Array.of(0)]) : isOpenEnd(rangeEnd) ? undefined : rangeEnd;
      const last = this.#spans.at(-1);
      if (last !== undefined && last.to === undefined) break;
      if (last?.to === undefined || compareBytes(last.to, key) < 0) this.#spans.push({ from: key, to });
      else if (to === undefined || compareBytes(last.to, to) < 0) last.to = to;
    }
  }

  /** @param rangeEnd as in a request. If the range has no keys, only its start counts. */
  contains(key: Uint8Array, rangeEnd: Uint8Array): boolean {
    let [low, high] = [0, this.#spans.length];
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
