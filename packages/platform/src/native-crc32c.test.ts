import { crc32cUpdate } from "@quorate/base";
import { expect, test } from "vitest";
import "./node-disk.ts";

test("with Node's CRC-32C, a long range at any offset has the checksum of its bytes one by one", () => {
  const bytes = Uint8Array.from({ length: 5000 }, (_, at) => (at * at * 31 + 7) >> 2).subarray(3);
  for (const start of [0, 99, 0xffff_ffff, -5]) {
    for (const to of [256, 257, 258, 1000, bytes.length]) {
      const single = bytes.subarray(1, to).reduce((crc, byte) => crc32cUpdate(crc, Uint8Array.of(byte)), start);
      expect(crc32cUpdate(start, bytes, 1, to)).toBe(single);
    }
  }
});
