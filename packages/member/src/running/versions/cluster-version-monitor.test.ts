import { KvError } from "@quorate/api";
import type { MemberId } from "@quorate/base";
import { VirtualClock } from "@quorate/base/testing";
import { expect, test } from "vitest";
import { ClusterVersionMonitor } from "./cluster-version-monitor.ts";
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
    propose: (_kind: number, _body: Uint8Array, waiter: { fail(error: Error): void; settle(outcome: never): void }) => {
      proposals += 1;
      if (proposals <= 3) return waiter.fail(new KvError("timeout"));
      membership.clusterVersion = "3.6.0";
      waiter.settle({} as never);
    },
    proposeV2: () => undefined,
  };
  const monitor = new ClusterVersionMonitor(context, requests);
  monitor.start();
  await clock.advance(30_000);
  expect([proposals, membership.clusterVersion]).toEqual([4, "3.6.0"]);
  monitor.stop();
});

test("a leader asks for the versions of the members only while the cluster version can change", async () => {
  const clock = new VirtualClock();
  const downgrade = { targetVersion: "" };
  const membership = { clusterVersion: "3.6.0", list: () => [{ id: 2n, peerUrls: [] }] };
  let questions = 0;
  const context = partialContext({
    clock,
    localId: 1n,
    lead: 1n,
    options: { serverVersion: "3.6.14" },
    membership,
    directory: { versions: async () => ((questions += 1), { kind: "closed" }) },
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
  monitor.stop();
});
