import {
  AlarmAction,
  type AlarmMember,
  AlarmType,
  encodeAlarmRequest,
  encodePutRequest,
  encodeTxnRequest,
  newDeleteRangeRequest,
  newPutRequest,
  newRequestOp,
  newTxnRequest,
  type RequestOp,
} from "@quorate/api";
import { type MemberId, runAtOnce, silentLogger, toLeaseId, toMemberId, utf8Encode } from "@quorate/base";
import { MvccStore } from "@quorate/mvcc";
import { MemoryMeta, MemoryRows } from "@quorate/mvcc/conformance";
import { expect, test } from "vitest";
import { StateMachine } from "./state-machine.ts";
import type { ApplyResult } from "./apply-result.ts";
import type { Tables } from "./ports.ts";
import { RequestKind } from "./request.ts";
import { memoryTables } from "./testing/memory-tables.ts";

const first = toMemberId(1n);
const second = toMemberId(2n);
const quotaBytes = 10_000;

/** The state machine of a member. The test sets the size of its database. */
class TestState {
  readonly tables: Tables;
  readonly stateMachine: StateMachine;
  databaseBytes = 0;
  /** Number of calls of `onQuotaExceeded`. */
  exceeded = 0;
  #index = 0;

  constructor(tables: Tables = memoryTables()) {
    this.tables = tables;
    const store = new MvccStore(new MemoryRows(), new MemoryMeta(), { logger: silentLogger });
    while (!store.restore().step(10));
    this.stateMachine = new StateMachine(tables, store, {
      learnersMax: 1,
      leaseTtlSecondsMin: 2,
      quotaBytes,
      databaseSize: () => this.databaseBytes,
      onQuotaExceeded: () => {
        this.exceeded += 1;
      },
    });
    runAtOnce(this.stateMachine.load());
  }

  apply(kind: number, body: Uint8Array): ApplyResult {
    this.#index += 1;
    const request = { origin: 0, serial: 0, kind, body, username: "", authRevision: 0 };
    return this.stateMachine.apply(this.#index, 1, request, true);
  }

  alarm(action: number, memberId: MemberId, alarm: number): readonly AlarmMember[] {
    const outcome = this.apply(RequestKind.alarm, encodeAlarmRequest({ action, memberId, alarm }));
    if (outcome.kind !== "alarm") throw new Error(outcome.kind);
    return outcome.response.alarms ?? [];
  }

  put(key: string): string {
    return codeOf(this.apply(RequestKind.put, encodePutRequest({ ...newPutRequest(), key: utf8Encode(key) })));
  }

  txn(...success: readonly Partial<RequestOp>[]): string {
    const ops = success.map((op) => ({ ...newRequestOp(), ...op }));
    return codeOf(this.apply(RequestKind.txn, encodeTxnRequest({ ...newTxnRequest(), success: ops })));
  }
}

const codeOf = (outcome: ApplyResult): string => (outcome.kind === "refused" ? outcome.code : "ok");
const requestPut = { ...newPutRequest(), key: utf8Encode("k") };
const requestDeleteRange = { ...newDeleteRangeRequest(), key: utf8Encode("k") };

test.each([AlarmType.NOSPACE, AlarmType.CORRUPT])(
  "alarm %i of one member stays active if the alarm of another member is disarmed, also after a restart",
  (type) => {
    for (const [disarmed, left] of [[first, second] as const, [second, first] as const]) {
      const state = new TestState();
      for (const member of [first, second, first]) {
        expect(state.alarm(AlarmAction.ACTIVATE, member, type)).toEqual([{ memberId: member, alarm: type }]);
      }
      expect(state.alarm(AlarmAction.GET, first, AlarmType.NONE).length).toBe(2);
      expect(state.alarm(AlarmAction.DEACTIVATE, disarmed, type)).toEqual([{ memberId: disarmed, alarm: type }]);
      expect(state.alarm(AlarmAction.DEACTIVATE, disarmed, type)).toEqual([]);
      for (const current of [state, new TestState(state.tables)]) {
        expect(current.alarm(AlarmAction.GET, first, AlarmType.NONE)).toEqual([{ memberId: left, alarm: type }]);
        expect(current.put("k")).toBe(type === AlarmType.NOSPACE ? "noSpace" : "corrupt");
        current.alarm(AlarmAction.DEACTIVATE, left, type);
        expect(current.put("k")).toBe("ok");
      }
    }
  },
);

test("each request above the quota succeeds, because it is applied, and triggers the alarm of the member", () => {
  const state = new TestState();
  expect([state.put("k"), state.txn({ requestPut }), state.exceeded]).toEqual(["ok", "ok", 0]);
  state.databaseBytes = quotaBytes;
  for (let round = 1; round <= 2; round++) {
    expect([state.put("k"), state.txn({ requestPut })]).toEqual(["ok", "ok"]);
    expect(state.exceeded).toBe(2 * round);
  }
  state.databaseBytes = 0;
  expect([state.put("k"), state.exceeded]).toEqual(["ok", 4]);
});

test("a refused put above the quota has its own error, and does not trigger the alarm", () => {
  const state = new TestState();
  state.databaseBytes = quotaBytes;
  const body = encodePutRequest({ ...requestPut, lease: toLeaseId(77n) });
  expect([codeOf(state.apply(RequestKind.put, body)), state.exceeded]).toEqual(["leaseNotFound", 0]);
});

test("a full member accepts transactions that only delete, before and after its alarm", () => {
  const state = new TestState();
  state.put("k");
  state.databaseBytes = quotaBytes;
  expect(state.txn({ requestDeleteRange })).toBe("ok");
  expect(state.exceeded).toBe(0);
  state.alarm(AlarmAction.ACTIVATE, first, AlarmType.NOSPACE);
  expect([state.txn({ requestPut }), state.txn({ requestDeleteRange })]).toEqual(["noSpace", "ok"]);
});
