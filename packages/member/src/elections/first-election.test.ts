import { noMember, toMemberId } from "@quorate/base";
import { VirtualClock } from "@quorate/base/testing";
import { describe, expect, test } from "vitest";
import { FirstElection } from "./first-election.ts";
import { partialContext } from "../testing/context.ts";
import { MemoryCluster } from "../testing/cluster.ts";

const self = toMemberId(1n);
const second = toMemberId(2n);
const third = toMemberId(3n);

/** Returns a member that has just started, the members that it is connected with, and a list of its actions. */
function starting({ preVote = true, isCaughtUp = (): boolean => true } = {}, voters = [self, second, third]) {
  const clock = new VirtualClock();
  const actions: string[] = [];
  const active = new Set([self]);
  const node = {
    lead: noMember,
    role: "follower",
    term: 2,
    status: () => ({ config: { voters, votersOutgoing: [] } }),
  };
  const context = partialContext({
    clock,
    node,
    localId: self,
    options: { heartbeatMs: 100, electionMs: 1_000, preVote },
    link: { activeSince: (id: typeof self) => (active.has(id) ? 1 : 0) },
  });
  const election = new FirstElection(
    context,
    { isCaughtUp, tick: () => void actions.push("tick") },
    { campaignInTurn: (afterMs) => void actions.push(`campaign after ${afterMs}`) },
  );
  election.start();
  return { clock, actions, active, node, election, tasks: context.tasks };
}

describe("first election", () => {
  test("a starting member requests votes two heartbeat intervals after a quorum is connected", async () => {
    const { clock, actions, active } = starting();
    await clock.advance(1_000);
    expect(actions).toEqual([]);
    active.add(second);
    await clock.advance(60);
    expect(actions).toEqual(["campaign after 200"]);
    await clock.advance(5_000);
    expect(actions).toHaveLength(1);
  });

  test("a member of a new cluster requests votes as soon as a quorum is connected", async () => {
    const { clock, actions, active, node } = starting();
    node.term = 1;
    active.add(second);
    await clock.advance(60);
    expect(actions).toEqual(["campaign after 0"]);
  });

  test("a starting member waits for the normal election timeout if there is a leader, or if no member connects for 5 s", async () => {
    const withLeader = starting();
    withLeader.node.lead = third;
    const alone = starting();
    for (const { clock } of [withLeader, alone]) await clock.advance(5_100);
    for (const { clock, active } of [withLeader, alone]) {
      active.add(second);
      await clock.advance(1_000);
    }
    expect([withLeader.actions, alone.actions]).toEqual([[], []]);
  });

  test("a starting member requests no votes if it has no vote itself or does not know the members yet", async () => {
    for (const voters of [[second, third], []]) {
      const { clock, actions, active } = starting({}, voters);
      active.add(second).add(third);
      await clock.advance(6_000);
      expect(actions).toEqual([]);
    }
  });

  test("without pre-votes, a starting member shortens its election timeout to two heartbeat intervals", async () => {
    const { clock, actions, active } = starting({ preVote: false });
    await clock.advance(220);
    active.add(third);
    await clock.advance(100);
    expect(actions).toEqual(Array.from({ length: 5 }, () => "tick"));
  });

  test("a starting member requests no votes before it has applied all committed entries, or after it was stopped", async () => {
    let caughtUp = false;
    const { clock, actions, active, tasks } = starting({ isCaughtUp: () => caughtUp });
    active.add(second);
    await clock.advance(200);
    expect(actions).toEqual([]);
    tasks.stop();
    caughtUp = true;
    await clock.advance(200);
    expect(actions).toEqual([]);
  });
});

describe("first election in a cluster", () => {
  test("three members that were killed together have a leader half an election timeout after their restart", async () => {
    for (let seed = 1; seed <= 10; seed++) {
      const cluster = await MemoryCluster.start(3, { seed });
      const names = [...cluster.nodes.keys()];
      for (const name of names) cluster.kill(name);
      for (const name of names) await cluster.boot(name);
      const startedMs = cluster.clock.nowMs();
      await cluster.clock.until(() => cluster.leader() !== undefined);
      expect(cluster.clock.nowMs() - startedMs).toBeLessThan(500);
    }
  });

  test.each([true, false])("a restarted follower does not disturb its leader (pre-vote: %s)", async (preVote) => {
    for (let seed = 1; seed <= 10; seed++) {
      const cluster = await MemoryCluster.start(3, { seed, overrides: { preVote } });
      const leader = cluster.leader() as NonNullable<ReturnType<MemoryCluster["leader"]>>;
      const { term } = leader;
      const follower = cluster.up().find((member) => member !== leader) as typeof leader;
      const name = cluster.nameOf(follower);
      cluster.kill(name);
      await cluster.boot(name);
      await cluster.clock.advance(3_000);
      expect(leader).toMatchObject({ isLeader: true, term });
    }
  });
});
