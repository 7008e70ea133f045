import { expect, test } from "vitest";
import { jsonText, keyText, valueText } from "./quoting.ts";

const x = (count: number) => "x".repeat(count);

test.each([
  [x(40), `"${x(40)}"`],
  [`a${x(60)}`, `"a${x(39)}"... (61 bytes)`],
  ["€".repeat(20), `"${"€".repeat(13)}"... (60 bytes)`],
])("a long value is cut between two characters (row %#)", (value, expected) => {
  expect(valueText(Buffer.from(value))).toBe(expected);
});

test.each([
  ["a/é b\\", "a/é b\\"],
  ["a\x1b[2J\n", '"a\\x1b[2J\\n"'],
  ["a\u009b\u202e", '"a\\u009b\\u202e"'],
  ['"a"', '"\\"a\\""'],
  ["a ", '"a "'],
  [Uint8Array.of(0xff), '"\\xff"'],
])("the key %j is printed as %s", (key, expected) => {
  expect(keyText(Buffer.from(key))).toBe(expected);
});

test("JSON for a terminal has no control characters", () => {
  expect(jsonText("\x1b\x7f\u009b\u202eé")).toBe('"\\u001b\\u007f\\u009b\\u202eé"');
});
