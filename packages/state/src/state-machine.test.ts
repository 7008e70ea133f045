import { encodeTxnRequest, newPutRequest, newRequestOp, newTxnRequest } from "@quorate/api";
import { silentLogger, utf8Encode } from "@quorate/base";
import { MvccStore } from "@quorate/mvcc";
import { MemoryMeta, MemoryRows } from "@quorate/mvcc/conformance";
import { expect, test } from "vitest";
import { StateMachine } from "./state-machine.ts";
import { RequestKind } from "./request.ts";
import { memoryTables } from "./testing/memory-tables.ts";

test("a committed transaction with hundreds of operations is decoded in several turns", () => {
  const store = new MvccStore(new MemoryRows(), new MemoryMeta(), { logger: silentLogger });
  const options = { learnersMax: 1, leaseTtlSecondsMin: 2, quotaBytes: 0, databaseSize: () => 0 };
  const stateMachine = new StateMachine(memoryTables(), store, options);
  store.restore().step(1);
  const begin = (puts: number) => {
    const success = Array.from({ length: puts }, (_, i) => ({
      ...newRequestOp(),
      requestPut: { ...newPutRequest(), key: utf8Encode(`${puts}/${i}`), value: new Uint8Array(20) },
    }));
    const body = encodeTxnRequest({ ...newTxnRequest(), success });
    const request = { origin: 0, serial: 0, username: "", authRevision: 0, kind: RequestKind.txn, body };
    return stateMachine.begin(puts, 1, request, true);
  };
  expect(begin(400)).toMatchObject({ kind: "txn" });
  const long = begin(900);
  if ("kind" in long) throw new Error("the transaction was decoded in one turn");
  expect(store.revision).toBe(2);
  expect(stateMachine.appliedState.index).toBe(400);
  expect(long.step()).toMatchObject({ kind: "txn" });
  expect(store.revision).toBe(3);
  expect(stateMachine.appliedState.index).toBe(900);
});
