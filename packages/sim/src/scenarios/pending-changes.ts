/** Committed changes of members that are not applied yet: M04 to M06. */
import { MessageType } from "@quorate/raft";
import { expectSameMembers, withoutStrictChecks, peerUrlsOf } from "./expectations.ts";
import { changesIn, tearLastState } from "./log-tail.ts";
import { join } from "./join.ts";
import type { Scenario, ScenarioCluster } from "./scenario-cluster.ts";

/** The database accepts so few changes per batch that a slow disk stops the apply at once. */
const smallBatches = { backendBatchLimit: 2, backendBatchMs: 10 } as const;
/** These scenarios need additions that change the quorum before the new member runs. */
const addsVoters = { memberAddPolicy: "immediate" } as const;
const pending = "it must first apply a committed membership change";

const asksForVotes = (type: MessageType): boolean => type === MessageType.vote || type === MessageType.preVote;

/**
 * Makes the database of a node so slow that its member applies nothing for `ms`, while its log continues. Needs
 * `smallBatches`, because the apply only waits when the batches are full.
 */
async function holdApply(cluster: ScenarioCluster, name: string, ms: number): Promise<void> {
  const { disk } = cluster.node(name);
  disk.faults.databaseStalledUntilUs = cluster.world.scheduler.nowUs + ms * 1000;
  const { backend } = cluster.member(name).storage;
  for (let i = 0; !backend.isOverfull; i++) {
    cluster.expect(i < 200, "script", `the apply of ${name} cannot be held`);
    await cluster.mustPut(`fill ${i}`, String(i));
    await cluster.wait(5);
  }
}

/** Records which members ask for votes, with their applied index and number of voters. */
function watchVotes(
  cluster: ScenarioCluster,
): { readonly name: string; readonly applied: number; readonly voters: number }[] {
  const seen: { name: string; applied: number; voters: number }[] = [];
  cluster.output.onSend.push((name, { type }) => {
    if (!asksForVotes(type)) return;
    const member = cluster.member(name);
    seen.push({ name, applied: member.applied, voters: member.raftStatus().config.voters.length });
  });
  return seen;
}

/** Adds the machine m5, which is started later. */
function addFifthMachine(cluster: ScenarioCluster, at: string): void {
  const node = cluster.machine("m5");
  const known = cluster.world.clusterAsSeenBy(cluster.member(at));
  node.initialCluster = { state: "existing", cluster: new Map([...known, ["m5", [node.url]]]) };
}

const waitsForChanges: Scenario = {
  id: "M04",
  title: "a member does not campaign before it has applied the committed changes of members that it knows of",
  members: 3,
  plan: { ...addsVoters, ...smallBatches },
  options: withoutStrictChecks,
  run: async (cluster) => {
    const [one, two, three] = await cluster.readyForChanges();
    const heldMs = 25_000;
    const freeUs = cluster.world.scheduler.nowUs + heldMs * 1000;
    await holdApply(cluster, three, heldMs);
    // Without this cut, m4 could ask the third member, which does not know m4 yet.
    cluster.machine("m4");
    cluster.split([three], ["m4"]);
    await join(cluster, one, "m4");
    addFifthMachine(cluster, one);
    await cluster.member(one).changes.add(peerUrlsOf("m5"), false);
    const late = cluster.member(three);
    const last = cluster.member(one).committed;
    await cluster.until("the third to know of both changes", () => late.committed >= last);
    await cluster.applied(last, two, "m4");
    cluster.expect(cluster.node(three).log.changesAbove(late.applied) >= 2, "script", "the third has applied a change");
    const votes = watchVotes(cluster);
    const { term } = late;
    cluster.split([one, three], [two, "m4", "m5"]);
    await cluster.bootAndWait("m5");
    const leader = await cluster.anotherLeader(one, 8_000);
    cluster.expect([two, "m4"].includes(leader), "M04", `${leader} was elected`);
    cluster.expect(
      cluster.world.scheduler.nowUs + 3_000_000 < freeUs,
      "script",
      "the third has not been held for long enough",
    );
    await cluster.wait(2_500);
    cluster.expect(cluster.output.countLogged(three, pending) > 0, "M04", `${three} did not refuse to campaign`);
    cluster.expect(
      votes.every(({ name }) => name !== three),
      "M04",
      `${three} asked for votes`,
    );
    cluster.expect(late.raftStatus().role === "follower" && late.term === term, "M04", `${three} is no follower`);
    await cluster.wait((freeUs - cluster.world.scheduler.nowUs) / 1000 + 4_000);
    // Now the member counts five voters, and two votes are not enough.
    const now = votes.filter(({ name }) => name === three);
    cluster.expect(
      now.length > 0 && now.every(({ voters }) => voters === 5),
      "M04",
      `${three} does not campaign after all`,
    );
    cluster.expect(cluster.leaderNow() === leader, "M04", "two of five have elected");
    cluster.heal();
    await cluster.mustPut("after", "1");
    await expectSameMembers(cluster);
  },
};

const tornChanges: Scenario = {
  id: "M05",
  plan: { ...addsVoters, walSegmentBytes: 64_000 },
  title:
    "a member whose torn batch lost the hard state infers the commit index from two changes of members, and no term gets two leaders",
  members: 3,
  options: withoutStrictChecks,
  run: async (cluster) => {
    const [one, two, three] = await cluster.readyForChanges();
    await join(cluster, one, "m4", true);
    await cluster.converged();
    addFifthMachine(cluster, one);
    cluster.isolate(three);
    await cluster.member(one).changes.promote(cluster.id("m4"));
    await cluster.member(one).changes.add(peerUrlsOf("m5"), false);
    const node = cluster.node(three);
    const { log, disk } = node;
    const before = log.last;
    const [first, second] = changesIn(cluster.node(one)).slice(-2) as [number, number];
    await cluster.applied(second, two, "m4");
    // Both changes and the commit index arrive together, and are not synced when the power is cut.
    disk.faults.stalledUntilUs = cluster.world.scheduler.nowUs + 60_000_000;
    cluster.repair(one, three);
    await cluster.until(
      "the third to have written them",
      () => log.last >= second && log.writtenState.commit >= second,
    );
    cluster.split([one, three], [two, "m4", "m5"]);
    cluster.expect(log.durable.last <= before, "script", "the batch is durable");
    cluster.power(three, "newest");
    disk.faults.stalledUntilUs = 0;
    tearLastState(node);
    const votes = watchVotes(cluster);
    await cluster.bootAndWait(three);
    cluster.expect(
      cluster.output.countLogged(three, "recovered term or commit index from the log") === 1,
      "M05",
      `${three} infers nothing from its log`,
    );
    cluster.expect(cluster.member(three).committed >= first, "M05", `${three} does not know of the first change`);
    await cluster.bootAndWait("m5");
    const leader = await cluster.anotherLeader(one, 20_000);
    cluster.expect([two, "m4"].includes(leader), "M05", `${leader} was elected`);
    await cluster.until(`${three} to campaign`, () => votes.some(({ name }) => name === three), 10_000);
    for (const { name, applied } of votes) cluster.expect(applied >= first, "M05", `${name} campaigned at ${applied}`);
    await cluster.wait(10_000);
    const leads = cluster.world.runningMembers().filter((member) => member.isLeader);
    cluster.expect(leads.length === 1 && leads[0]?.id === cluster.id(leader), "M05", "another leads beside it");
    cluster.heal();
    await cluster.mustPut("after", "1");
    await expectSameMembers(cluster);
  },
};

const applyBeforeVote: Scenario = {
  id: "M06",
  title: "a member asks for no vote before it has applied a committed addition that it knows of",
  members: 3,
  plan: { ...addsVoters, ...smallBatches },
  run: async (cluster) => {
    const [leader, a, b] = await cluster.readyForChanges();
    const heldMs = 8_000;
    const freeUs = cluster.world.scheduler.nowUs + heldMs * 1000;
    await holdApply(cluster, a, heldMs);
    await holdApply(cluster, b, heldMs);
    const held = [cluster.member(a), cluster.member(b)];
    const adding = cluster.attempt(cluster.member(leader).changes.add(peerUrlsOf("m4"), false));
    await cluster.until("the addition", () => adding.state === "done");
    const index = changesIn(cluster.node(leader)).at(-1) as number;
    await cluster.until("the followers to know that it is committed", () =>
      held.every(({ committed }) => committed >= index),
    );
    cluster.expect(
      held.every(({ applied }) => applied < index),
      "script",
      "a follower has applied the addition",
    );
    const votes = watchVotes(cluster);
    cluster.kill(leader);
    await cluster.wait((freeUs - cluster.world.scheduler.nowUs) / 1000 - 500);
    cluster.expect(votes.length === 0, "M06", `${votes[0]?.name} asked for votes at ${votes[0]?.applied} of ${index}`);
    cluster.expect(
      cluster.output.countLogged(a, pending) > 0 && cluster.output.countLogged(b, pending) > 0,
      "M06",
      "a follower did not want to campaign",
    );
    await cluster.until("somebody to campaign", () => votes.length > 0, 10_000);
    await cluster.wait(5_000);
    for (const { name, applied, voters } of votes) {
      cluster.expect(
        applied >= index && voters === 4,
        "M06",
        `${name} asks ${voters} voters, with ${applied} of ${index}`,
      );
    }
    cluster.expect(cluster.leaderNow() === undefined, "M06", "two of four have elected");
    await cluster.bootAndWait(leader);
    await cluster.mustPut("after", "1");
    await expectSameMembers(cluster);
  },
};

export const pendingChangeScenarios: readonly Scenario[] = [waitsForChanges, tornChanges, applyBeforeVote];
