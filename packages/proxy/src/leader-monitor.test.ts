import { Status, WatchMethods } from "@quorate/api";
import { failed } from "@quorate/client/testing";
import { expect, test, vi } from "vitest";
import { ClusterLeaderMonitor } from "./leader-monitor.ts";
import { ProxiedCall, ProxyWorld } from "./testing/world.ts";

const noLeader = "etcdserver: no leader";

function monitoring() {
  const world = new ProxyWorld();
  const monitor = new ClusterLeaderMonitor(world.context);
  const follow = (hasleader = "true") => {
    const client = new ProxiedCall(WatchMethods.watch, new Uint8Array(0), { metadata: { hasleader } });
    const close = vi.fn();
    return { client, close, end: monitor.follow(client.atProxy, close) };
  };
  const refuseWith = (message: string): void => {
    world.members.onStream = () => failed(Status.unavailable, message);
    world.members.streams.at(-1)?.raw.fail(Status.unavailable, message);
  };
  return { world, streams: world.members.streams, follow, refuseWith };
}

test("a proxy has one stream to a member as long as any of its clients requires a leader", async () => {
  const { world, streams, follow } = monitoring();
  const opened = vi.spyOn(world.context.caller, "stream");
  const indifferent = follow("false");
  indifferent.end();
  expect([streams.length, indifferent.close.mock.calls.length]).toEqual([0, 1]);
  const first = follow();
  const second = follow();
  await world.clock.settle();
  // The range is empty, so the member creates no watch.
  expect(streams).toMatchObject([{ requests: [{ createRequest: { key: "b", rangeEnd: "a" } }] }]);
  expect(opened.mock.calls[0]?.[1].leavesSilentMember).toBe(true);
  first.end();
  expect([streams[0]?.isCancelled, first.close.mock.calls.length]).toEqual([false, 1]);
  second.end();
  follow();
  expect(streams.map(({ isCancelled }) => isCancelled)).toEqual([true, false]);
});

test("streams that require a leader end after a second in which no member had one, in each outage", async () => {
  const { world, follow, refuseWith } = monitoring();
  refuseWith(noLeader);
  for (let outage = 0; outage < 2; outage++) {
    await world.clock.advance(500);
    const followers = [follow(), follow()];
    await world.clock.advance(999);
    expect(followers.map(({ client }) => client.failure)).toEqual([undefined, undefined]);
    await world.clock.advance(1);
    for (const { client, close } of followers)
      expect([client.failure?.message, close.mock.calls.length]).toEqual([noLeader, 1]);
  }
});

test("streams that require a leader outlast several short elections", async () => {
  const { world, follow, refuseWith } = monitoring();
  const { client } = follow();
  for (let election = 0; election < 3; election++) {
    refuseWith(noLeader);
    await world.clock.advance(700);
    world.members.onStream = (stream) => stream.send({ canceled: true });
    await world.clock.advance(200);
  }
  expect(client.failure).toBeUndefined();
});

test.each(["connection refused", "etcdserver: request timed out"])(
  "while members fail with %j, a proxy keeps its streams and asks every 100 ms, until no client is left",
  async (message) => {
    const { world, streams, follow, refuseWith } = monitoring();
    refuseWith(message);
    const first = follow();
    await world.clock.advance(1550);
    const second = follow();
    expect([first.client.failure, streams.length]).toEqual([undefined, 16]);
    first.end();
    second.end();
    await world.clock.advance(500);
    expect(streams).toHaveLength(16);
  },
);
