import { newPutRequest } from "@quorate/api";
import { Backend } from "@quorate/backend";
import { largestLimits, type LeaseId, type MemberId, newScheduler, silentLogger, utf8Encode } from "@quorate/base";
import { MemoryDisk, VirtualClock } from "@quorate/base/testing";
import { describeRowStore } from "@quorate/mvcc/conformance";
import { expect, onTestFinished, test, vi } from "vitest";
import type { StorageOptions, StoragePorts } from "../options.ts";
import { openState, restore, rowsOf, type Scan, tablesOf } from "./database.ts";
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

const options = {
  backendBatchMs: 100,
  backendBatchLimit: 1e9,
  memory: { ...largestLimits, pageCache: 1024 * 1024 },
  learnersMax: 1,
  heartbeatMs: 100,
  electionMs: 1000,
  quotaBytes: 0,
} as StorageOptions;

test("a start and the receiver of a database read the file once, in large runs and in many turns", async () => {
  const disk = new MemoryDisk();
  const clock = new VirtualClock({ readingMs: () => 1, scheduleTurn: setImmediate });
  const ports = { clock, scheduler: newScheduler(clock), disk, logger: silentLogger } as unknown as StoragePorts;
  const open = async (scan?: Scan) => {
    const state = await openState(options, ports, "/db", () => ({}), scan);
    await restore(state, ports);
    return state;
  };
  const { backend, stateMachine } = await open();
  const value = new Uint8Array(8000);
  const lease = 7n as LeaseId;
  stateMachine.leases.grant(lease, 60);
  for (let i = 0; i < 2000; i++)
    stateMachine.kv.put({ ...newPutRequest(), key: utf8Encode(`key${i % 1500}`), value, lease });
  stateMachine.advance(1, 1);
  stateMachine.appliedState.write();
  await backend.close();

  const file = disk.open("/db", "read");
  const reads = vi.spyOn(Object.getPrototypeOf(file), "readAt");
  onTestFinished(() => reads.mockRestore());
  file.close();
  for (const isReceived of [false, true]) {
    reads.mockClear();
    const turnsBefore = clock.turnCount;
    const again = await open(isReceived ? (await checkReceivedDatabase("/db", 1, options, ports)).scan : undefined);
    expect(reads.mock.results.reduce((sum, result) => sum + result.value, 0)).toBeLessThan(1.2 * backend.size());
    expect(reads.mock.calls.length).toBeLessThan(200);
    expect(clock.turnCount - turnsBefore).toBeGreaterThanOrEqual(8);
    expect([again.stateMachine.store.revision, again.stateMachine.store.keys, again.backend.sizeInUse()]).toEqual([
      2001,
      1500,
      backend.sizeInUse(),
    ]);
    await again.backend.close();
  }
});

test("very many leases and alarms in a database do not hold the event loop when it is checked, opened and restored", async () => {
  const disk = new MemoryDisk();
  const clock = new VirtualClock({ readingMs: () => 1, scheduleTurn: setImmediate });
  const ports = { clock, scheduler: newScheduler(clock), disk, logger: silentLogger } as unknown as StoragePorts;
  const { backend, stateMachine } = await openState(options, ports, "/db", () => ({}));
  for (let i = 1; i <= 10_000; i++) {
    stateMachine.leases.grant(BigInt(i) as LeaseId, 1000);
    stateMachine.alarms.activate(BigInt(i) as MemberId, 5);
  }
  stateMachine.advance(1, 1);
  stateMachine.appliedState.write();
  await backend.close();

  let turnsBefore = clock.turnCount;
  await checkReceivedDatabase("/db", 1, options, ports);
  expect(clock.turnCount - turnsBefore).toBeGreaterThan(8);
  turnsBefore = clock.turnCount;
  const again = await openState(options, ports, "/db", () => ({}));
  expect(clock.turnCount - turnsBefore).toBeGreaterThan(5);
  expect([again.stateMachine.leases.size, again.stateMachine.alarms.list().length]).toEqual([10_000, 10_000]);
  await again.backend.close();
});
