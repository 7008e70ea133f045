import { expect, test } from "vitest";
import { crc32cUpdate } from "./crc32c.ts";

test("a long range at any offset has the checksum of its bytes one by one", () => {
  const bytes = Uint8Array.from({ length: 700 }, (_, at) => (at * at * 31 + 7) >> 2).subarray(3);
  for (let from = 0; from < 5; from++) {
    for (let to = 505; to < 550; to++) {
      const single = bytes.subarray(from, to).reduce((crc, byte) => crc32cUpdate(crc, Uint8Array.of(byte)), 99);
      expect(crc32cUpdate(99, bytes, from, to)).toBe(single);
    }
  }
});
