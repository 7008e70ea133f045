import { CompareResult, CompareTarget, newCompare, newPutRequest, newTxnRequest } from "@quorate/api";
import { PartMeter, runAtOnce, silentLogger, utf8Encode } from "@quorate/base";
import { MvccStore } from "@quorate/mvcc";
import { MemoryMeta, MemoryRows } from "@quorate/mvcc/conformance";
import { expect, test } from "vitest";
import { KvMachine } from "./kv.ts";
import { Leases } from "./leases.ts";
import { memoryTables } from "./testing/memory-tables.ts";
import { PathChooser } from "./txn-path.ts";

test("a compare of a range takes several parts for very many keys, and one after their deletion", () => {
  const store = new MvccStore(new MemoryRows(), new MemoryMeta(), { logger: silentLogger });
  while (!store.restore().step(10));
  const kv = new KvMachine(store, new Leases(memoryTables().lease, store.index, 1), 1000);
  for (let i = 0; i < 5000; i++) kv.put({ ...newPutRequest(), key: utf8Encode(`k${String(i).padStart(4, "0")}`) });
  const remove = (key: string): void => {
    const txn = store.begin();
    txn.deleteRange(utf8Encode(key), utf8Encode("l"));
    txn.end();
  };
  /** Returns the number of parts, and whether all keys of the range have this version. */
  const compare = (version: number): [number, boolean] => {
    const range = { ...newCompare(), key: utf8Encode("k"), rangeEnd: utf8Encode("l") };
    const request = { ...range, target: CompareTarget.VERSION, result: CompareResult.EQUAL, version };
    const chooser = new PathChooser(store, kv.counts, new PartMeter(1000));
    const steps = chooser.choose({ ...newTxnRequest(), compare: [request] });
    let parts = 1;
    while (steps.next().done !== true) parts += 1;
    return [parts, runAtOnce(chooser.choose({ ...newTxnRequest(), compare: [request] })).succeeded];
  };
  expect(compare(1)).toEqual([6, true]);
  remove("k0001");
  expect(compare(1)).toEqual([1, true]);
  remove("k0000");
  // A missing key has version 0.
  expect([compare(0), compare(1)]).toEqual([
    [1, true],
    [1, false],
  ]);
});
