import { encodeCompactionRequest } from "@quorate/api";
import { type DiskStep, MemoryDisk } from "@quorate/base/testing";
import { anonymous, RequestKind } from "@quorate/state";
import { describe, expect, test } from "vitest";
import type { Member } from "../member.ts";
import type { MemberOptions } from "../options.ts";
import { Node, MemoryCluster } from "../testing/cluster.ts";
import { putMany } from "../testing/lagging.ts";

/** Starts one member. The test sets how long an fsync of its database takes. Its WAL is fast. */
async function oneMember(
  overrides: Partial<MemberOptions>,
): Promise<{ cluster: MemoryCluster; member: Member; slow: { ms: number } }> {
  const cluster = new MemoryCluster({ overrides });
  const slow = { ms: 0 };
  let last: DiskStep | undefined;
  const disk = new MemoryDisk({
    before: (step) => {
      last = step;
    },
    syncDelay: () => {
      const isDatabase = last?.operation === "sync" && last.path.endsWith("/db");
      if (!isDatabase || slow.ms === 0) return Promise.resolve();
      return new Promise((resolve) => cluster.clock.startTimer(slow.ms, () => resolve()));
    },
  });
  cluster.nodes.set("m1", new Node("m1", disk));
  const member = await cluster.boot("m1", "new", ["m1"]);
  await cluster.clock.until(() => member.publisher.isPublished);
  await cluster.clock.advance(500);
  return { cluster, member, slow };
}

/** Compacts to the newest revision. The rows are deleted later. */
async function compact(cluster: MemoryCluster, member: Member): Promise<void> {
  const body = encodeCompactionRequest({ revision: member.stateMachine.store.revision, physical: false });
  await cluster.settle(
    new Promise((resolve, reject) =>
      member.propose(RequestKind.compaction, body, { settle: resolve, fail: reject }, anonymous),
    ),
  );
}

describe("slow database", () => {
  test("while the database is slow, entries wait in the log, so that no commit of the database becomes too large", async () => {
    const { cluster, member, slow } = await oneMember({ backendBatchLimit: 1000 });
    slow.ms = 2000;
    const puts: Promise<unknown>[] = [];
    let pendingMax = 0;
    for (let i = 0; i < 50; i++) {
      puts.push(putMany(member, `a${i}`));
      await cluster.clock.advance(10);
      pendingMax = Math.max(pendingMax, member.storage.backend.batch.pending);
    }
    expect(member.storage.backend.isOverfull).toBe(true);
    expect(member.applied).toBeLessThan(member.committed);
    await cluster.settle(Promise.all(puts), 20_000);
    expect(member.applied).toBe(member.committed);
    await cluster.clock.advance(10_000);
    expect(member.storage.backend.isOverfull).toBe(false);
    // Twice the limit, plus the last transaction.
    expect(pendingMax).toBeGreaterThanOrEqual(2000);
    expect(pendingMax).toBeLessThan(2000 + 128 + 10);
  });

  test("while the database is slow, a compaction pauses, and it ends later", async () => {
    const { cluster, member, slow } = await oneMember({ backendBatchLimit: 1000 });
    for (let i = 0; i < 120; i++) await cluster.settle(putMany(member, "same"));
    await cluster.clock.advance(500);
    slow.ms = 1000;
    await compact(cluster, member);
    let pendingMax = 0;
    for (let i = 0; i < 100; i++) {
      await cluster.clock.advance(10);
      pendingMax = Math.max(pendingMax, member.storage.backend.batch.pending);
    }
    expect(member.stateMachine.store.compacting).toBe(true);
    expect(pendingMax).toBeGreaterThanOrEqual(1000);
    expect(pendingMax).toBeLessThan(2000);
    await cluster.settle(member.storage.whenCompacted(), 60_000);
    expect(member.stateMachine.store.compacting).toBe(false);
  });
});

test.each([
  ["pauses for 10 ms after 1000 rows by default", undefined, 150, 10],
  ["uses the configured number of rows and pause", 3000, 50, 200],
])("a compaction %s", async (_name, limit, batches, pauseMs) => {
  const flags = limit === undefined ? {} : { compactionBatchLimit: limit, compactionSleepMs: pauseMs };
  const { cluster, member } = await oneMember(flags);
  const rows = batches * (limit ?? 1000);
  for (let i = 0; i * 128 < rows; i++) await cluster.settle(putMany(member, "same"));
  await cluster.clock.advance(500);
  const store = member.stateMachine.store;
  const before = store.compactedRows;
  await compact(cluster, member);
  const startedMs = cluster.clock.nowMs();
  await cluster.settle(member.storage.whenCompacted(), 60_000);
  expect(store.compactedRows - before).toBeGreaterThan(rows - 1000);
  const tookMs = cluster.clock.nowMs() - startedMs;
  // A batch ends with the step that reaches its limit, and may wait for a commit.
  expect(tookMs).toBeGreaterThan(0.8 * batches * pauseMs);
  expect(tookMs).toBeLessThan(1.2 * batches * pauseMs + 500);
});
