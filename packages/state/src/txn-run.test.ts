import {
  newDeleteRangeRequest,
  newPutRequest,
  newRangeRequest,
  newRequestOp,
  newTxnRequest,
  type RequestOp,
} from "@quorate/api";
import { type LeaseId, PartMeter, silentLogger, utf8Encode } from "@quorate/base";
import { MvccStore, type WriteTxn } from "@quorate/mvcc";
import { MemoryMeta, MemoryRows } from "@quorate/mvcc/conformance";
import { expect, test, vi } from "vitest";
import { KvMachine } from "./kv.ts";
import type { LongChange } from "./long-change.ts";
import type { ApplyResult } from "./apply-result.ts";
import { Leases } from "./leases.ts";
import { RangeReader } from "./range-reader.ts";
import { memoryTables } from "./testing/memory-tables.ts";

/** Returns a store with these keys and values. */
function storeWith(count: number, valueBytes: number): KvMachine {
  const store = new MvccStore(new MemoryRows(), new MemoryMeta(), { logger: silentLogger });
  while (!store.restore().step(10));
  const kv = new KvMachine(store, new Leases(memoryTables().lease, store.index, 1), 1000);
  const value = new Uint8Array(valueBytes);
  for (let i = 0; i < count; i++) kv.put({ ...newPutRequest(), key: utf8Encode(`k${i}`), value });
  return kv;
}

/** Returns in how many parts a change is made. */
function partsOfChange(change: ApplyResult | LongChange): number {
  if ("kind" in change) return 1;
  let parts = 2;
  while (change.step() === undefined) parts += 1;
  return parts;
}

/** Returns in how many parts a transaction with these operations is executed. */
function partsOf(kv: KvMachine, success: readonly Partial<RequestOp>[]): number {
  const run = kv.txn({ ...newTxnRequest(), success: success.map((op) => ({ ...newRequestOp(), ...op })) }, true, true);
  return partsOfChange(run);
}

test("a transaction of puts that keep large values pauses after each megabyte", () => {
  const kv = storeWith(10, 1024 * 1024);
  const puts = Array.from({ length: 10 }, (_, i) => ({
    requestPut: { ...newPutRequest(), key: utf8Encode(`k${i}`), ignoreValue: true },
  }));
  expect(partsOf(kv, puts)).toBeGreaterThanOrEqual(10);
});

test("a transaction of short ranges pauses after about a thousand keys", () => {
  const kv = storeWith(250, 1);
  const all = { key: utf8Encode("k"), rangeEnd: utf8Encode("l") };
  const ranges = Array.from({ length: 20 }, () => ({ requestRange: { ...newRangeRequest(), ...all } }));
  expect(partsOf(kv, ranges)).toBeGreaterThanOrEqual(5);
});

test("a transaction of ranges that read values but return only keys pauses after about a megabyte", () => {
  const kv = storeWith(10, 1024 * 1024);
  for (const rangeEnd of [utf8Encode("k1\0"), new Uint8Array(0)]) {
    const requestRange = { ...newRangeRequest(), key: utf8Encode("k1"), rangeEnd, keysOnly: true, sortTarget: 4 };
    expect(
      partsOf(
        kv,
        Array.from({ length: 10 }, () => ({ requestRange })),
      ),
    ).toBeGreaterThanOrEqual(10);
  }
});

test("a deletion that returns large values pauses after about a megabyte", () => {
  const kv = storeWith(10, 1024 * 1024);
  const range = { key: utf8Encode("k"), rangeEnd: utf8Encode("l") };
  const deletion = kv.deleteRange({ ...newDeleteRangeRequest(), ...range, prevKv: true });
  if ("kind" in deletion) throw new Error("the deletion did not pause");
  let parts = 2;
  let outcome = deletion.step();
  for (; outcome === undefined; outcome = deletion.step()) parts += 1;
  expect(parts).toBe(10);
  expect(outcome.kind === "deleteRange" && outcome.response.prevKvs?.length).toBe(10);
});

test("ten million tiny pairs are too many for the response of a transaction, because each needs memory", () => {
  const reader = new RangeReader(storeWith(0, 0).store, new PartMeter(1), false, 2 ** 30);
  const rows = new Array<Uint8Array>(1_000_000).fill(new Uint8Array(1));
  const fits = Array.from({ length: 10 }, () => reader.add([], rows));
  expect(fits).toEqual([...new Array<boolean>(9).fill(true), false]);
  const kvs: Uint8Array[] = [];
  expect([reader.add(kvs, [new Uint8Array(1)]), kvs.length]).toEqual([false, 0]);
});

test("a deletion of very many keys keeps only the last ones of them in memory", () => {
  const kv = storeWith(0, 0);
  const lease = 1n as LeaseId;
  kv.leases.grant(lease, 60);
  const count = 10_000;
  for (let i = 0; i < count; i++) kv.put({ ...newPutRequest(), key: utf8Encode(`k${i}`), lease });
  const published: unknown[] = [];
  kv.onChanges = (changes, revision) => published.push([changes, revision]);
  const begin = vi.spyOn(kv.store, "begin");
  const range = { key: utf8Encode("k"), rangeEnd: utf8Encode("l") };
  const deletion = kv.deleteRange({ ...newDeleteRangeRequest(), ...range });
  if ("kind" in deletion) throw new Error("the deletion did not pause");
  const txn = begin.mock.results[0]?.value as WriteTxn;
  let outcome = deletion.step();
  let mostKept = 0;
  for (; outcome === undefined; outcome = deletion.step()) mostKept = Math.max(mostKept, txn.changes.length);
  expect(mostKept).toBeLessThan(2000);
  expect(outcome).toMatchObject({ kind: "deleteRange", revision: count + 2, response: { deleted: count } });
  expect(kv.leases.slotsOf(lease)).toEqual([]);
  expect(published).toEqual([[undefined, count + 2]]);
});

test("a deletion reads the deleted values only on the member whose client requested them", () => {
  const range = { key: utf8Encode("k"), rangeEnd: utf8Encode("l") };
  const bytesRead = [true, false].map((needsResponse) => {
    const kv = storeWith(10, 10_000);
    partsOfChange(kv.deleteRange({ ...newDeleteRangeRequest(), ...range, prevKv: true }, needsResponse));
    return kv.store.reads.bytes;
  });
  expect(bytesRead).toEqual([expect.closeTo(100_000, -3), 0]);
});

test("each search of a key of a megabyte counts as much work", () => {
  const kv = storeWith(0, 0);
  const lease = 1n as LeaseId;
  const count = 5;
  const all = { key: utf8Encode("k"), rangeEnd: utf8Encode("l") };
  const put = (): void => {
    kv.leases.grant(lease, 60);
    for (let i = 0; i < count; i++) {
      const key = utf8Encode(`k${"0".repeat(1024 * 1024)}${i}`);
      kv.put({ ...newPutRequest(), key, lease });
    }
  };
  put();
  expect(partsOfChange(kv.deleteRange({ ...newDeleteRangeRequest(), ...all }))).toBe(count);
  put();
  // Each key is searched twice: to sort the keys, and to delete it.
  expect(partsOfChange(kv.revokeLease(lease))).toBe(2 * count + 1);
  put();
  const requestDeleteRange = { ...newDeleteRangeRequest(), ...all };
  expect(partsOf(kv, [{ requestDeleteRange }])).toBeGreaterThan(count);
  kv.compact({ revision: kv.revision, physical: false });
  kv.put({ ...newPutRequest(), key: utf8Encode("x") });
  kv.compact({ revision: kv.revision, physical: false });
  let steps = 1;
  while (kv.store.stepCompaction(1000) !== "idle") steps += 1;
  expect(steps).toBeGreaterThan(count);
});
