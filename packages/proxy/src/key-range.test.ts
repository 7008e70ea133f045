import { SeededRandom } from "@quorate/base";
import { expect, test } from "vitest";
import { contains, type EncodedRange, overlaps, RangeSet } from "./key-range.ts";

test("a set of ranges has the keys that one of its ranges contains", () => {
  const random = new SeededRandom(1);
  const letters = (): Buffer => Buffer.from(String.fromCharCode(97 + random.below(26)).repeat(1 + random.below(2)));
  const end = (): Uint8Array => (random.below(20) === 0 ? Uint8Array.of(0) : letters());
  for (let i = 0; i < 500; i++) {
    const ranges: EncodedRange[] = Array.from({ length: random.below(6) }, () => ({ key: letters(), rangeEnd: end() }));
    const set = new RangeSet([...ranges, { key: Buffer.from("m"), rangeEnd: new Uint8Array(0) }]);
    for (let j = 0; j < 30; j++) {
      const key = letters();
      const isExpected = ranges.some((range) => contains(range, key));
      expect([key.toString(), ranges, set.has(key)]).toEqual([key.toString(), ranges, isExpected]);
    }
  }
});

const range = (key: string, end = ""): EncodedRange => ({ key: Buffer.from(key), rangeEnd: Buffer.from(end) });

test.each([
  ["b", "", ["b"]],
  ["b", "d", ["b", "bb", "c"]],
  ["b", "\0", ["b", "bb", "c", "d"]],
  ["b", "\0\0", []],
  ["b", "b", []],
])("the range from %j to %j contains %j", (key, end, expected) => {
  expect(["a", "b", "bb", "c", "d"].filter((one) => contains(range(key, end), Buffer.from(one)))).toEqual(expected);
});

test.each([
  [range("a", "c"), range("b", "d"), true],
  [range("a", "b"), range("b", "d"), false],
  [range("a", "z"), range("m"), true],
  [range("a"), range("b"), false],
])("two ranges overlap only if they have a key in common, in both orders (%#)", (a, b, expected) => {
  expect([overlaps(a, b), overlaps(b, a)]).toEqual([expected, expected]);
});

test("a set of ranges is empty if it has only single keys", () => {
  expect([[], [range("a")], [range("a", "b")]].map((ranges) => new RangeSet(ranges).isEmpty)).toEqual([
    true,
    true,
    false,
  ]);
});
