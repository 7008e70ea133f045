import { KvError } from "@quorate/api";
import type { MemberId } from "@quorate/base";
import { VirtualClock } from "@quorate/base/testing";
import { expect, test } from "vitest";
import { ClusterVersionMonitor } from "./cluster-version-monitor.ts";
import { MemoryCluster, Node } from "../../testing/cluster.ts";
import { partialContext } from "../../testing/context.ts";

test("a leader that fails to set the cluster version tries again until it succeeds", async () => {
  const clock = new VirtualClock();
  const localId = 1n as MemberId;
  const self = { id: localId, name: "a", peerUrls: [], clientUrls: [], isLearner: false };
  const membership = { clusterVersion: "3.5.0", get: () => self, list: () => [self] };
  let proposals = 0;
  const context = partialContext({
    clock,
    localId,
    lead: localId,
    options: { serverVersion: "3.6.14" },
    membership,
    storage: { stateMachine: { downgrade: { targetVersion: "" } } },
  });
  const requests = {
    whenProposed: async () => {
      proposals += 1;
      if (proposals <= 3) throw new KvError("timeout");
      membership.clusterVersion = "3.6.0";
    },
    proposeV2: () => undefined,
  };
  const monitor = new ClusterVersionMonitor(context, requests);
  monitor.start();
  await clock.advance(30_000);
  expect([proposals, membership.clusterVersion]).toEqual([4, "3.6.0"]);
  context.serviceTasks.stop();
});

test("a leader asks for the versions of the members only while the cluster version can change", async () => {
  const clock = new VirtualClock();
  const downgrade = { targetVersion: "" };
  const membership = { clusterVersion: "3.6.0", list: () => [{ id: 2n, peerUrls: [], clientUrls: [] }] };
  let questions = 0;
  const context = partialContext({
    clock,
    localId: 1n,
    lead: 1n,
    options: { serverVersion: "3.6.14" },
    membership,
    peerRpc: { versions: async () => ((questions += 1), { kind: "closed" }) },
    storage: { stateMachine: { downgrade } },
  });
  const monitor = new ClusterVersionMonitor(context, {});
  const questionsInRound = async () => {
    questions = 0;
    await clock.advance(4000);
    return questions;
  };
  monitor.start();
  expect(await questionsInRound()).toBe(0);
  downgrade.targetVersion = "3.5.0";
  expect(await questionsInRound()).toBe(1);
  downgrade.targetVersion = "";
  membership.clusterVersion = "3.5.0";
  expect(await questionsInRound()).toBe(1);
  context.serviceTasks.stop();
});

test("a cluster rises to 3.7 when its last member has that version, and stays there when the members lose it", async () => {
  const cluster = await MemoryCluster.start(3);
  const versions = [];
  for (const serverVersion of ["3.7.3", "3.6.14"]) {
    for (const name of cluster.up().map((member) => cluster.nameOf(member))) {
      cluster.kill(name);
      cluster.node(name).overrides = { serverVersion };
      const member = await cluster.boot(name);
      cluster.node(name).program = { ...cluster.node(name).program, server: member.version };
      await cluster.clock.advance(8000);
      versions.push(`${member.version} in ${member.stateMachine.membership.clusterVersion}`);
    }
  }
  const rising = ["3.7.3 in 3.6.0", "3.7.3 in 3.6.0", "3.7.3 in 3.7.0"];
  expect(versions).toEqual([...rising, ...Array(3).fill("3.7.0 in 3.7.0")]);
});

test("a new cluster has its real version as soon as its late member serves, and not only at the next poll", async () => {
  const cluster = new MemoryCluster();
  for (const name of ["m1", "m2", "m3"]) cluster.nodes.set(name, new Node(name));
  const { membership } = (await cluster.boot("m1")).stateMachine;
  await cluster.boot("m2");
  await cluster.clock.until(() => membership.clusterVersion !== "");
  expect(membership.clusterVersion).toBe("3.0.0");
  await cluster.settle((await cluster.boot("m3")).whenReady());
  await cluster.clock.advance(50);
  expect(membership.clusterVersion).toBe("3.6.0");
});
