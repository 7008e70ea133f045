import { expect, test } from "vitest";
import { exactArguments } from "./arguments.ts";
import { textToBytes } from "./byte-text.ts";

test("without /proc, an argument in which Node has replaced a byte is refused, and other text passes", () => {
  const refusal = { exitCode: 128, message: expect.stringContaining("argument 2 is not UTF-8") };
  expect(() => exactArguments(["put", "k\ufffd", "v"], () => undefined)).toThrow(expect.objectContaining(refusal));
  expect(exactArguments(["put", "schlüssel", "値"], () => undefined)).toEqual(["put", "schlüssel", "値"]);
});

test("with /proc, each argument has its own bytes, also those of U+FFFD", () => {
  const line = Buffer.from("node\0ctl\0k\xff\0\xef\xbf\xbd\0", "latin1");
  const bytes = exactArguments(["k\ufffd", "\ufffd"], () => line).map((text) => [...textToBytes(text)]);
  expect(bytes).toEqual([
    [0x6b, 0xff],
    [0xef, 0xbf, 0xbd],
  ]);
});
