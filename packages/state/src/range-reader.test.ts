import {
  encodePutRequest,
  encodeTxnRequest,
  newDeleteRangeRequest,
  newPutRequest,
  newRangeRequest,
  newRequestOp,
  newTxnRequest,
  type RequestOp,
} from "@quorate/api";
import { runAtOnce, silentLogger, utf8Encode } from "@quorate/base";
import { MvccStore } from "@quorate/mvcc";
import { MemoryMeta, MemoryRows } from "@quorate/mvcc/conformance";
import { expect, test } from "vitest";
import { StateMachine } from "./state-machine.ts";
import { RequestKind } from "./request.ts";
import { memoryTables } from "./testing/memory-tables.ts";

const key = utf8Encode("a");
const all = { key, rangeEnd: utf8Encode("z") };
const op = (one: Partial<RequestOp>): RequestOp => ({ ...newRequestOp(), ...one });
const put = (name: string): RequestOp => op({ requestPut: { ...newPutRequest(), key: utf8Encode(name) } });
const range = op({ requestRange: { ...newRangeRequest(), ...all } });

/** A member with one value of 1,000 bytes. */
function member(txnResponseBytesMax: number, quotaBytes = 0) {
  const store = new MvccStore(new MemoryRows(), new MemoryMeta(), { logger: silentLogger });
  while (!store.restore().step(10));
  let alarms = 0;
  const stateMachine = new StateMachine(memoryTables(), store, {
    learnersMax: 1,
    leaseTtlSecondsMin: 2,
    txnResponseBytesMax,
    quotaBytes,
    databaseSize: () => (store.revision > 2 ? quotaBytes : 0),
    onQuotaExceeded: () => {
      alarms++;
    },
  });
  let index = 0;
  const apply = (kind: number, body: Uint8Array) =>
    stateMachine.apply(++index, 1, { origin: 0, serial: 0, kind, body, username: "", authRevision: 0 }, true);
  apply(RequestKind.put, encodePutRequest({ key, value: new Uint8Array(1000) }));
  return {
    kv: stateMachine.kv,
    txn: (...success: RequestOp[]) => apply(RequestKind.txn, encodeTxnRequest({ success })),
    state: () => ({ keys: store.range(all), alarms }),
  };
}

test.each([
  ["a range", range],
  ["a single key", op({ requestRange: { ...newRangeRequest(), key } })],
  ["a nested range", op({ requestTxn: { ...newTxnRequest(), success: [range] } })],
  ["the previous pair of a put", op({ requestPut: { ...newPutRequest(), key, prevKv: true } })],
  ["deleted pairs", op({ requestDeleteRange: { ...newDeleteRangeRequest(), ...all, prevKv: true } })],
])("a transaction that returns %s has the same effect on a member that has no memory for its response", (_, read) => {
  const large = member(2000);
  const small = member(1000);
  expect(large.txn(read, put("b"))).toMatchObject({ kind: "txn", revision: 3 });
  expect(small.txn(read, put("b"))).toEqual({ kind: "refused", revision: 3, code: "responseTooLarge" });
  expect(small.state()).toEqual(large.state());
  expect(small.kv.store.state(utf8Encode("b"))).toBeDefined();
});

test("a transaction above the quota raises the alarm also on a member that has no memory for its response", () => {
  const both = [member(2000, 100_000), member(1000, 100_000)];
  expect(both.map((one) => one.txn(range, put("b")))).toMatchObject([{ kind: "txn" }, { code: "responseTooLarge" }]);
  expect(both.map((one) => one.state().alarms)).toEqual([1, 1]);
});

test("a transaction without writes may need exactly the limit for its response, but not one byte more", () => {
  const read = (bytesMax: number) =>
    runAtOnce(member(bytesMax).kv.readOnlyTxn({ ...newTxnRequest(), success: [range, range] }));
  const { bytes } = read(10_000) as { bytes: number };
  expect(bytes).toBeGreaterThan(2000);
  expect([read(bytes).kind, read(bytes - 1).kind]).toEqual(["txn", "refused"]);
});
