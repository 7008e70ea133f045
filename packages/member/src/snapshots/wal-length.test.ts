import { listSegments } from "@quorate/wal";
import { expect, test } from "vitest";
import { MemoryCluster } from "../testing/cluster.ts";

test("a member with much memory saves a snapshot after 128 MiB of entries, so that a start reads few", async () => {
  const cluster = await MemoryCluster.start(1, { overrides: { requestBytesMax: 2_000_000 } });
  const member = cluster.leader();
  const value = "x".repeat(1024 * 1024);
  const write = async (count) => {
    for (let i = 0; i < count; i++) await cluster.settle(cluster.put(member, "k", value));
    await cluster.clock.advance(200);
  };
  await write(120);
  expect(member.storage.snapshotIndex).toBe(0);
  await write(10);
  expect(member.storage.snapshotIndex).toBeGreaterThan(120);
});

test("a member purges its WAL while that grows, without waiting for the next 30 s", async () => {
  const cluster = await MemoryCluster.start(1, { overrides: { walSegmentBytes: 64 * 1024, snapshotCount: 5 } });
  const member = cluster.leader();
  for (let i = 0; i < 50; i++) {
    await cluster.settle(cluster.put(member, "k", "x".repeat(20_000)));
    await cluster.clock.advance(100);
  }
  const segments = listSegments(cluster.node("m1").disk, `${member.storage.options.dataDir}/member/wal`);
  expect(segments.at(-1).sequence).toBeGreaterThan(10);
  expect(segments.length).toBeLessThanOrEqual(6);
});
