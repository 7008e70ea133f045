import {
  AlarmAction,
  AlarmType,
  encodeAlarmRequest,
  encodeCompactionRequest,
  encodeDeleteRangeRequest,
} from "@quorate/api";
import { anonymous, RequestKind } from "@quorate/state";
import { expect, test, vi } from "vitest";
import { bootstrapRow } from "@quorate/datadir";
import { MemoryCluster } from "../../testing/cluster.ts";
import {
  allHaveHeadroom,
  hasHeadroom,
  isWorthDefragmenting,
  mustAbortSnapshots,
  type OtherMember,
  whyNotItsTurn,
} from "./decision.ts";

const mebibyte = 2 ** 20;

const factsOf = (size: number, inUse: number, quota: number) => ({
  sizeBytes: size * mebibyte,
  inUseBytes: inUse * mebibyte,
  quotaBytes: quota * mebibyte,
  requestBytesMax: 1.5 * mebibyte,
  compactsNearQuota: false,
});

test.each([
  [99, 1, 2048, false, true],
  [100, 55, 2048, true, true],
  [100, 56, 2048, false, true],
  [100, 55, -1, true, true],
  [1600, 1400, 2048, false, true],
  [1700, 1500, 2048, true, true],
  [1700, 1600, 2048, false, true],
  [2000, 1890, 2048, true, false],
  [2000, 1990, 2048, false, false],
  [7, 1, 8, true, false],
  [0.1, 0.1, 1, false, true],
])(
  "a file of %d MiB with %d in use and a quota of %d is worth defragmenting: %s, and has headroom: %s",
  (size, inUse, quota, ...expected) => {
    const facts = factsOf(size, inUse, quota);
    expect([isWorthDefragmenting(facts), hasHeadroom(facts)]).toEqual(expected);
  },
);

test.each([
  [1700, 1400, false],
  [1700, 900, true],
  [1750, 1550, true],
  [1750, 1600, false],
])("with compact-near-quota, a file of %d MiB with %d in use is worth defragmenting: %s", (size, inUse, expected) => {
  expect(isWorthDefragmenting({ ...factsOf(size, inUse, 2048), compactsNearQuota: true })).toBe(expected);
});

test.each<[string, OtherMember["report"], boolean, boolean]>([
  ["voter", { isBusy: false, hasRoom: true }, true, true],
  ["spare", { isBusy: false, hasRoom: false }, true, false],
  ["spare", { isBusy: true, hasRoom: false }, false, false],
  ["voter", "silent", false, false],
  ["spare", "silent", true, true],
  ["voter", "unimplemented", true, false],
])("next to a %s that reports %j, a member defragments: %s, and ends the alarm: %s", (role, report, ...expected) => {
  const others = [{ label: "m2", isVoter: role === "voter", report }];
  expect([whyNotItsTurn(others) === undefined, allHaveHeadroom(others)]).toEqual(expected);
});

async function clusterWithQuota(autoDefrag = true) {
  const cluster = await MemoryCluster.start(3, { overrides: { autoDefrag, quotaBytes: mebibyte } });
  const leader = cluster.leader() ?? expect.unreachable();
  const propose = (kind: number, body: Uint8Array) => cluster.settle(leader.whenProposed(kind, body, anonymous));
  return {
    cluster,
    follower: [...cluster.nodes.values()].find(({ member }) => member !== leader) ?? expect.unreachable(),
    fill: async () => {
      await cluster.settle(
        Promise.all(Array.from({ length: 11 }, () => cluster.put(leader, "k", "v".repeat(100_000)))),
      );
      await propose(
        RequestKind.alarm,
        encodeAlarmRequest({ action: AlarmAction.ACTIVATE, memberId: leader.id, alarm: AlarmType.NOSPACE }),
      );
    },
    compact: () =>
      propose(RequestKind.compaction, encodeCompactionRequest({ revision: leader.stateMachine.store.revision })),
    after: async (ms: number) => {
      await cluster.clock.advance(ms);
      return {
        full: cluster.up().filter(({ storage }) => storage.backend.size() > mebibyte).length,
        alarm: leader.stateMachine.alarms.noSpace,
      };
    },
  };
}

test("after each compaction of a full cluster, its members defragment one at a time, and the alarm ends", async () => {
  const { cluster, fill, compact, after } = await clusterWithQuota();
  const running: number[] = [];
  for (const { storage } of cluster.up()) {
    const defragment = storage.backend.defragment.bind(storage.backend);
    vi.spyOn(storage.backend, "defragment").mockImplementation(async () => {
      running.push(cluster.up().filter((one) => one.storage.defragmentation.isRunning).length);
      await cluster.clock.sleep(2500);
      await defragment();
    });
  }
  for (let round = 0; round < 2; round++) {
    await fill();
    expect(await after(4000)).toEqual({ full: 3, alarm: true });
    await compact();
    expect(await after(25_000)).toEqual({ full: 0, alarm: false });
  }
  expect(new Set(running)).toEqual(new Set([1]));
});

test("nobody defragments while a voter is down, and a member without free disk keeps the alarm", async () => {
  const { cluster, follower, fill, compact, after } = await clusterWithQuota();
  await fill();
  await after(300);
  cluster.kill(follower.name);
  await compact();
  expect(await after(5000)).toEqual({ full: 2, alarm: true });
  Object.assign(follower.disk, { freeBytes: () => 100_000_000 });
  await cluster.boot(follower.name);
  expect(await after(8000)).toEqual({ full: 1, alarm: true });
  Object.assign(follower.disk, { freeBytes: () => 200_000_000 });
  expect(await after(3000)).toEqual({ full: 0, alarm: false });
});

test("without --auto-defrag, files and alarm stay", async () => {
  const { fill, compact, after } = await clusterWithQuota(false);
  await fill();
  await after(300);
  await compact();
  expect(await after(5000)).toEqual({ full: 3, alarm: true });
});

async function compactingCluster(overrides = {}, logger?) {
  const cluster = await MemoryCluster.start(1, {
    logger,
    overrides: { quotaBytes: mebibyte, bootstrapRows: [bootstrapRow], ...overrides },
  });
  const leader = cluster.leader();
  const write = async (count: number, keyOf: (at: number) => string): Promise<void> => {
    for (let at = 0; at < count; at++) {
      await cluster.settle(cluster.put(leader, keyOf(at), "v".repeat(20_000)));
      await cluster.clock.advance(150);
    }
  };
  return { cluster, leader, write, store: leader.stateMachine.store };
}

test("near its quota, a cluster from quorate init compacts its oldest revisions again and again, and spares the newest", async () => {
  const { write, store } = await compactingCluster();
  await write(15, () => "k");
  expect(store.compactRevision).toBeLessThan(1);
  for (let round = 0; round < 100; round++) {
    await write(1, () => "k");
    expect(store.revision - store.compactRevision).toBeGreaterThan(6);
  }
  expect(store.compactRevision).toBeGreaterThan(80);
});

test("a cluster near its quota does not log a compaction that was refused", async () => {
  const lines = [];
  const { write, store } = await compactingCluster({}, { log: (_level, message) => lines.push(message) });
  const compactions = () => lines.filter((line) => line.startsWith("compacted the oldest")).length;
  const refusal = vi.spyOn(store, "compact").mockReturnValue({ kind: "compacted", compactRevision: 1 });
  while (refusal.mock.calls.length === 0 && store.revision < 60) await write(1, () => "k");
  expect([refusal.mock.calls.length > 0, compactions()]).toEqual([true, 0]);
  refusal.mockRestore();
  await write(1, () => "k");
  expect([compactions(), store.compactRevision > 1]).toEqual([1, true]);
});

test("an open snapshot does not make a cluster near its quota compact more of its history", async () => {
  const compactedAfterWrites = async (hasSnapshot) => {
    const { write, store, leader } = await compactingCluster({ quotaBytes: 4 * mebibyte });
    const snapshot = hasSnapshot ? leader.storage.backend.snapshot() : undefined;
    await write(130, () => "k");
    snapshot?.close();
    return store.compactRevision;
  };
  const usual = await compactedAfterWrites(false);
  expect(usual).toBeGreaterThan(1);
  expect(await compactedAfterWrites(true)).toBe(usual);
});

test.each([
  ["reads one slow row in a turn", 0, 1],
  ["reads whole slices if the writes would outrun it", 100_000, 3],
])("the search for the revision to compact %s", async (_what, growthPerRow, rowsPerTurn) => {
  const { cluster, write, store, leader } = await compactingCluster({ quotaBytes: 4 * mebibyte });
  const { backend } = leader.storage;
  const [nowMs, size] = [cluster.clock.nowMs.bind(cluster.clock), backend.sizeOfTree.bind(backend)];
  const reads = vi.spyOn(store, "previousRow").mock.calls;
  vi.spyOn(cluster.clock, "nowMs").mockImplementation(() => nowMs() + 3 * reads.length);
  // Each slice begins with a look at the size.
  const readsBeforeSlices = [];
  vi.spyOn(backend, "sizeOfTree").mockImplementation(() => {
    readsBeforeSlices.push(reads.length);
    return size() + growthPerRow * reads.length;
  });
  await write(110, () => "k");
  expect(store.compactRevision).toBeGreaterThan(1);
  expect(Math.max(...readsBeforeSlices.slice(1).map((count, at) => count - readsBeforeSlices[at]))).toBe(rowsPerTurn);
});

test.each([
  ["on", 0, [bootstrapRow]],
  ["off", 1, []],
])(
  "with compact-near-quota=%s, a member starts %d defragmentations for a file at 80 percent of its quota",
  async (_setting, expected, bootstrapRows) => {
    const overrides = { autoDefrag: true, requestBytesMax: 30_000, bootstrapRows };
    const { cluster, write, store, leader } = await compactingCluster(overrides);
    const { backend } = leader.storage;
    const defragment = vi.spyOn(backend, "defragment");
    for (let key = 0; backend.size() < 0.8 * mebibyte; key++) await write(1, () => `live/${key}`);
    const some = encodeDeleteRangeRequest({ key: Buffer.from("live/1"), rangeEnd: Buffer.from("live/2") });
    await cluster.settle(leader.whenProposed(RequestKind.deleteRange, some, anonymous));
    const compaction = encodeCompactionRequest({ revision: store.revision });
    await cluster.settle(leader.whenProposed(RequestKind.compaction, compaction, anonymous));
    await cluster.clock.advance(5000);
    expect(defragment).toHaveBeenCalledTimes(expected);
  },
);

test.each([
  ["the setting is off", { bootstrapRows: [] }, () => "k"],
  ["live keys fill it", {}, String],
])("a cluster near its quota compacts nothing if %s", async (_why, overrides, keyOf) => {
  const { write, store, leader } = await compactingCluster(overrides);
  await write(32, keyOf);
  expect([leader.storage.backend.sizeInUse() > mebibyte / 2, store.compactRevision < 1]).toEqual([true, true]);
  expect(leader.compactionKeepsUp).toBe(false);
});

test("a cluster near its quota spares a deletion for five minutes, and then frees its keys", async () => {
  const { cluster, write, store, leader } = await compactingCluster();
  await write(32, String);
  const all = encodeDeleteRangeRequest({ key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0) });
  await cluster.settle(leader.whenProposed(RequestKind.deleteRange, all, anonymous));
  await cluster.clock.advance(310_000);
  expect(store.compactRevision).toBeLessThan(1);
  await cluster.clock.advance(300_000);
  expect(store.compactRevision).toBe(store.revision);
});

test("deleted keys are compacted before they fill the memory budget of the index, also without a quota", async () => {
  const { cluster, store, leader } = await compactingCluster({ quotaBytes: -1, indexBytesMax: 4000 });
  for (let lock = 0; lock < 100; lock++) {
    await cluster.settle(cluster.put(leader, `lock/${lock}`, ""));
    const unlock = encodeDeleteRangeRequest({ key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0) });
    await cluster.settle(leader.whenProposed(RequestKind.deleteRange, unlock, anonymous));
    await cluster.clock.advance(150);
    expect(store.index.usedBytes).toBeLessThan(2400);
    expect(store.deletedKeys).toBeGreaterThan(Math.min(lock, 5));
    expect(leader.compactionKeepsUp).toBe(true);
  }
});

test("a leader reports that live keys fill its index, and frees them after their deletion", async () => {
  const { cluster, write, store, leader } = await compactingCluster({ quotaBytes: -1, indexBytesMax: 2000 });
  await write(32, String);
  expect([leader.compactionKeepsUp, store.compactRevision < 1]).toEqual([false, true]);
  const all = encodeDeleteRangeRequest({ key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0) });
  await cluster.settle(leader.whenProposed(RequestKind.deleteRange, all, anonymous));
  await write(12, () => "k");
  expect([leader.compactionKeepsUp, store.deletedKeys]).toEqual([true, 0]);
});

test("the pages that a snapshot has held count for the quota neither then, nor later, nor after a restart", async () => {
  const { cluster, write, leader } = await compactingCluster();
  const isFull = () => cluster.node("m1").running.stateMachine.overQuota(20_000);
  for (const puts of [60, 90]) {
    const snapshot = leader.storage.backend.snapshot();
    await write(puts, () => "k");
    expect([leader.storage.backend.size() > mebibyte, isFull()]).toEqual([true, false]);
    snapshot.close();
    await write(3, () => "k");
    expect(isFull()).toBe(false);
  }
  cluster.kill("m1");
  const restarted = await cluster.boot("m1");
  expect(isFull()).toBe(false);
  for (let key = 0; key < 11; key++) await cluster.settle(cluster.put(restarted, `live/${key}`, "v".repeat(100_000)));
  await cluster.clock.advance(300);
  expect(isFull()).toBe(true);
});

test.each([false, true])(
  "a snapshot is aborted only when it holds much of a nearly full disk, also in a replaced file: %s",
  async (isReplaced) => {
    const { cluster, write, leader } = await compactingCluster();
    const { backend } = leader.storage;
    const snapshot = backend.snapshot();
    await write(60, () => "k");
    if (isReplaced) await cluster.settle(backend.defragment());
    const readWith = async (free) => {
      Object.assign(cluster.node("m1").disk, { freeBytes: () => free });
      await cluster.clock.advance(200);
      return [...snapshot.chunks(mebibyte)];
    };
    expect(await readWith(100e6)).toHaveLength(1);
    await expect(readWith(2e6)).rejects.toThrow("its disk has only 2 MB free");
    expect(backend.openReads()).toBe(0);
  },
);

test.each([
  [5000, 512, true, false],
  [128, 511, true, true],
  [127, 511, true, false],
  [5000, 123, false, false],
  [31, 122, false, true],
  [30, 122, false, false],
])(
  "snapshots that hold %i MiB with %i MiB free, in a file that grows (%s), are aborted: %s",
  (held, free, isGrowing, is) => {
    expect(mustAbortSnapshots({ heldBytes: held * mebibyte, freeBytes: free * mebibyte, isGrowing })).toBe(is);
  },
);

test("a snapshot may hold much of the reserve until the database grows", async () => {
  const { cluster, write, leader } = await compactingCluster();
  const { backend } = leader.storage;
  await cluster.clock.advance(1000);
  backend.snapshot();
  vi.spyOn(backend, "sizeHeldBySnapshots").mockReturnValue(200e6);
  Object.assign(cluster.node("m1").disk, { freeBytes: () => 500e6 });
  await cluster.clock.advance(1000);
  expect(backend.openReads()).toBe(1);
  await write(5, String);
  expect(backend.openReads()).toBe(0);
});

test.each([
  [511, true],
  [512, false],
])("with %i MiB free, the WAL stays near --max-wals during a burst of writes: %s", async (free, isShort) => {
  const { cluster, write, leader } = await compactingCluster({
    walSegmentBytes: 80_000,
    walFilesMax: 3,
    snapshotCount: 1000,
  });
  const { disk } = cluster.node("m1");
  Object.assign(disk, { freeBytes: () => free * mebibyte });
  await write(60, () => "k");
  const segments = disk.list(`${leader.options.dataDir}/member/wal`).filter((name) => name.endsWith(".wal"));
  expect(segments.length <= 4).toBe(isShort);
});
