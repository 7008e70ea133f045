import { newRangeRequest } from "@quorate/api";
import { emptyBytes } from "@quorate/base";
import { expect, test } from "vitest";
import type { KeyRange } from "./key-range.ts";
import { ProxyMetrics } from "./metrics.ts";
import { RangeCache } from "./range-cache.ts";

/** A cache with the answers for these keys. */
function cacheOf(keys: readonly string[]): { readonly cache: RangeCache; readonly cached: () => string[] } {
  const cache = new RangeCache(new ProxyMetrics(), () => 0, 2 ** 26);
  const requests = keys.map((key) => ({ ...newRangeRequest(), key: Buffer.from(key) }));
  for (const request of requests) cache.add(RangeCache.idOf(request, ""), request, Buffer.from("answer"), cache.writes);
  return {
    cache,
    cached: () =>
      keys.filter((_, i) => {
        const request = requests[i] ?? newRangeRequest();
        return cache.get(RangeCache.idOf(request, ""), request) !== undefined;
      }),
  };
}

test("a write removes the cached answers for its keys only", () => {
  const { cache, cached } = cacheOf(["a", "b", "c"]);
  cache.invalidate([{ key: Buffer.from("a"), rangeEnd: emptyBytes }]);
  expect(cached()).toEqual(["b", "c"]);
  cache.invalidate([{ key: Buffer.from("b"), rangeEnd: Buffer.from("c") }]);
  expect(cached()).toEqual(["c"]);
});

test("requests that differ in any field but `serializable` do not share an answer", () => {
  const request = newRangeRequest();
  const other = { boolean: true, number: 1, object: Buffer.from("x") };
  const fields = Object.entries(request).filter(([name]) => name !== "serializable");
  const requests = fields.map(([name, value]) => ({ ...request, [name]: other[typeof value as "number"] }));
  const ids = [request, ...requests].map((one) => RangeCache.idOf(one, ""));
  expect(new Set([...ids, RangeCache.idOf(request, "x")]).size).toBe(fields.length + 2);
});

test("a transaction with very many writes empties the cache without comparing each key with each write", () => {
  const { cache, cached } = cacheOf(Array.from({ length: 2000 }, (_, i) => `k${i}`));
  let comparisons = 0;
  const write: KeyRange = {
    key: Buffer.from("x"),
    get rangeEnd() {
      comparisons += 1;
      return Buffer.from("y");
    },
  };
  cache.invalidate(Array.from({ length: 100_000 }, () => write));
  expect(cached()).toEqual([]);
  expect(comparisons).toBe(0);
});

test("answers to requests with very long keys are not cached", () => {
  expect(cacheOf(["k".repeat(4000)]).cached()).toHaveLength(1);
  expect(cacheOf(["k".repeat(5000)]).cached()).toEqual([]);
});
