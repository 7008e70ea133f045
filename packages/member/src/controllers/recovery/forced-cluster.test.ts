import type { MemberId } from "@quorate/base";
import { ConfChangeType, EntryType, encodeConfChange, newEntry } from "@quorate/raft";
import { changeContext } from "@quorate/state";
import { logStart, Wal } from "@quorate/wal";
import { expect, test } from "vitest";
import { Node, MemoryCluster } from "../../testing/cluster.ts";
import { valueAt } from "../../testing/lagging.ts";

test("a forced new cluster accepts another member if a torn write had lost the term of the last entry", async () => {
  const old = await MemoryCluster.start(3);
  const before = old.node("m1").running;
  await old.settle(old.put(before, "k", "v"));
  await old.clock.advance(1000);
  const { disk } = old.node("m1");
  await old.settle(before.stop());
  // The power cut keeps the first entry of a new leader, but not the hard state after it.
  const { wal, hardState, entries } = await Wal.open(disk, "/data/member/wal", logStart);
  wal.append(undefined, [newEntry(EntryType.normal, hardState.term + 1, entries.length + 1, new Uint8Array(0))]);
  await wal.close();

  const forced = new MemoryCluster({ overrides: { forceNewCluster: true } });
  forced.nodes.set("m1", new Node("m1", disk));
  const alone = await forced.boot("m1");
  await forced.clock.until(() => alone.isLeader);
  await forced.settle(alone.stop());

  const cluster = new MemoryCluster();
  cluster.nodes.set("m1", new Node("m1", disk));
  const member = await cluster.boot("m1");
  await cluster.clock.until(() => member.isLeader);
  cluster.nodes.set("m4", new Node("m4"));
  await cluster.settle(member.changes.add([cluster.node("m4").url], false));
  const added = await cluster.boot("m4", "existing");
  await cluster.clock.until(() => valueAt(added, "k") === "v");
  await cluster.settle(cluster.put(member, "k", "2"));
  expect(valueAt(member, "k")).toBe("2");
});

test.each([
  ["addition", ConfChangeType.addNode],
  ["addition of a learner", ConfChangeType.addLearnerNode],
  ["removal", ConfChangeType.removeNode],
])("a forced new cluster has a leader and one member if its log ends with an uncommitted %s", async (_what, type) => {
  const old = await MemoryCluster.start(3);
  await old.clock.advance(1000);
  const { disk, running } = old.node("m1");
  const nodeId = type === ConfChangeType.removeNode ? old.node("m2").running.id : (4n as MemberId);
  await old.settle(running.stop());
  const isLearner = type === ConfChangeType.addLearnerNode;
  const context = changeContext({ id: nodeId, peerUrls: ["http://m4:2380"], isLearner, name: "", clientUrls: [] });
  const change = encodeConfChange({ id: 1n, type, nodeId, context });
  const { wal, hardState, entries } = await Wal.open(disk, "/data/member/wal", logStart);
  wal.append(undefined, [newEntry(EntryType.confChange, hardState.term, entries.length + 1, change)]);
  await wal.close();

  for (const forceNewCluster of [true, false]) {
    const cluster = new MemoryCluster({ overrides: { forceNewCluster } });
    cluster.nodes.set("m1", new Node("m1", disk));
    const member = await cluster.boot("m1");
    await cluster.clock.advance(5000);
    expect(member.stateMachine.membership.list().map(({ id }) => id)).toEqual([member.id]);
    await cluster.settle(cluster.put(member, "k", "v"));
    await cluster.settle(member.stop());
  }
});

test("a forced new cluster does not remove a quorum that was added later, if the flag is still set", async () => {
  const old = await MemoryCluster.start(3);
  const { disk } = old.node("m1");
  await old.settle(old.node("m1").running.stop());
  const cluster = new MemoryCluster({ overrides: { forceNewCluster: true } });
  cluster.nodes.set("m1", new Node("m1", disk));
  // The flag has no effect while the member is alone.
  for (let start = 0; start < 2; start++) {
    const alone = await cluster.boot("m1");
    await cluster.clock.until(() => alone.isLeader);
    for (const name of start === 1 ? ["m4", "m5"] : []) {
      const node = new Node(name);
      node.overrides = { forceNewCluster: false };
      cluster.nodes.set(name, node);
      await cluster.clock.advance(6000);
      await cluster.settle(alone.changes.add([node.url], false));
      await cluster.settle((await cluster.boot(name, "existing")).whenReady());
    }
    for (const member of cluster.up()) await cluster.settle(member.stop());
  }
  for (const name of ["m4", "m5"]) cluster.nodes.delete(name);
  await expect(cluster.boot("m1")).rejects.toThrow("an earlier start had this flag");
  const normal = new MemoryCluster();
  normal.nodes.set("m1", new Node("m1", disk));
  const member = await normal.boot("m1");
  await normal.settle(member.stop());
  const again = await cluster.boot("m1");
  await cluster.clock.until(() => again.isLeader);
  expect(again.stateMachine.membership.list()).toHaveLength(1);
});

test("a forced start continues a directory with another name and URL, even if the flags list other members", async () => {
  const old = await MemoryCluster.start(1);
  await old.settle(old.put(old.node("m1").running, "k", "v"));
  await old.settle(old.node("m1").running.stop());
  const cluster = new MemoryCluster();
  for (const node of [new Node("n1", old.node("m1").disk), new Node("n2")]) cluster.nodes.set(node.name, node);
  await expect(cluster.boot("n1")).rejects.toThrow('named "m1"');
  cluster.node("n1").overrides = { forceNewCluster: true };
  const member = await cluster.boot("n1");
  await cluster.settle(member.whenReady());
  expect(valueAt(member, "k")).toBe("v");
});
