import { LeaseMethods, WatchMethods } from "@quorate/api";
import { Metadata } from "@quorate/grpc";
import { MemoryCluster } from "@quorate/member/testing";
import { MessageType } from "@quorate/raft";
import { expect, test, vi } from "vitest";
import { ServedMember } from "../testing/served-member.ts";

/** A follower that loses each append with entries. */
async function behindWrongMtu() {
  const cluster = await MemoryCluster.start(3);
  await cluster.clock.advance(6000);
  const member = cluster.up().find(({ isLeader }) => !isLeader);
  const served = ServedMember.around(member, cluster.clock);
  const step = member.step.bind(member);
  const loss = vi
    .spyOn(member, "step")
    .mockImplementation((message, ...rest) =>
      message.type === MessageType.app && message.entries.length > 0 ? undefined : step(message, ...rest),
    );
  const open = (path) => served.stream(path, new Metadata().add("hasleader", "true"));
  const put = () => cluster.settle(cluster.put(cluster.leader(), "k", "v"));
  return { clock: cluster.clock, member, served, loss, open, put };
}

test("a follower that receives no entries moves watches within 12 s, and keeps renewals and unknown clients", async () => {
  const { clock, served, open, put } = await behindWrongMtu();
  const kept = [open(LeaseMethods.leaseKeepAlive), served.stream(WatchMethods.watch)];
  await put();
  for (let round = 0; round < 2; round++) {
    const go = new Metadata().add("user-agent", "grpc-go/1.80.0").add("client-api-version", "3.7");
    const watches = [open(WatchMethods.watch), served.stream(WatchMethods.watch, go)];
    await clock.advance(7000);
    expect(watches.map(({ failure }) => failure)).toEqual([undefined, undefined]);
    await clock.advance(5000);
    expect(watches.map(({ failure }) => failure)).toEqual(["etcdserver: no leader", "etcdserver: server stopped"]);
  }
  expect(kept.map(({ failure }) => failure)).toEqual([undefined, undefined]);
});

test.each([
  ["nobody writes", async () => undefined],
  [
    "the entries are 8 s late",
    ({ clock, loss, put }) => put().then(() => clock.startTimer(8000, () => loss.mockRestore())),
  ],
  ["its disk is slow", ({ member, put }) => put().then(() => vi.spyOn(member, "applied", "get").mockReturnValue(1))],
])("a follower keeps its watches if %s", async (_, disturb) => {
  const scene = await behindWrongMtu();
  const watch = scene.open(WatchMethods.watch);
  await disturb(scene);
  await scene.clock.advance(30_000);
  expect(watch.failure).toBeUndefined();
});

test("a follower keeps its watches only as long as it receives a snapshot", async () => {
  const { clock, member, open, put } = await behindWrongMtu();
  const watch = open(WatchMethods.watch);
  await put();
  const sink = member.receiveDatabase(1000);
  await clock.advance(30_000);
  expect(watch.failure).toBeUndefined();
  sink.abort();
  await clock.advance(12_000);
  expect(watch.failure).toBe("etcdserver: no leader");
});
