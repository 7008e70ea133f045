import { newCompare, newRangeRequest, newTxnRequest } from "@quorate/api";
import { runAtOnce } from "@quorate/base";
import { expect, test } from "vitest";
import { checkTxn, isSerializableTxn } from "./kv-checks.ts";

const key = Uint8Array.of(1);

test.each([
  [{ target: 2, modRevision: 7 }, undefined],
  [{ target: 3, value: key, result: 3 }, undefined],
  [{ target: 4, lease: 5n }, undefined],
  [{ target: 1, version: 0 }, undefined],
  [{ target: 1, value: new Uint8Array() }, undefined],
  [{ modRevision: 7 }, "invalidCompare"],
  [{ value: key }, "invalidCompare"],
  [{ target: 3, lease: 5n }, "invalidCompare"],
  [{ target: 5 }, "invalidCompare"],
  [{ target: -1 }, "invalidCompare"],
  [{ result: 4 }, "invalidCompare"],
])("a transaction with the compare %o gets the error %s, also if it is nested", (compare, code) => {
  const txn = { ...newTxnRequest(), compare: [{ ...newCompare(), key, ...compare }] };
  const nested = { ...newTxnRequest(), failure: [{ requestTxn: txn }] };
  expect([txn, nested].map((one) => runAtOnce(checkTxn(one, 128)))).toEqual([code, code]);
});

test.each([
  [[], false],
  [[true], true],
  [[true, false], false],
])("a transaction whose ranges are serializable %j is serializable: %s", (flags, expected) => {
  const failure = flags.map((serializable) => ({ requestRange: { ...newRangeRequest(), key, serializable } }));
  expect(isSerializableTxn({ ...newTxnRequest(), compare: [{ ...newCompare(), key }], failure })).toBe(expected);
});
