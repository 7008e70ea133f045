/** Transactions on small rows whose leaves are large. */
import {
  CompareTarget,
  newCompare,
  newDeleteRangeRequest,
  newPutRequest,
  newRangeRequest,
  newRequestOp,
  newTxnRequest,
  SortTarget,
} from "@quorate/api";
import { silentLogger, utf8Encode } from "@quorate/base";
import { MvccStore } from "@quorate/mvcc";
import { MemoryMeta, MemoryRows } from "@quorate/mvcc/conformance";
import { expect, test } from "vitest";
import { StateMachine } from "./state-machine.ts";
import { memoryTables } from "./testing/memory-tables.ts";

const keys = Array.from({ length: 100 }, (_, i) => utf8Encode(`key ${i}`));
const value = utf8Encode("value");
const all = { key: utf8Encode("k"), rangeEnd: utf8Encode("l") };
const op = (one) => ({ ...newRequestOp(), ...one });
const range = (request) => op({ requestRange: { ...newRangeRequest(), ...request } });
const put = (request) => op({ requestPut: { ...newPutRequest(), ...request } });
const deletion = op({ requestDeleteRange: { ...newDeleteRangeRequest(), ...all, prevKv: true } });

/** Executes a transaction. Returns its result, and how many leaves each of its steps has read. */
function execute(request, leafBytes) {
  const rows = new MemoryRows();
  const store = new MvccStore(rows, new MemoryMeta(), { logger: silentLogger });
  while (!store.restore().step(10));
  const { kv } = new StateMachine(memoryTables(), store, { learnersMax: 1, leaseTtlSecondsMin: 2 });
  for (const key of keys) kv.put({ ...newPutRequest(), key, value });
  const stored = rows.all[0].value.buffer;
  rows.leafBytes = leafBytes;
  const leaves = [];
  const counted = (step) => {
    rows.visited = 0;
    const result = step();
    leaves.push(rows.visited);
    return result;
  };
  const started = counted(() => kv.txn({ ...newTxnRequest(), ...request }, true, true));
  let result = started.kind === "txn" ? started : undefined;
  while (result === undefined) result = counted(() => started.step());
  return { result, leaves, stored };
}

test.each([
  ["a range", { success: [range(all)] }],
  ["a range that is sorted by value", { success: [range({ ...all, sortTarget: SortTarget.VALUE })] }],
  ["single keys", { success: keys.map((key) => range({ key })) }],
  ["previous pairs of puts", { success: keys.map((key) => put({ key, prevKv: true })) }],
  ["puts that keep their values", { success: keys.map((key) => put({ key, ignoreValue: true })) }],
  ["previous pairs of a deletion", { success: [deletion] }],
  [
    "compares of values",
    { compare: keys.map((key) => ({ ...newCompare(), key, target: CompareTarget.VALUE, value })) },
  ],
])("a transaction with %s reads few large leaves in a step, and has the same result", (_, request) => {
  const [plain, large] = [execute(request, 0), execute(request, 4e6)];
  expect(plain.leaves.length).toBeLessThanOrEqual(2);
  expect(Math.max(...large.leaves)).toBeLessThanOrEqual(2);
  expect(large.result).toEqual(plain.result);
});

test("only the first pairs in the response of a transaction keep the memory of the store alive", () => {
  const { result, stored } = execute({ success: [range(all)] }, 0);
  const { kvs } = result.response.responses[0].responseRange;
  expect([kvs.length, kvs.filter(({ buffer }) => buffer === stored).length]).toEqual([100, 16]);
});
