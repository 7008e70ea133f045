import * as api from "@quorate/api";
import { noMember, utf8Encode } from "@quorate/base";
import { Metadata } from "@quorate/grpc";
import { MemoryCluster } from "@quorate/member/testing";
import { expect, test } from "vitest";
import { hashPassword } from "../auth/bcrypt.ts";
import { ServedMember } from "../testing/served-member.ts";

const { AuthMethods, ClusterMethods, ElectionMethods, KVMethods, LeaseMethods, LockMethods, MaintenanceMethods } = api;
const key = utf8Encode("k");
const put = [KVMethods.put, api.encodePutRequest({ key })];
const writes = [
  put,
  [KVMethods.deleteRange, api.encodeDeleteRangeRequest({ key })],
  [KVMethods.txn, api.encodeTxnRequest({ success: [{ requestPut: { key } }] })],
  [KVMethods.compact, api.encodeCompactionRequest({ revision: 1, physical: true })],
  [LeaseMethods.leaseGrant, api.encodeLeaseGrantRequest({ ttl: 60 })],
  [LeaseMethods.leaseRevoke, api.encodeLeaseRevokeRequest({ id: 2n })],
  [LockMethods.lock, api.encodeLockRequest({ name: key, lease: 1n })],
  [LockMethods.unlock, api.encodeUnlockRequest({ key })],
  [ElectionMethods.campaign, api.encodeCampaignRequest({ name: utf8Encode("e"), lease: 1n })],
  [AuthMethods.roleAdd, api.encodeAuthRoleAddRequest({ name: "r" })],
  [MaintenanceMethods.alarm, api.encodeAlarmRequest({})],
];
const reads = [
  [KVMethods.range, api.encodeRangeRequest({ key })],
  [LeaseMethods.leaseTimeToLive, api.encodeLeaseTimeToLiveRequest({ id: 1n, keys: true })],
  [ClusterMethods.memberList, api.encodeMemberListRequest({ linearizable: true })],
  [AuthMethods.userList, new Uint8Array(0)],
];

async function atFollower() {
  const cluster = await MemoryCluster.start(3);
  const leader = cluster.leader();
  const member = cluster.up().find((one) => one !== leader);
  const served = ServedMember.around(member, cluster.clock);
  for (const id of [1n, 2n]) await served.call(LeaseMethods.leaseGrant, api.encodeLeaseGrantRequest({ id, ttl: 60 }));
  /** Starts calls, and cuts the leader off while their messages are on their way to it. */
  const lose = async (requests) => {
    const calls = requests.map((request) => served.begin(...request));
    await cluster.clock.advance(0.5);
    cluster.isolate(cluster.nameOf(leader));
    return calls;
  };
  return { cluster, leader, member, served, lose };
}

test("each kind of call at a follower succeeds when its leader is lost, and each write is applied once", async () => {
  const { member, served, lose } = await atFollower();
  const { applied, term } = member;
  let audited = 0;
  member.listen({ onRequest: () => (audited += 1) });
  for (const call of await lose([...writes, ...reads])) await served.answerTo(call);
  expect(member.term).toBeGreaterThan(term);
  expect([member.applied - applied, audited]).toEqual([1 + writes.length, writes.length]);
});

test.each(["lost", "queued"])("no %s write whose call is cancelled reaches the next leader", async (kind) => {
  const { cluster, member, served, lose } = await atFollower();
  const { applied } = member;
  const calls = await lose(kind === "lost" ? writes : []);
  if (kind === "queued") calls.push(...writes.map((write) => served.begin(...write)));
  await cluster.clock.advance(500);
  for (const call of calls) call.cancel();
  await cluster.clock.advance(4000);
  expect([member.applied - applied, member.counters().proposalsPending]).toEqual([1, 0]);
});

test.each(["an election", "a leadership transfer"])(
  "a call that requires a leader waits for the end of %s",
  async (kind) => {
    const { cluster, leader, member, served, lose } = await atFollower();
    const changing = kind === "an election" ? lose([]) : leader.leadership.transferTo(member.id);
    if (kind === "an election") await changing;
    while (member.lead === leader.id) await cluster.clock.advance(0.5);
    expect(member.lead).toBe(noMember);
    const answer = await served.answerTo(served.begin(...put, new Metadata().add("hasleader", "true")));
    expect(api.decodePutResponse(answer).header.revision).toBe(2);
  },
);

test.each(["read", "write"])("a login that loses its leader at its %s gives a valid token", async (step) => {
  const { cluster, member, served, lose } = await atFollower();
  const root = { name: "root", hash: hashPassword("secret", 4), roles: ["root"], hasNoPassword: false };
  for (const { stateMachine } of cluster.up()) {
    stateMachine.auth.users.put(root);
    stateMachine.auth.setEnabled(true);
  }
  const { applied, term } = member;
  const request = api.encodeAuthenticateRequest({ name: "root", password: "secret" });
  const login = served.begin(AuthMethods.authenticate, request);
  if (step === "write") await cluster.clock.runUntil(() => member.counters().proposalsPending > 0, "the proposal");
  await lose([]);
  const { token } = api.decodeAuthenticateResponse(await served.answerTo(login));
  expect(member.term).toBeGreaterThan(term);
  expect(member.applied - applied).toBe(2);
  const answer = await served.answerTo(served.begin(...put, new Metadata().add("token", token)));
  expect(api.decodePutResponse(answer).header.revision).toBe(2);
});
