import { encodeLeaseGrantRequest, encodeLeaseRevokeRequest, encodePutRequest, leasepb } from "@quorate/api";
import { concatBytes, utf8Decode, utf8Encode } from "@quorate/base";
import { anonymous, RequestKind } from "@quorate/state";
import { expect, test } from "vitest";
import { leasePaths } from "../peer-rpc/lease-paths.ts";
import { startBeforeLag } from "../testing/lagging.ts";

/** Returns a leader with the leases 1 and 2 whose fsync takes 300 ms, and writes that a follower acknowledges earlier. */
async function slowLeader() {
  const { cluster, leader: follower, watched } = await startBeforeLag();
  const leader = cluster.node("m3").running;
  const write = (kind, body) => cluster.settle(follower.whenProposed(kind, body, anonymous));
  const grant = (id, ttl) => write(RequestKind.leaseGrant, encodeLeaseGrantRequest({ id, ttl }));
  const revoke = (id) => write(RequestKind.leaseRevoke, encodeLeaseRevokeRequest({ id }));
  for (const id of [1n, 2n]) await grant(id, 60);
  await cluster.settle(follower.leadership.transferTo(leader.id));
  await cluster.clock.advance(500);
  watched.syncMs = 300;
  return { cluster, leader, follower, write, grant, revoke };
}

test.each(["leader", "follower"])("no request at the %s finds a lease that was just revoked", async (at) => {
  const { cluster, leader, revoke, ...others } = await slowLeader();
  const { leases } = others[at] ?? leader;
  await revoke(1n);
  await revoke(2n);
  expect(leader.stateMachine.leases.size).toBe(2);
  const asked = [leases.keepAlive(1n), leases.keepAlive(2n), leases.timeToLive(1n, false), leases.list()];
  const [first, second, left, list] = await cluster.settle(Promise.all(asked));
  expect([first, second, left.ttlSeconds, concatBytes(list).length]).toEqual([0, 0, -1, 0]);
});

test("a leader renews another lease before its disk has stored a revocation", async () => {
  const { cluster, leader, follower, revoke } = await slowLeader();
  await revoke(1n);
  const revoked = follower.leases.keepAlive(1n);
  expect(await cluster.settle(follower.leases.keepAlive(2n))).toBe(60);
  expect(leader.stateMachine.leases.has(1n)).toBe(true);
  expect(await cluster.settle(revoked)).toBe(0);
});

test("a lease that was revoked and granted again is renewed with its new TTL", async () => {
  const { cluster, follower, grant, revoke } = await slowLeader();
  await revoke(1n);
  await grant(1n, 30);
  expect(await cluster.settle(follower.leases.keepAlive(1n))).toBe(30);
});

test("a leader with a slow disk lists a key that was just attached, also for a follower of etcd", async () => {
  const { cluster, leader, write } = await slowLeader();
  await write(RequestKind.put, encodePutRequest({ key: utf8Encode("attached"), lease: 1n }));
  const request = leasepb.encodeLeaseInternalRequest({ leaseTimeToLiveRequest: { id: 1n, keys: true } });
  const asked = [leader.leases.timeToLive(1n, true), leader.leases.answer(leasePaths.timeToLive, request)];
  const [{ encodedKeys }, { body }] = await cluster.settle(Promise.all(asked));
  for (const bytes of [concatBytes(encodedKeys), body]) expect(utf8Decode(bytes)).toContain("attached");
});
