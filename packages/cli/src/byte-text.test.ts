import { equalBytes } from "@quorate/base";
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { bytesToText, hasOtherBytes, textToBytes } from "./byte-text.ts";

test("any bytes survive as text", async () => {
  const pieces = fc.oneof(fc.uint8Array({ maxLength: 8 }), fc.string({ unit: "grapheme" }).map(textToBytes));
  const bytes = fc.array(pieces, { maxLength: 5 }).map((parts) => new Uint8Array(Buffer.concat(parts)));
  await fc.assert(fc.property(bytes, (given) => equalBytes(textToBytes(bytesToText(given)), given)));
});

test("valid UTF-8 is usual text, also with a byte order mark, U+FFFD or symbols outside the first plane", () => {
  for (const text of ["", "key", "\ufeffkey", "a\ufffdb", "🙂"]) {
    expect(bytesToText(Buffer.from(text))).toBe(text);
    expect(hasOtherBytes(text)).toBe(false);
  }
  expect(hasOtherBytes(bytesToText(Uint8Array.of(0x61, 0xff)))).toBe(true);
});
