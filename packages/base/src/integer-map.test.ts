import { expect, test, vi } from "vitest";
import { scaled } from "../../../tests/support/scale.ts";
import { IntegerMap } from "./integer-map.ts";
import { SeededRandom } from "./random.ts";

test("an IntegerMap has the same entries as a Map after random changes", () => {
  const random = new SeededRandom(1);
  const map = new IntegerMap<{ value: number }>();
  const model = new Map<number, { value: number }>();
  for (let step = 0; step < 200_000; step++) {
    // The number of entries grows and shrinks. Keys collide in tables of any size.
    const range = 1 + ((step >> 12) % 10) * 40;
    const key = random.below(range) * (random.below(2) === 0 ? 1 : 1024) + (random.below(50) === 0 ? 2 ** 40 : 0);
    if (random.below(2) === 0) {
      const value = { value: step };
      map.set(key, value);
      model.set(key, value);
    } else expect(map.delete(key)).toBe(model.delete(key));
    if (step % 4096 === 0)
      for (const old of model.keys()) if (random.below(3) > 0) expect(map.delete(old)).toBe(model.delete(old));
    const other = random.below(range);
    if (map.get(other) !== model.get(other) || map.has(key) !== model.has(key) || map.size !== model.size) {
      throw new Error(`different after step ${step}`);
    }
  }
  const sorted = (values: Iterable<{ value: number }>): number[] =>
    [...values].map(({ value }) => value).sort((a, b) => a - b);
  expect(sorted(map.values())).toEqual(sorted(model.values()));
});

test("an IntegerMap with a secret spreads keys that belong to the same slot without it", () => {
  const [count, bits] = scaled([1000, 12], [16_000, 16]);
  const keys: number[] = [];
  for (let key = 1; keys.length < count; key += 2)
    if (Math.imul(key, 0x9e3779b1) >>> (32 - bits) === 2424) keys.push(key);
  /** A deletion hashes each entry up to the next free slot. So it shows how many slots a search can visit. */
  const hashesPerDeletion = (secret: number): number => {
    const map = new IntegerMap<{ key: number }>(secret);
    for (const key of keys) map.set(key, { key });
    expect(keys.filter((key) => map.get(key)?.key !== key)).toEqual([]);
    expect(map.size).toBe(count);
    const deleted = keys.slice(0, 10);
    const hash = vi.spyOn(Math, "imul");
    for (const key of deleted) map.delete(key);
    const hashes = hash.mock.calls.length;
    hash.mockRestore();
    return hashes / deleted.length;
  };
  expect(hashesPerDeletion(0)).toBeGreaterThan(count / 2);
  expect(hashesPerDeletion(123_456_789)).toBeLessThan(50);
});
