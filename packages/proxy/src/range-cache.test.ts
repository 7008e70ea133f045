import { newRangeRequest, type RangeRequest } from "@quorate/api";
import { emptyBytes } from "@quorate/base";
import { expect, test } from "vitest";
import type { EncodedRange } from "./key-range.ts";
import { ProxyMetrics } from "./metrics.ts";
import { RangeCache } from "./range-cache.ts";

/** A cache with the answers for these keys. */
function cacheOf(keys: readonly string[]): { readonly cache: RangeCache; readonly cached: () => string[] } {
  const cache = new RangeCache(
    new ProxyMetrics(),
    () => 0,
    () => 2 ** 26,
  );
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
  const write: EncodedRange = {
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

/** A cache with a clock. A request is `key` or `key-end`. */
function open(bytesMax = 2 ** 26) {
  const metrics = new ProxyMetrics();
  const time = { nowMs: 0 };
  const cache = new RangeCache(
    metrics,
    () => time.nowMs,
    () => bytesMax,
  );
  const rangeOf = (text: string, more: Partial<RangeRequest> = {}): RangeRequest => {
    const [key = "", end = ""] = text.split("-");
    return { ...newRangeRequest(), key: Buffer.from(key), rangeEnd: Buffer.from(end), ...more };
  };
  const add = (text: string, answer = "answer", more = {}): void => {
    const request = rangeOf(text, more);
    cache.add(RangeCache.idOf(request, ""), request, Buffer.from(answer), cache.writes);
  };
  const get = (text: string, more = {}): string | undefined => {
    const answer = cache.get(RangeCache.idOf(rangeOf(text, more), ""), rangeOf(text, more));
    return answer && Buffer.from(answer).toString();
  };
  const write = (...texts: string[]): void => cache.invalidate(texts.map((text) => rangeOf(text)));
  return { cache, metrics, time, rangeOf, add, get, write };
}

test("a cached answer is used for ten seconds, and a newer answer replaces it for ten more", () => {
  const { metrics, time, add, get } = open();
  time.nowMs = 500;
  expect(get("k")).toBeUndefined();
  add("k", "old");
  time.nowMs = 10_500;
  expect(get("k")).toBe("old");
  time.nowMs += 1;
  expect(get("k")).toBeUndefined();
  add("k", "new");
  time.nowMs += 10_000;
  expect([get("k"), get("k")]).toEqual(["new", "new"]);
  expect(metrics).toMatchObject({ cacheHits: 3, cacheMisses: 2, cacheKeys: 1 });
});

test.each([
  ["a", ["b", "b-d", "c-\0"]],
  ["b", ["a", "c-\0"]],
  ["d", ["a", "b", "b-d"]],
  ["a-b", ["b", "b-d", "c-\0"]],
  ["bb-c", ["a", "b", "c-\0"]],
  ["a-\0", []],
])("a write of %j leaves the cached answers for %j", (written, left) => {
  const { metrics, add, get, write } = open();
  const all = ["a", "b", "b-d", "c-\0"];
  for (let round = 0; round < 2; round++) {
    for (const text of all) add(text);
    write(written);
    expect([all.filter((text) => get(text) !== undefined), metrics.cacheKeys]).toEqual([left, left.length]);
  }
});

test("a write removes the answers to all requests for its key, also after one of them was evicted", () => {
  const { metrics, add, get, write } = open();
  for (const limit of [1, 2, 3]) add("k", "answer", { limit });
  for (let i = 0; i < 2046; i++) add(`other${i}`);
  expect([get("k", { limit: 1 }), get("k", { limit: 2 }), metrics.cacheKeys]).toEqual([undefined, "answer", 2048]);
  write("k");
  expect([get("k", { limit: 2 }), get("k", { limit: 3 }), metrics.cacheKeys]).toEqual([undefined, undefined, 2046]);
});

test("a transaction empties the cache from 129 writes on", () => {
  const { add, get, write } = open();
  add("k");
  write(...Array.from({ length: 128 }, () => "other"));
  expect(get("k")).toBe("answer");
  write(...Array.from({ length: 129 }, () => "other"));
  expect(get("k")).toBeUndefined();
});

test("the cache keeps the answers for the last 256 ranges, and any number of single keys next to them", () => {
  const { metrics, add, get } = open();
  add("single");
  for (let i = 0; i < 256; i++) add(`k${i}-z`);
  expect(metrics.cacheKeys).toBe(257);
  add("k256-z");
  expect([get("single"), get("k0-z"), get("k1-z"), metrics.cacheKeys]).toEqual(["answer", undefined, "answer", 257]);
});

test("the cache stays within its memory, counts requests too, and spares an answer once if it was used", () => {
  const probe = open();
  const requestBytes = 3 * RangeCache.idOf(probe.rangeOf("k100"), "").length;
  const { metrics, add, get, write } = open(100 * (requestBytes + 50));
  const fill = (from: number, to: number): void => {
    for (let i = from; i < to; i++) add(`k${i}`, "v".repeat(50));
  };
  // Replaced and removed answers free their memory.
  fill(100, 200);
  write("k-l");
  fill(100, 200);
  fill(100, 200);
  expect(metrics.cacheKeys).toBe(100);
  get("k100");
  get("k101");
  fill(200, 201);
  expect([get("k102"), get("k101")?.length, metrics.cacheKeys]).toEqual([undefined, 50, 100]);
  fill(201, 301);
  expect([get("k100"), get("k101")?.length, metrics.cacheKeys]).toEqual([undefined, 50, 100]);
});

test("the cache keeps a copy of an answer of up to a 64th of its memory, also of one in parts", () => {
  const { cache, rangeOf, add, get } = open(6400);
  add("fits", "v".repeat(100));
  add("large", "v".repeat(101));
  const addParts = (key: string, parts: Buffer[]): void =>
    cache.add(RangeCache.idOf(rangeOf(key), ""), rangeOf(key), parts, 0);
  const part = Buffer.from("ab");
  addParts("parts", [part, part]);
  addParts("many", [Buffer.alloc(60), Buffer.alloc(60)]);
  part.fill(0);
  expect([get("fits")?.length, get("large"), get("parts"), get("many")]).toEqual([100, undefined, "abab", undefined]);
});

test("the cache keeps the answer to a request whose ID has 4,096 characters, but not one more", () => {
  const { cache, rangeOf } = open();
  const kept = [4096, 4097].map((length) => {
    cache.add("i".repeat(length), rangeOf("k"), Buffer.from("answer"), 0);
    return cache.get("i".repeat(length), rangeOf("k")) !== undefined;
  });
  expect(kept).toEqual([true, false]);
});

test("after a compaction, the cache answers no request for an earlier revision, and drops answers on their way", () => {
  const { cache, rangeOf, add, get } = open();
  add("k");
  const { writes } = cache;
  cache.compact(5);
  cache.add(RangeCache.idOf(rangeOf("late"), ""), rangeOf("late"), Buffer.from("answer"), writes);
  expect([get("k"), get("late")]).toEqual([undefined, undefined]);
  for (const revision of [0, 4, 5]) add("k", "answer", { revision });
  for (const repeated of [5, 3]) cache.compact(repeated);
  expect([0, 4, 5].map((revision) => get("k", { revision }))).toEqual(["answer", undefined, "answer"]);
});
