import { largestLimits } from "@quorate/base";
import { expect, test } from "vitest";
import { MemoryCluster } from "../testing/cluster.ts";

test("the log in memory gives way to a crowd of connections, and grows again after it", async () => {
  const cluster = await MemoryCluster.start(1, { overrides: { memory: { ...largestLimits, log: 1_000_000 } } });
  const member = cluster.leader();
  const largestLog = async (): Promise<number> => {
    let bytes = 0;
    for (let i = 0; i < 60; i++) {
      await cluster.settle(cluster.put(member, "k", "x".repeat(20_000)));
      bytes = Math.max(bytes, member.memoryUsed().log);
    }
    return bytes;
  };
  member.pool.connections.add(2 * member.pool.bytesMax);
  expect(await largestLog()).toBeLessThan(300_000);
  member.pool.connections.add(-2 * member.pool.bytesMax);
  expect(await largestLog()).toBeGreaterThan(600_000);
});

test.each([
  { lag: 15, gets: "the entries", snapshots: 0 },
  { lag: 60, gets: "a snapshot, because the memory for entries is limited", snapshots: 1 },
])("after an early snapshot for large entries, a member that lacks $lag of them gets $gets", async (row) => {
  const lines = [];
  const cluster = await MemoryCluster.start(3, {
    logger: { log: (_level, message) => void lines.push(message) },
    overrides: { memory: { ...largestLimits, log: 1_000_000 }, snapshotCatchUpEntries: 2 },
  });
  const leader = cluster.leader();
  const follower = cluster.up().find((member) => member !== leader);
  const write = async (count) => {
    for (let i = 0; i < count; i++) await cluster.settle(cluster.put(leader, "k", "x".repeat(20_000)));
    await cluster.clock.advance(200);
  };
  await write(15);
  expect(leader.storage.snapshotIndex).toBe(0);
  cluster.isolate(cluster.nameOf(follower));
  await write(row.lag);
  expect(leader.storage.snapshotIndex).toBeGreaterThan(follower.applied + 2);
  cluster.heal();
  await cluster.clock.until(() => follower.applied === leader.applied);
  expect(lines.filter((line) => line === "applied snapshot")).toHaveLength(row.snapshots);
});
