import { encodeLeaseGrantRequest, encodeLeaseRevokeRequest, encodePutRequest, KvError, leasepb } from "@quorate/api";
import { type LeaseId, toLeaseId, utf8Encode } from "@quorate/base";
import { largestMapIn, TurnCounter, VirtualClock, VisitedEntries } from "@quorate/base/testing";
import { anonymous, type ApplyResult, RequestKind } from "@quorate/state";
import { describe, expect, test, vi } from "vitest";
import { LeaseClock } from "./lease-clock.ts";
import { leasePaths } from "../peer-rpc/lease-paths.ts";
import type { Member } from "../member.ts";
import { PendingProposals, type Waiter } from "../requests/pending-proposals.ts";
import { MemoryCluster } from "../testing/cluster.ts";
import { Requests } from "../requests/requests.ts";

const id = toLeaseId(7n);

function propose(cluster: MemoryCluster, member: Member, kind: number, body: Uint8Array): Promise<ApplyResult> {
  return cluster.settle(
    new Promise((resolve, reject) => member.propose(kind, body, { settle: resolve, fail: reject }, anonymous)),
  );
}

const grant = (cluster: MemoryCluster, member: Member, ttl: number, lease = id): Promise<ApplyResult> =>
  propose(cluster, member, RequestKind.leaseGrant, encodeLeaseGrantRequest({ id: lease, ttl }));

function followerOf(cluster: MemoryCluster): Member {
  const follower = cluster.up().find((member) => !member.isLeader);
  if (follower === undefined) throw new Error("there is no follower");
  return follower;
}

function leaderOf(cluster: MemoryCluster): Member {
  const leader = cluster.leader();
  if (leader === undefined) throw new Error("there is no leader");
  return leader;
}

describe("leases", () => {
  test("a lease and its keys are deleted when its time is over, and not before", async () => {
    const cluster = await MemoryCluster.start(3);
    await grant(cluster, followerOf(cluster), 5);
    const put = { key: utf8Encode("k"), value: utf8Encode("v"), lease: id };
    await propose(cluster, leaderOf(cluster), RequestKind.put, encodePutRequest(put));
    await cluster.clock.advance(4700);
    expect(cluster.up().every(({ stateMachine }) => stateMachine.leases.has(id))).toBe(true);
    await cluster.clock.advance(700);
    for (const { stateMachine } of cluster.up()) {
      expect(stateMachine.leases.has(id)).toBe(false);
      expect(stateMachine.store.state(utf8Encode("k"))).toBeUndefined();
    }
    expect(leaderOf(cluster).lessor.expired).toBe(1);
  });

  test("a lease does not end while it is renewed, also through followers", async () => {
    const cluster = await MemoryCluster.start(3);
    await grant(cluster, leaderOf(cluster), 3);
    for (let i = 0; i < 6; i++) {
      await cluster.clock.advance(2000);
      const member = i % 2 === 0 ? followerOf(cluster) : leaderOf(cluster);
      expect(await cluster.settle(member.leases.keepAlive(id))).toBe(3);
    }
    expect(await cluster.settle(followerOf(cluster).leases.timeToLive(id, true))).toMatchObject({
      ttlSeconds: 2,
      grantedTtlSeconds: 3,
    });
    await cluster.clock.advance(3500);
    expect(await cluster.settle(followerOf(cluster).leases.keepAlive(id))).toBe(0);
    expect((await cluster.settle(followerOf(cluster).leases.timeToLive(id, false))).ttlSeconds).toBe(-1);
  });

  test("the renewal of an ended lease fails at once if the leader is too busy to revoke the lease", async () => {
    const cluster = await MemoryCluster.start(1);
    const leader = leaderOf(cluster);
    await grant(cluster, leader, 3);
    const busy = vi.spyOn(PendingProposals.prototype, "bytes", "get").mockReturnValue(Number.MAX_SAFE_INTEGER);
    await cluster.clock.advance(4000);
    await expect(cluster.settle(leader.leases.keepAlive(id))).rejects.toMatchObject({ code: "notPrimaryLessor" });
    busy.mockRestore();
    expect(await cluster.settle(leader.leases.keepAlive(id))).toBe(0);
  });

  test("a revoked lease leaves no memory behind until its original end", async () => {
    const cluster = await MemoryCluster.start(1);
    const leader = leaderOf(cluster);
    for (const lease of [id, toLeaseId(8n)]) await grant(cluster, leader, 1_000_000, lease);
    await propose(cluster, leader, RequestKind.leaseRevoke, encodeLeaseRevokeRequest({ id }));
    expect(leader.lessor.scheduled).toBe(1);
  });

  test("a lease gets its full time again from a new leader", async () => {
    const cluster = await MemoryCluster.start(3);
    await grant(cluster, leaderOf(cluster), 10);
    await cluster.clock.advance(8000);
    const before = leaderOf(cluster);
    cluster.kill(cluster.nameOf(before));
    await cluster.clock.until(() => cluster.leader()?.lessor.isPrimary === true);
    await cluster.clock.advance(9500);
    expect(leaderOf(cluster).stateMachine.leases.has(id)).toBe(true);
    await cluster.clock.advance(3000);
    expect(leaderOf(cluster).stateMachine.leases.has(id)).toBe(false);
  });

  test("a lease is not ended by a leader that was replaced", async () => {
    const cluster = await MemoryCluster.start(3);
    await grant(cluster, leaderOf(cluster), 5);
    await cluster.clock.advance(4800);
    const deposed = leaderOf(cluster);
    cluster.isolate(cluster.nameOf(deposed));
    await cluster.clock.until(() => cluster.leader() !== deposed && cluster.leader()?.lessor.isPrimary === true);
    expect(await cluster.settle(leaderOf(cluster).leases.keepAlive(id))).toBe(5);
    cluster.heal();
    await cluster.clock.advance(4500);
    expect(cluster.up().every(({ stateMachine }) => stateMachine.leases.has(id))).toBe(true);
  });

  test("a lease is not ended by a revocation that was proposed for an earlier term", async () => {
    const cluster = await MemoryCluster.start(3);
    const leader = leaderOf(cluster);
    await grant(cluster, leader, 60);
    const body = encodeLeaseRevokeRequest({ id });
    for (const member of [leader, followerOf(cluster)]) {
      const outcome = new Promise((resolve, reject) => {
        const requester = { username: "", authRevision: 0 };
        member.propose(RequestKind.leaseRevoke, body, { settle: resolve, fail: reject }, requester, leader.term - 1);
      });
      await expect(cluster.settle(outcome)).rejects.toThrow("etcdserver: not leader");
    }
    expect(leader.stateMachine.leases.has(id)).toBe(true);
  });

  test("an empty entry, which Raft writes for a refused change of members, does not extend a lease", async () => {
    const cluster = await MemoryCluster.start(3);
    const leader = leaderOf(cluster);
    await grant(cluster, leader, 10);
    await cluster.clock.advance(6000);
    // If several members propose changes at the same time, Raft accepts only the first.
    const update = (member: Member): Promise<void> =>
      member.changes.update(member.id, [`http://${member.options.name}:1`]).catch(() => undefined);
    await cluster.settle(Promise.all(cluster.up().map(update)));
    leader.lessor.promote(leader.term);
    const { ttlSeconds } = await cluster.settle(leader.leases.timeToLive(id, false));
    expect(ttlSeconds).toBeLessThan(4);
  });

  test("with checkpoints, the next leader continues with the remaining time of a lease", async () => {
    const cluster = await MemoryCluster.start(3, { overrides: { leaseCheckpoints: true } });
    await grant(cluster, leaderOf(cluster), 1000);
    await cluster.clock.advance(310_000);
    expect(cluster.up().map(({ stateMachine }) => stateMachine.leases.get(id)?.remainingTtlSeconds)).toEqual([
      700, 700, 700,
    ]);
    cluster.kill(cluster.nameOf(leaderOf(cluster)));
    await cluster.clock.until(() => cluster.leader()?.lessor.isPrimary === true);
    const { ttlSeconds } = await cluster.settle(leaderOf(cluster).leases.timeToLive(id, false));
    expect(ttlSeconds).toBeGreaterThan(695);
    expect(ttlSeconds).toBeLessThan(702);
    expect(await cluster.settle(leaderOf(cluster).leases.keepAlive(id))).toBe(1000);
    expect(leaderOf(cluster).stateMachine.leases.get(id)?.remainingTtlSeconds).toBe(0);
  });

  test.each(["leader", "follower"])(
    "after an election, the first renewals at a %s share their entries",
    async (role) => {
      const cluster = await MemoryCluster.start(3, { overrides: { leaseCheckpoints: "without-etcd" } });
      const ids = Array.from({ length: 2500 }, (_, at) => toLeaseId(BigInt(at + 1)));
      for (const { stateMachine } of cluster.up()) for (const one of ids) stateMachine.leases.grant(one, 1000);
      cluster.kill(cluster.nameOf(leaderOf(cluster)));
      await cluster.clock.until(() => cluster.leader()?.lessor.isPrimary === true);
      await cluster.clock.advance(500);
      const leader = leaderOf(cluster);
      const { leases } = role === "leader" ? leader : followerOf(cluster);
      const entries = [];
      for (let round = 0; round < 2; round++) {
        const before = leader.lastIndex;
        expect(new Set(await cluster.settle(Promise.all(ids.map((one) => leases.keepAlive(one)))))).toEqual(
          new Set([1000]),
        );
        entries.push(leader.lastIndex - before);
      }
      expect(entries[0]).toBeGreaterThan(0);
      expect(entries[0]).toBeLessThanOrEqual(ids.length / 50);
      expect(entries[1]).toBe(0);
    },
  );

  test("a leader that has restarted without checkpoints still clears those of the others for a renewal", async () => {
    const cluster = await MemoryCluster.start(3, { overrides: { leaseCheckpoints: "without-etcd" } });
    await grant(cluster, leaderOf(cluster), 1000);
    await cluster.clock.advance(310_000);
    const name = cluster.nameOf(followerOf(cluster));
    await cluster.settle(cluster.node(name).running.stop());
    cluster.node(name).overrides = { leaseCheckpoints: false };
    const restarted = await cluster.boot(name);
    await cluster.clock.advance(1000);
    await cluster.settle(leaderOf(cluster).leadership.transferTo(restarted.id));
    await cluster.clock.until(() => restarted.lessor.isPrimary);
    const left = () => cluster.up().map(({ stateMachine }) => stateMachine.leases.get(id)?.remainingTtlSeconds);
    expect(left().sort((a, b) => a - b)).toEqual([0, 700, 700]);
    await cluster.settle(restarted.leases.keepAlive(id));
    await cluster.clock.advance(300);
    expect(left()).toEqual([0, 0, 0]);
  });

  test("default checkpoints go on while a member is down, but are withdrawn each time that one runs etcd", async () => {
    const overrides = { leaseCheckpoints: "without-etcd", leaseCheckpointMs: 1000 };
    const cluster = await MemoryCluster.start(3, { overrides });
    const leader = leaderOf(cluster);
    const stored = async (): Promise<boolean[]> => {
      await cluster.clock.advance(1500);
      return cluster.up().map(({ stateMachine }) => stateMachine.leases.get(id).remainingTtlSeconds > 0);
    };
    cluster.kill(cluster.nameOf(followerOf(cluster)));
    await grant(cluster, leader, 1000);
    for (let round = 0; round < 2; round++) {
      expect(await stored()).toEqual([true, true]);
      const peer = leader.identity.peer.bind(leader.identity);
      const etcd = vi.spyOn(leader.identity, "peer").mockImplementation((one) => ({ ...peer(one), trust: "etcd" }));
      expect(await stored()).toEqual([false, false]);
      const { lastIndex } = leader;
      expect([await stored(), leader.lastIndex]).toEqual([[false, false], lastIndex]);
      etcd.mockRestore();
    }
  });

  test("a renewed lease has its full time on the next leader, even if a checkpoint was not applied yet at the renewal", async () => {
    const cluster = await MemoryCluster.start(3, { overrides: { leaseCheckpoints: true, leaseCheckpointMs: 1000 } });
    const leader = leaderOf(cluster);
    await grant(cluster, leader, 10);
    await cluster.clock.advance(950);
    // Without the other members, the leader cannot commit the checkpoint.
    cluster.isolate(cluster.nameOf(leader));
    await cluster.clock.advance(400);
    const renewed = leader.leases.keepAlive(id);
    cluster.heal();
    expect(await cluster.settle(renewed)).toBe(10);
    await cluster.clock.advance(300);
    expect(leader.stateMachine.leases.get(id)?.remainingTtlSeconds).toBe(0);
  });
});

test("no step of the lessor takes long if very many leases end at the same time", async () => {
  const cluster = await MemoryCluster.start(1);
  const { stateMachine, lessor } = leaderOf(cluster);
  const count = 40_000;
  const grantAll = (): void => {
    for (let i = 1; i <= count; i++) stateMachine.leases.grant(toLeaseId(BigInt(i)), 5);
  };
  expect(largestMapIn(grantAll)).toBe(32_768);
  const visited = new VisitedEntries();
  const steps = lessor.list();
  const parts: number[] = [];
  let ids: readonly LeaseId[] | undefined;
  while (ids === undefined) {
    parts.push(
      visited.in(() => {
        ids = steps.next().value;
      }),
    );
  }
  expect(ids).toHaveLength(count);
  const tick = lessor.tick.bind(lessor);
  lessor.tick = () => void parts.push(visited.in(tick));
  await cluster.clock.advance(5500);
  expect(lessor.expired).toBeGreaterThan(0);
  parts.push(visited.in(() => lessor.demote()));
  expect(Math.max(...parts)).toBeLessThan(5000);
  visited.stop();
});

test("thousands of leases that end at the same time are revoked within seconds", async () => {
  const cluster = await MemoryCluster.start(1);
  const leader = leaderOf(cluster);
  const granted = Array.from({ length: 3000 }, (_, i) => {
    const body = encodeLeaseGrantRequest({ id: toLeaseId(BigInt(i + 1)), ttl: 20 });
    return new Promise((resolve, reject) =>
      leader.propose(RequestKind.leaseGrant, body, { settle: resolve, fail: reject }, anonymous),
    );
  });
  await cluster.settle(Promise.all(granted));
  await cluster.clock.advance(19_000);
  expect(leader.stateMachine.leases.size).toBe(3000);
  await cluster.clock.until(() => leader.stateMachine.leases.size === 0, 6000);
});

test("a lease ends on time while 12,000 others that have ended before it are still being revoked", async () => {
  const cluster = await MemoryCluster.start(1);
  const { leases } = leaderOf(cluster).stateMachine;
  for (let i = 100; i < 12_100; i++) leases.grant(toLeaseId(BigInt(i)), 5);
  await cluster.clock.advance(4000);
  await grant(cluster, leaderOf(cluster), 2);
  await cluster.clock.advance(2500);
  expect([leases.has(id), leases.size > 5000]).toEqual([false, true]);
});

test("requests about leases from other members get the same HTTP statuses as in etcd", async () => {
  const cluster = await MemoryCluster.start(2);
  const ask = async (member: Member, path: string, body: Uint8Array): Promise<unknown> => {
    const { status, body: answer } = await cluster.settle(member.leases.answer(path, body));
    return [status, typeof answer === "string" ? answer : answer.length];
  };
  const unknown = encodeLeaseGrantRequest({ id });
  expect(await ask(leaderOf(cluster), leasePaths.renew, unknown)).toEqual([404, "lease not found"]);
  expect(await ask(followerOf(cluster), leasePaths.renew, unknown)).toEqual([400, "not a primary lessor"]);
  expect(await ask(followerOf(cluster), leasePaths.timeToLive, Uint8Array.of())).toEqual([500, "not a primary lessor"]);
  expect(await ask(leaderOf(cluster), "/leases/more", unknown)).toEqual([400, 'unknown request path "/leases/more"']);
  expect(await ask(leaderOf(cluster), leasePaths.renew, Uint8Array.of(0xff))).toEqual([
    400,
    "error unmarshalling request",
  ]);
});

test("a bug in a renewal for another member is not reported as a malformed request", async () => {
  const cluster = await MemoryCluster.start(1);
  const leader = leaderOf(cluster);
  vi.spyOn(leader.lessor, "renew").mockRejectedValue(new RangeError("a bug"));
  const answer = leader.leases.answer(leasePaths.renew, encodeLeaseGrantRequest({ id }));
  await expect(cluster.settle(answer)).rejects.toThrow("a bug");
});

test("the response to another member about a lease has a header, because etcd crashes without it", async () => {
  const cluster = await MemoryCluster.start(1);
  await grant(cluster, leaderOf(cluster), 60);
  const request = leasepb.encodeLeaseInternalRequest({ leaseTimeToLiveRequest: { id, keys: false } });
  const { body } = await cluster.settle(leaderOf(cluster).leases.answer(leasePaths.timeToLive, request));
  const answer = leasepb.decodeLeaseInternalResponse(body as Uint8Array).leaseTimeToLiveResponse;
  expect(answer).toMatchObject({ header: { revision: 0 }, id, grantedTtl: 60 });
});

test("at most 1000 requests of other members can wait for the keys of leases, and they copy no keys meanwhile", async () => {
  const cluster = await MemoryCluster.start(1);
  const leader = leaderOf(cluster);
  await grant(cluster, leader, 60);
  const { leases } = leader.stateMachine;
  const slots = Array.from({ length: 5000 }, (_, i) => i);
  let copies = 0;
  leases.slotsOf = () => {
    copies += 1;
    return slots;
  };
  leases.keyAt = () => utf8Encode("k");
  // Each look at the clock takes longer than a turn may take.
  const { clock } = cluster;
  const nowMs = clock.nowMs.bind(clock);
  let lateMs = 0;
  clock.nowMs = () => nowMs() + (lateMs += 10);
  const request = leasepb.encodeLeaseInternalRequest({ leaseTimeToLiveRequest: { id, keys: true } });
  const statuses: number[] = [];
  const ask = async (): Promise<void> => {
    statuses.push((await leader.leases.answer(leasePaths.timeToLive, request)).status);
  };
  const asked = Array.from({ length: 1003 }, ask);
  await new Promise((resolve) => setImmediate(resolve));
  expect(statuses).toEqual([408, 408, 408]);
  clock.nowMs = () => nowMs() + lateMs;
  await clock.runUntil(() => copies > 0, "the first list");
  expect(copies - (statuses.length - 3)).toBeLessThanOrEqual(16);
  await cluster.settle(Promise.all(asked));
  expect(statuses.filter((status) => status === 200)).toHaveLength(1000);
});

/** Gives each lease so many keys that its list needs several turns. Returns the order in which the lists are read. */
function slowLists({ clock }, { stateMachine: { leases } }) {
  const order = [];
  leases.slotsOf = () => Array.from({ length: 30_000 }, (_, i) => i);
  leases.keyAt = (_slot, lease) => {
    if (order.at(-1) !== lease) order.push(lease);
    return utf8Encode("k");
  };
  const nowMs = clock.nowMs.bind(clock);
  let lateMs = 0;
  clock.nowMs = () => nowMs() + (lateMs += 5);
  return order;
}

test("a member lists the keys of a lease itself, one list after the other, and the leader tells only the time", async () => {
  const cluster = await MemoryCluster.start(3);
  const ids = Array.from({ length: 5 }, (_, i) => toLeaseId(BigInt(i + 1)));
  for (const lease of ids) await grant(cluster, leaderOf(cluster), 60, lease);
  const follower = followerOf(cluster);
  const atLeader = vi.spyOn(leaderOf(cluster).stateMachine.leases, "slotsOf");
  const order = slowLists(cluster, follower);
  const ask = async (lease: LeaseId): Promise<void> => {
    const { grantedTtlSeconds, encodedKeys } = await follower.leases.timeToLive(lease, true);
    expect([grantedTtlSeconds, encodedKeys.length]).toEqual([60, 31]);
  };
  await cluster.settle(Promise.all(ids.map(ask)));
  expect(order).toEqual(ids);
  expect(atLeader).not.toHaveBeenCalled();
});

test("the leader builds the lists of leased keys for other members one after the other", async () => {
  const cluster = await MemoryCluster.start(3);
  const leader = leaderOf(cluster);
  const ids = Array.from({ length: 5 }, (_, i) => toLeaseId(BigInt(i + 1)));
  for (const lease of ids) await grant(cluster, leader, 60, lease);
  const order = slowLists(cluster, leader);
  const ask = (id) =>
    leader.leases.answer(
      leasePaths.timeToLive,
      leasepb.encodeLeaseInternalRequest({ leaseTimeToLiveRequest: { id, keys: true } }),
    );
  const answers = await cluster.settle(Promise.all(ids.map(ask)));
  expect(answers.map(({ status }) => status)).toEqual(ids.map(() => 200));
  expect(order).toEqual(ids);
});

test("the lease clock stops while the process is stopped", async () => {
  const clock = new VirtualClock();
  const time = new LeaseClock(clock, 300);
  await clock.advance(100);
  time.tick();
  expect(time.nowMs).toBe(100);
  await clock.advance(60_000);
  expect(time.nowMs).toBe(400);
  time.tick();
  await clock.advance(50);
  expect(time.nowMs).toBe(450);
});

test("after the process was stopped, a renewal fails if the leader cannot reach a majority", async () => {
  const cluster = await MemoryCluster.start(3);
  const leader = leaderOf(cluster);
  await grant(cluster, leader, 60);
  cluster.isolate(cluster.nameOf(leader));
  // Simulate a stopped process: the clock jumps before the next tick.
  const nowMs = cluster.clock.nowMs.bind(cluster.clock);
  cluster.clock.nowMs = () => nowMs() + 30_000;
  const renewed = leader.lessor.renew(id).then(
    () => "renewed",
    (error: unknown) => (error instanceof KvError ? error.code : String(error)),
  );
  expect(await cluster.settle(renewed)).toBe("notPrimaryLessor");
});

test("the first renewal after an election fails if the leader cannot reach a majority", async () => {
  const cluster = await MemoryCluster.start(3);
  const leader = leaderOf(cluster);
  await grant(cluster, leader, 60);
  // The machine may have been suspended after the votes and acknowledgements had arrived.
  cluster.isolate(cluster.nameOf(leader));
  const renewed = leader.lessor.renew(id).then(
    () => "renewed",
    (error: unknown) => (error instanceof KvError ? error.code : String(error)),
  );
  expect(await cluster.settle(renewed)).toBe("notPrimaryLessor");
});

test("thousands of renewals of a lease that cannot be revoked fail in several turns", async () => {
  const cluster = await MemoryCluster.start(1);
  const leader = leaderOf(cluster);
  await grant(cluster, leader, 3);
  const revocations: Waiter<ApplyResult>[] = [];
  const propose = vi.spyOn(Requests.prototype, "proposeExpiry").mockImplementation((_body, waiter) => {
    revocations.push(waiter);
  });
  await cluster.clock.advance(4000);
  const turns = new TurnCounter(cluster.clock);
  const renew = (): Promise<void> => leader.leases.keepAlive(id).then(undefined, () => turns.add());
  const renewals = Promise.all(Array.from({ length: 1000 }, renew));
  await cluster.clock.advance(10);
  expect([revocations.length, turns.most]).toEqual([1, 0]);
  revocations[0]?.fail(new KvError("timeout"));
  await cluster.settle(renewals);
  propose.mockRestore();
  expect(turns.most).toBeLessThanOrEqual(64);
});

test("thousands of renewals that wait for the same confirmation of the leader continue in several turns", async () => {
  const cluster = await MemoryCluster.start(1);
  const leader = leaderOf(cluster);
  await grant(cluster, leader, 60);
  const turns = new TurnCounter(cluster.clock);
  const renew = async (): Promise<void> => {
    await leader.leases.keepAlive(id);
    turns.add();
  };
  await cluster.settle(Promise.all(Array.from({ length: 1000 }, renew)));
  expect(turns.most).toBeLessThanOrEqual(64);
});
