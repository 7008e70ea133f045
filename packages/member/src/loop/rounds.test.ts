import { encodeLeaseGrantRequest } from "@quorate/api";
import { AbortError, DiskError, largestLimits, toLeaseId, toMemberId } from "@quorate/base";
import { WatchedDisk } from "@quorate/base/testing";
import { anonymous, RequestKind } from "@quorate/state";
import { expect, test } from "vitest";
import type { Member } from "../member.ts";
import { Node, MemoryCluster } from "../testing/cluster.ts";
import { isSwap, type Lagging, lagging, startBeforeLag, valueAt } from "../testing/lagging.ts";

// These tests repeat an operation, because some bugs appear only in the second round or after a failure.

const snapshotCount = 20;
const snapshotCatchUpEntries = 5;
const overrides = { snapshotCount, snapshotCatchUpEntries, walSegmentBytes: 8192 };
/** A snapshot is taken when more than `snapshotCount` entries follow the last one. */
const logLengthMax = snapshotCount + snapshotCatchUpEntries + 2;

/** Returns the number of log entries that a member keeps in memory. */
function logLength(member: Member): number {
  const { firstIndex, lastIndex } = member.raftStatus();
  return lastIndex - firstIndex + 1;
}

async function putSome(cluster: MemoryCluster, member: Member, count: number): Promise<void> {
  for (let i = 0; i < count; i++) await cluster.settle(cluster.put(member, `k${i}`, "v".repeat(100)));
}

/** Starts a single member with a disk that can fail. */
async function single(): Promise<{ cluster: MemoryCluster; member: Member; watched: WatchedDisk }> {
  const cluster = new MemoryCluster({ overrides });
  const watched = new WatchedDisk(cluster.clock);
  cluster.nodes.set("m1", new Node("m1", watched));
  const member = await cluster.boot("m1");
  await cluster.clock.until(() => member.isLeader && member.publisher.isPublished);
  return { cluster, member, watched };
}

/** Functions that let snapshots for `m3` fail. Each returns a function that ends the failures. */
const failures: Readonly<Record<string, (lag: Lagging, onFailure: () => void) => () => void>> = {
  "that it could not save": ({ watched }, onFailure) => {
    watched.onStep = ({ operation, path }) => {
      if (operation !== "create" || !path.includes("/snap/tmp-")) return;
      onFailure();
      throw new DiskError(operation, path, "ENOSPC");
    };
    return () => {
      watched.onStep = () => undefined;
    };
  },
  "that the leader could not prepare": ({ leader }, onFailure) => {
    const { backend } = leader.storage;
    const commit = backend.commit.bind(backend);
    backend.commit = () => {
      onFailure();
      return Promise.reject(new AbortError("the database is being replaced"));
    };
    return () => {
      backend.commit = commit;
    };
  },
};

test.each(Object.entries(failures))(
  "a follower receives a snapshot after 20 earlier ones %s, and then the leader compacts its log again",
  { timeout: 180_000 },
  async (_why, fail) => {
    const lag = await lagging({ overrides });
    const { cluster, leader } = lag;
    let failed = 0;
    const end = fail(lag, () => {
      failed += 1;
    });
    cluster.heal();
    // The pause after a failure grows to 30 s.
    await cluster.clock.until(() => failed >= 20, 460_000);
    end();
    const m3 = cluster.node("m3").running;
    await cluster.clock.until(() => valueAt(m3, "k59") === "v", 31_000);
    // After a snapshot was sent, the leader keeps its log for 30 s.
    await cluster.clock.advance(31_000);
    await putSome(cluster, leader, 2 * snapshotCount);
    await cluster.clock.advance(100);
    expect(logLength(leader)).toBeLessThanOrEqual(logLengthMax);
  },
);

test("a member compacts its log again after it could not save snapshots for some time", async () => {
  const { cluster, member, watched } = await single();
  let failures = 0;
  watched.onStep = ({ operation, path }) => {
    if (operation !== "create" || !path.includes("/snap/tmp-")) return;
    failures += 1;
    throw new DiskError(operation, path, "ENOSPC");
  };
  for (let round = 1; round <= 3; round++) {
    await putSome(cluster, member, 2 * snapshotCount);
    expect(failures).toBe(round);
    await cluster.clock.advance(10_000);
  }
  expect(logLength(member)).toBeGreaterThan(6 * snapshotCount);
  watched.onStep = () => undefined;
  await putSome(cluster, member, 2 * snapshotCount);
  expect(logLength(member)).toBeLessThanOrEqual(logLengthMax);
});

test("a member keeps a constant number of WAL segments and snapshot files, even if some could not be removed at first", async () => {
  const { cluster, member, watched } = await single();
  let failures = 0;
  watched.onStep = ({ operation, path }) => {
    if (operation !== "remove" || !path.endsWith("l") || failures === 3) return;
    failures += 1;
    throw new DiskError(operation, path, "EIO");
  };
  for (let round = 0; round < 40; round++) {
    await putSome(cluster, member, snapshotCount + 1);
    await cluster.clock.advance(31_000);
    expect(logLength(member)).toBeLessThanOrEqual(logLengthMax);
  }
  expect(failures).toBe(3);
  const names = [...watched.list("/data/member/wal"), ...watched.list("/data/member/snap")];
  const count = (end: string): number => names.filter((name) => name.endsWith(end)).length;
  expect([count(".wal"), count(".snap"), count(".snap.db")]).toEqual([5, 5, 0]);
  // The others are the database, the next segment and the marker that the WAL is in use.
  expect(names.length).toBeLessThanOrEqual(13);
});

test("the hundredth promotion of an unknown member is refused for the same reason as the first", async () => {
  const { cluster, member } = await single();
  for (let i = 0; i < 100; i++) {
    const refused = member.changes.promote(toMemberId(99n));
    await expect(cluster.settle(refused)).rejects.toMatchObject({ code: "memberNotFound" });
  }
});

test("a member that needs a second snapshot during the installation of the first one receives all writes", async () => {
  const { cluster, leader, watched } = await lagging({ overrides });
  const m3 = cluster.node("m3").running;
  let isInstalling = false;
  watched.onStep = (step) => {
    if (!isSwap(step) || isInstalling) return;
    isInstalling = true;
    watched.syncMs = 60_000;
  };
  cluster.heal();
  await cluster.clock.until(() => isInstalling);
  watched.syncMs = 0;
  cluster.isolate("m3");
  // After a snapshot was sent, the leader keeps its log for 30 s.
  await cluster.clock.advance(35_000);
  for (let i = 0; i < 60; i++) await cluster.settle(cluster.put(leader, `later${i}`, "v"));
  expect(leader.raftStatus().firstIndex).toBeGreaterThan(m3.raftStatus().lastIndex);
  cluster.heal();
  await cluster.clock.until(() => m3.raftStatus().lastIndex >= leader.raftStatus().firstIndex);
  expect(valueAt(m3, "k59")).toBeUndefined();
  await cluster.clock.until(() => valueAt(m3, "later59") === "v", 60_000);
  expect(new Set(await cluster.hashes()).size).toBe(1);
});

test("the database of a snapshot stays until it is installed, even if a newer one arrives and only one file is kept", async () => {
  const { cluster, leader, watched, missRows } = await startBeforeLag({
    overrides: { ...overrides, snapshotFilesMax: 1 },
  });
  const m3 = cluster.node("m3");
  const received = (): string[] => m3.disk.list("/data/member/snap").filter((name) => name.endsWith(".snap.db"));
  let arrivals = 0;
  watched.onStep = ({ operation, path }) => {
    if (operation === "write" && /\/tmp-[0-9a-f]{16}-\d{1,4}$/.test(path)) arrivals += 1;
  };
  // The installation waits for this commit of the old database.
  watched.slowPath = "/data/member/snap/db";
  watched.syncMs = 120_000;
  await cluster.settle(cluster.put(leader, "old", "2"));
  await cluster.clock.advance(1000);
  for (const count of [1, 2]) {
    cluster.isolate("m3");
    // After a snapshot was sent, the leader keeps its log for 30 s.
    await cluster.clock.advance(31_000);
    await missRows();
    // These entries do not raise the revision.
    for (let i = 1; i <= 100; i++) {
      const body = encodeLeaseGrantRequest({ id: toLeaseId(BigInt(100 * count + i)), ttl: 1000 });
      const granted = new Promise((settle, fail) => {
        leader.propose(RequestKind.leaseGrant, body, { settle, fail }, anonymous);
      });
      await cluster.settle(granted);
    }
    cluster.heal();
    await cluster.clock.until(() => received().length === count, 30_000);
  }
  await cluster.clock.advance(31_000);
  watched.syncMs = 0;
  await cluster.clock.until(() => valueAt(m3.running, "k59") === "v", 60_000);
  expect(arrivals).toBe(2);
});

test("a request for the hash of the database waits while the member installs a snapshot", async () => {
  const { cluster, leader, watched, missRows } = await startBeforeLag({ overrides });
  const m3 = cluster.node("m3");
  // The installation waits for this commit of the old database.
  watched.slowPath = "/data/member/snap/db";
  watched.syncMs = 20_000;
  await cluster.settle(cluster.put(leader, "old", "2"));
  await cluster.clock.advance(1000);
  cluster.isolate("m3");
  await missRows();
  cluster.heal();
  await cluster.clock.until(() => m3.disk.list("/data/member/snap").some((name) => name.endsWith(".snap.db")));
  await cluster.clock.advance(500);
  const hashing = m3.running.storage.hash();
  watched.syncMs = 0;
  const hash = await cluster.settle(hashing);
  expect(hash).toBeGreaterThan(0);
  expect(valueAt(m3.running, "k59")).toBe("v");
});

test("the last Raft snapshot stays until the WAL names the next one, even if only one file is kept", async () => {
  const cluster = new MemoryCluster({ overrides: { ...overrides, snapshotFilesMax: 1, walFilesMax: 1 } });
  const watched = new WatchedDisk(cluster.clock);
  cluster.nodes.set("m1", new Node("m1", watched));
  const member = await cluster.boot("m1");
  await cluster.clock.until(() => member.isLeader && member.publisher.isPublished);
  // Afterwards, the log does not reach back to its first entry.
  await putSome(cluster, member, 10 * snapshotCount);
  await cluster.clock.advance(60_000);
  let segment = "";
  watched.onStep = ({ operation, path }) => {
    if (operation === "write" && path.includes("/wal/")) segment = path;
    if (operation !== "rename" || !/\/tmp-[0-9a-f]{16}-[0-9a-f]{16}$/.test(path)) return;
    // The record in the WAL is not durable for a minute.
    watched.slowPath = segment;
    watched.syncMs = 60_000;
  };
  for (let i = 0; i < 30 && watched.syncMs === 0; i++) await cluster.settle(cluster.put(member, "k", "v"));
  await cluster.clock.advance(40_000);
  cluster.kill("m1", ({ kind }) => kind === "names");
  watched.syncMs = 0;
  const next = await cluster.boot("m1");
  await cluster.clock.until(() => next.isLeader);
});

test("a member stops if a commit to a database that was received with a snapshot fails", async () => {
  const { cluster, leader, watched } = await lagging({ overrides });
  cluster.heal();
  await cluster.clock.until(() => valueAt(cluster.node("m3").running, "k59") === "v");
  watched.onStep = ({ operation, path }) => {
    if (operation === "write" && path.endsWith("/db")) throw new DiskError(operation, path, "EIO");
  };
  await cluster.settle(cluster.put(leader, "next", "v"));
  await cluster.clock.advance(1000);
  expect(cluster.node("m3").stopped).toMatchObject({ kind: "fatal", error: { code: "EIO" } });
});

test("large values do not fill the memory with log entries, and a member that lags behind catches up", async () => {
  const cluster = await MemoryCluster.start(3, { overrides: { memory: { ...largestLimits, log: 1024 * 1024 } } });
  const value = "x".repeat(50_000);
  const isolated = cluster.up().find((member) => !member.isLeader) as Member;
  const name = cluster.nameOf(isolated);
  cluster.isolate(name);
  const leader = cluster.leader() as Member;
  let longest = 0;
  for (let i = 0; i < 200; i++) {
    await cluster.settle(cluster.put(leader, "k", `${i}${value}`));
    longest = Math.max(longest, logLength(leader));
  }
  expect(longest).toBeLessThan(40);
  cluster.heal();
  await cluster.clock.until(() => isolated.applied === leader.applied);
  cluster.kill(name);
  const again = await cluster.boot(name);
  expect(logLength(again)).toBeLessThan(40);
});
