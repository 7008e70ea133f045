import * as api from "@quorate/api";
import { utf8Encode } from "@quorate/base";
import { methodOf } from "@quorate/calls";
import { Metadata } from "@quorate/grpc";
import { MemoryCluster } from "@quorate/member/testing";
import { expect, test } from "vitest";
import { ServedMember } from "../testing/served-member.ts";
import { followsRedirects, holdMs, isEstablished, isRedirectedAtOnce, needsQuorum } from "./redirect-rules.ts";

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
  [WatchMethods.watch, false],
  [LeaseMethods.leaseKeepAlive, true],
  [LeaseMethods.leaseLeases, true],
  [MaintenanceMethods.status, false],
  [MaintenanceMethods.snapshot, false],
  [MaintenanceMethods.defragment, false],
  [api.HealthMethods.check, false],
])("%s is redirected for lack of a quorum: %s (%#)", (path, expected, message = new Uint8Array(0)) => {
  expect(needsQuorum({ message }, methodOf(path), 128)).toBe(expected);
});

const outageOf = (nowMs, requestTimeoutMs = 7000) => ({ nowMs, ledMs: 0, requestTimeoutMs });

test.each([
  [KVMethods.range, 1000, 0, 100],
  [KVMethods.range, 5000, 0, 200],
  [KVMethods.range, 5000, 60_000, 200],
  [KVMethods.range, 60_000, 0, 1000],
  [KVMethods.range, 60_000, 60_000, 2400],
  [KVMethods.range, Infinity, 4000, 1000],
  [KVMethods.range, Infinity, 12_000, 3000],
  [KVMethods.range, Infinity, 600_000, 7000],
  [KVMethods.range, Infinity, 600_000, 15_000, 15_000],
  [LeaseMethods.leaseKeepAlive, Infinity, 600_000, 100],
  [AuthMethods.authenticate, Infinity, 0, 100],
  [AuthMethods.authenticate, Infinity, 4000, 250],
  [AuthMethods.authenticate, 5000, 60_000, 200],
  [AuthMethods.authenticate, Infinity, 600_000, 7000],
])("%s with %d ms left, after an outage of %i ms, waits for %i ms", (path, leftMs, nowMs, expected, timeoutMs) => {
  expect(holdMs({ path, deadlineMs: nowMs + leftMs }, outageOf(nowMs, timeoutMs))).toBe(expected);
});

test.each([
  [5000, 5000],
  [10_000, 10_000],
  [30_000, 30_000],
  [300_000, 280_000],
  [undefined, 600_000],
  [5000, 5000, AuthMethods.authenticate],
  [30_000, 30_000, AuthMethods.authenticate],
  [undefined, 180_000, AuthMethods.authenticate],
])("with a deadline of %s ms, the 100 attempts of Go's client outlast %i ms (%#)", (deadlineMs, expected, path) => {
  const call = { path: path ?? KVMethods.range, deadlineMs };
  let nowMs = 0;
  for (let attempt = 0; attempt < 100; attempt++) nowMs += holdMs(call, outageOf(nowMs));
  expect(nowMs).toBeGreaterThan(expected);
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

test("an isolated member redirects a new write without a deadline after 1 s, and keeps its answers for others", async () => {
  const { cluster, member, served, begin, cut } = await atFollower();
  await cut();
  const waiting = [begin(put, {}), begin(put, go, cluster.clock.nowMs())];
  const calls = [begin(put), begin(put, { ...go, hasleader: "true" }), ...waiting];
  await cluster.clock.advance(999);
  expect(calls[0].answer).toBeUndefined();
  await cluster.clock.advance(200);
  expect(calls.map(({ answer }) => answer?.message)).toEqual([redirect, "etcdserver: no leader", undefined, undefined]);
  cluster.heal();
  await cluster.clock.advance(1000);
  for (const call of [...waiting, begin(put)]) await served.answerTo(call);
  expect(member.stateMachine.store.revision).toBe(1 + 3);
});

test("after a long outage, a member holds a call for the request timeout, but not beyond its own shutdown", async () => {
  const { cluster, member, served, begin, cut } = await atFollower();
  await cut();
  await cluster.clock.advance(30_000);
  const first = begin(put);
  await cluster.clock.advance(member.requestTimeoutMs - 1);
  const second = begin(put);
  expect(first.answer).toBeUndefined();
  await cluster.clock.advance(2);
  expect([first.answer?.message, second.answer]).toEqual([redirect, undefined]);
  served.streams.close();
  await cluster.clock.advance(1);
  expect(second.answer?.message).toBe(redirect);
  await served.streams.whenWorkIsOver();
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
  expect(member.stateMachine.store.revision).toBe(1 + 1);
});

test("a follower keeps a write back from a silent leader, so that it can still send it on", async () => {
  const { cluster, member, begin } = await atFollower();
  member.step = () => undefined;
  cluster.connectMs = 60_000;
  await cluster.clock.advance(700);
  const call = begin(put);
  await cluster.clock.advance(2000);
  expect([call.answer?.message, cluster.leader().stateMachine.store.revision]).toEqual([redirect, 1]);
});

test("a member serves a held call as soon as its isolation ends", async () => {
  const { cluster, member, begin, cut } = await atFollower();
  await cut();
  cluster.heal();
  await cluster.clock.until(() => member.isolation.state === "catching-up");
  const call = begin(put);
  await cluster.clock.advance(200);
  expect(call.answer).toBeInstanceOf(Uint8Array);
});

test.each([
  ["login", AuthMethods.authenticate, api.encodeAuthenticateRequest({}), "etcdserver: authentication is not enabled"],
  ["read of the auth status", AuthMethods.authStatus, new Uint8Array(0), undefined],
  ["read-only transaction", KVMethods.txn, txnOf({ requestRange: { key } }), undefined],
  [
    "write that reads an old revision",
    KVMethods.txn,
    api.encodeTxnRequest({ success: [{ requestRange: { key, revision: 1 } }, { requestPut: { key } }] }),
    undefined,
  ],
])(
  "a waiting %s of Go's client is redirected, or waits on, when an isolation begins",
  async (_, path, message, error) => {
    const { cluster, member, begin, cut } = await atFollower();
    cluster.isolate(cluster.nameOf(member));
    const calls = [go, {}, { ...go, hasleader: "true" }].map((fields) => begin([path, message], fields));
    await cut();
    expect(calls.map(({ answer }) => answer?.message)).toEqual([redirect, "etcdserver: no leader", undefined]);
    cluster.heal();
    await cluster.clock.until(() => calls[2].answer !== undefined);
    expect(calls[2].answer.message).toBe(error);
  },
);

test("on a new connection, an isolated member redirects a login without a deadline, unless it is of the client 3.4", async () => {
  const { cluster, begin, cut } = await atFollower();
  await cut();
  const login = [AuthMethods.authenticate, api.encodeAuthenticateRequest({})];
  const old = { ...go, "client-api-version": "3.4" };
  const nowMs = cluster.clock.nowMs();
  const calls = [begin(login, go, nowMs), begin(login, old, nowMs), begin(put, go, nowMs)];
  await cluster.clock.advance(2000);
  expect(calls.map(({ answer }) => answer?.message)).toEqual([redirect, undefined, undefined]);
});

test.each([
  [undefined, true],
  [5000, false],
])("a login with the deadline %s is redirected on a new connection: %s", (deadlineMs, expected) => {
  expect(isRedirectedAtOnce({ path: AuthMethods.authenticate, deadlineMs, metadata: metadataOf(go) })).toBe(expected);
});

test("an isolated member keeps its watches for a while and accepts new ones, unless they require a leader", async () => {
  const { cluster, served, cut } = await atFollower();
  const open = (fields) => served.stream(WatchMethods.watch, metadataOf(fields));
  const streams = [go, {}, { ...go, hasleader: "true" }].map(open);
  await cut();
  streams.push(open(go));
  await cluster.clock.advance(12_000);
  cluster.heal();
  await cluster.clock.advance(3000);
  expect(streams.map(({ failure }) => failure)).toEqual([undefined, undefined, "etcdserver: no leader", undefined]);
});

test("an isolated member ends the keep-alive streams of Go's client, on a new connection only after the request timeout", async () => {
  const { cluster, served, cut } = await atFollower();
  const open = (fields) => served.stream(LeaseMethods.leaseKeepAlive, metadataOf(fields));
  const streams = [go, {}, { ...go, hasleader: "true" }].map(open);
  await cut();
  streams.push(open(go));
  await cluster.clock.advance(6000);
  expect(streams.map(({ failure }) => failure)).toEqual([redirect, undefined, redirect, undefined]);
  await cluster.clock.advance(2500);
  expect(streams[3].failure).toBe(redirect);
});

test("a keep-alive stream of Go's client moves when the election is overdue, and finds no leader only three election timeouts after the loss", async () => {
  const { cluster, served, cut } = await atFollower();
  const open = (fields) => served.stream(LeaseMethods.leaseKeepAlive, metadataOf({ ...fields, hasleader: "true" }), 0);
  const streams = [open(go), open({})];
  await cut();
  streams.push(open(go));
  await cluster.clock.advance(100);
  expect(streams.map(({ failure }) => failure)).toEqual([redirect, undefined, redirect]);
  await cluster.clock.advance(2500);
  expect(open(go).failure).toBe("etcdserver: no leader");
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
