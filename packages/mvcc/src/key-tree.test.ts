import { compareBytes, SeededRandom } from "@quorate/base";
import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import { KeyIndex } from "./key-index.ts";
import { KeyWalk } from "./key-walk.ts";

const text = (key: Uint8Array): string => Buffer.from(key).toString("latin1");
const bytes = (key: string): Uint8Array => new Uint8Array(Buffer.from(key, "latin1"));

/** A key index, and a map as its model. The map tells whether a key exists or is deleted. */
class IndexAndModel {
  readonly index = new KeyIndex();
  readonly model = new Map<string, boolean>();
  #main = 1;

  put(key: string): void {
    this.index.put(bytes(key), ++this.#main, 0);
    this.model.set(key, true);
  }

  remove(key: string): void {
    if (this.model.get(key) !== true) return;
    this.index.remove(bytes(key), ++this.#main, 0);
    this.model.set(key, false);
  }

  compact(budget: number): void {
    this.#main += 1;
    this.index.startCompaction();
    while (!this.index.compactSome(this.#main, budget, { drop: () => undefined }));
    for (const [key, live] of this.model) if (!live) this.model.delete(key);
  }

  verify(probes: readonly string[]): void {
    const { index, model } = this;
    const sorted = [...model.keys()].sort((a, b) => compareBytes(bytes(a), bytes(b)));
    const live = sorted.filter((key) => model.get(key));
    expect(index.tree.size).toBe(sorted.length);
    expect(index.tree.live).toBe(live.length);
    for (const backward of [false, true]) {
      const walk = new KeyWalk(index, new Uint8Array(0), undefined, this.#main, backward ? "descending" : "ascending");
      const seen: string[] = [];
      while (walk.next()) seen.push(text(index.keyOf(walk.record)));
      expect(seen).toEqual(backward ? live.toReversed() : live);
    }
    for (const probe of probes) {
      expect(index.find(bytes(probe)) !== 0).toBe(model.has(probe));
      const from = live.filter((key) => compareBytes(bytes(key), bytes(probe)) >= 0);
      expect(index.countLive(bytes(probe), undefined)).toBe(from.length);
      for (const end of probes) {
        const between = from.filter((key) => compareBytes(bytes(key), bytes(end)) < 0);
        expect(index.countLive(bytes(probe), bytes(end))).toBe(between.length);
        // A read of revision 0 can skip nothing.
        const all = sorted.filter((key) => compareBytes(bytes(key), bytes(probe)) >= 0);
        expect(index.countVisited(bytes(probe), undefined, 0, 0)).toBe(all.length);
        const allBetween = all.filter((key) => compareBytes(bytes(key), bytes(end)) < 0);
        expect(index.countVisited(bytes(probe), bytes(end), 0, 0)).toBe(allBetween.length);
        const visited = index.countVisited(bytes(probe), bytes(end), 1, 0);
        expect(visited).toBeGreaterThanOrEqual(allBetween.findIndex((key) => model.get(key)) + 1);
        expect(visited).toBeLessThanOrEqual(allBetween.length);
        const walk = new KeyWalk(index, bytes(probe), bytes(end), this.#main);
        if (compareBytes(bytes(probe), bytes(end)) > 0) continue;
        let count = 0;
        walk.left = 1e9;
        while (walk.next()) count += 1;
        expect(count).toBe(between.length);
        expect(index.countVisited(bytes(probe), bytes(end), 0, this.#main)).toBe(1e9 - walk.left);
      }
    }
  }
}

describe("key index", () => {
  test("the key index finds, counts and iterates like a sorted map, with any keys", async () => {
    const key = fc.oneof(
      fc.string({ unit: fc.constantFrom("\0", "a", "b", "\xff"), maxLength: 9 }),
      fc.integer({ min: 0, max: 400 }).map((n) => `/registry/pods/${n}`),
    );
    const action = fc.record({ kind: fc.constantFrom("put", "put", "put", "remove"), key });
    await fc.assert(
      fc.property(fc.array(action, { maxLength: 400 }), fc.array(key, { maxLength: 4 }), (actions, probes) => {
        const pair = new IndexAndModel();
        for (const one of actions) {
          if (one.kind === "put") pair.put(one.key);
          else pair.remove(one.key);
        }
        pair.verify(probes);
        pair.compact(3);
        pair.verify(probes);
      }),
      { numRuns: 60 },
    );
  });

  for (const order of ["ascending", "descending", "shuffled"] as const) {
    test(`the key index grows to three levels and shrinks to nothing with ${order} keys`, () => {
      const random = new SeededRandom(5);
      const pair = new IndexAndModel();
      const keys = Array.from({ length: 20_000 }, (_, i) => `k/${String(i).padStart(6, "0")}/${"x".repeat(i % 40)}`);
      if (order === "descending") keys.reverse();
      if (order === "shuffled") keys.sort(() => random.below(3) - 1);
      for (const key of keys) pair.put(key);
      const probes = ["k/000000", "k/010000/", "k/019999", "z"];
      pair.verify(probes);
      // First delete runs of different lengths, then all other keys.
      for (const [at, key] of keys.entries()) if ((at >> 7) % 3 !== 0 || at % 50 > 1) pair.remove(key);
      pair.verify(probes);
      pair.compact(1000);
      pair.verify(probes);
      const held = pair.index.byteSize;
      for (const key of keys) if (pair.model.has(key)) pair.remove(key);
      pair.compact(1000);
      pair.verify(probes);
      expect(pair.index.records.size).toBe(0);
      expect(pair.index.byteSize).toBeLessThan(held);
      pair.put("again");
      pair.verify(["again"]);
    });
  }

  test("the key index finds the position of keys that do not have the prefixes of the nodes on their path", () => {
    const pair = new IndexAndModel();
    for (let i = 0; i < 3000; i++) pair.put(`/aa/${String(i).padStart(4, "0")}`);
    for (let i = 0; i < 20; i++) pair.put(`/b/${i}`);
    const strange = [
      "",
      "/",
      "/a",
      "/a/9999",
      "/aa/",
      "/aa/1",
      "/aa/99999",
      "/ab9999",
      "/Z/9999",
      "/Zzzzzzzz",
      "z",
      "\xff\xff",
    ];
    pair.verify(strange);
    for (const key of strange) pair.put(key);
    pair.verify(strange);
    for (const key of strange) pair.remove(key);
    pair.compact(10);
    pair.verify(strange);
  });

  test("the key index releases memory when most keys are deleted", () => {
    const pair = new IndexAndModel();
    const random = new SeededRandom(9);
    for (let i = 0; i < 60_000; i++) pair.put(`${random.below(2 ** 32)}-${i}`.padEnd(64, "."));
    const full = pair.index.byteSize;
    for (const [key] of [...pair.model]) if (random.below(20) !== 0) pair.remove(key);
    pair.compact(4096);
    pair.verify(["3", "7"]);
    expect(pair.index.arena.byteSize).toBeLessThan(full / 6);
  });

  test("the key index stores keys of very different lengths together", () => {
    const pair = new IndexAndModel();
    const random = new SeededRandom(3);
    for (let i = 0; i < 300; i++) pair.put(`${i}-`.padEnd(random.below(70_000), "z"));
    for (const [key] of [...pair.model]) if (random.below(3) !== 0) pair.remove(key);
    pair.compact(100);
    for (let i = 0; i < 300; i++) pair.put(`${i}+`.padEnd(random.below(70_000), "z"));
    pair.verify(["1", "2"]);
  });

  test("the key index stores a key that is longer than a chunk", () => {
    const pair = new IndexAndModel();
    const big = `big-${"y".repeat(600_000)}`;
    pair.put(big);
    pair.put("small");
    pair.verify([big, "bif"]);
    pair.remove(big);
    pair.compact(10);
    pair.verify([big, "small"]);
  });
});
