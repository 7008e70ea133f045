import { WatchedDisk } from "@quorate/base/testing";
import { expect, test } from "vitest";
import type { Member } from "../member.ts";
import { Node, MemoryCluster } from "../testing/cluster.ts";
import { putMany } from "../testing/lagging.ts";

// Each tick requests a turn of the loop. This hides events that forget to request one. So these tests have rare ticks.

/** Starts members with rare ticks and rare commits of the database. An fsync takes 2 ms. */
async function startWithRareTicks(count: number): Promise<MemoryCluster> {
  const rare = { heartbeatMs: 1000, electionMs: 10_000, backendBatchMs: 5000, backendBatchLimit: 100 };
  const cluster = new MemoryCluster({ overrides: rare });
  const names = Array.from({ length: count }, (_, i) => `m${i + 1}`);
  const disks = names.map(() => new WatchedDisk(cluster.clock));
  for (const [i, disk] of disks.entries()) cluster.nodes.set(`m${i + 1}`, new Node(`m${i + 1}`, disk));
  for (const name of names) await cluster.boot(name, "new", names);
  await cluster.clock.until(() => cluster.up().every((member) => member.publisher.isPublished));
  await cluster.clock.advance(6000);
  for (const watched of disks) watched.syncMs = 2;
  return cluster;
}

/** Proposes transactions that fill several batches of the database. */
async function burst(cluster: MemoryCluster, member: Member, count: number): Promise<void> {
  const all: Promise<unknown>[] = [];
  for (let i = 0; i < count; i++) {
    all.push(putMany(member, `burst/${i}`));
    await cluster.clock.advance(1);
  }
  await Promise.all(all);
}

test.each([1, 3])("a cluster with %i members answers requests without waiting for a tick", async (count) => {
  const cluster = await startWithRareTicks(count);
  const slow: string[] = [];
  const timed = async <T>(what: string, ask: () => Promise<T>): Promise<T> => {
    const startedMs = cluster.clock.nowMs();
    const answer = await cluster.settle(ask());
    const tookMs = cluster.clock.nowMs() - startedMs;
    if (tookMs > 30) slow.push(`${what}: ${tookMs} ms`);
    return answer;
  };
  for (let round = 0; round < 2; round++) {
    for (const member of cluster.up()) {
      const name = cluster.nameOf(member);
      const put = (): Promise<unknown> => cluster.put(member, "k", "v");
      for (let i = 0; i < 3; i++) await timed(`put through ${name}`, put);
      const urls = [`http://new-${name}-${round}:1`];
      const added = await timed(`add through ${name}`, () => member.changes.add(urls, true));
      await timed(`put through ${name} after a change`, put);
      await timed(`remove through ${name}`, () => member.changes.remove(added.id));
      await timed(`put through ${name} after a second change`, put);
      for (let size = 8; size < 12 && round === 0; size++) {
        await timed(`${size} transactions through ${name}`, () => burst(cluster, member, size));
      }
    }
    const leader = cluster.leader() as Member;
    const next = cluster.up().find((member) => member !== leader);
    if (next !== undefined) await timed("transfer", () => leader.leadership.transferTo(next.id));
  }
  expect(slow).toEqual([]);
});

test("linearizable reads are answered without waiting for a tick, even if they arrive while others are being confirmed", async () => {
  const cluster = await MemoryCluster.start(3, { overrides: { heartbeatMs: 1000, electionMs: 10_000 } });
  for (const member of cluster.up()) {
    for (let round = 0; round < 5; round++) {
      const answeredMs: number[] = [];
      const read = (): void => {
        const startedMs = cluster.clock.nowMs();
        const ready = (): number => answeredMs.push(cluster.clock.nowMs() - startedMs);
        member.linearizable({ ready, fail: (error) => expect(error).toBeUndefined() });
      };
      read();
      await cluster.clock.advance(1);
      read();
      await cluster.clock.advance(50);
      expect(answeredMs.length, `of ${cluster.nameOf(member)} in round ${round}`).toBe(2);
      expect(Math.max(...answeredMs)).toBeLessThan(20);
    }
  }
});
