import {
  encodeAuthRoleAddRequest,
  encodeCompactionRequest,
  encodeDeleteRangeRequest,
  encodeLeaseGrantRequest,
  encodeLeaseRevokeRequest,
  encodePutRequest,
  encodeTxnRequest,
} from "@quorate/api";
import { utf8Encode } from "@quorate/base";
import { anonymous, RequestKind } from "@quorate/state";
import { expect, test } from "vitest";
import { toJson } from "@quorate/datadir";
import { MemoryCluster } from "../../testing/cluster.ts";

const put = (key, lease = 0n) => [RequestKind.put, encodePutRequest({ key: utf8Encode(key), lease })];
const del = (key) => [RequestKind.deleteRange, encodeDeleteRangeRequest({ key: utf8Encode(key) })];
const txn = (key) => [RequestKind.txn, encodeTxnRequest({ success: [{ requestPut: { key: utf8Encode(key) } }] })];
const grant = (id) => [RequestKind.leaseGrant, encodeLeaseGrantRequest({ id, ttl: 5 })];
const revoke = (id) => [RequestKind.leaseRevoke, encodeLeaseRevokeRequest({ id })];
const numbers = (count) => Array.from({ length: count }, (_, at) => String(at));

/** Starts a cluster with a leased key. `divergentWrites` compares its leader with a member that was recovered at this moment. */
async function forkedCluster() {
  const cluster = await MemoryCluster.start(3);
  const leader = cluster.leader();
  const propose = ([kind, body]) => leader.whenProposed(kind, body, anonymous).catch(() => undefined);
  for (const request of [grant(1n), put("leased", 1n)]) await cluster.settle(propose(request));
  const handshake = await leader.identity.handshake();
  const at = handshake.lastIndex + 1;
  const jump = { term: 9, from: at, to: at, isWhole: true, markIndex: at, mark: 1, revision: handshake.revision };
  const branch = { ...handshake.branch, seedPeers: [], members: [{ id: 1n, name: "", peerUrls: [] }] };
  const against = {
    ...handshake,
    id: 1n,
    spans: [...handshake.spans, jump],
    bootstrapIndex: at,
    applied: at,
    commit: at,
    branch,
  };
  const divergentWrites = async () => JSON.parse(await leader.answerIdentity(toJson({ report: { against } }))).stake;
  return { cluster, leader, propose, divergentWrites };
}

test.each([
  ["a put, a transaction and a deletion", [put("a"), txn("b"), del("a")], 3, ["a", "b"]],
  ["ten keys", numbers(10).map((key) => put(key)), 10, numbers(10)],
  ["eleven keys", numbers(11).map((key) => put(key)), 11, numbers(10)],
  ["a new lease", [grant(2n)], 1, []],
  ["a revocation", [revoke(1n)], 1, ["leased"]],
  ["a new role", [[RequestKind.authRoleAdd, encodeAuthRoleAddRequest({ name: "r" })]], 1, []],
  ["requests without an effect", [del("none"), revoke(2n), grant(1n)], 0, []],
  ["a compaction", [[RequestKind.compaction, encodeCompactionRequest({ revision: 2 })]], 0, []],
])("the divergent writes after %s", async (_, requests, count, keys) => {
  const { cluster, propose, divergentWrites } = await forkedCluster();
  for (const request of requests) await cluster.settle(propose(request));
  expect(await divergentWrites()).toEqual({
    count,
    keys,
    hasMoreKeys: count > 10,
    isOnlyOfKeys: false,
    access: expect.any(Number),
  });
});

test("the checksum of the access changes with a role, and not with a key", async () => {
  const { cluster, propose, divergentWrites } = await forkedCluster();
  const { access } = await divergentWrites();
  await cluster.settle(propose(put("a")));
  expect((await divergentWrites()).access).toBe(access);
  await cluster.settle(propose([RequestKind.authRoleAdd, encodeAuthRoleAddRequest({ name: "r" })]));
  expect((await divergentWrites()).access).not.toBe(access);
});

test("the expiry of a lease is no divergent write", async () => {
  const { cluster, leader, divergentWrites } = await forkedCluster();
  await cluster.clock.until(() => leader.stateMachine.leases.size === 0, 10_000);
  expect(await divergentWrites()).toMatchObject({ count: 0 });
});

test("writes that are only in the log count as divergent", async () => {
  const { cluster, leader, propose, divergentWrites } = await forkedCluster();
  cluster.isolate(cluster.nameOf(leader));
  const open = [put("a"), txn("b"), del("c"), grant(2n)].map(propose);
  await cluster.clock.advance(100);
  expect(await divergentWrites()).toEqual({
    count: open.length,
    keys: ["a", "b", "c"],
    hasMoreKeys: false,
    isOnlyOfKeys: false,
    access: 0,
  });
});
