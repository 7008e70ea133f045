import { encodeLeaseGrantRequest, encodeLeaseRevokeRequest, encodePutRequest } from "@quorate/api";
import { type LeaseId, toLeaseId, utf8Encode } from "@quorate/base";
import { anonymous, type ApplyResult, RequestKind } from "@quorate/state";
import { expect, test } from "vitest";
import type { Member } from "../member.ts";
import { MemoryCluster } from "../testing/cluster.ts";

const propose = (member: Member, kind: number, body: Uint8Array): Promise<ApplyResult> =>
  new Promise((resolve, reject) => member.propose(kind, body, { settle: resolve, fail: reject }, anonymous));

const grant = (member: Member, id: LeaseId, ttl: number): Promise<ApplyResult> =>
  propose(member, RequestKind.leaseGrant, encodeLeaseGrantRequest({ id, ttl }));

const leaseIds = (count: number): LeaseId[] => Array.from({ length: count }, (_, i) => toLeaseId(BigInt(i + 1)));

function leaderOf(cluster: MemoryCluster): Member {
  const leader = cluster.leader();
  if (leader === undefined) throw new Error("there is no leader");
  return leader;
}

test("a new leader with 100,000 leases ends none of them before its full time", async () => {
  const cluster = await MemoryCluster.start(3);
  const ids = leaseIds(100_000);
  // Directly in the state of each member: 100,000 entries would take much longer.
  for (const { stateMachine } of cluster.up()) for (const id of ids) stateMachine.leases.grant(id, 10);
  await cluster.clock.advance(9000);
  cluster.kill(cluster.nameOf(leaderOf(cluster)));
  await cluster.clock.until(() => cluster.leader()?.lessor.isPrimary === true);
  const leader = leaderOf(cluster);
  await cluster.clock.advance(9500);
  expect(cluster.up().map(({ stateMachine }) => stateMachine.leases.size)).toEqual([100_000, 100_000]);
  expect(await cluster.settle(leader.leases.keepAlive(toLeaseId(100_000n)))).toBe(10);
  await cluster.clock.until(() => leader.stateMachine.leases.size < 100_000, 3000);
});

test("renewals through any member find a lease that was just granted, and do not undo its revocation", async () => {
  const cluster = await MemoryCluster.start(3);
  const members = cluster.up();
  /** Returns the new time to live from each member. 0 means that the lease does not exist. */
  const renewals = (id: LeaseId): Promise<number[]> => Promise.all(members.map(({ leases }) => leases.keepAlive(id)));
  const live = async (id: LeaseId, member: Member): Promise<void> => {
    const [, early] = await Promise.all([grant(member, id, 60), renewals(id)]);
    expect(await renewals(id)).toEqual([60, 60, 60]);
    const revocation = propose(member, RequestKind.leaseRevoke, encodeLeaseRevokeRequest({ id }));
    const [, late] = await Promise.all([revocation, renewals(id)]);
    for (const answer of [...early, ...late]) expect([60, 0]).toContain(answer);
    expect(await renewals(id)).toEqual([0, 0, 0]);
  };
  await cluster.settle(Promise.all(leaseIds(30).map((id, i) => live(id, members[i % 3] as Member))));
  await cluster.clock.advance(1000);
  expect(members.map(({ stateMachine }) => stateMachine.leases.size)).toEqual([0, 0, 0]);
});

const lease = toLeaseId(7n);

/** Starts three members with a lease of 3 s that was just renewed. */
async function startWithLease(): Promise<{ cluster: MemoryCluster; leader: Member; followers: Member[] }> {
  const cluster = await MemoryCluster.start(3);
  const leader = leaderOf(cluster);
  await cluster.settle(grant(leader, lease, 3));
  await cluster.settle(leader.leases.keepAlive(lease));
  return { cluster, leader, followers: cluster.up().filter((member) => member !== leader) };
}

test.each([
  ["is asked again and again to transfer the leadership", false],
  ["has just transferred the leadership", true],
])("a lease lasts as long as promised by an isolated leader that %s", async (_, isTransferred) => {
  const { cluster, leader, followers } = await startWithLease();
  const { clock } = cluster;
  const transfer = (round: number): void =>
    void leader.leadership.transferTo((followers[round % 2] as Member).id).catch(() => undefined);
  const promisedMs = [clock.nowMs() + 3000];
  await clock.advance(150);
  if (isTransferred) {
    for (const follower of followers) cluster.cut(cluster.nameOf(follower), cluster.nameOf(leader));
    transfer(0);
    await clock.until(() => cluster.leader() !== leader);
  }
  cluster.isolate(cluster.nameOf(leader));
  for (let round = 0; round < 100 && followers.every(({ stateMachine }) => stateMachine.leases.has(lease)); round++) {
    if (!isTransferred) transfer(round);
    const askedMs = clock.nowMs();
    leader.leases.keepAlive(lease).then(
      (ttl) => promisedMs.push(askedMs + ttl * 1000),
      () => undefined,
    );
    await clock.advance(100);
  }
  expect(leaderOf(cluster).stateMachine.leases.has(lease)).toBe(false);
  expect(Math.max(...promisedMs)).toBeLessThan(clock.nowMs() - 100);
});

test("a lease does not expire while its renewal waits for a majority", async () => {
  const { cluster, leader } = await startWithLease();
  await cluster.clock.advance(2800);
  cluster.isolate(cluster.nameOf(leader));
  const renewed = leader.leases.keepAlive(lease);
  await cluster.clock.advance(600);
  cluster.heal();
  expect(await cluster.settle(renewed)).toBe(3);
});

/** Lets another member become leader, while the old one hears nothing of that. */
async function replaceUnnoticed({ cluster, leader, followers }): Promise<Member> {
  for (const follower of followers) cluster.cut(cluster.nameOf(follower), cluster.nameOf(leader));
  leader.leadership.transferTo(followers[0].id).catch(() => undefined);
  await cluster.clock.until(() => followers[0].lessor.isPrimary);
  cluster.isolate(cluster.nameOf(leader));
  return followers[0];
}

test("a leader that was just replaced neither renews nor shows a lease that its successor has revoked", async () => {
  const scene = await startWithLease();
  const { cluster, leader } = scene;
  const successor = await replaceUnnoticed(scene);
  await cluster.settle(propose(successor, RequestKind.leaseRevoke, encodeLeaseRevokeRequest({ id: lease })));
  expect(leader.lessor.isPrimary).toBe(true);
  const asked = [leader.leases.keepAlive(lease), leader.leases.timeToLive(lease, false), leader.leases.list()];
  const outcomes = await cluster.settle(Promise.allSettled(asked), 20_000);
  expect(outcomes.map(({ status }) => status)).toEqual(["rejected", "rejected", "rejected"]);
});

test("a leader that was just replaced lists a key that its successor has attached to a lease", async () => {
  const scene = await startWithLease();
  const { cluster, leader } = scene;
  const successor = await replaceUnnoticed(scene);
  await cluster.settle(propose(successor, RequestKind.put, encodePutRequest({ key: utf8Encode("k"), lease })));
  const asked = leader.leases.timeToLive(lease, true);
  await cluster.clock.advance(10);
  cluster.heal();
  expect((await cluster.settle(asked)).encodedKeys[0]?.length).toBeGreaterThan(0);
});

test("the list of leases fails at a partitioned follower, and is current when that member is back", async () => {
  const { cluster, leader, followers } = await startWithLease();
  const [follower] = followers;
  cluster.isolate(cluster.nameOf(follower));
  await cluster.settle(propose(leader, RequestKind.leaseRevoke, encodeLeaseRevokeRequest({ id: lease })));
  await expect(cluster.settle(follower.leases.list())).rejects.toThrow("no leader");
  cluster.heal();
  expect((await cluster.settle(follower.leases.list())).flatMap((part) => [...part])).toEqual([]);
});

test("renewals that arrive together share one round trip to the followers", async () => {
  const { cluster, leader } = await startWithLease();
  const durationOf = async (count: number): Promise<number> => {
    const startedMs = cluster.clock.nowMs();
    await cluster.settle(Promise.all(Array.from({ length: count }, () => leader.leases.keepAlive(lease))));
    return cluster.clock.nowMs() - startedMs;
  };
  const singleMs = await durationOf(1);
  expect(singleMs).toBeGreaterThan(0);
  expect(await durationOf(50)).toBeLessThan(2 * singleMs);
});
