import { expect, test } from "vitest";
import { jsonText, keyText, valueText } from "./preview.ts";

const x = (count: number) => "x".repeat(count);

test.each([
  [x(39), `${x(38)}y`, `"${x(39)}"`],
  [`a${x(60)}`, `b${x(60)}`, `"a${x(39)}"... (61 bytes)`],
  [`${x(60)}a${x(60)}`, `${x(60)}b${x(60)}`, `..."${x(16)}a${x(23)}"... (121 bytes)`],
  [x(50), `${x(50)}\n`, `..."${x(16)}" (50 bytes)`],
  [`${x(50)}\n`, x(50), `..."${x(16)}\\n" (51 bytes)`],
  [`${"€".repeat(20)}a`, `${"€".repeat(20)}b`, `..."${"€".repeat(6)}a" (61 bytes)`],
])("a preview of a value shows its first difference from another one (row %#)", (value, other, expected) => {
  expect(valueText(Buffer.from(value), Buffer.from(other))).toBe(expected);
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
