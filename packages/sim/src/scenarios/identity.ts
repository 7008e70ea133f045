/** Members that come back without their data: M24, M26 to M29, D22. */
import { MessageType } from "@quorate/raft";
import { meetingUs } from "../timelines/reachability.ts";
import type { DiskImage } from "../machine/node-state.ts";
import type { Scenario, ScenarioCluster } from "./scenario-cluster.ts";

/** The simulator then knows that the members have met. */
const meetingMs = meetingUs / 1000 + 500;
/** Lets the simulator find out which members can reach each other. */
const withDisasters = { hasDisasters: true } as const;

const keys: readonly string[] = Array.from({ length: 10 }, (_, i) => `k${i + 11}`);

/**
 * Loses a majority of m1, m2 and m3: m1 and m2 acknowledge writes while m3 is down, then both lose power, and the disk
 * of m2 is wiped.
 */
async function loseTwo(cluster: ScenarioCluster): Promise<void> {
  const [leader] = await cluster.ready();
  if (leader === "m3") await cluster.member(leader).leadership.transferTo(cluster.id("m1"));
  await cluster.wait(meetingMs);
  await cluster.mustPut("before", "1");
  await cluster.converged();
  cluster.kill("m3");
  await cluster.until("a leader of two", () => ["m1", "m2"].includes(cluster.leaderNow() ?? ""));
  for (const key of keys) await cluster.mustPut(key, `value of ${key}`);
  cluster.power("m1", "newest");
  cluster.power("m2", "newest");
  cluster.wipe("m2");
  await cluster.bootAndWait("m3");
}

const restartExisting = (cluster: ScenarioCluster): void => {
  const node = cluster.node("m2");
  node.initialCluster = { ...node.initialCluster, state: "existing" };
  node.boot();
};

export const wipedVoter: Scenario = {
  id: "M24",
  title: "a wiped voter refuses to start, and no acknowledged write is lost",
  members: 3,
  run: async (cluster) => {
    await loseTwo(cluster);
    restartExisting(cluster);
    await cluster.until("m2 to be refused", () => cluster.node("m2").downReason === "refused");
    const { startError } = cluster.node("m2");
    cluster.expect(
      startError.includes("already started in this cluster; its data is lost"),
      "M24",
      `m2 says: ${startError}`,
    );
    await cluster.wait(5_000);
    cluster.expect(cluster.leaderNow() === undefined, "M24", "the cluster has a leader without m1");
    await cluster.bootAndWait("m1");
    const leader = await cluster.leader();
    for (const key of keys) {
      const value = await cluster.get(leader, key);
      cluster.expect(value === `value of ${key}`, "G2", `the acknowledged write of ${key} is lost`);
    }
  },
};

/** Uses etcd's rules, which let a wiped member rejoin as if it had never been started. */
export const wipedVoterByEtcd: Scenario = {
  id: "M24-etcd",
  title: "by etcd's rules, which let a wiped voter back in as if it were new, acknowledged writes are lost",
  members: 3,
  finding: "I3",
  plan: withDisasters,
  run: async (cluster) => {
    await loseTwo(cluster);
    cluster.world.network.hidesIdentities = true;
    restartExisting(cluster);
    await cluster.until("m2 to run", () => {
      const node = cluster.node("m2");
      // The other members may not know the cluster version yet. A supervisor would restart the member.
      if (node.downReason === "refused") node.boot();
      return node.isUp;
    });
    await cluster.leader();
  },
};

/** Checks that the cluster has kept all writes, and that `victim` has them too. */
async function expectAllWrites(cluster: ScenarioCluster, victim: string): Promise<void> {
  await cluster.mustPut("after", "1");
  await cluster.converged();
  const leader = await cluster.leader();
  for (const key of keys) {
    const value = `value of ${key}`;
    cluster.expect((await cluster.get(leader, key)) === value, "G2", `the acknowledged write of ${key} is lost`);
    cluster.expect(cluster.stored(victim, key) === value, "G3", `${victim} lacks ${key}`);
  }
}

/** Checks that a member notices its lost data, gets it from the same leader, and then takes part again. */
async function expectRefilled(cluster: ScenarioCluster, leader: string, victim: string): Promise<void> {
  const { identity } = cluster.member(victim);
  await cluster.until("it to be fenced", () => identity.fencedCount > 0);
  await cluster.until("its fence to end", () => identity.fence === undefined);
  cluster.expect(cluster.leaderNow() === leader, "G7", "another leads");
  await expectAllWrites(cluster, victim);
}

/** Counts the votes that a node grants from now on. */
function votesOf(cluster: ScenarioCluster, voter: string): { count: number } {
  const votes = { count: 0 };
  cluster.output.onSend.push((name, { type, reject }) => {
    if (name === voter && type === MessageType.voteResp && !reject) votes.count += 1;
  });
  return votes;
}

export const wipedAlone: Scenario = {
  id: "M26",
  title: "a wiped voter that starts without its peers gets no entry and no vote, and --rejoin replaces it",
  members: 3,
  plan: withDisasters,
  run: async (cluster) => {
    const [leader, victim] = await cluster.readyForChanges();
    for (const key of keys) await cluster.mustPut(key, `value of ${key}`);
    const id = cluster.id(victim);
    const node = cluster.node(victim);
    cluster.isolate(victim);
    cluster.wipe(victim);
    const votes = votesOf(cluster, victim);
    await cluster.bootAndWait(victim);
    await cluster.wait(4_000);
    cluster.heal();
    await cluster.until("it to stop", () => node.hasConflict);
    cluster.expect(votes.count === 0, "M26", `${victim} granted ${votes.count} votes`);
    cluster.expect(node.data.last?.term === 1, "M26", `${victim} has taken entries`);
    Object.assign(node.overrides, { rejoin: true });
    cluster.world.supervised = true;
    node.boot();
    await cluster.until("a new voter", () => node.member?.publisher.isPublished === true && !node.member.isLearner);
    cluster.expect(
      cluster.member(leader).stateMachine.membership.isRemoved(id),
      "M26",
      "the old member is still listed",
    );
    await expectAllWrites(cluster, victim);
  },
};

export const commitPastLog: Scenario = {
  id: "M27",
  title: "a member whose log ends before the commit index of the leader keeps running and is refilled",
  members: 3,
  plan: withDisasters,
  run: async (cluster) => {
    await cluster.ready();
    await cluster.mustPut("a", "1");
    await cluster.converged();
    const leader = await cluster.leader();
    const victim = cluster.others(leader)[0] as string;
    const image = cluster.node(victim).image();
    for (const key of keys) await cluster.mustPut(key, `value of ${key}`);
    await cluster.converged();
    cluster.node(victim).rollBack(image, "blocks");
    const votes = votesOf(cluster, victim);
    await cluster.bootAndWait(victim);
    const { committed } = cluster.member(leader);
    const early = cluster.member(victim).committed;
    cluster.expect(early < committed, "script", "nothing was lost");
    cluster.expect(
      cluster.member(victim).committed <= cluster.node(victim).log.last,
      "M27",
      "it commits what it does not have",
    );
    await cluster.until("it to be filled", () => cluster.member(victim).committed >= committed);
    cluster.expect(votes.count === 0, "M27", `${victim} granted ${votes.count} votes`);
    await expectRefilled(cluster, leader, victim);
  },
};

export const removeTheDead: Scenario = {
  id: "M28",
  title: "a member that cannot start can be removed within a second",
  members: 3,
  run: async (cluster) => {
    await cluster.readyForChanges();
    const leader = cluster.leaderNow() as string;
    const victim = cluster.others(leader)[0] as string;
    const id = cluster.id(victim);
    cluster.wipe(victim);
    const node = cluster.node(victim);
    node.initialCluster = { ...node.initialCluster, state: "existing" };
    for (let i = 0; i < 3; i++) {
      node.boot();
      await cluster.wait(1_000);
      cluster.expect(node.downReason === "refused", "M28", `${victim} is not refused`);
    }
    const startedUs = cluster.world.scheduler.nowUs;
    await cluster.member(leader).changes.remove(id);
    const tookMs = (cluster.world.scheduler.nowUs - startedUs) / 1000;
    cluster.expect(tookMs <= 1_000, "M28", `the removal took ${tookMs} ms`);
    await cluster.mustPut("after", "1");
  },
};

export const rolledBack: Scenario = {
  id: "M29",
  title:
    "a member whose disk was restored from a copy is refilled, and no write is lost while the others are a majority",
  members: 3,
  plan: withDisasters,
  run: async (cluster) => {
    const [first, second, victim] = await cluster.ready();
    await cluster.mustPut("a", "1");
    await cluster.converged();
    const image = cluster.node(victim).image();
    cluster.isolate(victim);
    cluster.kill(first);
    await cluster.bootAndWait(first);
    const leader = await cluster.leader();
    for (const key of keys) await cluster.mustPut(key, `value of ${key}`);
    cluster.heal();
    await cluster.converged();
    cluster.node(victim).rollBack(image, "blocks");
    await cluster.bootAndWait(victim);
    await cluster.until("it to follow", () => cluster.member(victim).lead === cluster.id(leader));
    await cluster.wait(3_000);
    cluster.expect([first, second].includes(leader), "M29", "the one that was cut off leads");
    await expectRefilled(cluster, leader, victim);
  },
};

/**
 * A voter elects a leader and acknowledges its writes. Then its disk loses both, and it starts together with the old
 * leader, while the new one is cut off. Returns the new leader and the voter.
 */
async function forgetVote(cluster: ScenarioCluster, restored: boolean): Promise<readonly [string, string]> {
  const [old, a, b] = await cluster.ready();
  await cluster.mustPut("a", "1");
  await cluster.converged();
  const images = { [a]: cluster.node(a).image(), [b]: cluster.node(b).image() };
  cluster.kill(old);
  const leader = await cluster.anotherLeader(old);
  const voter = leader === a ? b : a;
  for (const key of keys) await cluster.mustPut(key, `value of ${key}`);
  cluster.isolate(leader);
  cluster.node(voter).rollBack(images[voter] as DiskImage, "blocks", { restored });
  cluster.boot(voter);
  cluster.boot(old);
  await cluster.wait(10_000);
  return [leader, voter];
}

const restoredVoter: Scenario = {
  id: "M29-restored",
  title: "a voter that starts with --restored elects no leader until the member with its lost writes is back",
  members: 3,
  plan: withDisasters,
  run: async (cluster) => {
    const [, voter] = await forgetVote(cluster, true);
    cluster.expect(cluster.leaderNow() === undefined, "M29", "there is a leader");
    cluster.heal();
    await expectAllWrites(cluster, voter);
  },
};

/** Nobody can know about this loss. */
export const votesTwice: Scenario = {
  id: "M29-twice",
  title: "after an unnoticed rollback has given a term two leaders, the first one keeps its writes and stops",
  members: 3,
  plan: withDisasters,
  run: async (cluster) => {
    const [first] = await forgetVote(cluster, false);
    await cluster.mustPut("other", "1");
    cluster.expect(!cluster.world.hasOneLog, "script", "no second timeline has begun");
    const node = cluster.node(first);
    const { applied } = node.data;
    cluster.heal();
    await cluster.until("it to stop", () => node.hasConflict);
    cluster.expect(applied !== undefined && node.data.last?.contains(applied) === true, "I20", "its log has changed");
    await cluster.mustPut("after", "1");
  },
};

const lyingSync: Scenario = {
  id: "D22",
  title: "a member that lost power after dropped syncs is refilled, and the cluster keeps every write",
  members: 3,
  plan: withDisasters,
  run: async (cluster) => {
    const [leader, victim] = await cluster.ready();
    await cluster.mustPut("a", "1");
    await cluster.converged();
    const { disk } = cluster.node(victim);
    disk.faults.dropsSyncs = true;
    cluster.node(victim).mayForget = true;
    for (const key of keys) await cluster.mustPut(key, `value of ${key}`);
    await cluster.converged();
    cluster.expect(disk.droppedSyncs > 0, "script", "no sync was claimed");
    cluster.power(victim, "oldest");
    disk.faults.dropsSyncs = false;
    const votes = votesOf(cluster, victim);
    await cluster.bootAndWait(victim);
    cluster.expect(cluster.node(victim).log.last < cluster.node(leader).log.last, "script", "nothing was lost");
    await cluster.until("it to be filled", () => cluster.stored(victim, "k20") !== undefined);
    cluster.expect(votes.count === 0, "D22", `${victim} granted ${votes.count} votes`);
    await expectRefilled(cluster, leader, victim);
  },
};

export const identityScenarios: readonly Scenario[] = [
  wipedVoter,
  wipedVoterByEtcd,
  wipedAlone,
  commitPastLog,
  removeTheDead,
  rolledBack,
  restoredVoter,
  votesTwice,
  lyingSync,
];
