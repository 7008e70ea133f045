import { newApplyRequest, newMemberEdit } from "@quorate/api";
import { sleepOn } from "@quorate/base";
import { expect, onTestFinished, test, vi } from "vitest";
import type { Member } from "../../member.ts";
import { Requests } from "../../requests/requests.ts";
import { MemoryCluster, Node } from "../../testing/cluster.ts";
import { lacksOnlyCall } from "./unreached-newcomer.ts";

test.each([
  [{}, true],
  [{ awaitsVote: false }, false],
  [{ isPublished: false }, false],
  [{ isFenced: true }, false],
  [{ leader: "none" }, false],
  [{ leader: "calls" }, false],
])("whether a newcomer with %j lacks only the call of the leader is %s", (facts, expected) => {
  const usual = { awaitsVote: true, isPublished: true, isFenced: false, leader: "dialled" };
  expect(lacksOnlyCall({ ...usual, ...facts })).toBe(expected);
});

async function withClosedPort(isLearner = false) {
  const cluster = await MemoryCluster.start(3);
  await cluster.clock.advance(6000);
  const leader = cluster.leader() as Member;
  const node = Object.assign(new Node("m4"), { isPortClosed: true });
  await cluster.settle(leader.changes.add([node.url], isLearner));
  cluster.nodes.set("m4", node);
  const fourth = await cluster.boot("m4", "existing");
  await cluster.settle(fourth.publisher.whenPublished());
  return { cluster, leader, node, fourth };
}

test("a pending voter with a closed port serves after three election timeouts, and without a pause until it votes", async () => {
  const { cluster, leader, node, fourth } = await withClosedPort();
  const onReady = vi.fn();
  fourth.whenReady().then(onReady, onReady);
  await cluster.clock.advance(2900);
  expect([onReady.mock.calls.length, fourth.mayServeClients]).toEqual([0, false]);
  await cluster.clock.advance(500);
  expect([onReady.mock.calls.length, fourth.mayServeClients]).toEqual([1, true]);
  await cluster.settle(cluster.put(fourth, "a", "1"));
  await cluster.clock.advance(20_000);
  expect(leader.raftStatus().config.voters).toHaveLength(3);
  node.isPortClosed = false;
  await cluster.clock.until(() => {
    expect(fourth.mayServeClients).toBe(true);
    return !fourth.isLearner;
  });
});

test("a learner with a closed port serves no clients", async () => {
  const { cluster, fourth } = await withClosedPort(true);
  await cluster.clock.advance(10_000);
  expect(fourth.mayServeClients).toBe(false);
});

test("a pending voter with a closed port does not begin to serve while it gets nothing from the leader", async () => {
  const { cluster, fourth } = await withClosedPort();
  cluster.isolate("m4");
  await cluster.clock.advance(10_000);
  expect(fourth.mayServeClients).toBe(false);
  cluster.heal();
  await cluster.settle(fourth.whenReady());
});

test("a pending voter with a closed port does not begin to serve while its reads show a lag", async () => {
  const { cluster, fourth } = await withClosedPort();
  const lagging = vi
    .spyOn(Requests.prototype, "whenLinearizable")
    .mockImplementation(() => sleepOn(cluster.clock, 1500));
  onTestFinished(() => lagging.mockRestore());
  await cluster.clock.advance(10_000);
  expect(fourth.mayServeClients).toBe(false);
  lagging.mockRestore();
  await cluster.settle(fourth.whenReady());
});

test("the two newcomers of an operation serve with closed ports, and the operation ends when these open", async () => {
  const cluster = await MemoryCluster.start(3);
  await cluster.clock.advance(6000);
  const nodes = ["m4", "m5"].map((name) => Object.assign(new Node(name), { isPortClosed: true }));
  const edits = nodes.map(({ name, url }) => ({ ...newMemberEdit(), action: "add", member: name, peerUrls: [url] }));
  const request = { ...newApplyRequest(), id: "op", edits, allowLowerTolerance: true };
  await cluster.settle((cluster.leader() as Member).operations.apply(request));
  await cluster.clock.advance(1000);
  for (const node of nodes) cluster.nodes.set(node.name, node);
  const members = [await cluster.boot("m4", "existing"), await cluster.boot("m5", "existing")];
  await cluster.clock.until(() => members.every((one) => one.isLearner && one.mayServeClients));
  for (const node of nodes) node.isPortClosed = false;
  await cluster.clock.until(() => members.every((one) => !one.isLearner));
});
