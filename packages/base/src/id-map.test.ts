import * as fc from "fast-check";
import { expect, test } from "vitest";
import { IdMap } from "./id-map.ts";
import { largestMapIn } from "./testing/index.ts";

test("an IdMap has the same entries as a Map", async () => {
  const id = fc.oneof(fc.bigInt({ min: -(2n ** 63n), max: 2n ** 63n - 1n }), fc.maxSafeInteger());
  const steps = fc.array(fc.tuple(fc.oneof(id, fc.constantFrom(0, 1, -1, 0n, 1n, -1n)), fc.boolean()));
  await fc.assert(
    fc.property(steps, (changes) => {
      const model = new Map<string, number>();
      const maps = { bigint: new IdMap<bigint, number>(), number: new IdMap<number, number>() };
      changes.forEach(([key, isDeletion], i) => {
        const name = `${typeof key} ${key}`;
        const map = maps[typeof key as "number"] as IdMap<bigint | number, number>;
        expect(map.get(key)).toBe(model.get(name));
        if (isDeletion) expect(map.delete(key)).toBe(model.delete(name));
        else {
          map.set(key, i);
          model.set(name, i);
        }
        expect(map.has(key)).toBe(!isDeletion);
      });
      expect(maps.bigint.size + maps.number.size).toBe(model.size);
      const values = [...maps.bigint.values(), ...maps.number.values()];
      expect(values.sort((a, b) => a - b)).toEqual([...model.values()].sort((a, b) => a - b));
    }),
  );
});

test("an IdMap with very many entries consists of small maps, which grow quickly", () => {
  const count = 150_000;
  const numbers = new IdMap<number, number>();
  const integers = new IdMap<bigint, number>();
  const largest = largestMapIn(() => {
    for (let i = 0; i < count; i++) {
      numbers.set(i, i);
      integers.set(BigInt(i) << 40n, i);
    }
  });
  expect(largest).toBe(32_768);
  for (let i = 0; i < count; i += 2) {
    if (!numbers.delete(i) || numbers.has(i) || !integers.delete(BigInt(i) << 40n)) throw new Error(`${i}`);
  }
  for (let i = 0; i < count; i++) {
    numbers.set(i, -i);
    if (numbers.get(i) !== -i || integers.get(BigInt(i) << 40n) !== (i % 2 === 0 ? undefined : i)) {
      throw new Error(`${i}`);
    }
  }
  expect([numbers.size, integers.size]).toEqual([count, count / 2]);
  expect(new Set(numbers.values()).size).toBe(count);
});

const bits = 2n ** 64n;
/** Returns the factor that undoes a multiplication by an odd number, modulo 2^64. */
function inverse(factor: bigint): bigint {
  let found = 1n;
  for (let i = 0; i < 6; i++) found = BigInt.asUintN(64, found * (2n - factor * found));
  return found;
}
/** Undoes `hash ^ (hash >> shift)`. */
function withoutShift(hash: bigint, shift: bigint): bigint {
  let found = hash;
  for (let at = shift; at < 64n; at += shift) found = hash ^ (found >> shift);
  return found;
}
/** Returns the integer with this hash in V8's `Map`. */
function idWithHash(hash: bigint): bigint {
  let id = (withoutShift(hash, 22n) * inverse(65n)) % bits;
  id = (withoutShift(id, 11n) * inverse(21n)) % bits;
  return ((withoutShift(id, 31n) + 1n) * inverse(2n ** 18n - 1n)) % bits;
}

test("IDs that share one slot of a Map do not make an IdMap slow", () => {
  const ids = Array.from({ length: 100_000 }, (_, i) => BigInt.asIntN(64, idWithHash(BigInt(i) << 30n)));
  const map = new IdMap<bigint, bigint>();
  for (const id of ids) map.set(id, id);
  // With a Map, this would take minutes.
  for (let round = 0; round < 10; round++) for (const id of ids) if (map.get(id) !== id) throw new Error();
  expect(map.size).toBe(ids.length);
});
