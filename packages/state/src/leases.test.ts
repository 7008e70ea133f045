import {
  AlarmAction,
  AlarmType,
  encodeAlarmRequest,
  encodeDeleteRangeRequest,
  encodeLeaseCheckpointRequest,
  encodeLeaseGrantRequest,
  encodeLeaseRevokeRequest,
  encodePutRequest,
  encodeTxnRequest,
  leasepb,
  newRequestOp,
  newDeleteRangeRequest,
  newPutRequest,
  newTxnRequest,
} from "@quorate/api";
import { type LeaseId, noMember, runAtOnce, silentLogger, toLeaseId } from "@quorate/base";
import { decodeKeyValue, MvccStore } from "@quorate/mvcc";
import type { CheckpointStorage } from "./leases.ts";
import { MemoryMeta, MemoryRows } from "@quorate/mvcc/conformance";
import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import { leaseTtlSecondsMax } from "./leases.ts";
import { StateMachine } from "./state-machine.ts";
import type { ApplyResult } from "./apply-result.ts";
import type { Tables } from "./ports.ts";
import { RequestKind } from "./request.ts";
import { memoryTables } from "./testing/memory-tables.ts";

const bytes = (text: string): Uint8Array => new Uint8Array(Buffer.from(text, "latin1"));
const text = (data: Uint8Array): string => Buffer.from(data).toString("latin1");

/** A state machine with tables in memory. It can restart from these tables. */
class TestState {
  readonly tables: Tables = memoryTables();
  readonly rows = new MemoryRows();
  readonly meta = new MemoryMeta();
  stateMachine: StateMachine;
  databaseBytes = 0;
  checkpointStorage: CheckpointStorage | undefined;
  #index = 0;

  constructor(checkpointStorage?: CheckpointStorage) {
    this.checkpointStorage = checkpointStorage;
    this.stateMachine = this.#start();
  }

  #start(): StateMachine {
    const store = new MvccStore(this.rows, this.meta, { logger: silentLogger });
    const stateMachine = new StateMachine(this.tables, store, {
      learnersMax: 1,
      leaseTtlSecondsMin: 2,
      leaseCheckpointStorage: this.checkpointStorage,
      quotaBytes: 1000,
      databaseSize: () => this.databaseBytes,
    });
    runAtOnce(stateMachine.load());
    const job = store.restore();
    while (!job.step(3));
    expect(runAtOnce(stateMachine.leases.attachAll(job.leasedKeys()))).toBe(0);
    return stateMachine;
  }

  restart(): void {
    this.stateMachine.appliedState.write();
    this.stateMachine = this.#start();
  }

  apply(kind: number, body: Uint8Array): ApplyResult {
    this.#index += 1;
    const request = { origin: 0, serial: 0, kind, body, username: "", authRevision: 0 };
    return this.stateMachine.apply(this.#index, 1, request, true);
  }

  grant(id: bigint, ttl: number): ApplyResult {
    return this.apply(RequestKind.leaseGrant, encodeLeaseGrantRequest({ id: toLeaseId(id), ttl }));
  }

  revoke(id: bigint): ApplyResult {
    return this.apply(RequestKind.leaseRevoke, encodeLeaseRevokeRequest({ id: toLeaseId(id) }));
  }

  put(key: string, lease: bigint, more: { ignoreLease?: boolean } = {}): ApplyResult {
    return this.apply(RequestKind.put, encodePutRequest({ key: bytes(key), lease: toLeaseId(lease), ...more }));
  }

  delete(key: string, rangeEnd = ""): ApplyResult {
    return this.apply(
      RequestKind.deleteRange,
      encodeDeleteRangeRequest({ key: bytes(key), rangeEnd: bytes(rangeEnd) }),
    );
  }

  checkpoint(id: bigint, remainingTtl: number): void {
    const checkpoints = [{ id: toLeaseId(id), remainingTtl }];
    this.apply(RequestKind.leaseCheckpoint, encodeLeaseCheckpointRequest({ checkpoints }));
  }

  keysOf(id: bigint): string[] {
    return this.stateMachine.leases.keysOf(toLeaseId(id)).map(text);
  }

  existingKeys(): string[] {
    const found = this.stateMachine.store.range({ key: bytes("\0"), rangeEnd: bytes("\0") });
    if (found.kind !== "ok") throw new Error(found.kind);
    return found.rows.map((row) => text(decodeKeyValue(row).key));
  }

  storedLeases(): string[] {
    const stored: string[] = [];
    this.tables.lease.range(bytes(""), undefined, (key, row) => {
      stored.push(`${key.toHex()} ${row.toHex()}`);
      return true;
    });
    return stored;
  }
}

const codeOf = (outcome: ApplyResult): string => (outcome.kind === "refused" ? outcome.code : "ok");

describe("leases", () => {
  test("a grant increases a short time to live, returns it, and is stored in etcd's format", () => {
    const state = new TestState();
    expect(state.grant(0x5e49_a1fa_bfd8_5b0cn, 100_000_000)).toMatchObject({ kind: "leaseGrant", revision: 1 });
    expect(state.grant(7n, 1)).toMatchObject({ response: { id: 7n, ttl: 2 } });
    expect(state.grant(8n, -5)).toMatchObject({ response: { ttl: 2 } });
    expect(state.storedLeases()).toEqual([
      "0000000000000007 08071002",
      "0000000000000008 08081002",
      "5e49a1fabfd85b0c 088cb6e1feabbfe8a45e1080c2d72f",
    ]);
  });

  test("a grant is refused for ID 0, a too long time to live or an existing ID, in this order", () => {
    const state = new TestState();
    expect(codeOf(state.grant(0n, leaseTtlSecondsMax + 1))).toBe("leaseNotFound");
    expect(codeOf(state.grant(1n, leaseTtlSecondsMax))).toBe("ok");
    expect(codeOf(state.grant(1n, leaseTtlSecondsMax + 1))).toBe("leaseTtlTooLarge");
    expect(codeOf(state.grant(1n, 5))).toBe("leaseExist");
    expect(state.stateMachine.leases.get(1n as LeaseId)?.ttlSeconds).toBe(leaseTtlSecondsMax);
  });

  test("a revocation deletes the attached keys in ascending order at one revision, and the lease", () => {
    const state = new TestState();
    state.grant(-3n, 60);
    for (const key of ["b", "\xff", "a", "ab", "\x00"]) state.put(key, -3n);
    state.put("kept", 0n);
    expect(state.revoke(-3n)).toMatchObject({ kind: "leaseRevoke", revision: 8 });
    const tombstones = state.rows.all.filter(({ key }) => key.length === 18);
    expect(tombstones.map(({ value }) => text(decodeKeyValue(value).key))).toEqual(["\x00", "a", "ab", "b", "\xff"]);
    expect(tombstones.every(({ key }) => key.subarray(0, 8).toHex() === "0000000000000008")).toBe(true);
    expect([state.existingKeys(), state.storedLeases()]).toEqual([["kept"], []]);
    expect(codeOf(state.revoke(-3n))).toBe("leaseNotFound");
  });

  test("a revocation without keys does not change the revision", () => {
    const state = new TestState();
    state.grant(1n, 60);
    expect(state.revoke(1n)).toMatchObject({ kind: "leaseRevoke", revision: 1 });
  });

  test("a put with an unknown lease is refused and changes nothing", () => {
    const state = new TestState();
    expect(state.put("k", 9n)).toMatchObject({ code: "leaseNotFound", revision: 1 });
    const op = { ...newRequestOp(), requestPut: { ...newPutRequest(), key: bytes("k"), lease: toLeaseId(9n) } };
    const outcome = state.apply(RequestKind.txn, encodeTxnRequest({ ...newTxnRequest(), success: [op] }));
    expect(outcome).toMatchObject({ code: "leaseNotFound", revision: 1 });
  });

  test("a key belongs to the lease of its last put until it is deleted", () => {
    const state = new TestState();
    state.grant(1n, 60);
    state.grant(2n, 60);
    state.put("k", 1n);
    state.put("k", 2n);
    expect([state.keysOf(1n), state.keysOf(2n)]).toEqual([[], ["k"]]);
    state.put("k", 0n, { ignoreLease: true });
    expect(state.keysOf(2n)).toEqual(["k"]);
    state.put("k", 0n);
    expect(state.keysOf(2n)).toEqual([]);
    state.put("k", 1n);
    state.delete("k");
    expect([state.keysOf(1n), state.stateMachine.leases.leaseOfKey(bytes("k"))]).toEqual([[], 0n]);
  });

  test("very long keys stay attached to their lease after a restart", () => {
    const state = new TestState();
    state.grant(1n, 60);
    const key = "\xfe".repeat(10_000);
    state.put(key, 1n);
    state.restart();
    expect(state.keysOf(1n)).toEqual([key]);
  });

  test("by default, a checkpoint stays in memory, and a start removes the stored ones", () => {
    const state = new TestState("always");
    state.stateMachine.membership.setClusterVersion("3.6.0");
    state.grant(1n, 60);
    const withoutCheckpoint = state.storedLeases();
    state.checkpoint(1n, 30);
    expect(state.storedLeases()).not.toEqual(withoutCheckpoint);
    state.checkpointStorage = undefined;
    state.restart();
    expect(state.stateMachine.leases.list()).toMatchObject([{ ttlSeconds: 60, remainingTtlSeconds: 0 }]);
    expect(state.storedLeases()).toEqual(withoutCheckpoint);
    state.checkpoint(1n, 20);
    expect(state.stateMachine.leases.list()).toMatchObject([{ remainingTtlSeconds: 20 }]);
    expect(state.storedLeases()).toEqual(withoutCheckpoint);
  });

  test("with from-3.6, a checkpoint survives a restart if the cluster version is 3.6", () => {
    const state = new TestState("from-3.6");
    state.grant(1n, 60);
    state.checkpoint(1n, 30);
    state.checkpoint(99n, 30);
    expect(state.stateMachine.leases.get(1n as LeaseId)?.remainingTtlSeconds).toBe(30);
    state.restart();
    expect(state.stateMachine.leases.get(1n as LeaseId)?.remainingTtlSeconds).toBe(0);
    state.stateMachine.membership.setClusterVersion("3.6.0");
    state.checkpoint(1n, 29);
    state.restart();
    expect(state.stateMachine.leases.list()).toMatchObject([{ id: 1n, ttlSeconds: 60, remainingTtlSeconds: 29 }]);
  });

  test("with always, a checkpoint survives a restart in clusters before 3.6 too, and a renewal removes it", () => {
    const state = new TestState("always");
    state.grant(1n, 60);
    for (const remaining of [30, 0]) {
      state.checkpoint(1n, remaining);
      state.restart();
      expect(state.stateMachine.leases.list()).toMatchObject([{ ttlSeconds: 60, remainingTtlSeconds: remaining }]);
    }
    // As in etcd, a field with the value 0 is omitted.
    expect(state.storedLeases()).toEqual(["0000000000000001 0801103c"]);
  });

  test("a stored time to live stays below the minimum of this member, because the other members keep it too", () => {
    const state = new TestState();
    state.tables.lease.put(bytes("\0\0\0\0\0\0\0\x01"), leasepb.encodeLease({ id: 1n as LeaseId, ttl: 1 }));
    state.restart();
    expect(state.stateMachine.leases.get(1n as LeaseId)?.ttlSeconds).toBe(1);
  });

  test("alarms refuse the same requests about leases as in etcd, and a grant above the quota still succeeds", () => {
    const state = new TestState();
    state.grant(1n, 60);
    state.databaseBytes = 936;
    expect(codeOf(state.grant(2n, 60))).toBe("ok");
    expect(state.stateMachine.leases.has(2n as LeaseId)).toBe(true);
    const raise = (alarm: number): void => {
      state.apply(
        RequestKind.alarm,
        encodeAlarmRequest({ action: AlarmAction.ACTIVATE as never, memberId: noMember, alarm: alarm as never }),
      );
    };
    raise(AlarmType.NOSPACE);
    state.databaseBytes = 0;
    expect(codeOf(state.grant(3n, 60))).toBe("noSpace");
    expect(codeOf(state.revoke(2n))).toBe("ok");
    raise(AlarmType.CORRUPT);
    expect([codeOf(state.grant(3n, 60)), codeOf(state.revoke(1n))]).toEqual(["corrupt", "corrupt"]);
  });
});

type Op =
  | { kind: "grant" | "revoke"; id: number }
  | { kind: "put"; key: string; id: number }
  | { kind: "delete"; key: string; rangeEnd: string }
  | { kind: "txn"; puts: Record<string, number>; deleted: string }
  | { kind: "restart" };

const anyKey = fc.constantFrom("a", "ab", "b", "\x00", "\xff", "c");
const anyId = fc.integer({ min: 1, max: 3 });
const anyOp: fc.Arbitrary<Op> = fc.oneof(
  fc.record({ kind: fc.constantFrom("grant" as const, "revoke" as const), id: anyId }),
  fc.record({ kind: fc.constant("put" as const), key: anyKey, id: fc.integer({ min: 0, max: 3 }) }),
  fc.record({ kind: fc.constant("delete" as const), key: anyKey, rangeEnd: fc.constantFrom("", "b", "\0") }),
  fc.record({
    kind: fc.constant("txn" as const),
    puts: fc.dictionary(fc.constantFrom("a", "ab", "b"), fc.integer({ min: 0, max: 3 }), { noNullPrototype: true }),
    deleted: fc.constantFrom("c", "\xff"),
  }),
  fc.record({ kind: fc.constant("restart" as const) }),
);

/** A simple model: the lease of each key, and the existing leases. */
class NaiveLeases {
  readonly keys = new Map<string, number>();
  readonly leases = new Set<number>();
  revision = 1;

  apply(op: Exclude<Op, { kind: "restart" }>): string {
    switch (op.kind) {
      case "grant":
        if (this.leases.has(op.id)) return "leaseExist";
        this.leases.add(op.id);
        return "ok";
      case "revoke":
        if (!this.leases.delete(op.id)) return "leaseNotFound";
        this.#delete((key) => this.keys.get(key) === op.id);
        return "ok";
      case "put":
        if (op.id !== 0 && !this.leases.has(op.id)) return "leaseNotFound";
        this.keys.set(op.key, op.id);
        this.revision += 1;
        return "ok";
      case "delete":
        this.#delete((key) =>
          op.rangeEnd === "" ? key === op.key : key >= op.key && (op.rangeEnd === "\0" || key < op.rangeEnd),
        );
        return "ok";
      default: {
        const puts = Object.entries(op.puts);
        if (puts.some(([, id]) => id !== 0 && !this.leases.has(id))) return "leaseNotFound";
        const changed = this.keys.delete(op.deleted) || puts.length > 0;
        for (const [key, id] of puts) this.keys.set(key, id);
        if (changed) this.revision += 1;
        return "ok";
      }
    }
  }

  #delete(which: (key: string) => boolean): void {
    const deleted = [...this.keys.keys()].filter(which);
    for (const key of deleted) this.keys.delete(key);
    if (deleted.length > 0) this.revision += 1;
  }
}

function applyTo(state: TestState, op: Exclude<Op, { kind: "restart" }>): ApplyResult {
  switch (op.kind) {
    case "grant":
      return state.grant(BigInt(op.id), 10);
    case "revoke":
      return state.revoke(BigInt(op.id));
    case "put":
      return state.put(op.key, BigInt(op.id));
    case "delete":
      return state.delete(op.key, op.rangeEnd);
    default: {
      const success = Object.entries(op.puts).map(([key, id]) => ({
        ...newRequestOp(),
        requestPut: { ...newPutRequest(), key: bytes(key), lease: toLeaseId(BigInt(id)) },
      }));
      const deleted = { ...newRequestOp(), requestDeleteRange: { ...newDeleteRangeRequest(), key: bytes(op.deleted) } };
      return state.apply(RequestKind.txn, encodeTxnRequest({ ...newTxnRequest(), success: [...success, deleted] }));
    }
  }
}

test("leases and keys are the same as in a simple model after random requests and restarts", async () => {
  await fc.assert(
    fc.property(fc.array(anyOp, { maxLength: 40 }), (ops) => {
      const state = new TestState();
      const model = new NaiveLeases();
      for (const op of ops) {
        if (op.kind === "restart") state.restart();
        else expect(codeOf(applyTo(state, op))).toBe(model.apply(op));
        expect(state.stateMachine.kv.revision).toBe(model.revision);
        expect(state.existingKeys()).toEqual([...model.keys.keys()].sort());
        expect(state.stateMachine.leases.list().map(({ id }) => Number(id))).toEqual(
          [...model.leases].sort((a, b) => a - b),
        );
        for (const id of [1, 2, 3]) {
          const attached = [...model.keys].filter(([, lease]) => lease === id).map(([key]) => key);
          expect(state.keysOf(BigInt(id))).toEqual(attached.sort());
        }
      }
    }),
    { numRuns: 200 },
  );
});
