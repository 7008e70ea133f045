import {
  encodeDeleteRangeRequest,
  encodeLeaseGrantRequest,
  encodeLeaseRevokeRequest,
  encodePutRequest,
  encodeTxnRequest,
  newDeleteRangeRequest,
  newPutRequest,
  newRequestOp,
} from "@quorate/api";
import { toLeaseId, utf8Encode } from "@quorate/base";
import { anonymous, type ApplyResult, RequestKind } from "@quorate/state";
import { describe, expect, test } from "vitest";
import type { Member } from "../member.ts";
import type { MemberOptions } from "../options.ts";
import { MemoryCluster } from "../testing/cluster.ts";

const keys = 2000;
const all = { key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0) };
const lease = toLeaseId(9n);

const propose = (member: Member, kind: number, body: Uint8Array): Promise<ApplyResult> =>
  new Promise((resolve, reject) => member.propose(kind, body, { settle: resolve, fail: reject }, anonymous));

const countIn = (member: Member): number => {
  const found = member.stateMachine.store.range({ ...all, countOnly: true });
  return found.kind === "ok" ? found.count : -1;
};

/** Starts a cluster with many keys that belong to one lease. */
async function start(
  members: number,
  overrides: Partial<MemberOptions> = {},
): Promise<{ cluster: MemoryCluster; leader: Member }> {
  const cluster = await MemoryCluster.start(members, { overrides: { keysAtOnce: 100, ...overrides } });
  const leader = cluster.leader() as Member;
  const grant = encodeLeaseGrantRequest({ id: lease, ttl: 1000 });
  await cluster.settle(propose(leader, RequestKind.leaseGrant, grant));
  const puts = Array.from({ length: keys }, (_, i) => {
    const put = { ...newPutRequest(), key: utf8Encode(`k${i}`), lease };
    return propose(leader, RequestKind.put, encodePutRequest(put));
  });
  await cluster.settle(Promise.all(puts));
  return { cluster, leader };
}

/** Advances the clock by one millisecond at each reading, so that turns reach their time limit. */
function slowDown({ clock }: MemoryCluster): void {
  const nowMs = clock.nowMs.bind(clock);
  let readings = 0;
  clock.nowMs = () => nowMs() + readings++;
}

const revoke = (): readonly [number, Uint8Array] => [RequestKind.leaseRevoke, encodeLeaseRevokeRequest({ id: lease })];
const remove = (): readonly [number, Uint8Array] => [
  RequestKind.deleteRange,
  encodeDeleteRangeRequest({ ...newDeleteRangeRequest(), ...all }),
];

const txn = (): readonly [number, Uint8Array] => {
  const requestDeleteRange = { ...newDeleteRangeRequest(), ...all };
  return [RequestKind.txn, encodeTxnRequest({ success: [{ ...newRequestOp(), requestDeleteRange }] })];
};

describe.each([
  ["the revocation of a lease with thousands of keys", revoke],
  ["the deletion of thousands of keys", remove],
  ["a transaction that deletes thousands of keys", txn],
])("%s", (name, request) => {
  test(`${name} is atomic for readers, has one revision, and is the same on all members`, async () => {
    const { cluster, leader } = await start(3);
    const before = leader.stateMachine.store.revision;
    slowDown(cluster);
    const done = propose(leader, ...request());
    const seen = new Set<number>();
    // Read after each turn of the applier.
    const nextTurn = cluster.clock.nextTurn.bind(cluster.clock);
    cluster.clock.nextTurn = (run) =>
      nextTurn(() => {
        run();
        seen.add(countIn(leader));
      });
    const outcome = await cluster.settle(done);
    expect([...seen].sort((a, b) => a - b)).toEqual([0, keys]);
    expect(outcome.revision).toBe(before + 1);
    await cluster.clock.advance(500);
    expect(new Set(await cluster.hashes()).size).toBe(1);
    for (const member of cluster.up()) expect(member.stateMachine.leases.keysOf(lease)).toEqual([]);
  });

  test(`${name} is complete after a power cut if a part of it was committed to the database`, async () => {
    const { cluster, leader } = await start(1);
    await cluster.clock.advance(500);
    slowDown(cluster);
    propose(leader, ...request()).catch(() => undefined);
    // A commit of the database waits for the rest of the entry.
    const nextTurn = cluster.clock.nextTurn.bind(cluster.clock);
    const { backend } = leader.storage;
    let commit: Promise<void> | undefined;
    let endedAtOnce = false;
    cluster.clock.nextTurn = (run) =>
      nextTurn(() => {
        run();
        const isPartial = backend.isBusy?.() === true && leader.stateMachine.leases.keysOf(lease).length < keys;
        if (!isPartial || commit !== undefined) return;
        commit = backend.commit();
        endedAtOnce = backend.isBusy?.() === false;
      });
    await cluster.clock.advance(50);
    cluster.clock.nextTurn = nextTurn;
    await commit;
    expect(commit).toBeDefined();
    expect(endedAtOnce).toBe(false);
    const { revision } = leader.stateMachine.store;
    cluster.kill("m1");
    const member = await cluster.boot("m1");
    await cluster.clock.until(() => member.isLeader && member.applied >= member.committed);
    expect(countIn(member)).toBe(0);
    expect(member.stateMachine.store.revision).toBe(revision);
  });
});

test("a member can stop in the middle of a long change, although a Raft snapshot waits for its end", async () => {
  const snapshotCount = keys + 100;
  const { cluster, leader } = await start(1, { snapshotCount });
  while (leader.applied < snapshotCount) await cluster.settle(cluster.put(leader, "more", "v"));
  const before = leader.stateMachine.store.revision;
  slowDown(cluster);
  // Both are applied in one turn. After the put, a snapshot is due.
  cluster.put(leader, "more", "v").catch(() => undefined);
  propose(leader, ...remove()).catch(() => undefined);
  const nextTurn = cluster.clock.nextTurn.bind(cluster.clock);
  let stopped: Promise<void> | undefined;
  cluster.clock.nextTurn = (run) =>
    nextTurn(() => {
      run();
      if (leader.storage.backend.isAwaited) stopped ??= leader.stop();
    });
  await cluster.clock.advance(50);
  cluster.clock.nextTurn = nextTurn;
  expect(stopped).toBeDefined();
  await cluster.settle(stopped as Promise<void>, 5000);
  const member = await cluster.boot("m1");
  await cluster.clock.until(() => member.isLeader && member.applied >= member.committed);
  expect(countIn(member)).toBe(0);
  // If the last commit had contained a part of the deletion, the rest would get another revision.
  expect(member.stateMachine.store.revision).toBe(before + 2);
});
