import { expect, test } from "vitest";
import { splitWords } from "./line-words.ts";

// Recorded from what `etcdctl txn` 3.6 stores for these arguments of `put`.
test.each([
  ["k \t v", "v"],
  ['k "a b"', "a b"],
  ["k 'a\\n b'", "a\\n b"],
  ['k "a\\"\\x41"', 'a"A'],
  ['k ""', ""],
  ['k a"b"', 'a"b"'],
  ['"k"v', "v"],
  ["'k''v'", "v"],
  ['k "v', "v"],
  ["k 'v", "v"],
  [`k "'a b'`, "a b"],
  ['k "v\\"', 'v\\"'],
  ["k a\u00a0b", "a\u00a0b"],
  ["k a\vb", "a\vb"],
  ["k `v`", "`v`"],
])("the line %j has the words k and %j", (line, value) => {
  expect(splitWords(line)).toEqual(["k", value]);
});

test("a line with an unknown escape in double quotes is refused", () => {
  expect(() => splitWords('k "\\q"')).toThrow("invalid syntax");
});
