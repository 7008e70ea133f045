import { noMember, toMemberId } from "@quorate/base";
import { VirtualClock } from "@quorate/base/testing";
import { describe, expect, test } from "vitest";
import { EarlyElection } from "./early-election.ts";
import { partialContext } from "../testing/context.ts";
import { MemoryCluster } from "../testing/cluster.ts";

const self = toMemberId(1n);
const leader = toMemberId(2n);
const other = toMemberId(3n);

/** Returns a follower of `leader`, and a list of its actions. */
function follower({ preVote = true, localId = self } = {}, voters = [self, leader, other]) {
  const clock = new VirtualClock();
  const actions: string[] = [];
  const node = {
    lead: leader,
    term: 2,
    role: "follower",
    forgetLeader: (): void => {
      actions.push("forget");
      node.lead = noMember;
    },
    campaign: (): void => void actions.push("campaign"),
    status: () => ({ config: { voters, votersOutgoing: [] } }),
  };
  const context = partialContext({ clock, node, localId, options: { heartbeatMs: 100, electionMs: 1000, preVote } });
  return { clock, actions, node, tasks: context.tasks, election: new EarlyElection(context) };
}

describe("early election", () => {
  test("after the leader's process has ended, the follower with the lowest ID requests votes at once", async () => {
    const { clock, actions, election } = follower();
    election.onGone(leader);
    expect(actions).toEqual(["forget"]);
    await clock.advance(9);
    expect(actions).toEqual(["forget"]);
    await clock.advance(2);
    expect(actions).toEqual(["forget", "campaign"]);
  });

  test("after the leader's process has ended, a follower waits one heartbeat interval for each other voter with a lower ID", async () => {
    const { clock, actions, election } = follower({ localId: other });
    election.onGone(leader);
    await clock.advance(109);
    expect(actions).toEqual(["forget"]);
    await clock.advance(2);
    expect(actions).toEqual(["forget", "campaign"]);
  });

  test("after the leader's process has ended, a member without a vote forgets the leader but requests no votes", async () => {
    const { clock, actions, election } = follower({}, [leader, other]);
    election.onGone(leader);
    await clock.advance(1_000);
    expect(actions).toEqual(["forget"]);
  });

  test("an early election is cancelled if the follower hears from a leader or if another election has started", async () => {
    for (const change of [{ lead: leader }, { role: "preCandidate" }, { term: 3 }]) {
      const { clock, actions, node, election } = follower();
      election.onGone(leader);
      Object.assign(node, change);
      await clock.advance(200);
      expect(actions).toEqual(["forget"]);
    }
  });

  test("there is no early election without pre-votes, or if the ended process was not the leader", async () => {
    for (const [options, id] of [
      [{ preVote: false }, leader],
      [{}, toMemberId(3n)],
    ] as const) {
      const { clock, actions, election } = follower(options);
      election.onGone(id);
      await clock.advance(200);
      expect(actions).toEqual([]);
    }
  });

  test("a stopped member does not start an early election", async () => {
    const { clock, actions, election, tasks } = follower();
    election.onGone(leader);
    tasks.stop();
    await clock.advance(200);
    expect(actions).toEqual(["forget"]);
  });
});

describe("early election in a cluster", () => {
  test("two remaining members elect a leader within three heartbeat intervals after the old leader's process has ended", async () => {
    const cluster = await MemoryCluster.start(3);
    const old = cluster.leader();
    const oldTerm = old?.term ?? 0;
    cluster.kill(cluster.nameOf(old as never));
    await cluster.clock.advance(5);
    const diedMs = cluster.clock.nowMs();
    for (const member of cluster.up()) member.reportGone((old as NonNullable<typeof old>).id);
    await cluster.clock.until(() => cluster.up().some(({ isLeader }) => isLeader));
    expect(cluster.clock.nowMs() - diedMs).toBeLessThan(300);
    expect(cluster.leader()?.term).toBe(oldTerm + 1);
  });

  test("a follower that alone believes that the leader has ended does not depose it or start a new term", async () => {
    const cluster = await MemoryCluster.start(3);
    const leading = cluster.leader() as NonNullable<ReturnType<MemoryCluster["leader"]>>;
    const { term } = leading;
    const [mistaken] = cluster.up().filter((member) => member !== leading);
    for (let i = 0; i < 20; i++) {
      mistaken?.reportGone(leading.id);
      await cluster.clock.advance(100);
    }
    expect(cluster.leader()).toBe(leading);
    for (const member of cluster.up()) expect(member).toMatchObject({ term, lead: leading.id });
  });
});
