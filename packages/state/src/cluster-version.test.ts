import {
  encodeTxnRequest,
  membershippb,
  newPutRequest,
  newRangeRequest,
  newRequestOp,
  newTxnRequest,
} from "@quorate/api";
import { silentLogger, utf8Encode } from "@quorate/base";
import { MvccStore } from "@quorate/mvcc";
import { MemoryMeta, MemoryRows } from "@quorate/mvcc/conformance";
import { describe, expect, test } from "vitest";
import { StateMachine } from "./state-machine.ts";
import { RequestKind } from "./request.ts";
import { memoryTables } from "./testing/memory-tables.ts";
import { parseVersion, reportedVersion, understands } from "./version.ts";

describe("reported version", () => {
  test.each([
    ["3.6.14", "", "3.6.14"],
    ["3.6.14", "3.4.0", "3.6.14"],
    ["3.6.14", "3.6.0", "3.6.14"],
    ["3.6.14", "3.7.0", "3.7.0"],
    ["3.6.14", "3.8.0", "3.6.14"],
    ["3.6.14", "4.0.0", "3.6.14"],
  ])("a member of version %s in a cluster of version '%s' reports version %s", (own, cluster, reported) => {
    expect(reportedVersion(own, cluster)).toBe(reported);
  });

  test("a member understands cluster versions up to 3.7", () => {
    const known = ["3.0.0", "3.7.0", "3.8.0", "4.0.0"].map((text) => parseVersion(text)).filter((v) => v !== undefined);
    expect(known.map(understands)).toEqual([true, true, false, false]);
  });
});

describe("transactions with a put and a range at a future revision", () => {
  function stateMachineAt(clusterVersion: string): StateMachine {
    const store = new MvccStore(new MemoryRows(), new MemoryMeta(), { logger: silentLogger });
    const options = { learnersMax: 1, leaseTtlSecondsMin: 2, quotaBytes: 0, databaseSize: () => 0 };
    const stateMachine = new StateMachine(memoryTables(), store, options);
    store.restore().step(1);
    const body = membershippb.encodeClusterVersionSetRequest({ ver: clusterVersion });
    stateMachine.apply(1, 1, { ...anonymous, kind: RequestKind.clusterVersionSet, body }, false);
    return stateMachine;
  }
  const anonymous = { origin: 0, serial: 0, username: "", authRevision: 0 };
  const key = utf8Encode("k");
  const success = [
    { ...newRequestOp(), requestPut: { ...newPutRequest(), key } },
    { ...newRequestOp(), requestRange: { ...newRangeRequest(), key, revision: 99 } },
  ];
  const txn = { ...anonymous, kind: RequestKind.txn, body: encodeTxnRequest({ ...newTxnRequest(), success }) };

  test.each([true, false])(
    "below version 3.7, a transaction with a range at a future revision writes on all members (response needed: %s)",
    (needsResponse) => {
      const stateMachine = stateMachineAt("3.6.0");
      expect(stateMachine.apply(2, 1, txn, needsResponse).kind).toBe(needsResponse ? "refused" : "txn");
      expect(stateMachine.store.revision).toBe(2);
    },
  );

  test.each([true, false])(
    "from version 3.7 on, a transaction with a range at a future revision changes nothing (response needed: %s)",
    (needsResponse) => {
      const stateMachine = stateMachineAt("3.7.0");
      expect(stateMachine.apply(2, 1, txn, needsResponse)).toMatchObject({ kind: "refused", code: "futureRev" });
      expect(stateMachine.store.revision).toBe(1);
    },
  );
});
