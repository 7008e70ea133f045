import { noMember } from "@quorate/base";
import { expect, test } from "vitest";
import { MemoryCluster } from "../testing/cluster.ts";
import { electionDueMs } from "./election-tracker.ts";

test.each([
  ["a follower of a silent leader", 10_700, { heardMs: 8500, hasNewTerm: false }],
  ["a follower of a killed leader", 12_200, { heardMs: 10_000, hasNewTerm: false }],
  ["a follower that sees a new term", 13_000, { heardMs: 8500, hasNewTerm: true }],
  ["a leader without a quorum", 10_000, { heardMs: undefined, hasNewTerm: false }],
  ["a leader that sees a new term", 13_000, { heardMs: undefined, hasNewTerm: true }],
])("%s, without a leader since 10,000 ms, expects the next one until %i ms", (_, dueMs, loss) => {
  expect(electionDueMs({ lostMs: 10_000, ...loss }, { electionMs: 1000, heartbeatMs: 100 })).toBe(dueMs);
});

test("an early election is over with the next leader, and after about two election timeouts without a quorum", async () => {
  const cluster = await MemoryCluster.start(3);
  /** Kills the leader, and returns how long the election runs at a follower. */
  const electionMs = async () => {
    const old = cluster.leader();
    cluster.kill(cluster.nameOf(old));
    await cluster.clock.advance(5);
    const diedMs = cluster.clock.nowMs();
    for (const member of cluster.up()) member.reportGone(old.id);
    await cluster.clock.advance(1);
    const [{ election }] = cluster.up();
    expect(election.isRunning).toBe(true);
    const overMs = await cluster.settle(
      new Promise((resolve) => election.whenOver(() => resolve(cluster.clock.nowMs()))),
    );
    expect(election.isRunning).toBe(false);
    await cluster.clock.advance(500);
    return overMs - diedMs;
  };
  expect(await electionMs()).toBeLessThan(300);
  expect(Math.abs((await electionMs()) - 2200)).toBeLessThanOrEqual(100);
});

test.each([true, false])(
  "a follower that is cut off expects no leader after 2.4 s, with preVote %s",
  async (preVote) => {
    const cluster = await MemoryCluster.start(3, { overrides: { preVote } });
    const follower = cluster.up().find(({ isLeader }) => !isLeader);
    cluster.isolate(cluster.nameOf(follower));
    await cluster.clock.advance(2400);
    expect([follower.lead, follower.election.isRunning]).toEqual([noMember, false]);
  },
);

test("a leader that steps down without a quorum expects no election", async () => {
  const cluster = await MemoryCluster.start(3);
  const leader = cluster.leader();
  cluster.isolate(cluster.nameOf(leader));
  await cluster.clock.until(() => !leader.isLeader);
  expect(leader.election.isRunning).toBe(false);
});
