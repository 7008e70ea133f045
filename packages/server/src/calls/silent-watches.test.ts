import * as api from "@quorate/api";
import { utf8Encode } from "@quorate/base";
import { Metadata } from "@quorate/grpc";
import { MemoryCluster } from "@quorate/member/testing";
import { expect, test } from "vitest";
import { ServedMember } from "../testing/served-member.ts";
import { isMovableWatch, ReturningWatches, watchingPeers } from "./silent-watches.ts";

const { ElectionMethods, KVMethods, LeaseMethods, WatchMethods } = api;
const stopped = "etcdserver: server stopped";

const go = { "user-agent": "grpc-go/1.80.0", "client-api-version": "3.7" };
const python = { "user-agent": "grpc-python/1.51.1 grpc-c/29.0.0 (linux; chttp2)" };
const metadataOf = (fields) => Object.entries(fields).reduce((all, field) => all.add(...field), new Metadata());

test.each([
  [WatchMethods.watch, {}, false],
  [WatchMethods.watch, python, false],
  [WatchMethods.watch, { ...python, "client-api-version": "3.5" }, false],
  [WatchMethods.watch, { "user-agent": "grpc-go/1.80.0" }, false],
  [WatchMethods.watch, { "user-agent": api.ownUserAgent }, true],
  [WatchMethods.watch, { ...go, "client-api-version": "3.4" }, true],
  [WatchMethods.watch, { ...go, "client-api-version": "3.4", token: "t" }, false],
  [WatchMethods.watch, { ...go, "client-api-version": "3.5", token: "t" }, true],
  [ElectionMethods.observe, go, false],
  [ElectionMethods.observe, { "user-agent": api.ownUserAgent }, false],
  [LeaseMethods.leaseKeepAlive, go, false],
])("the client of the stream %s with the metadata %j is known to resume it: %s", (path, fields, expected) => {
  expect(isMovableWatch({ path, metadata: metadataOf(fields) })).toBe(expected);
});

test("a connection counts as watching by its address and port, and a local socket only by itself", () => {
  const local = { address: "", port: 0 };
  const isWatching = watchingPeers([{ peer: { address: "::1", port: 5 } }, { peer: local }]);
  const peers = [{ address: "::1", port: 5 }, { address: "::1", port: 6 }, local, { ...local }];
  expect(peers.map(isWatching)).toEqual([true, false, true, false]);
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

/** A key that ends with `?` asks for progress notifications. */
const createRequest = (key, more = {}) =>
  api.encodeWatchRequest({ createRequest: { key: utf8Encode(key), progressNotify: key.endsWith("?"), ...more } });
/** Takes the watch ID and the revision of each response since the last call. */
const taken = ({ answers }) =>
  answers
    .splice(0)
    .map(api.decodeWatchResponse)
    .map(({ watchId, header }) => [watchId, header.revision]);

async function atFollower(overrides = {}) {
  const cluster = await MemoryCluster.start(3, { overrides });
  const member = cluster.up().find(({ isLeader }) => !isLeader);
  const served = ServedMember.around(member, cluster.clock);
  const watchAs = (fields, ...keys) => {
    const stream = served.stream(WatchMethods.watch, metadataOf(fields));
    for (const key of keys) stream.send(createRequest(key));
    return stream;
  };
  const watch = (...keys) => watchAs(go, ...keys);
  const observe = () => {
    const stream = served.stream(ElectionMethods.observe, metadataOf(go));
    stream.send(api.encodeLeaderRequest({ name: utf8Encode("e") }));
    return stream;
  };
  const cut = async () => {
    cluster.isolate(cluster.nameOf(member));
    await cluster.clock.until(() => member.lead === 0n);
  };
  const put = async (...keys) => {
    for (const key of keys) await cluster.settle(cluster.put(cluster.leader(), key, "v"));
    await cluster.clock.advance(500);
  };
  const compact = (revision) =>
    served.answerTo(served.begin(KVMethods.compact, api.encodeCompactionRequest({ revision })));
  /** Lets time pass, while the transport finds the ports of `closed` other members closed. */
  const refusing = async (closed, ms) => {
    const others = cluster.up().filter((one) => one !== member);
    for (let passed = 0; passed < ms; passed += 2000) {
      for (const { id } of others.slice(0, closed)) member.reportGone(id);
      await cluster.clock.advance(2000);
    }
  };
  return { cluster, clock: cluster.clock, served, watch, watchAs, observe, cut, put, compact, refusing };
}

test.each([1000, 3000])("a partitioned member ends Go's watches every 15 election timeouts of %i ms", async (ms) => {
  const { clock, watch, cut } = await atFollower({ electionMs: ms });
  let stream = watch("k");
  await clock.advance(100);
  await cut();
  for (let round = 0; round < 2; round++, stream = watch("k")) {
    await clock.advance(14.9 * ms);
    expect(stream.failure).toBeUndefined();
    await clock.advance(1.2 * ms);
    expect(stream.failure).toBe(stopped);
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

test("watches of other clients and observers outlast long partitions, and get their events afterwards", async () => {
  const { cluster, clock, watch, watchAs, observe, cut, put } = await atFollower();
  const streams = [watchAs({}, "k"), watchAs(python, "k"), observe()];
  await clock.advance(100);
  taken(streams[0]);
  for (const revision of [2, 3]) {
    const moved = watch("k");
    await cut();
    await clock.advance(40_000);
    cluster.heal();
    await clock.advance(5000);
    await put("k");
    expect([moved, ...streams].map(({ failure }) => failure)).toEqual([stopped, undefined, undefined, undefined]);
    expect(taken(streams[0])).toEqual([[0, revision]]);
  }
});

test("Go's watch moves although the other voters refuse connections, because a firewall may do that", async () => {
  const { watch, cut, refusing } = await atFollower();
  const stream = watch("k");
  await cut();
  await refusing(2, 18_000);
  expect(stream.failure).toBe(stopped);
});

test("a watch that requires a leader and has asked for progress learns its revision before it ends", async () => {
  const { clock, watchAs, cut, put } = await atFollower();
  const stream = watchAs({ hasleader: "true" }, "quiet?", "quiet");
  await put("a", "b");
  taken(stream);
  await cut();
  await clock.advance(5000);
  expect([stream.failure, ...taken(stream)]).toEqual(["etcdserver: no leader", [0, 3]]);
});

const ours = { "user-agent": api.ownUserAgent, hasleader: "true" };

test.each([
  ["Go's client", "busy", go, stopped],
  ["Go's client", "quiet?", go, stopped],
  ["Go's client", "quiet", go, undefined],
  ["our client", "quiet?", ours, stopped],
  ["our client", "quiet", ours, undefined],
  ["Python", "busy", python, undefined],
  ["Python", "quiet?", python, undefined],
  ["Python with hasleader", "busy", { ...python, hasleader: "true" }, stopped],
])("a member that sends its clients away decides whether %s resumes a watch of %s", async (_, key, fields, failure) => {
  const { clock, served, watchAs, observe, put, compact } = await atFollower();
  const streams = [watchAs(fields, key), observe(), served.stream(LeaseMethods.leaseKeepAlive)];
  await put("a", "b", "busy");
  await compact(4);
  await clock.finish(served.streams.sendAway("Use another member."));
  expect(streams.map((stream) => stream.failure)).toEqual([failure, undefined, stopped]);
});

test("before its stream moves, a watcher that has asked for progress learns its revision, unless an event has told that", async () => {
  const { clock, watch, cut, put } = await atFollower();
  const stream = watch("quiet?", "earlier?", "last?", "quiet", "earlier");
  await put("earlier?", "earlier", "last?");
  taken(stream);
  await cut();
  await clock.advance(17_000);
  expect([stream.failure, ...taken(stream)]).toEqual([stopped, [0, 4], [1, 4]]);
});

test.each([
  ["is quiet", ["quiet"], 2, undefined, []],
  ["is quiet, next to one that has asked for progress", ["quiet?", "quiet"], 2, undefined, []],
  ["has asked for progress", ["quiet?"], 4, stopped, [[0, 4]]],
  ["has an event just before the compaction", ["a"], 3, stopped, []],
  ["has an older event", ["a"], 4, undefined, []],
])("at a partitioned member, a watch that %s moves only if it can resume", async (_, keys, revision, failure, told) => {
  const { clock, watch, cut, put, compact } = await atFollower();
  const stream = watch(...keys);
  await put("a", "b", "c");
  await compact(revision);
  taken(stream);
  await cut();
  await clock.advance(17_000);
  expect([stream.failure, taken(stream)]).toEqual([failure, told]);
});

test("a stream that has stayed for a quiet watch moves in the round after that watch is cancelled", async () => {
  const { clock, watch, cut, put, compact } = await atFollower();
  const stream = watch("quiet", "b");
  await put("a", "b");
  await compact(3);
  await cut();
  await clock.advance(20_000);
  expect(stream.failure).toBeUndefined();
  stream.send(api.encodeWatchRequest({ cancelRequest: { watchId: 0 } }));
  await clock.advance(16_000);
  expect(stream.failure).toBe(stopped);
});

test.each([
  [undefined, stopped],
  [2, undefined],
])(
  "the answer to a progress request lets quiet watches move, but no later one that starts at %s",
  async (start, failure) => {
    const { clock, watch, cut, put, compact } = await atFollower();
    const stream = watch("quiet");
    await put("a", "b", "c");
    stream.send(api.encodeWatchRequest({ progressRequest: {} }));
    if (start !== undefined) stream.send(createRequest("later", { startRevision: start }));
    await clock.advance(500);
    await compact(4);
    await cut();
    await clock.advance(17_000);
    expect(stream.failure).toBe(failure);
  },
);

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
