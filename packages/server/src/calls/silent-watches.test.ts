import * as api from "@quorate/api";
import { utf8Encode } from "@quorate/base";
import { Metadata } from "@quorate/grpc";
import { MemoryCluster } from "@quorate/member/testing";
import { expect, test } from "vitest";
import { ServedMember } from "../testing/served-member.ts";
import { isMovableWatch, ReturningWatches } from "./silent-watches.ts";

const { ElectionMethods, LeaseMethods, WatchMethods } = api;
const stopped = "etcdserver: server stopped";

test.each([
  [WatchMethods.watch, {}, true],
  [WatchMethods.watch, { "client-api-version": "3.4" }, true],
  [WatchMethods.watch, { "client-api-version": "3.4", token: "t" }, false],
  [WatchMethods.watch, { "client-api-version": "3.5", token: "t" }, true],
  [ElectionMethods.observe, {}, true],
  [LeaseMethods.leaseKeepAlive, {}, false],
])("the stream %s with the metadata %j leaves a partitioned member: %s", (path, fields, expected) => {
  expect(isMovableWatch({ path, metadata: new Map(Object.entries(fields)) })).toBe(expected);
});

test("a member refuses one watch of Go's client for each that it has just moved from the same connection", () => {
  let nowMs = 0;
  const returning = new ReturningWatches({ nowMs: () => nowMs });
  const metadata = new Metadata().add("user-agent", "grpc-go/1.80.0").add("client-api-version", "3.7");
  const go = { peer: {}, metadata };
  const other = { peer: {}, metadata: new Metadata() };
  for (const stream of [go, go, other]) returning.onMoved(stream);
  const opened = [{ peer: {}, metadata }, other, go, go, go];
  expect(opened.map((stream) => returning.turnsAway(stream))).toEqual([false, false, true, true, false]);
  returning.onMoved(go);
  nowMs = 2000;
  expect(returning.turnsAway(go)).toBe(false);
});

async function atFollower(overrides = {}) {
  const cluster = await MemoryCluster.start(3, { overrides });
  const member = cluster.up().find(({ isLeader }) => !isLeader);
  const served = ServedMember.around(member, cluster.clock);
  const watch = (...keys) => {
    const stream = served.stream(WatchMethods.watch, new Metadata());
    for (const key of keys) stream.send(api.encodeWatchRequest({ createRequest: { key: utf8Encode(key) } }));
    return stream;
  };
  const cut = async () => {
    cluster.isolate(cluster.nameOf(member));
    await cluster.clock.until(() => member.lead === 0n);
  };
  return { cluster, clock: cluster.clock, served, watch, cut };
}

test.each([1000, 3000])("a partitioned member ends its watches every 15 election timeouts of %i ms", async (ms) => {
  const { clock, served, watch, cut } = await atFollower({ electionMs: ms });
  const observer = served.stream(ElectionMethods.observe);
  observer.send(api.encodeLeaderRequest({ name: utf8Encode("e") }));
  let stream = watch("k");
  await clock.advance(100);
  await cut();
  for (let round = 0; round < 2; round++, stream = watch("k")) {
    await clock.advance(14.9 * ms);
    expect(stream.failure).toBeUndefined();
    await clock.advance(1.2 * ms);
    expect([stream.failure, observer.failure]).toEqual([stopped, stopped]);
  }
});

test("watches stay through several outages that are shorter than 15 election timeouts", async () => {
  const { cluster, clock, watch, cut } = await atFollower();
  const stream = watch("k");
  for (let round = 0; round < 3; round++) {
    await cut();
    await clock.advance(12_000);
    cluster.heal();
    await clock.advance(3000);
  }
  expect([stream.failure, stream.answers.length]).toEqual([undefined, 1]);
});

test("before its stream moves, a watcher learns its revision, unless its last event has told that", async () => {
  const { cluster, clock, watch, cut } = await atFollower();
  const stream = watch("quiet", "earlier", "last");
  for (const key of ["earlier", "other", "last"]) await cluster.settle(cluster.put(cluster.leader(), key, "v"));
  await clock.advance(500);
  stream.answers.length = 0;
  await cut();
  await clock.advance(17_000);
  const told = stream.answers.map(api.decodeWatchResponse).map(({ watchId, header }) => [watchId, header.revision]);
  expect([stream.failure, ...told]).toEqual([stopped, [0, 4], [1, 4]]);
});

test("a partitioned member sends a watch on if it has not learnt of its login, and refuses an expired token", async () => {
  const { clock, served, cut } = await atFollower();
  await cut();
  const { stateMachine, applied } = served.member;
  stateMachine.auth.setEnabled(true);
  const [newer, expired] = [applied, applied - 1].map((index) =>
    served.stream(WatchMethods.watch, new Metadata().add("token", `secret.${index}`)),
  );
  await clock.advance(10);
  expired.send(api.encodeWatchRequest({ createRequest: { key: utf8Encode("k") } }));
  await clock.advance(900);
  expect(newer.failure).toBeUndefined();
  expect(api.decodeWatchResponse(expired.answers[0]).cancelReason).toContain("invalid auth token");
  await clock.advance(200);
  expect([newer.failure, expired.failure]).toEqual([stopped, undefined]);
});
