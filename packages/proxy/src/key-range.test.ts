import { SeededRandom } from "@quorate/base";
import { expect, test } from "vitest";
import { contains, type KeyRange, RangeSet } from "./key-range.ts";

test("a set of ranges has the keys that one of its ranges contains", () => {
  const random = new SeededRandom(1);
  const letters = (): Buffer => Buffer.from(String.fromCharCode(97 + random.below(26)).repeat(1 + random.below(2)));
  const end = (): Uint8Array => (random.below(20) === 0 ? Uint8Array.of(0) : letters());
  for (let i = 0; i < 500; i++) {
    const ranges: KeyRange[] = Array.from({ length: random.below(6) }, () => ({ key: letters(), rangeEnd: end() }));
    const set = new RangeSet([...ranges, { key: Buffer.from("m"), rangeEnd: new Uint8Array(0) }]);
    for (let j = 0; j < 30; j++) {
      const key = letters();
      const isExpected = ranges.some((range) => contains(range, key));
      expect([key.toString(), ranges, set.has(key)]).toEqual([key.toString(), ranges, isExpected]);
    }
  }
});
