import { expect, test } from "vitest";
import { isZero } from "./segment-reader.ts";

test.each([
  [0, 30],
  [3, 19],
  [5, 12],
  [9, 9],
])("the range from %i to %i is not zero exactly if a byte inside it is set", (from, to) => {
  for (let at = 0; at < 30; at++) {
    const bytes = new Uint8Array(31).subarray(1);
    bytes[at] = 0x80;
    expect(isZero(bytes, from, to), `byte ${at}`).toBe(at < from || at >= to);
  }
});
