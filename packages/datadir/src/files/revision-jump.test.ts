import { expect, test } from "vitest";
import { MemoryCluster, valueAt } from "@quorate/member/testing";

test("--jump-revision raises the revision once, until there was a start without --force-new-cluster", async () => {
  const cluster = await MemoryCluster.start(3);
  const node = cluster.node("m1");
  await cluster.settle(cluster.put(node.running, "k", "v"));
  for (const name of ["m2", "m3"]) cluster.kill(name);
  const raises = async (overrides): Promise<boolean> => {
    const before = node.running.stateMachine.store.revision;
    await cluster.settle(node.running.stop());
    node.overrides = overrides;
    const member = await cluster.boot("m1");
    await cluster.clock.until(() => member.isLeader);
    expect(valueAt(member, "k")).toBe("v");
    const { store } = member.stateMachine;
    if (store.revision === before) return false;
    expect([store.compactRevision, store.isJump(store.revision)]).toEqual([store.revision - 1, true]);
    return true;
  };
  const jump = { forceNewCluster: true, jumpRevision: true };
  const raised = [];
  for (const flags of [{ forceNewCluster: true }, jump, jump, {}, jump]) raised.push(await raises(flags));
  expect(raised).toEqual([false, true, false, false, true]);
});
