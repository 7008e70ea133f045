import { describe, expect, test } from "vitest";
import { ConfChangeTransition, ConfChangeType, type ConfChangeV2, EntryType, MessageType } from "./index.ts";
import { Cluster } from "./testing/cluster.ts";
import { confOf, member } from "./testing/node.ts";

const { addNode, removeNode, addLearnerNode } = ConfChangeType;
const nothing = new Uint8Array(0);

type SingleChange = readonly [ConfChangeType, number];

const one = (type: ConfChangeType, id: number) => ({ id: 1n, type, nodeId: member(id), context: nothing });

const many = (transition: ConfChangeTransition, ...parts: readonly SingleChange[]): ConfChangeV2 => ({
  transition,
  changes: parts.map(([type, id]) => ({ type, nodeId: member(id) })),
  context: nothing,
});

function clusterWithLeader(voters: readonly number[], options = {}): Cluster {
  const cluster = new Cluster(voters, options);
  cluster.elect(1);
  cluster.forget();
  return cluster;
}

const votersAt = (cluster: Cluster, id: number): number[] => cluster.node(id).raw.status().config.voters.map(Number);

describe("changes of members (§4)", () => {
  test("a new member receives the log and counts for the quorum", () => {
    const cluster = clusterWithLeader([1, 2, 3]);
    cluster.join(4);
    cluster.propose(1, "before");
    cluster.settle();
    cluster.node(1).compact();
    cluster.node(1).raw.proposeConfChange(one(addNode, 4));
    cluster.tick(3);
    for (const id of [1, 2, 3, 4]) expect(votersAt(cluster, id)).toEqual([1, 2, 3, 4]);
    // The quorum is three now.
    cluster.partition([1, 4]);
    const before = cluster.node(1).raw.commit;
    cluster.propose(1, "a");
    cluster.settle();
    expect(cluster.node(1).raw.commit).toBe(before);
    cluster.partition([1, 2, 4]);
    cluster.tick(2);
    expect(cluster.node(1).raw.commit).toBeGreaterThan(before);
  });

  test("a change of members takes effect when it is applied, not when it is appended", () => {
    const cluster = clusterWithLeader([1, 2, 3]);
    cluster.partition([1]);
    cluster.node(1).raw.proposeConfChange(one(addNode, 4));
    cluster.settle();
    expect(votersAt(cluster, 1)).toEqual([1, 2, 3]);
  });

  test("a second change of members becomes an empty entry while the first is not applied", () => {
    const cluster = clusterWithLeader([1, 2, 3]);
    const { raw } = cluster.node(1);
    expect(raw.proposeConfChange(one(addNode, 4))).toMatchObject({ kind: "accepted", replaced: undefined });
    expect(raw.proposeConfChange(one(addNode, 5))).toMatchObject({ kind: "accepted", replaced: "changePending" });
    const types = raw.ready().entries.map(({ type }) => type);
    expect(types).toEqual([EntryType.confChange, EntryType.normal]);
  });

  test("a new leader accepts no change of members before it has applied its whole log", () => {
    const cluster = clusterWithLeader([1, 2, 3]);
    cluster.passes = ({ type }) => type !== MessageType.appResp;
    cluster.propose(1, "perhaps a change");
    cluster.settle();
    cluster.passes = ({ from, type }) => from !== member(1) && type !== MessageType.app;
    cluster.elect(2);
    const { raw } = cluster.node(2);
    expect(raw.proposeConfChange(one(addNode, 4))).toMatchObject({ replaced: "changePending" });
    cluster.partition([2, 3]);
    cluster.tick(2, [2, 3]);
    expect(raw.proposeConfChange(one(addNode, 4))).toMatchObject({ replaced: undefined });
  });

  test("an invalid change of members becomes an empty entry", () => {
    const cluster = clusterWithLeader([1, 2, 3]);
    const { raw } = cluster.node(1);
    const before = raw.lastIndex;
    cluster.node(2).raw.propose([nothing]);
    cluster.node(2).drain();
    const [proposal] = cluster.sentOf(MessageType.prop);
    const entries = [
      { type: EntryType.confChange, term: 0, index: 0, data: new Uint8Array([255]), encoded: undefined },
    ];
    if (proposal !== undefined) raw.step({ ...proposal, entries });
    expect(raw.lastIndex).toBe(before + 1);
    expect(raw.ready().entries.map(({ type }) => type)).toEqual([EntryType.normal]);
  });

  test("an impossible change of members becomes an empty entry", () => {
    const { raw } = clusterWithLeader([1]).node(1);
    expect(raw.proposeConfChange(one(removeNode, 1))).toMatchObject({ replaced: "impossible" });
    const replaceAll = many(ConfChangeTransition.auto, [removeNode, 1], [addNode, 2]);
    expect(raw.proposeConfChange(replaceAll)).toMatchObject({ replaced: undefined });
  });

  test("applyConfChange with `none` does not change the configuration", () => {
    const cluster = clusterWithLeader([1, 2, 3]);
    expect(cluster.node(1).raw.applyConfChange("none")).toEqual(confOf([1, 2, 3]));
  });

  test("a removed leader commits its removal with the new majority, and accepts no more proposals (§4.2.2)", () => {
    const cluster = clusterWithLeader([1, 2, 3]);
    cluster.node(1).raw.proposeConfChange(one(removeNode, 1));
    cluster.settle();
    expect(votersAt(cluster, 2)).toEqual([2, 3]);
    expect(cluster.node(1).raw.role).toBe("leader");
    expect(cluster.propose(1, "a")).toEqual({ kind: "dropped", reason: "notInConfiguration" });
    cluster.partition([2, 3]);
    cluster.tick(40, [2, 3]);
    expect(cluster.leaders().filter((id) => id !== 1)).toHaveLength(1);
  });

  test("the removal of a member reduces the quorum for later entries", () => {
    const cluster = clusterWithLeader([1, 2, 3, 4]);
    cluster.partition([1, 2, 3]);
    cluster.node(1).raw.proposeConfChange(one(removeNode, 4));
    cluster.settle();
    cluster.partition([1, 2]);
    cluster.propose(1, "a");
    cluster.settle();
    expect(cluster.applied.get(member(2))).toEqual(["a"]);
  });
});

describe("learners (§4.2.1)", () => {
  test("a learner receives all entries, does not count for the quorum, and can be promoted", () => {
    const cluster = clusterWithLeader([1, 2]);
    cluster.join(3);
    cluster.node(1).raw.proposeConfChange(one(addLearnerNode, 3));
    cluster.tick(3);
    cluster.propose(1, "a");
    cluster.settle();
    expect(cluster.applied.get(member(3))).toEqual(["a"]);
    cluster.partition([1, 3]);
    const before = cluster.node(1).raw.commit;
    cluster.propose(1, "b");
    cluster.settle();
    expect(cluster.node(1).raw.commit).toBe(before);
    cluster.heal();
    cluster.tick(2);
    cluster.node(1).raw.proposeConfChange(one(addNode, 3));
    cluster.settle();
    expect(cluster.node(3).raw.status().config).toEqual(confOf([1, 2, 3]));
  });
});

describe("joint consensus (§4.3)", () => {
  test("replacing a member enters a joint configuration and leaves it automatically", () => {
    const cluster = clusterWithLeader([1, 2, 3]);
    cluster.join(4);
    cluster.node(1).raw.proposeConfChange(many(ConfChangeTransition.auto, [addNode, 4], [removeNode, 3]));
    cluster.tick(5);
    for (const id of [1, 2, 4]) expect(cluster.node(id).raw.status().config).toEqual(confOf([1, 2, 4]));
  });

  test("an explicit joint configuration stays until a change leaves it, and accepts no other change", () => {
    const cluster = clusterWithLeader([1, 2, 3]);
    const { raw } = cluster.node(1);
    raw.proposeConfChange(many(ConfChangeTransition.jointExplicit, [addLearnerNode, 3]));
    cluster.tick(5);
    const joint = { voters: [member(1), member(2)], votersOutgoing: [1, 2, 3].map(member), learnersNext: [member(3)] };
    expect(raw.status().config).toMatchObject(joint);
    expect(raw.proposeConfChange(one(addNode, 5))).toMatchObject({ replaced: "joint" });
    cluster.settle();
    raw.proposeConfChange(many(ConfChangeTransition.auto));
    cluster.settle();
    expect(raw.status().config).toEqual(confOf([1, 2], [3]));
    expect(raw.proposeConfChange(many(ConfChangeTransition.auto))).toMatchObject({ replaced: "notJoint" });
  });

  test("in a joint configuration, a commit needs both majorities", () => {
    const cluster = clusterWithLeader([1, 2, 3]);
    for (const id of [4, 5]) cluster.join(id);
    const parts: SingleChange[] = [
      [addNode, 4],
      [addNode, 5],
      [removeNode, 2],
      [removeNode, 3],
    ];
    cluster.node(1).raw.proposeConfChange(many(ConfChangeTransition.jointExplicit, ...parts));
    cluster.tick(5);
    const { raw } = cluster.node(1);
    for (const group of [
      [1, 4, 5],
      [1, 2, 3],
    ]) {
      cluster.partition(group);
      const before = raw.commit;
      cluster.propose(1, "a");
      cluster.settle();
      expect(raw.commit).toBe(before);
      cluster.heal();
      cluster.tick(2);
      expect(raw.commit).toBeGreaterThan(before);
    }
  });

  test("a new leader leaves the joint configuration of a failed leader", () => {
    const cluster = clusterWithLeader([1, 2, 3]);
    cluster.passes = ({ entries }) =>
      !entries.some(({ type, data }) => type === EntryType.confChangeV2 && data.length === 0);
    cluster.node(1).raw.proposeConfChange(many(ConfChangeTransition.jointImplicit, [removeNode, 1]));
    cluster.settle();
    expect(cluster.node(2).raw.status().config.autoLeave).toBe(true);
    cluster.partition([2, 3]);
    cluster.elect(2);
    cluster.tick(3, [2, 3]);
    expect(cluster.node(3).raw.status().config).toEqual(confOf([2, 3]));
  });
});

describe("cases that elected two leaders in older algorithms", () => {
  test("an addition and a removal by different leaders do not lead to two leaders", () => {
    const cluster = clusterWithLeader([1, 2, 3, 4]);
    cluster.partition([1], [2, 3, 4]);
    cluster.join(5);
    cluster.node(1).raw.proposeConfChange(one(addNode, 5));
    cluster.settle();
    cluster.partition([2, 3, 4]);
    cluster.elect(2);
    cluster.node(2).raw.proposeConfChange(one(removeNode, 1));
    cluster.settle();
    expect(votersAt(cluster, 3)).toEqual([2, 3, 4]);
    const removedAt = cluster.node(2).raw.commit;
    // Member 1 returns. It can reach only member 4 and the member that it wanted to add.
    cluster.partition([1, 4, 5], [2, 3]);
    cluster.tick(40, [1, 4, 5]);
    cluster.node(1).raw.campaign();
    cluster.settle();
    expect(cluster.leaders().filter((id) => id !== 2)).toEqual([]);
    cluster.heal();
    cluster.tick(40);
    expect(cluster.node(3).raw.commit).toBeGreaterThanOrEqual(removedAt);
    expect(votersAt(cluster, 3)).toEqual([2, 3, 4]);
  });

  test("a member with unapplied committed changes of members does not start an election", () => {
    const cluster = clusterWithLeader([1, 2, 3]);
    const slow = cluster.node(3);
    for (const id of [4, 5]) cluster.join(id);
    // Member 3 stores and acknowledges all entries, but applies none.
    const settleWithoutThree = (): void => {
      for (let round = 0; round < 30; round++) {
        for (const node of cluster.nodes.values()) {
          if (node !== slow) node.work();
          else while (node.finishAppend()) continue;
          node.drain();
        }
        while (cluster.deliverOne()) continue;
      }
    };
    for (const id of [4, 5]) {
      cluster.node(1).raw.proposeConfChange(one(addNode, id));
      settleWithoutThree();
    }
    expect(votersAt(cluster, 1)).toEqual([1, 2, 3, 4, 5]);
    expect(votersAt(cluster, 3)).toEqual([1, 2, 3]);
    expect(slow.raw.commit).toBe(cluster.node(1).raw.commit);
    slow.raw.forgetLeader();
    slow.raw.campaign();
    expect(slow.raw.role).toBe("follower");
    while (slow.finishApply()) continue;
    slow.raw.campaign();
    expect(slow.raw.role).toBe("preCandidate");
  });

  test("a member with unapplied changes starts no election after a torn write has lost its hard state", () => {
    const cluster = clusterWithLeader([1, 2, 3]);
    for (const id of [4, 5]) cluster.join(id);
    const before = cluster.node(3).disk.hardState;
    for (const id of [4, 5]) {
      cluster.node(1).raw.proposeConfChange(one(addNode, id));
      cluster.tick(3);
    }
    const torn = cluster.node(3);
    const changes = torn.disk.entries.filter(({ type }) => type !== EntryType.normal).map(({ index }) => index);
    expect(changes).toHaveLength(2);
    torn.disk.hardState = before;
    torn.restart();
    expect(torn.raw.commit).toBe(changes[0]);
    cluster.partition([1, 3], [2, 4, 5]);
    torn.raw.campaign();
    expect(torn.raw.role).toBe("follower");
    // The recovered commit index is made durable with the first batch.
    expect(torn.raw.ready().hardState).toMatchObject({ commit: changes[0] });
  });
});

test("a learner with the longest log learns of its promotion from a request for its vote", () => {
  const cluster = new Cluster([1, 2], {}, [3]);
  cluster.elect(1);
  const { raw } = cluster.node(1);
  raw.proposeConfChange({ id: 1n, type: ConfChangeType.addNode, nodeId: member(3), context: new Uint8Array(0) });
  cluster.passes = ({ to, commit }) => to !== member(3) || commit < 3;
  cluster.settle();
  cluster.partition([2, 3]);
  cluster.propose(1, "only at the learner");
  cluster.settle();
  cluster.node(3).raw.step({ ...cluster.sentOf(MessageType.app).findLast(({ to }) => to === member(3)), commit: 2 });
  expect(cluster.node(3).raw.status()).toMatchObject({ lastIndex: 4, config: confOf([1, 2], [3]) });
  cluster.tick(60);
  expect(cluster.sentOf(MessageType.preVote).find(({ from }) => from === member(2))).toMatchObject({
    commit: 3,
    rejectHint: 2,
  });
  expect(cluster.leaders()).toEqual([3]);
});

test("a member that is removed and added again in one change has acknowledged nothing", () => {
  const cluster = new Cluster([1, 2, 3], {}, [4]);
  cluster.elect(1);
  cluster.partition([1, 2, 3]);
  const { raw } = cluster.node(1);
  const changes = [ConfChangeType.removeNode, ConfChangeType.addNode].map((type) => ({ type, nodeId: member(4) }));
  expect(raw.status().progress[3].match).toBe(2);
  raw.proposeConfChange({ transition: ConfChangeTransition.auto, changes, context: new Uint8Array(0) });
  cluster.settle();
  expect(raw.status().progress[3].match).toBe(0);
});

test.each([
  ["removes the last voter", { id: 1n, type: ConfChangeType.removeNode, nodeId: member(1) }],
  ["has an unknown type", { id: 1n, type: 9, nodeId: member(2) }],
  ["leaves no joint configuration", { transition: ConfChangeTransition.auto, changes: [] }],
])("confChangeFault objects to a committed change that %s", (_, change) => {
  expect(new Cluster([1]).node(1).raw.confChangeFault({ ...change, context: new Uint8Array(0) })).toBeDefined();
});
