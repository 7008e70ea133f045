import { ConfChangeType, MessageType, newEntry, newMessage, EntryType, encodeConfChange } from "@quorate/raft";
import { changeContext } from "@quorate/state";
import { expect, test } from "vitest";
import { MemoryCluster } from "../testing/cluster.ts";

/** Starts three members. The leader allows two learners, and one follower allows none. */
async function start() {
  const cluster = await MemoryCluster.start(3, { overrides: { learnersMax: 2 } });
  const leader = cluster.leader();
  const [follower, other] = cluster.up().filter((member) => member !== leader);
  const name = cluster.nameOf(other);
  cluster.kill(name);
  cluster.node(name).overrides = { learnersMax: 0 };
  await cluster.boot(name);
  await cluster.clock.advance(6000);
  const learners = async () => {
    await cluster.clock.advance(1000);
    return cluster.up().map((member) => member.raftStatus().config.learners.length);
  };
  return { cluster, leader, follower, learners };
}

test.each(["leader", "follower"])(
  "members with different --max-learners agree on a learner that the %s adds",
  async (role) => {
    const started = await start();
    await started.cluster.settle(started[role].changes.add(["http://m4:2380"], true));
    expect(await started.learners()).toEqual([1, 1, 1]);
  },
);

test("members with different --max-learners agree on a learner that etcd proposes to a leader of Quorate", async () => {
  const { leader, follower, learners } = await start();
  const record = { id: 4n, peerUrls: ["http://m4:2380"], isLearner: true, name: "", clientUrls: [] };
  const change = { id: 7n, type: ConfChangeType.addLearnerNode, nodeId: record.id, context: changeContext(record) };
  const entries = [newEntry(EntryType.confChange, 0, 0, encodeConfChange(change))];
  leader.step({ ...newMessage(MessageType.prop, leader.id, follower.id, 0), entries });
  expect(await learners()).toEqual([1, 1, 1]);
});
