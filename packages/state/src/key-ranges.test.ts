import { newDeleteRangeRequest, newPutRequest, newRequestOp, newTxnRequest, type RequestOp } from "@quorate/api";
import { utf8Encode, runAtOnce } from "@quorate/base";
import * as fc from "fast-check";
import { afterEach, expect, test, vi } from "vitest";
import { scaled } from "../../../tests/support/scale.ts";
import { KeyRanges } from "./key-ranges.ts";
import { checkTxn } from "./kv-checks.ts";

afterEach(() => vi.restoreAllMocks());

const letter = fc.constantFrom("a", "b", "c", "d", "e", "f", "g", "h");
const range = fc.record({ from: letter, to: letter });

test("a key is in a set of ranges exactly if one of them contains it", async () => {
  await fc.assert(
    fc.property(fc.array(fc.array(range, { maxLength: 4 }), { maxLength: 12 }), letter, (groups, key) => {
      const ranges = new KeyRanges();
      for (const group of groups) ranges.add(group);
      const expected = groups.flat().some(({ from, to }) => from <= key && key < to);
      expect(ranges.has(key)).toBe(expected);
      const both = new KeyRanges();
      for (const group of groups.slice(0, 3)) both.add(group);
      both.addAll(ranges);
      expect(both.has(key)).toBe(expected);
    }),
    { numRuns: scaled(500, 2000) },
  );
});

test("adding and searching a key range reads a logarithmic number of other ranges", () => {
  const count = scaled(4000, 74_000);
  const key = (n: number): string => String(n).padStart(8, "0");
  const ranges = new KeyRanges();
  let reads = 0;
  for (let n = 0; n < count; n++) {
    const counted = {
      get from(): string {
        reads += 1;
        return key(n);
      },
      to: `${key(n)}\0`,
    };
    ranges.add([counted]);
  }
  for (let n = 0; n < count; n++) expect(ranges.has(`${key(n)}x`)).toBe(false);
  expect(reads / count).toBeLessThan(Math.log2(count) ** 2);
});

test("thousands of puts and deletions of one transaction are checked with one search for each put and level", () => {
  const width = scaled(12, 42);
  const key = (n: number): Uint8Array => utf8Encode(String(n).padStart(8, "0"));
  let next = 0;
  const put = (): RequestOp => ({ ...newRequestOp(), requestPut: { ...newPutRequest(), key: key(next++) } });
  const del = (): RequestOp => ({
    ...newRequestOp(),
    requestDeleteRange: { ...newDeleteRangeRequest(), key: key(next++) },
  });
  const level = (depth: number, leaf: () => RequestOp): RequestOp => {
    if (depth === 0) return leaf();
    const success = Array.from({ length: width }, () => level(depth - 1, leaf));
    return { ...newRequestOp(), requestTxn: { ...newTxnRequest(), success } };
  };
  const success = [level(3, del), level(3, put)];
  const searches = vi.spyOn(KeyRanges.prototype, "has");
  expect(runAtOnce(checkTxn({ ...newTxnRequest(), success }, 128))).toBeUndefined();
  expect(searches.mock.calls.length).toBeGreaterThanOrEqual(width ** 3);
  expect(searches.mock.calls.length).toBeLessThanOrEqual(4 * width ** 3);
});

test("deletions below many levels of transactions are not copied at each level", () => {
  const level = (depth: number, width: number): RequestOp => {
    if (depth === 0) {
      const requestDeleteRange = { ...newDeleteRangeRequest(), key: utf8Encode(String(next++)) };
      return { ...newRequestOp(), requestDeleteRange };
    }
    const success = Array.from({ length: width }, () => level(depth - 1, width));
    return { ...newRequestOp(), requestTxn: { ...newTxnRequest(), success } };
  };
  let next = 0;
  let op = level(3, 27);
  for (let depth = 0; depth < 200; depth++) {
    op = { ...newRequestOp(), requestTxn: { ...newTxnRequest(), success: [op] } };
  }
  const addAll = vi.spyOn(KeyRanges.prototype, "addAll");
  expect(runAtOnce(checkTxn({ ...newTxnRequest(), success: [op] }, 1000))).toBeUndefined();
  const added = addAll.mock.calls.reduce((sum, [ranges]) => sum + ranges.size, 0);
  expect(added).toBeLessThan(200_000);
});
