import * as api from "@quorate/api";
import { utf8Encode } from "@quorate/base";
import { methodOf } from "@quorate/calls";
import { Metadata } from "@quorate/grpc";
import { MemoryCluster } from "@quorate/member/testing";
import { expect, test } from "vitest";
import { ServedMember } from "../testing/served-member.ts";
import { followsRedirects, isEstablished, needsQuorum } from "./redirect-rules.ts";

const { AuthMethods, ClusterMethods, KVMethods, LeaseMethods, LockMethods, MaintenanceMethods, WatchMethods } = api;
const redirect = "there is no connection available";
const key = utf8Encode("k");
const put = [KVMethods.put, api.encodePutRequest({ key })];
const go = { "user-agent": "grpc-go/1.80.0", "client-api-version": "3.7" };
const metadataOf = (fields) => Object.entries(fields).reduce((all, pair) => all.add(...pair), new Metadata());
const txnOf = (op) => api.encodeTxnRequest({ success: [op] });

test.each([
  [go, true],
  [{ ...go, hasleader: "true" }, false],
  [{ "user-agent": "grpc-go/1.80.0" }, false],
  [{ ...go, "user-agent": api.ownUserAgent }, false],
  [{}, false],
])("a client with the metadata %j follows redirects: %s", (fields, expected) => {
  expect(followsRedirects({ metadata: metadataOf(fields) })).toBe(expected);
});

test.each([
  [1000, 1500, true],
  [1001, 8001, false],
  [1001, 8002, true],
])("without a leader since 1,000 ms, a connection of %i ms is established at %i ms: %s", (openedMs, nowMs, is) => {
  expect(isEstablished(openedMs, { nowMs, ledMs: 1000, requestTimeoutMs: 7000 })).toBe(is);
});

test.each([
  [KVMethods.put, true],
  [KVMethods.range, true],
  [KVMethods.range, false, api.encodeRangeRequest({ serializable: true })],
  [KVMethods.txn, true, txnOf({ requestPut: { key } })],
  [KVMethods.txn, true, txnOf({ requestRange: { key } })],
  [KVMethods.txn, false, txnOf({ requestRange: { key, serializable: true } })],
  [ClusterMethods.memberList, false],
  [ClusterMethods.memberList, true, api.encodeMemberListRequest({ linearizable: true })],
  [AuthMethods.authenticate, true],
  [LockMethods.lock, true],
  [WatchMethods.watch, true],
  [LeaseMethods.leaseKeepAlive, true],
  [LeaseMethods.leaseLeases, false],
  [MaintenanceMethods.status, false],
  [MaintenanceMethods.snapshot, false],
  [MaintenanceMethods.defragment, false],
  [api.HealthMethods.check, false],
])("%s is sent on for lack of a quorum: %s (%#)", (path, expected, message = new Uint8Array(0)) => {
  expect(needsQuorum({ message }, methodOf(path), 128)).toBe(expected);
});

async function atFollower() {
  const cluster = await MemoryCluster.start(3);
  const member = cluster.up().find(({ isLeader }) => !isLeader);
  const served = ServedMember.around(member, cluster.clock);
  const begin = (request, fields = go, openedMs = 0) =>
    served.begin(...request, metadataOf(fields), { address: "", openedMs });
  const cut = async () => {
    cluster.isolate(cluster.nameOf(member));
    await cluster.clock.advance(2500);
  };
  return { cluster, member, served, begin, cut };
}

test("an isolated member sends a new write on after a heartbeat interval, and keeps its answers for others", async () => {
  const { cluster, member, served, begin, cut } = await atFollower();
  await cut();
  const waiting = [begin(put, {}), begin(put, go, cluster.clock.nowMs())];
  const calls = [begin(put), begin(put, { ...go, hasleader: "true" }), ...waiting];
  await cluster.clock.advance(99);
  expect(calls[0].answer).toBeUndefined();
  await cluster.clock.advance(200);
  expect(calls.map(({ answer }) => answer?.message)).toEqual([redirect, "etcdserver: no leader", undefined, undefined]);
  cluster.heal();
  await cluster.clock.advance(1000);
  for (const call of [...waiting, begin(put)]) await served.answerTo(call);
  expect(member.machine.store.revision).toBe(1 + 3);
});

test("an isolated member sends a waiting write on only if it has never proposed it", async () => {
  const { cluster, member, served, begin, cut } = await atFollower();
  const proposed = begin(put);
  await cluster.clock.advance(1.5);
  cluster.isolate(cluster.nameOf(member));
  await cluster.clock.advance(500);
  const queued = begin(put);
  await cut();
  expect([proposed.answer, queued.answer?.message]).toEqual([undefined, redirect]);
  cluster.heal();
  await served.answerTo(proposed);
  await cluster.clock.advance(2000);
  expect(member.machine.store.revision).toBe(1 + 1);
});

test("a follower keeps a write back from a silent leader, so that it can still send it on", async () => {
  const { cluster, member, begin } = await atFollower();
  member.step = () => undefined;
  cluster.connectMs = 60_000;
  await cluster.clock.advance(700);
  const call = begin(put);
  await cluster.clock.advance(2000);
  expect([call.answer?.message, cluster.leader().machine.store.revision]).toEqual([redirect, 1]);
});

test.each([
  [WatchMethods.watch, "etcdserver: no leader"],
  [LeaseMethods.leaseKeepAlive, redirect],
])(
  "an isolated member ends %s of Go's client, on a new connection only after the request timeout",
  async (path, withHasLeader) => {
    const { cluster, served, cut } = await atFollower();
    const streams = [go, {}, { ...go, hasleader: "true" }].map((fields) => served.stream(path, metadataOf(fields)));
    await cut();
    streams.push(served.stream(path, metadataOf(go)));
    await cluster.clock.advance(6000);
    expect(streams.map(({ failure }) => failure)).toEqual([redirect, undefined, withHasLeader, undefined]);
    await cluster.clock.advance(2500);
    expect(streams[3].failure).toBe(redirect);
  },
);

test("a keep-alive stream of Go's client moves when the election is overdue, and a new one finds no leader", async () => {
  const { served, cut } = await atFollower();
  const open = (fields) => served.stream(LeaseMethods.leaseKeepAlive, metadataOf({ ...fields, hasleader: "true" }));
  const streams = [open(go), open({})];
  await cut();
  streams.push(open(go));
  expect(streams.map(({ failure }) => failure)).toEqual([redirect, undefined, "etcdserver: no leader"]);
});

test.each([
  [WatchMethods.watch, "3.7", api.Status.unavailable],
  [LeaseMethods.leaseKeepAlive, "3.7", api.Status.unavailable],
  [KVMethods.put, "3.7", api.Status.failedPrecondition],
  [KVMethods.put, "3.5", api.Status.unavailable],
])("a learner refuses %s of a client %s with the status %i", async (path, version, status) => {
  const { refusals } = await ServedMember.start();
  const metadata = metadataOf({ ...go, "client-api-version": version });
  const sent = [];
  refusals.answer({ path, metadata, fail: (...args) => sent.push(args) }, new api.KvError("notSupportedForLearner"));
  expect(sent).toEqual([[status, "etcdserver: rpc not supported for learner", undefined]]);
});
