import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import { Backend } from "./backend.ts";
import { checkDatabase } from "./check.ts";
import { encodeHeader, leafFlag } from "./format.ts";
import { Freelist } from "./freelist.ts";
import { Page } from "./page.ts";
import { PageCache } from "./page-cache.ts";
import { bytes, contentOf, newDisk, path, testOptions } from "./testing/harness.ts";
import { bboltCheck, haveBbolt } from "./testing/real.ts";

describe("the freelist", () => {
  test("the freelist allocates the lowest run that is long enough, like a model with a set", async () => {
    const action = fc.oneof(
      fc.record({ take: fc.oneof(fc.integer({ min: 1, max: 6 }), fc.integer({ min: 28, max: 100 })) }),
      fc.record({ give: fc.nat(1000), wait: fc.boolean() }),
    );
    await fc.assert(
      fc.property(fc.array(action, { maxLength: 200 }), (actions) => {
        const list = new Freelist();
        const model = new Set<number>();
        const taken: number[] = [];
        const end = 300;
        list.add(2, end - 2);
        for (let page = 2; page < end; page++) model.add(page);
        let txid = 1;
        for (const one of actions) {
          if ("take" in one) {
            let expected = 0;
            for (const page of [...model].sort((a, b) => a - b)) {
              const run = Array.from({ length: one.take }, (_, i) => page + i);
              if (run.some((each) => !model.has(each))) continue;
              expected = page;
              for (const each of run) {
                model.delete(each);
                taken.push(each);
              }
              break;
            }
            expect(list.allocate(one.take)).toBe(expected);
          } else if (taken.length > 0) {
            const page = taken.splice(one.give % taken.length, 1)[0] as number;
            list.free(txid, page, 1);
            expect(list.pendingPages).toBeGreaterThan(0);
            if (one.wait) continue;
            // Pages of earlier transactions become free with those of this one.
            list.release(txid);
            txid += 1;
            expect(list.pendingPages).toBe(0);
            for (let id = 2; id < end; id++) if (!taken.includes(id)) model.add(id);
          }
          expect(list.freePages).toBe(model.size);
          list.verify();
        }
      }),
      { numRuns: 300 },
    );
  });

  test("pages that a later transaction freed stay pending", () => {
    const list = new Freelist();
    list.free(5, 10, 2);
    list.free(6, 20, 1);
    list.release(4);
    expect(list.freePages).toBe(0);
    list.release(5);
    expect(list.freePages).toBe(2);
    expect(list.pendingPages).toBe(1);
    expect(list.allocate(2)).toBe(10);
    expect(list.allocate(1)).toBe(0);
  });

  test("freeing a page twice throws", () => {
    const list = new Freelist();
    list.add(10, 1);
    expect(() => list.add(10, 1)).toThrow("page is freed twice");
  });
});

describe("the page cache", () => {
  function page(id: number, count = 0, pages = 1): Page {
    const words = new Uint32Array(1024 * pages);
    encodeHeader(words, 0, id, leafFlag, count, pages - 1);
    return new Page(new Uint8Array(words.buffer), words, 0, 4096 * pages);
  }

  /** Reads a page like the store. Returns whether the cache remembered it. */
  function read(cache: PageCache, id: number, count = 0, pages = 1): boolean {
    const again = cache.remembers(id);
    const place = again ? cache.keptMemory() : undefined;
    const found = page(id, count, pages);
    if (!again) cache.add(found);
    else cache.keep(place === undefined || pages > 1 ? found : found.copyTo(place));
    return again;
  }

  const limit = 80 * 5000;

  test("the page cache stays within its limit, and keeps a page that is used all the time", () => {
    const cache = new PageCache(limit, 4096);
    for (let id = 2; id < 1000; id++) {
      cache.add(page(id));
      expect(cache.get(2)?.id).toBe(2);
      expect(cache.bytes).toBeLessThanOrEqual(limit);
    }
    expect(cache.get(999)?.id).toBe(999);
    expect(cache.get(100)).toBeUndefined();
  });

  test("pages that are used once take at most an eighth of the page cache", () => {
    const cache = new PageCache(limit, 4096);
    for (let id = 2; id < 1000; id++) cache.add(page(id));
    expect(cache.bytes).toBeGreaterThan(limit / 8 - 5000);
    expect(cache.bytes).toBeLessThanOrEqual(limit / 8);
  });

  test("in a large page cache, pages that are used once take at most 8 MiB", () => {
    const cache = new PageCache(256 * 2 ** 20, 4096);
    for (let id = 2; id < 3000; id++) cache.add(page(id));
    expect(cache.bytes / 2 ** 20).toBeGreaterThan(7.9);
    expect(cache.bytes / 2 ** 20).toBeLessThanOrEqual(8);
  });

  test("a scan of many pages does not evict pages that were used twice", () => {
    const cache = new PageCache(limit, 4096);
    // Twelve pages are new at a time. A use counts after four more were added.
    for (let id = 2; id < 42; id++) {
      cache.add(page(id));
      for (let earlier = Math.max(2, id - 5); earlier <= id; earlier++) cache.get(earlier);
    }
    for (let id = 100; id < 1000; id++) cache.add(page(id));
    for (let id = 2; id < 37; id++) expect(cache.get(id)?.id).toBe(id);
  });

  test("repeated uses of a page within a short time count as one use", () => {
    const cache = new PageCache(limit, 4096);
    for (let id = 2; id < 1000; id++) {
      cache.add(page(id));
      for (let row = 0; row < 12; row++) cache.get(id);
    }
    expect(cache.bytes).toBeLessThanOrEqual(limit / 8);
  });

  test("the page cache removes a freed page despite its uses, and accepts a new page with the same number", () => {
    const cache = new PageCache(limit, 4096);
    for (let id = 2; id < 400; id++) {
      cache.add(page(id));
      for (let earlier = Math.max(2, id - 5); earlier <= id; earlier++) cache.get(earlier);
      if (id < 8) continue;
      cache.drop(id - 6);
      expect(cache.get(id - 6)).toBeUndefined();
    }
    expect(cache.bytes).toBeLessThanOrEqual(limit / 8);
    const next = page(3);
    cache.add(next);
    expect(cache.get(3)).toBe(next);
    expect(cache.remembers(200)).toBe(false);
  });

  test("a page that is read again after its eviction is kept", () => {
    const cache = new PageCache(limit, 4096);
    for (let id = 2; id < 100; id++) read(cache, id);
    read(cache, 3);
    for (let id = 100; id < 200; id++) read(cache, id);
    expect(cache.get(3)?.id).toBe(3);
    expect(cache.get(4)).toBeUndefined();
  });

  test("a page is not kept as an evicted one if a new page was written under its number", () => {
    const cache = new PageCache(limit, 4096);
    for (let id = 2; id < 100; id++) cache.add(page(id));
    cache.add(page(3));
    for (let id = 100; id < 200; id++) cache.add(page(id));
    expect(cache.get(3)).toBeUndefined();
  });

  let passing = 10_000;

  /** Reads a page until it is kept. In between, reads other pages once. */
  function readAgain(cache: PageCache, id: number): void {
    while (!read(cache, id)) {
      for (let i = 0; i < 13; i++) read(cache, passing++);
    }
  }

  test("the page cache evicts kept pages that were not used lately", () => {
    const cache = new PageCache(limit, 4096);
    for (let id = 2; id < 300; id++) {
      readAgain(cache, id);
      cache.get(2);
      expect(cache.bytes).toBeLessThanOrEqual(limit);
    }
    expect(cache.get(2)?.id).toBe(2);
    expect(cache.get(3)).toBeUndefined();
    expect(cache.get(299)?.id).toBe(299);
  });

  test("pages that are used all the time stay in the cache, even if they nearly fill it", () => {
    const cache = new PageCache(limit, 4096);
    const used = Array.from({ length: 60 }, (_, i) => i + 2);
    for (let id = 100; id < 300; id++) {
      readAgain(cache, id);
      for (const one of used) if (cache.get(one) === undefined) readAgain(cache, one);
    }
    let cached = 0;
    for (const one of used) if (cache.get(one) !== undefined) cached += 1;
    expect(cached).toBe(used.length);
  });

  test("a kept page is copied, so that the memory of its evicted neighbours can be freed", () => {
    const cache = new PageCache(limit, 4096);
    const words = new Uint32Array(2 * 1024);
    encodeHeader(words, 1024, 2, leafFlag, 0, 0);
    const first = new Page(new Uint8Array(words.buffer), words, 4096, 4096);
    cache.add(first);
    for (let id = 200; id < 206; id++) {
      cache.add(page(id));
      cache.get(2);
    }
    for (let id = 3; id < 100; id++) cache.add(page(id));
    const kept = cache.get(2);
    expect(kept).not.toBe(first);
    expect([kept?.id, kept?.leaf, kept?.count, kept?.length]).toEqual([2, true, 0, 4096]);
  });

  test("the page cache returns the newer of two pages with the same number", () => {
    const cache = new PageCache(1 << 20, 4096);
    cache.add(page(7));
    const bytesOfOne = cache.bytes;
    const newer = page(7, 1);
    cache.add(newer);
    expect(cache.get(7)).toBe(newer);
    expect(cache.bytes).toBe(bytesOfOne);
  });

  test("the page cache returns the newest version of each page and stays within its limit, for random requests", async () => {
    const action = fc.record({
      id: fc.integer({ min: 2, max: 60 }),
      pages: fc.constantFrom(1, 1, 1, 2, 7),
      what: fc.constantFrom("write", "read", "read", "get"),
    });
    await fc.assert(
      fc.property(fc.array(action, { maxLength: 600 }), fc.constantFrom(8, 20, 100), (actions, room) => {
        const cache = new PageCache(room * 5000, 4096);
        const newest = new Map<number, number>();
        for (const { id, pages, what } of actions) {
          const found = cache.get(id);
          if (found !== undefined) expect(found.count).toBe(newest.get(id));
          if (what === "get" || (what === "read" && found !== undefined)) continue;
          const content = what === "write" ? newest.size + 1000 : (newest.get(id) ?? 0);
          newest.set(id, content);
          if (what === "write") cache.add(page(id, content, pages));
          else read(cache, id, content, pages);
          expect(cache.bytes).toBeLessThanOrEqual(room * 5000);
        }
        let shown = 0;
        for (let id = 2; id <= 60; id++) shown += cache.get(id)?.length ?? 0;
        expect(cache.bytes).toBeGreaterThanOrEqual(shown);
      }),
    );
  });

  test("a page that is larger than the limit is not cached", () => {
    const cache = new PageCache(100, 4096);
    cache.add(page(7));
    expect(cache.get(7)).toBeUndefined();
    read(cache, 7);
    expect(cache.get(7)).toBeUndefined();
    expect(cache.bytes).toBe(0);
  });
});

describe("after a compaction", () => {
  test.each([2, 10, 100])("pages are well filled after a compaction that leaves every %i-th row", async (every) => {
    const disk = await newDisk();
    const backend = await Backend.open(disk, path, testOptions({ pageCacheBytesMax: 1 << 24 }));
    const key = backend.batch.createBucket(bytes("key"));
    const rows = 20_000;
    for (let i = 0; i < rows; i++) backend.batch.put(key, bytes(`${100_000 + i}`), new Uint8Array(100));
    await backend.commit();
    // Keys in ascending order fill 90 % of a page.
    expect(backend.size()).toBeLessThan((rows * 122) / 0.85);
    for (let i = 0; i < rows; i++) {
      if (i % every !== 0) backend.batch.delete(key, bytes(`${100_000 + i}`));
      if (i % 1000 === 0) await backend.commit();
    }
    for (let i = 0; i < 3; i++) {
      backend.batch.put(key, bytes("last"), bytes(`${i}`));
      await backend.commit();
    }
    expect(backend.batch.count(key)).toBe(rows / every + 1);
    expect(backend.sizeInUse()).toBeLessThan((rows / every) * 122 * 2.5 + 10 * 4096);
    await backend.close();
    expect([...checkDatabase(disk, path)]).toEqual([]);
  });
});

describe("space in the file", () => {
  const key = bytes("key");

  test("free pages are used again when no meta page and no reader needs them", async () => {
    const backend = await Backend.open(await newDisk(), path, testOptions());
    backend.batch.createBucket(key);
    const fill = async (rounds: number): Promise<void> => {
      for (let round = 0; round < rounds; round++) {
        for (let i = 0; i < 50; i++) backend.batch.put(key, bytes(`k${i}`), new Uint8Array(1000).fill(round));
        await backend.commit();
      }
    };
    await fill(5);
    const size = backend.size();
    await fill(20);
    expect(backend.size()).toBe(size);
    const reader = backend.read();
    await fill(20);
    expect(backend.size()).toBeGreaterThan(size * 3);
    expect(reader.get(key, bytes("k7"))).toEqual(new Uint8Array(1000).fill(19));
    reader.close();
    const grown = backend.size();
    await fill(20);
    expect(backend.size()).toBe(grown);
    expect(backend.sizeInUse()).toBeLessThan(grown);
    await backend.close();
  });

  test("free pages are found again when the database is opened", async () => {
    const disk = await newDisk();
    let backend = await Backend.open(disk, path, testOptions());
    backend.batch.createBucket(key);
    for (let i = 0; i < 2000; i++) backend.batch.put(key, bytes(`k${i}`), new Uint8Array(500));
    await backend.commit();
    for (let i = 0; i < 2000; i++) backend.batch.delete(key, bytes(`k${i}`));
    const reader = backend.read();
    await backend.commit();
    expect(backend.sizeInUse()).toBeGreaterThan(1_000_000);
    reader.close();
    expect(backend.sizeInUse()).toBeLessThan(6 * 4096);
    await backend.close();
    backend = await Backend.open(disk, path, testOptions());
    expect(backend.size()).toBeGreaterThan(1_000_000);
    expect(backend.sizeInUse()).toBeLessThan(6 * 4096);
    const size = backend.size();
    for (let i = 0; i < 1000; i++) backend.batch.put(key, bytes(`k${i}`), new Uint8Array(500));
    await backend.commit();
    expect(backend.size()).toBe(size);
    await backend.close();
  });

  test("a large value uses adjacent pages", async () => {
    const disk = await newDisk();
    let backend = await Backend.open(disk, path, testOptions());
    backend.batch.createBucket(key);
    const large = new Uint8Array(1_500_000).fill(7);
    for (let i = 0; i < 4; i++) {
      backend.batch.put(key, bytes(`k${i}`), large);
      backend.batch.put(key, bytes(`small${i}`), bytes("v"));
    }
    await backend.close();
    expect([...checkDatabase(disk, path)]).toEqual([]);
    if (haveBbolt) expect(bboltCheck(contentOf(disk))).toContain("OK");
    backend = await Backend.open(disk, path, testOptions());
    // `toEqual` takes seconds for an array of this size.
    expect(Buffer.compare(backend.batch.get(key, bytes("k2")) as Uint8Array, large)).toBe(0);
    await backend.close();
  });
});
