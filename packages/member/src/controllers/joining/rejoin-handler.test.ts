import { expect, test } from "vitest";
import { toJson } from "@quorate/datadir";
import { Node, MemoryCluster } from "../../testing/cluster.ts";

test.each(["learner", "voter"])("a wiped %s returns with a new ID in the same role", async (role) => {
  const cluster = await MemoryCluster.start(2);
  const bootEmpty = async () => {
    cluster.nodes.set("m3", Object.assign(new Node("m3"), { overrides: { rejoin: true } }));
    const member = await cluster.boot("m3", "existing");
    await cluster.settle(member.whenReady());
    await cluster.clock.advance(10_000);
    return member.id;
  };
  await cluster.clock.advance(6000);
  await cluster.settle(cluster.leader().changes.add(["http://m3:2380"], role === "learner"));
  const old = await bootEmpty();
  cluster.kill("m3");
  const successor = await bootEmpty();
  const { membership } = cluster.leader().stateMachine;
  expect(membership.isRemoved(old)).toBe(true);
  expect(membership.get(successor).isLearner).toBe(role === "learner");
});

test("a voter that the quorum needs joins as soon as the leader has stepped down", async () => {
  const cluster = await MemoryCluster.start(1, { overrides: { memberAddPolicy: "immediate" } });
  await cluster.settle(cluster.leader().changes.add(["http://m2:2380"], false));
  const addedMs = cluster.clock.nowMs();
  cluster.nodes.set("m2", Object.assign(new Node("m2"), { overrides: { rejoin: true } }));
  const member = await cluster.boot("m2", "existing");
  expect(cluster.clock.nowMs() - addedMs).toBeLessThan(3 * member.options.electionMs);
  await cluster.settle(member.whenReady());
});

test.each(["rejoin", "newDisk"])("the question %s does not wait for the next leader", async (kind) => {
  const cluster = await MemoryCluster.start(3);
  const leader = cluster.leader();
  const request = { name: "m4", peerUrls: ["http://m4:2380"], clusterId: leader.clusterId, id: 4n };
  const ask = () => cluster.settle(leader.answerIdentity(toJson({ [kind]: request })));
  cluster.isolate(cluster.nameOf(leader));
  expect(await ask()).toContain("leader changed");
  expect(await ask()).toContain("no leader");
});
