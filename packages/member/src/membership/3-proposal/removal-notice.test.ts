import { expect, test } from "vitest";
import { MemoryCluster } from "../../testing/cluster.ts";

/** Each member needs 50 ms to send its clients away. `drained` has its name, and whether it was still a follower then. */
async function started(count = 3) {
  const cluster = await MemoryCluster.start(count);
  await cluster.clock.advance(6000);
  const drained = [];
  for (const member of cluster.up()) {
    cluster.node(cluster.nameOf(member)).listener.onLeaving = async () => {
      await cluster.clock.sleep(50);
      drained.push([cluster.nameOf(member), !member.isLeader && !member.stateMachine.membership.isRemoved(member.id)]);
    };
  }
  const leader = cluster.leader();
  const [follower, other] = cluster.up().filter((member) => member !== leader);
  return { cluster, drained, leader, follower, other };
}

test.each([
  ["follower", "leader"],
  ["follower", "other"],
  ["follower", "follower"],
  ["leader", "follower"],
  ["leader", "leader"],
])("the %s sends its clients away before a removal that the %s has received", async (removed, at) => {
  const { cluster, drained, ...members } = await started();
  await cluster.settle(members[at].changes.remove(members[removed].id));
  expect(drained).toEqual([[cluster.nameOf(members[removed]), true]]);
});

test("a refused removal sends no clients away", async () => {
  const { cluster, drained, leader, follower, other } = await started();
  cluster.kill(cluster.nameOf(other));
  await expect(cluster.settle(leader.changes.remove(follower.id))).rejects.toMatchObject({ code: "unhealthy" });
  await cluster.clock.advance(1000);
  expect(drained).toEqual([]);
});

test("a removal that is refused while it waits for another one sends no clients away", async () => {
  const { cluster, drained, leader, follower, other } = await started(5);
  const removals = Promise.allSettled([follower, other].map(({ id }) => leader.changes.remove(id)));
  for (const member of cluster.up())
    if (![leader, follower, other].includes(member)) cluster.kill(cluster.nameOf(member));
  expect((await cluster.settle(removals))[1].reason.code).toBe("unhealthy");
  expect(drained.map(([name]) => name)).not.toContain(cluster.nameOf(other));
});

test.each([
  ["dead", 50, (cluster, name) => cluster.kill(name)],
  ["etcd", 50, (cluster, name) => (cluster.node(name).program = { server: "3.6.14" })],
  ["silent", 1050, (cluster) => (cluster.connectMs = 60_000)],
])("a member that is %s is removed within %i ms", async (_, limitMs, disturb) => {
  const { cluster, leader, follower } = await started();
  disturb(cluster, cluster.nameOf(follower));
  await cluster.settle(leader.changes.remove(follower.id), limitMs);
  expect(leader.stateMachine.membership.isRemoved(follower.id)).toBe(true);
});

test("with an election timeout of 5 s, a removal waits for only 1 s for a silent member", async () => {
  const cluster = await MemoryCluster.start(3, { overrides: { electionMs: 5000, heartbeatMs: 250 } });
  await cluster.clock.advance(6000);
  const follower = cluster.up().find(({ isLeader }) => !isLeader);
  cluster.connectMs = 60_000;
  await cluster.settle(cluster.leader().changes.remove(follower.id), 1050);
  expect(cluster.leader().stateMachine.membership.isRemoved(follower.id)).toBe(true);
});

test("a member that learns of its own removal only from the others answers that call", async () => {
  const { cluster, leader, follower } = await started();
  follower.holdEntries(true);
  const removal = follower.changes.remove(follower.id);
  await cluster.clock.until(() => leader.stateMachine.membership.isRemoved(follower.id));
  await cluster.clock.advance(200);
  follower.reportRemoved();
  await expect(cluster.settle(removal)).resolves.toBeUndefined();
});
