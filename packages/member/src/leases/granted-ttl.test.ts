import { encodeLeaseGrantRequest } from "@quorate/api";
import { anonymous, RequestKind } from "@quorate/state";
import { expect, test } from "vitest";
import { MemoryCluster } from "../testing/cluster.ts";

/** Starts three members. The follower `slow` has an election timeout of 5 s, and so a minimum TTL of 8 s. */
async function startMixed() {
  const cluster = await MemoryCluster.start(3);
  const name = cluster.nameOf(cluster.up().find(({ isLeader }) => !isLeader));
  const restart = async () => {
    cluster.kill(name);
    cluster.node(name).overrides = { electionMs: 5000 };
    const member = await cluster.boot(name);
    await cluster.clock.advance(200);
    return member;
  };
  const slow = await restart();
  const propose = (member, body) => cluster.settle(member.whenProposed(RequestKind.leaseGrant, body, anonymous));
  const grant = async (member) => (await propose(member, member.stateMachine.leases.encodeGrant(7n, 1))).response.ttl;
  return { cluster, slow, restart, propose, grant };
}

test("a lease lasts as long as a member with a longer election timeout has granted it", async () => {
  const { cluster, slow, grant } = await startMixed();
  expect(await grant(slow)).toBe(8);
  await cluster.clock.advance(7900);
  expect(cluster.up().map(({ stateMachine }) => stateMachine.leases.size)).toEqual([1, 1, 1]);
});

test("a leader with a longer election timeout promises no TTL that its successor lacks, also after a restart", async () => {
  const { cluster, restart, grant } = await startMixed();
  expect(await grant(cluster.leader())).toBe(2);
  await cluster.clock.advance(200);
  const slow = await restart();
  await cluster.settle(cluster.leader().leadership.transferTo(slow.id));
  expect(await cluster.settle(slow.leases.keepAlive(7n))).toBe(2);
});

test("each member raises a grant of etcd to its own minimum, as the proposer has done", async () => {
  const { cluster, slow, propose } = await startMixed();
  await propose(slow, encodeLeaseGrantRequest({ id: 7n, ttl: 1 }));
  expect([cluster.leader(), slow].map(({ stateMachine }) => stateMachine.leases.get(7n).ttlSeconds)).toEqual([2, 8]);
});
