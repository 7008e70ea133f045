/** Joint changes: M41. */
import { newApplyRequest, newMemberEdit } from "@quorate/api";
import { EntryType } from "@quorate/raft";
import { expectSameMembers } from "./expectations.ts";
import { join } from "./join.ts";
import type { Scenario } from "./scenario-cluster.ts";

const inJoint = (config: { readonly votersOutgoing: readonly unknown[] }): boolean => config.votersOutgoing.length > 0;

/** Changes the voters from {a, b, c} to {a, b, m4}. */
const lostLeader: Scenario = {
  id: "M41",
  title:
    "a joint change completes without its leader, although the longest log belongs to a learner that does not know of it",
  members: 3,
  plan: { operators: ["joint"], latencyUs: 300, latencyJitterUs: 100 },
  run: async (cluster) => {
    const [a, b, c] = await cluster.readyForChanges();
    await join(cluster, a, "m4", true);
    await cluster.mustPut("before", "1");
    await cluster.converged();
    const memberA = cluster.member(a);
    const memberC = cluster.member(c);
    const d = cluster.node("m4");
    cluster.kill(b);
    // Delays the responses of c, so that m4 has more entries before any of them is committed.
    cluster.link(c, a).delayUs = 400_000;
    const edits = [
      { ...newMemberEdit(), action: "promote", member: "m4" },
      { ...newMemberEdit(), action: "demote", member: c },
    ];
    const request = { ...newApplyRequest(), id: "swap", edits, allowLowerTolerance: true };
    cluster.operators.follow("swap", memberA.operations.apply(request));
    const { log } = cluster.node(a);
    await cluster.until(
      "the joint change to be proposed",
      () => log.entryAt(log.last)?.type === EntryType.confChangeV2,
    );
    const index = log.last;
    await cluster.until("the change to be in all logs", () => cluster.node(c).log.last >= index && d.log.last >= index);
    cluster.cut(a, c);
    for (let i = 0; i < 3; i++) cluster.put(a, "x", String(i)).catch(() => undefined);
    await cluster.until("the fourth to have more", () => d.log.last >= index + 3);
    cluster.cut(a, "m4");
    await cluster.until("the change to be committed", () => memberA.committed >= index);
    cluster.link(a, c).setCut(false);
    await cluster.until("the third to know", () => memberC.applied >= index);
    cluster.cut(a, c);
    cluster.kill(a);
    cluster.expect(inJoint(memberC.raftStatus().config), "script", "the third is not in the joint configuration");
    cluster.expect(cluster.node(c).log.last < d.log.last, "script", "the log of the fourth is no longer");
    cluster.expect((d.member?.committed ?? index) < index, "script", "the fourth knows");
    await cluster.bootAndWait(b);
    cluster.heal();
    // The member with the longest log believes that it is a learner, and the others need its vote.
    await cluster.leader(10_000);
    await cluster.mustPut("after", "1");
    await cluster.bootAndWait(a);
    await cluster.until("the joint configuration to be left", () =>
      cluster.world.runningMembers().every((member) => !inJoint(member.raftStatus().config)),
    );
    cluster.expect(
      (await cluster.get(await cluster.leader(), "before")) === "1",
      "G2",
      "the acknowledged write is lost",
    );
    await expectSameMembers(cluster);
  },
};

const unknownLeader: Scenario = {
  id: "M41-unknown-leader",
  title: "a voter that has missed a joint change forms a quorum with a member that it does not know",
  members: 3,
  // With a short log, a snapshot would take the place of the joint entries.
  plan: { operators: ["joint"], catchUpEntries: 5000 },
  run: async (cluster) => {
    const [a, b, c] = await cluster.readyForChanges();
    // etcd's call adds a learner only while all voters run, so c stops before the addition reaches it.
    cluster.link(a, c).delayUs = 400_000;
    const joined = join(cluster, a, "m4", true);
    await cluster.until("the addition", () => cluster.member(a).raftStatus().config.learners.length > 0);
    cluster.kill(c);
    await joined;
    cluster.link(a, c).delayUs = 0;
    const edits = [
      { ...newMemberEdit(), action: "promote", member: "m4" },
      { ...newMemberEdit(), action: "demote", member: b },
    ];
    cluster.operators.follow("swap", cluster.member(a).operations.apply({ ...newApplyRequest(), id: "swap", edits }));
    await cluster.until("the change to end", () =>
      cluster.member("m4").raftStatus().config.learners.includes(cluster.member(b).id),
    );
    cluster.kill(a);
    await cluster.bootAndWait(c);
    await cluster.leader(10_000);
    await cluster.mustPut("after", "1");
    await cluster.bootAndWait(a);
    await expectSameMembers(cluster);
  },
};

const emptyJoiner: Scenario = {
  id: "M41-empty-joiner",
  title: "a new member that restarts before its first entry, and reaches nobody then, catches up past a joint change",
  members: 3,
  plan: { operators: ["joint"], catchUpEntries: 5000 },
  run: async (cluster) => {
    const [a, b, c] = await cluster.readyForChanges();
    await join(cluster, a, "m4", true);
    const edits = [
      { ...newMemberEdit(), action: "promote", member: "m4" },
      { ...newMemberEdit(), action: "remove", member: c },
    ];
    cluster.operators.follow("swap", cluster.member(a).operations.apply({ ...newApplyRequest(), id: "swap", edits }));
    await cluster.until("the change to end", () => cluster.member(a).operations.stored.at(-1)?.state === "succeeded");
    await cluster.readyForChanges();
    const joiner = cluster.machine("m5");
    await cluster.member(a).changes.add([joiner.url], true);
    await cluster.converged();
    joiner.initialCluster = { state: "existing", cluster: cluster.world.clusterAsSeenBy(cluster.member(a)) };
    cluster.cut(a, "m5");
    await cluster.bootAndWait("m5");
    cluster.kill("m5");
    for (const name of [b, "m4"]) cluster.cut(name, "m5");
    await cluster.bootAndWait("m5");
    const { initial, remotes } = cluster.member("m5").storage;
    cluster.expect(initial.entries.length + remotes.length === 0, "script", "the new member knows its cluster");
    cluster.heal();
    await cluster.until("the new member to follow", () => cluster.member("m5").publisher.isPublished);
    await expectSameMembers(cluster);
  },
};

export const jointScenarios: readonly Scenario[] = [lostLeader, unknownLeader, emptyJoiner];
