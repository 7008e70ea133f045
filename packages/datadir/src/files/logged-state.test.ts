/** The decisions of a start, after a power cut that has left all entries of a new cluster in the log only. */
import { answered } from "@quorate/base";
import { expect, test } from "vitest";
import { checkNoDuplicateMember } from "@quorate/machine";
import { MemoryCluster, Node } from "@quorate/member/testing";
import { storedMember } from "../inspection/stored-member.ts";

const rareCommits = { overrides: { backendBatchMs: 600_000 } };

async function afterPowerCut(): Promise<MemoryCluster> {
  const cluster = await MemoryCluster.start(3, rareCommits);
  await cluster.settle(cluster.put(cluster.node("m1").running, "k", "v"));
  for (const name of cluster.nodes.keys()) cluster.kill(name);
  return cluster;
}

test("a start knows the members that only its log has", async () => {
  const { initial, logged } = (await (await afterPowerCut()).boot("m1")).storage;
  expect(initial.applied).toBe(0);
  expect(logged.members.map(({ name }) => name).sort()).toEqual(["m1", "m2", "m3"]);
});

test("the directory of another member is refused, even if only its log names that member", async () => {
  const cluster = await afterPowerCut();
  cluster.nodes.set("m2", new Node("m2", cluster.node("m1").disk));
  await expect(cluster.boot("m2")).rejects.toThrow('named "m1"');
});

test("a copy is refused while its original runs, even if only its log has the members", async () => {
  const cluster = await afterPowerCut();
  const { options, storage } = await cluster.boot("m1");
  const peerRpc = { members: async () => ({ kind: "closed" }), runsAs: async () => answered(true) };
  const { memberId, clusterId, identity, logged } = storage;
  const notApplied = { memberId, clusterId, identity, logged };
  const check = checkNoDuplicateMember(options, { clock: cluster.clock, peerRpc }, notApplied);
  await expect(cluster.settle(check)).rejects.toThrow("already runs at");
});

test("a copy without its identity file keeps the name of its disk, even if only its log has that name", async () => {
  const cluster = await MemoryCluster.start(3, rareCommits);
  const { disk, running } = cluster.node("m1");
  const { name } = running.storage.identity.record.disk;
  cluster.kill("m1");
  disk.remove("/data/member/identity");
  expect((await cluster.boot("m1")).storage.identity.record).toMatchObject({
    disk: { name },
    copy: expect.any(String),
  });
});

test("a stopped member tells its newest URL, even if its database has an older one", async () => {
  const cluster = await MemoryCluster.start(1, rareCommits);
  const { disk, running } = cluster.node("m1");
  await cluster.settle(running.storage.backend.commit());
  await cluster.settle(running.changes.update(running.id, ["http://moved:2380"]));
  cluster.kill("m1");
  const stored = await cluster.settle(storedMember({ dataDir: "/data" }, { disk, clock: cluster.clock }));
  expect(stored?.peerUrls).toEqual(["http://moved:2380"]);
  expect((await cluster.boot("m1")).storage.initial.applied).toBeLessThan(running.applied);
});
