import { expect, test } from "vitest";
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
  const { membership } = cluster.leader().machine;
  expect(membership.isRemoved(old)).toBe(true);
  expect(membership.get(successor).isLearner).toBe(role === "learner");
});
