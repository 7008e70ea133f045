import { encodeKeyValue } from "@quorate/api";
import { expect, test } from "vitest";
import { allKeys, isInRequestRange, rangesOfPrefixes, readKeys } from "./ranges.ts";

test.each([
  [["b"], "b b1"],
  [["c", "b1", "b", "b"], "b b1 c"],
  [["\xff"], "\xff1"],
])("the prefixes %j contain the keys %s, each once and in order", (prefixes, expected) => {
  const bytes = (text: string) => Buffer.from(text, "latin1");
  const keysIn = (range) => ["a", "b", "b1", "c", "\xff1"].filter((key) => isInRequestRange(range, bytes(key)));
  expect(rangesOfPrefixes(prefixes.map(bytes)).flatMap(keysIn).join(" ")).toBe(expected);
});

test.each([
  [1, [32, 128, 512, 2048, 4096]],
  [2 ** 20, [32, 4, 4, 4, 4]],
])("keys with values of %i bytes are read in pages of %j", async (bytes, expected) => {
  const row = encodeKeyValue({ key: Buffer.from("k"), value: new Uint8Array(bytes) });
  const limits = [];
  const range = async ({ limit }) => ({ kvs: Array(limit).fill(row), more: limits.push(limit) < 5 });
  let count = 0;
  for await (const _key of readKeys({ range }, allKeys, 1)) count += 1;
  expect([limits, count]).toEqual([expected, expected.reduce((sum, one) => sum + one)]);
});
