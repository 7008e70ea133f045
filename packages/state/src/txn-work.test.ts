import {
  newCompare,
  newPutRequest,
  newRangeRequest,
  newRequestOp,
  newTxnRequest,
  type RangeRequest,
  type RequestOp,
  type TxnRequest,
} from "@quorate/api";
import { runAtOnce } from "@quorate/base";
import type { MvccStore } from "@quorate/mvcc";
import { expect, test } from "vitest";
import { readsTooMuch } from "./txn-work.ts";

const all = { key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0) };
const range = (more: Partial<RangeRequest> = {}): RequestOp => ({
  ...newRequestOp(),
  requestRange: { ...newRangeRequest(), ...all, ...more },
});
const put: RequestOp = { ...newRequestOp(), requestPut: { ...newPutRequest(), key: Uint8Array.of(1) } };
const txn = (...success: readonly RequestOp[]): TxnRequest => ({ ...newTxnRequest(), success: [...success] });
const nested = (...ops: readonly RequestOp[]): RequestOp => ({ ...newRequestOp(), requestTxn: txn(...ops) });
const times = <T>(count: number, item: T): T[] => Array<T>(count).fill(item);

/** A store whose deleted keys come first. */
const storeWith = (keys: number, deleted: number): Pick<MvccStore, "countVisited" | "deletedKeys" | "keys"> => ({
  keys,
  deletedKeys: deleted,
  countVisited: (_key, _end, limit) => deleted + (limit > 0 ? Math.min(keys, limit) : keys),
});

/** Checks a transaction in a store with `keys` keys. All ranges contain all of them. */
const isTooMuch = (request: TxnRequest, keys: number, deleted = 0): boolean =>
  runAtOnce(readsTooMuch(request, storeWith(keys, deleted)));

test("a transaction that would read all keys thousands of times on all members is refused", () => {
  const sorted = { sortTarget: 4, limit: 1 };
  expect(isTooMuch(txn(put, nested(...times(1000, range(sorted)))), 10_000)).toBe(true);
  expect(isTooMuch({ ...txn(put), compare: times(1000, { ...newCompare(), ...all }) }, 10_000)).toBe(true);
  expect(isTooMuch(txn(put, nested(...times(4, range()))), 10_000_000)).toBe(false);
  expect(isTooMuch(txn(put, nested(...times(5, range()))), 10_000_000)).toBe(true);
});

test("compares of ranges with long keys are checked in several parts", () => {
  const compare = (bytes: number): TxnRequest => {
    const one = { ...newCompare(), key: new Uint8Array(bytes), rangeEnd: new Uint8Array(bytes).fill(1) };
    return { ...txn(put), compare: times(120, one) };
  };
  const pauses = (request: TxnRequest): number => [...readsTooMuch(request, storeWith(3000, 0))].length;
  expect([pauses(compare(10)), pauses(compare(6000)) > 20]).toEqual([1, true]);
});

test("keys that were deleted or existed earlier are counted, too", () => {
  const many = (more: Partial<RangeRequest>): TxnRequest => txn(put, nested(...times(1000, range(more))));
  expect(isTooMuch(many({ countOnly: true, revision: 5 }), 10_000)).toBe(true);
  expect(isTooMuch(many({ limit: 1, revision: 5 }), 10_000)).toBe(true);
  expect(isTooMuch(many({ limit: 1 }), 0, 10_000)).toBe(true);
  expect(isTooMuch({ ...txn(put), compare: times(1000, { ...newCompare(), ...all }) }, 0, 10_000)).toBe(true);
  expect(isTooMuch(many({ countOnly: true }), 0, 10_000)).toBe(false);
  // Before a compaction, there may be more deleted keys than a transaction may read otherwise.
  expect(isTooMuch({ ...txn(put), compare: [{ ...newCompare(), ...all }] }, 1000, 6_000_000)).toBe(false);
});

test("ranges that only one member reads, and those that the index answers, count little", () => {
  expect(isTooMuch(txn(put, ...times(128, range({ sortTarget: 4 }))), 10_000_000)).toBe(false);
  expect(isTooMuch(txn(put, nested(...times(1000, range({ limit: 10 })))), 10_000_000)).toBe(false);
  expect(isTooMuch(txn(put, nested(...times(1000, range({ countOnly: true })))), 10_000_000)).toBe(false);
});
