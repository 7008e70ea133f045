/** Learners: M16, M18, M19, M21, M22. Replacement of all members: M43. */
import { expectSameMembers, changeOutcomeText } from "./expectations.ts";
import { join } from "./join.ts";
import type { Scenario } from "./scenario-cluster.ts";

const learnerVotes: Scenario = {
  id: "M16",
  title: "a learner that does not know of its promotion votes for a candidate that does",
  members: 3,
  run: async (cluster) => {
    const [leader] = await cluster.readyForChanges();
    await join(cluster, leader, "m4", true);
    await cluster.wait(6_000);
    const [a, b] = cluster.others(leader, "m4") as [string, string];
    cluster.cut(leader, "m4");
    await cluster.member(leader).changes.promote(cluster.id("m4"));
    await cluster.until("the others to know", () =>
      [a, b].every((name) =>
        cluster
          .member(name)
          .stateMachine.membership.list()
          .every(({ isLearner }) => !isLearner),
      ),
    );
    // Three of the four voters are left, so both others need the vote of m4.
    cluster.kill(leader);
    await cluster.leader(60_000);
    await cluster.mustPut("after", "1");
    cluster.heal();
    await expectSameMembers(cluster);
  },
};

const neededVoter: Scenario = {
  id: "M16-rejoin",
  title: "an added voter that the quorum needs starts with --rejoin, although a learner still names the old leader",
  members: 1,
  plan: { memberAddPolicy: "immediate", rejoin: true },
  run: async (cluster) => {
    await cluster.readyForChanges();
    await join(cluster, "m1", "m2", true);
    await cluster.wait(6_000);
    const added = cluster.machine("m3");
    cluster.attempt(cluster.member("m1").changes.add([added.url], false));
    await cluster.until("the leader to step down", () => cluster.leaderNow() === undefined);
    added.initialCluster = { state: "existing", cluster: cluster.world.clusterAsSeenBy(cluster.member("m1")) };
    added.boot();
    await cluster.mustPut("after", "1");
  },
};

const wipedLearner: Scenario = {
  id: "M18",
  title: "a learner that was wiped before its promotion causes no loss of acknowledged writes",
  members: 3,
  run: async (cluster) => {
    const [leader] = await cluster.readyForChanges();
    await join(cluster, leader, "m4", true);
    for (let i = 0; i < 20; i++) await cluster.mustPut(`k${i}`, String(i));
    await cluster.converged();
    const id = cluster.id("m4");
    cluster.wipe("m4");
    await changeOutcomeText(cluster.member(leader).changes.promote(id));
    const node = cluster.node("m4");
    node.boot();
    await cluster.until("m4 to be refused", () => node.downReason === "refused");
    for (let i = 0; i < 20; i++) {
      const value = await cluster.get(await cluster.leader(), `k${i}`);
      cluster.expect(value === String(i), "G2", `the acknowledged write of k${i} is lost`);
    }
  },
};

const promoteRace: Scenario = {
  id: "M19",
  title: "all members agree on a learner that is promoted twice and removed at the same time",
  members: 3,
  run: async (cluster) => {
    const [leader] = await cluster.readyForChanges();
    await join(cluster, leader, "m4", true);
    await cluster.wait(6_000);
    const [a, b] = cluster.others(leader, "m4") as [string, string];
    const id = cluster.id("m4");
    const outcomes = await Promise.all([
      changeOutcomeText(cluster.member(a).changes.promote(id)),
      changeOutcomeText(cluster.member(b).changes.promote(id)),
      changeOutcomeText(cluster.member(leader).changes.remove(id)),
    ]);
    await cluster.wait(3_000);
    await expectSameMembers(cluster);
    cluster.expect(outcomes[2] === "done", "M19", outcomes.join(" | "));
    const there = cluster.member(leader).stateMachine.membership.get(id);
    cluster.expect(there === undefined, "M19", "the removed member is there");
  },
};

const updatedLearner: Scenario = {
  id: "M21",
  title: "a learner stays a learner after an update of its URLs, also after restarts and snapshots",
  members: 3,
  plan: { snapshotCount: 10, catchUpEntries: 2 },
  run: async (cluster) => {
    const [leader] = await cluster.readyForChanges();
    await join(cluster, leader, "m4", true);
    const id = cluster.id("m4");
    const fresh = "http://m4-again:2380";
    cluster.world.network.hosts.set(fresh, cluster.node("m4"));
    await cluster.member(leader).changes.update(id, [fresh]);
    for (let i = 0; i < 25; i++) await cluster.mustPut(`k${i}`, String(i));
    await expectSameMembers(cluster);
    for (const name of cluster.world.nodes.map((node) => node.name)) cluster.power(name, "newest");
    for (const name of cluster.world.nodes.map((node) => node.name)) await cluster.bootAndWait(name);
    await cluster.leader();
    await expectSameMembers(cluster);
    for (const member of cluster.world.runningMembers()) {
      const known = member.stateMachine.membership.get(id);
      cluster.expect(known?.isLearner === true, "M21", "the learner has become a voter");
      cluster.expect(member.raftStatus().config.learners.includes(id), "M21", "raft counts the learner as a voter");
      cluster.expect(known?.peerUrls.join() === fresh, "M21", "the URLs were not updated");
    }
  },
};

const promotedBySnapshot: Scenario = {
  id: "M22",
  title:
    "a member that joined by a snapshot knows a promoted learner as a voter, in its database, log and Raft configuration",
  members: 3,
  plan: { snapshotCount: 10, catchUpEntries: 1 },
  run: async (cluster) => {
    const [leader] = await cluster.readyForChanges();
    await join(cluster, leader, "m4", true);
    for (let i = 0; i < 5; i++) await cluster.mustPut(`k${i}`, String(i));
    await cluster.converged();
    await cluster.wait(6_000);
    await cluster.member(leader).changes.promote(cluster.id("m4"));
    for (let i = 0; i < 40; i++) await cluster.mustPut(`l${i}`, String(i));
    await cluster.wait(6_000);
    await join(cluster, cluster.leaderNow() ?? leader, "m5");
    await cluster.converged();
    const names = cluster.world.nodes.map((node) => node.name);
    for (const name of names) cluster.power(name, "newest");
    for (const name of names) await cluster.bootAndWait(name);
    await cluster.leader();
    await expectSameMembers(cluster);
    for (const member of cluster.world.runningMembers()) {
      cluster.expect(
        member.stateMachine.membership.list().every(({ isLearner }) => !isLearner),
        "M22",
        "a learner is left",
      );
      cluster.expect(member.raftStatus().config.voters.length === 5, "M22", "raft does not count five voters");
    }
  },
};

const fullRotation: Scenario = {
  id: "M43",
  title: "a cluster that grows from three to five members, shrinks to one and grows back to three loses no write",
  members: 3,
  plan: { snapshotCount: 20, catchUpEntries: 5 },
  run: async (cluster) => {
    await cluster.readyForChanges();
    let next = 4;
    let writes = 0;
    const grow = async (): Promise<void> => {
      const name = `m${next}`;
      next += 1;
      await join(cluster, cluster.leaderNow() ?? (await cluster.leader()), name);
      await cluster.wait(6_000);
    };
    const shrink = async (): Promise<void> => {
      const leader = await cluster.leader();
      const list = cluster.member(leader).stateMachine.membership.list();
      const oldest = cluster.world.nodes.find(
        ({ member }) => member !== undefined && list.some(({ id }) => id === member.id),
      );
      if (oldest?.member !== undefined) await cluster.member(leader).changes.remove(oldest.member.id);
      await cluster.until("it to stop", () => oldest?.downReason === "removed");
      await cluster.wait(6_000);
    };
    for (const step of [grow, grow, shrink, shrink, shrink, shrink, grow, grow]) {
      await step();
      for (let i = 0; i < 10; i++) {
        writes += 1;
        await cluster.mustPut(`w${writes}`, String(writes));
      }
    }
    const leader = await cluster.leader();
    for (let i = 1; i <= writes; i++) {
      cluster.expect(
        (await cluster.get(leader, `w${i}`)) === String(i),
        "G2",
        `the acknowledged write of w${i} is lost`,
      );
    }
    await cluster.converged();
  },
};

export const learnerScenarios: readonly Scenario[] = [
  learnerVotes,
  neededVoter,
  wipedLearner,
  promoteRace,
  updatedLearner,
  promotedBySnapshot,
  fullRotation,
];
