import { newPutRequest } from "@quorate/api";
import { Backend } from "@quorate/backend";
import { largestLimits, type LeaseId, type MemberId, newScheduler, silentLogger, utf8Encode } from "@quorate/base";
import { MemoryDisk, VirtualClock } from "@quorate/base/testing";
import { MvccStore } from "@quorate/mvcc";
import { describeRowStore } from "@quorate/mvcc/conformance";
import { StateMachine } from "@quorate/state";
import { expect, test } from "vitest";
import type { MemberOptions, MemberPorts } from "../options.ts";
import { openState, restore, rowsOf, tablesOf } from "./database.ts";
import { checkReceivedDatabase } from "./received-database.ts";

describeRowStore("the database", async () => {
  const disk = new MemoryDisk();
  const backend = await Backend.open(disk, "/db", {
    clock: new VirtualClock(),
    logger: silentLogger,
    pageCacheBytesMax: 64 * 1024,
    batchIntervalMs: 100,
    batchLimit: 10_000,
  });
  const tables = tablesOf(backend);
  return {
    rows: rowsOf(backend),
    meta: tables.meta,
    settle: () => backend.commit(),
    close: () => backend.close(),
  };
});

/** A clock on which a millisecond passes each time it is read. */
class PassingClock extends VirtualClock {
  turns = 0;
  #readings = 0;

  override nowMs(): number {
    this.#readings += 1;
    return this.#readings;
  }

  override nextTurn(run: () => void): void {
    this.turns += 1;
    setImmediate(run);
  }
}

test("a database with large values is opened and restored in many turns, because a member may run meanwhile", async () => {
  const disk = new MemoryDisk();
  const clock = new PassingClock();
  const settings = { clock, logger: silentLogger, pageCacheBytesMax: 64 * 1024, batchIntervalMs: 100, batchLimit: 1e9 };
  const first = await Backend.open(disk, "/db", settings);
  const tables = tablesOf(first);
  const options = { learnersMax: 1, leaseTtlSecondsMin: 1, quotaBytes: 0, databaseSize: () => 0 };
  const written = new StateMachine(tables, new MvccStore(rowsOf(first), tables.meta, settings), options);
  await restore({ machine: written, backend: first }, { ...settings, scheduler: newScheduler(clock), disk } as never);
  const value = new Uint8Array(512 * 1024);
  for (let i = 0; i < 40; i++) {
    written.kv.put({ ...newPutRequest(), key: utf8Encode(`key${i}`), value, lease: 0n as LeaseId });
  }
  await first.close();

  clock.turns = 0;
  const backend = await Backend.open(disk, "/db", settings);
  expect(clock.turns).toBeGreaterThanOrEqual(8);
  clock.turns = 0;
  const again = tablesOf(backend);
  const machine = new StateMachine(again, new MvccStore(rowsOf(backend), again.meta, settings), options);
  await restore({ machine, backend }, { ...settings, scheduler: newScheduler(clock), disk } as never);
  expect(clock.turns).toBeGreaterThanOrEqual(8);
  expect(machine.store.revision).toBe(41);
  await backend.close();
});

test("very many leases and alarms in a database do not hold the event loop when it is checked, opened and restored", async () => {
  const disk = new MemoryDisk();
  const clock = new PassingClock();
  const options = {
    backendBatchMs: 100,
    backendBatchLimit: 1e9,
    memory: { ...largestLimits, pageCache: 1024 * 1024 },
    learnersMax: 1,
    heartbeatMs: 100,
    electionMs: 1000,
    quotaBytes: 0,
  } as MemberOptions;
  const ports = { clock, scheduler: newScheduler(clock), disk, logger: silentLogger } as unknown as MemberPorts;
  const { backend, machine } = await openState(options, ports, "/db", () => ({}));
  for (let i = 1; i <= 10_000; i++) {
    machine.leases.grant(BigInt(i) as LeaseId, 1000);
    machine.alarms.activate(BigInt(i) as MemberId, 5);
  }
  machine.advance(1, 1);
  machine.appliedState.write();
  await backend.close();

  clock.turns = 0;
  await checkReceivedDatabase("/db", 1, options, ports);
  expect(clock.turns).toBeGreaterThan(8);
  clock.turns = 0;
  const again = await openState(options, ports, "/db", () => ({}));
  expect(clock.turns).toBeGreaterThan(5);
  expect([again.machine.leases.size, again.machine.alarms.list().length]).toEqual([10_000, 10_000]);
  await again.backend.close();
});
