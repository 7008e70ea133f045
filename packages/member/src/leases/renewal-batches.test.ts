import { toLeaseId } from "@quorate/base";
import { expect, test, vi } from "vitest";
import { leasePaths } from "../peer-rpc/lease-paths.ts";
import { MemoryCluster } from "../testing/cluster.ts";
import type { Member } from "../member.ts";

/** The leases from -1 to -200 have 100 to 299 seconds. */
async function start() {
  const cluster = await MemoryCluster.start(3);
  const ttls = Array.from({ length: 200 }, (_, i) => 100 + i);
  const idOf = (ttl: number) => toLeaseId(BigInt(99 - ttl));
  for (const { stateMachine } of cluster.up()) for (const ttl of ttls) stateMachine.leases.grant(idOf(ttl), ttl);
  const leader = cluster.leader() as Member;
  const follower = cluster.up().find((member) => member !== leader) as Member;
  const answer = vi.spyOn(leader.leases, "answer");
  const keepAlive = (ttl: number) => follower.leases.keepAlive(idOf(ttl));
  const renew = (some: readonly number[]) => cluster.settle(Promise.all(some.map(keepAlive)));
  return { cluster, leader, ttls, answer, keepAlive, renew, paths: () => answer.mock.calls.map(([path]) => path) };
}

test("a follower forwards the renewals of a turn in batches, and repeats only that of an unknown lease", async () => {
  const { leader, ttls, renew, paths } = await start();
  expect(await renew([5, ...ttls])).toEqual([0, ...ttls]);
  expect(paths()).toEqual([leasePaths.renewBatch, leasePaths.renewBatch, leasePaths.renew]);
  expect(leader.lessor.renewed).toBe(200);
});

test("a leader without batches gets single renewals, and the next batch after a minute", async () => {
  const { cluster, answer, renew, paths } = await start();
  answer.mockResolvedValueOnce({ status: 404, body: "404 page not found\n" });
  for (const waitMs of [0, 0, 60_000]) {
    await cluster.clock.advance(waitMs);
    expect(await renew([100, 101])).toEqual([100, 101]);
  }
  expect(paths()).toEqual([leasePaths.renewBatch, ...Array(4).fill(leasePaths.renew), leasePaths.renewBatch]);
});

test("renewals succeed if their batch is lost or gets a malformed response", async () => {
  const { answer, renew } = await start();
  answer.mockRejectedValueOnce(new Error("connection reset"));
  expect(await renew([100, 101])).toEqual([100, 101]);
  answer.mockResolvedValueOnce({ status: 200, body: new Uint8Array(9).fill(1) });
  expect(await renew([100, 101])).toEqual([100, 101]);
});

test("a renewal that waits at the leader does not hold up its batch", async () => {
  const { cluster, leader, keepAlive } = await start();
  vi.spyOn(leader.lessor, "renew").mockReturnValueOnce(new Promise(() => {}));
  const answered: number[] = [];
  const renewals = [100, 101].map(async (ttl) => answered.push(await keepAlive(ttl)));
  await cluster.clock.advance(200);
  expect(answered).toEqual([101, 100]);
  await Promise.all(renewals);
});

test.each([7, 129 * 8])("a leader refuses a batch of %i bytes", async (bytes) => {
  const { leader } = await start();
  expect((await leader.leases.answer(leasePaths.renewBatch, new Uint8Array(bytes))).status).toBe(400);
});

test("a batch waits for a confirmation of the leader that takes longer than a heartbeat", async () => {
  const { cluster, leader, renew, paths } = await start();
  const confirmed = new Promise((resolve) => cluster.clock.startTimer(250, () => resolve(7)));
  vi.spyOn(leader.lessor, "renew").mockReturnValue(confirmed);
  expect(await renew([100, 101])).toEqual([7, 7]);
  expect(paths()).toEqual([leasePaths.renewBatch]);
});

test("a follower refuses a batch, so that its sender tries the other URLs of the leader", async () => {
  const { cluster } = await start();
  const follower = cluster.up().find(({ isLeader }) => !isLeader);
  expect((await cluster.settle(follower.leases.answer(leasePaths.renewBatch, new Uint8Array(16)))).status).toBe(503);
});
