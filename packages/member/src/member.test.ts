import { KvError } from "@quorate/api";
import { utf8Decode, utf8Encode } from "@quorate/base";
import { valueOf } from "@quorate/mvcc";
import { expect, test, vi } from "vitest";
import { BootError } from "@quorate/datadir";
import { Node, MemoryCluster } from "./testing/cluster.ts";
import type { Member } from "./member.ts";

function valueAt(member: Member, key: string): string | undefined {
  const found = member.stateMachine.store.range({ key: utf8Encode(key) });
  if (found.kind !== "ok" || found.rows[0] === undefined) return undefined;
  return utf8Decode(valueOf(found.rows[0]));
}

async function leaderOf(cluster: MemoryCluster): Promise<Member> {
  await cluster.clock.until(() => cluster.leader() !== undefined);
  return cluster.leader() as Member;
}

const others = (cluster: MemoryCluster, member: Member): Member[] => cluster.up().filter((other) => other !== member);

async function refusalOf(cluster: MemoryCluster, promise: Promise<unknown>): Promise<string> {
  try {
    await cluster.settle(promise);
    return "accepted";
  } catch (error) {
    return error instanceof KvError ? error.code : String(error);
  }
}

test("a single member becomes leader within a tick, and keeps acknowledged writes after a power cut", async () => {
  const cluster = await MemoryCluster.start(1);
  const member = cluster.node("m1").running;
  expect(member.isLeader).toBe(true);
  await cluster.settle(cluster.put(member, "a", "1"));
  cluster.kill("m1");
  const again = await cluster.boot("m1");
  await cluster.clock.until(() => again.isLeader);
  await cluster.clock.until(() => valueAt(again, "a") === "1");
});

test("three members have the same state after writes through each of them", async () => {
  const cluster = await MemoryCluster.start(3);
  for (const [i, member] of cluster.up().entries()) {
    const outcome = await cluster.settle(cluster.put(member, `k${i}`, "v"));
    expect(outcome).toMatchObject({ kind: "put", revision: i + 2 });
  }
  await cluster.clock.advance(500);
  expect(new Set(await cluster.hashes()).size).toBe(1);
  expect(cluster.up().map((member) => member.stateMachine.membership.clusterVersion)).toEqual([
    "3.6.0",
    "3.6.0",
    "3.6.0",
  ]);
});

test("a leader that loses power is replaced within three seconds, and catches up after its restart", async () => {
  const cluster = await MemoryCluster.start(3);
  const leader = await leaderOf(cluster);
  const name = cluster.nameOf(leader);
  await cluster.settle(cluster.put(leader, "a", "1"));
  cluster.kill(name);
  const [other] = cluster.up();
  const killedMs = cluster.clock.nowMs();
  await cluster.settle(cluster.put(other as Member, "b", "2"));
  expect(cluster.clock.nowMs() - killedMs).toBeLessThan(3000);
  const again = await cluster.boot(name);
  await cluster.clock.until(() => valueAt(again, "b") === "2");
  expect(valueAt(again, "a")).toBe("1");
});

test("no acknowledged write is lost if all members lose power at the same time", async () => {
  const cluster = await MemoryCluster.start(3);
  const leader = await leaderOf(cluster);
  for (let i = 0; i < 50; i++) await cluster.settle(cluster.put(leader, `k${i}`, "v"));
  for (const name of cluster.nodes.keys()) cluster.kill(name);
  for (const name of cluster.nodes.keys()) await cluster.boot(name);
  await cluster.clock.until(() => cluster.up().every((member) => valueAt(member, "k49") === "v"));
  expect(new Set(await cluster.hashes()).size).toBe(1);
});

test("a proposal at a follower succeeds with the next leader if the old leader is disconnected", async () => {
  const cluster = await MemoryCluster.start(3);
  const leader = await leaderOf(cluster);
  cluster.isolate(cluster.nameOf(leader));
  const follower = others(cluster, leader)[0] as Member;
  const outcome = await cluster.settle(cluster.put(follower, "a", "1"), 4000);
  expect(outcome.kind).toBe("put");
});

test("a proposal that was forwarded to a killed leader is applied as soon as there is a new leader", async () => {
  const cluster = await MemoryCluster.start(3);
  const leader = await leaderOf(cluster);
  const follower = others(cluster, leader)[0] as Member;
  const lost = cluster.put(follower, "a", "1");
  cluster.clock.nextTurn(() => cluster.kill(cluster.nameOf(leader)));
  expect(await cluster.settle(lost)).toMatchObject({ kind: "put", revision: 2 });
  expect(cluster.clock.nowMs()).toBeLessThan(10_000);
});

test("writes and linearizable reads time out without a quorum", async () => {
  const cluster = await MemoryCluster.start(3);
  const leader = await leaderOf(cluster);
  for (const member of others(cluster, leader)) cluster.kill(cluster.nameOf(member));
  await cluster.clock.advance(3000);
  expect(await refusalOf(cluster, cluster.put(leader, "a", "1"))).toBe("contextDeadlineExceeded");
  const read = new Promise<void>((resolve, reject) => leader.linearizable({ ready: resolve, fail: reject }));
  expect(await refusalOf(cluster, read)).toBe("timeout");
});

test("a disconnected leader answers no linearizable read", async () => {
  const cluster = await MemoryCluster.start(3);
  const old = await leaderOf(cluster);
  cluster.isolate(cluster.nameOf(old));
  const read = new Promise<void>((resolve, reject) => old.linearizable({ ready: resolve, fail: reject }));
  expect(await refusalOf(cluster, read)).toBe("noLeader");
});

test("a linearizable read at a follower sees all writes that were acknowledged before", async () => {
  const cluster = await MemoryCluster.start(3);
  const leader = await leaderOf(cluster);
  const follower = others(cluster, leader)[0] as Member;
  await cluster.settle(cluster.put(leader, "a", "1"));
  await cluster.settle(new Promise<void>((resolve, reject) => follower.linearizable({ ready: resolve, fail: reject })));
  expect(valueAt(follower, "a")).toBe("1");
});

async function joined(cluster: MemoryCluster, name: string, learner = false): Promise<Member> {
  const leader = await leaderOf(cluster);
  cluster.nodes.set(name, new Node(name));
  await cluster.clock.advance(5000);
  await cluster.settle(leader.changes.add([cluster.node(name).url], learner));
  const member = await cluster.boot(name, "existing");
  await cluster.clock.until(() => member.publisher.isPublished);
  return member;
}

test("a fourth member joins, receives the log, publishes its name and becomes a voter", async () => {
  const cluster = await MemoryCluster.start(3);
  const leader = await leaderOf(cluster);
  await cluster.settle(cluster.put(leader, "a", "1"));
  const fourth = await joined(cluster, "m4");
  expect(valueAt(fourth, "a")).toBe("1");
  for (const member of cluster.up()) {
    await cluster.clock.until(() => member.stateMachine.membership.get(fourth.id)?.name === "m4");
    await cluster.clock.until(() => member.stateMachine.membership.get(fourth.id)?.isLearner === false);
    expect(member.raftStatus().config.voters).toHaveLength(4);
  }
});

test("a new member receives a snapshot if the log was compacted, and keeps it after a power cut", async () => {
  const cluster = await MemoryCluster.start(3, { overrides: { snapshotCount: 20, snapshotCatchUpEntries: 5 } });
  const leader = await leaderOf(cluster);
  for (let i = 0; i < 100; i++) await cluster.settle(cluster.put(leader, `k${i}`, "v"));
  const fourth = await joined(cluster, "m4");
  expect(fourth.raftStatus().firstIndex).toBeGreaterThan(50);
  expect(valueAt(fourth, "k0")).toBe("v");
  cluster.kill("m4");
  const again = await cluster.boot("m4", "existing");
  await cluster.clock.until(() => again.applied === leader.applied);
  expect(new Set(await cluster.hashes()).size).toBe(1);
});

test("a learner does not count for the quorum, and can be promoted once, after it has caught up", async () => {
  const cluster = await MemoryCluster.start(1);
  const leader = await leaderOf(cluster);
  cluster.nodes.set("m2", new Node("m2"));
  const added = await cluster.settle(leader.changes.add([cluster.node("m2").url], true));
  await cluster.settle(cluster.put(leader, "a", "1"));
  expect(await refusalOf(cluster, leader.changes.promote(added.id))).toBe("learnerNotReady");
  const learner = await cluster.boot("m2", "existing");
  await cluster.clock.until(() => learner.publisher.isPublished);
  expect(learner.isLearner).toBe(true);
  expect(await refusalOf(cluster, learner.changes.promote(added.id))).toBe("accepted");
  await cluster.clock.advance(500);
  expect(learner.isLearner).toBe(false);
  expect(await refusalOf(cluster, leader.changes.promote(added.id))).toBe("memberNotLearner");
});

test("changes of members with a second learner, a known URL or an unknown member are refused with etcd's codes", async () => {
  const cluster = await MemoryCluster.start(3);
  const leader = await leaderOf(cluster);
  await cluster.clock.advance(5000);
  await cluster.settle(leader.changes.add(["http://x:1"], true));
  await cluster.clock.advance(1000);
  expect(await refusalOf(cluster, leader.changes.add(["http://y:1"], true))).toBe("tooManyLearners");
  expect(await refusalOf(cluster, leader.changes.add(["http://x:1"], false))).toBe("peerUrlExist");
  expect(await refusalOf(cluster, leader.changes.add(["x:1"], false))).toBe("memberBadUrls");
  expect(await refusalOf(cluster, leader.changes.remove(7n as never))).toBe("memberNotFound");
  expect(await refusalOf(cluster, leader.changes.update(7n as never, ["http://z:1"]))).toBe("memberNotFound");
});

test("two simultaneous changes of members are both applied, one after the other", async () => {
  const cluster = await MemoryCluster.start(3);
  const leader = await leaderOf(cluster);
  await cluster.clock.advance(5000);
  const update = others(cluster, leader)[0] as Member;
  const both = Promise.all([
    leader.changes.update(update.id, ["http://moved:1"]),
    leader.changes.add(["http://x:1"], true),
  ]);
  await cluster.settle(both);
  expect(leader.stateMachine.membership.get(update.id)?.peerUrls).toEqual(["http://moved:1"]);
  expect(leader.stateMachine.membership.list()).toHaveLength(4);
});

test("a removed follower stops, also after a restart, and the other members continue", async () => {
  const cluster = await MemoryCluster.start(3);
  const leader = await leaderOf(cluster);
  const removed = others(cluster, leader)[0] as Member;
  const name = cluster.nameOf(removed);
  await cluster.clock.advance(5000);
  await cluster.settle(leader.changes.remove(removed.id));
  await cluster.clock.until(() => cluster.node(name).stopped !== undefined);
  expect(cluster.node(name).stopped).toEqual({ kind: "removed", known: true });
  await cluster.settle(removed.stop());
  await cluster.boot(name);
  await cluster.clock.until(() => cluster.node(name).stopped !== undefined);
  expect(cluster.node(name).stopped).toEqual({ kind: "removed", known: true });
  await cluster.settle(cluster.put(leader, "a", "1"));
});

test("another member becomes leader after the leader is removed", async () => {
  const cluster = await MemoryCluster.start(3);
  const leader = await leaderOf(cluster);
  const name = cluster.nameOf(leader);
  await cluster.clock.advance(5000);
  await cluster.settle(leader.changes.remove(leader.id));
  await cluster.clock.until(() => cluster.node(name).stopped !== undefined);
  await cluster.clock.until(() => cluster.leader() !== undefined);
  const next = await leaderOf(cluster);
  expect(next).not.toBe(leader);
  const outcome = await cluster.settle(cluster.put(next, "a", "1"));
  expect(outcome.kind).toBe("put");
});

test("leadership moves to the requested member, and invalid requests are refused", async () => {
  const cluster = await MemoryCluster.start(3);
  const leader = await leaderOf(cluster);
  const target = others(cluster, leader)[0] as Member;
  expect(await refusalOf(cluster, target.leadership.transferTo(target.id))).toBe("notLeader");
  expect(await refusalOf(cluster, leader.leadership.transferTo(9n as never))).toBe("badLeaderTransferee");
  await cluster.settle(leader.leadership.transferTo(target.id));
  expect(target.isLeader).toBe(true);
});

test("a member that has lost its data cannot start again, neither as new nor as existing", async () => {
  const cluster = await MemoryCluster.start(3);
  const leader = await leaderOf(cluster);
  const wiped = cluster.nameOf(others(cluster, leader)[0] as Member);
  cluster.kill(wiped);
  cluster.node(wiped).disk.removeTree("/data");
  await expect(cluster.boot(wiped, "existing")).rejects.toThrow("already started in this cluster; its data is lost");
  await expect(cluster.boot(wiped, "new")).rejects.toThrow("has already been bootstrapped");
});

test("a member that has lost its data cannot start again, although the first member that it asks is still joining", async () => {
  const cluster = await MemoryCluster.start(3);
  await leaderOf(cluster);
  cluster.kill("m2");
  cluster.node("m2").disk.removeTree("/data");
  for (const joining of ["m1", "m3"]) {
    const list = vi.spyOn(cluster.node(joining).running.stateMachine.membership, "list").mockReturnValue([]);
    await expect(cluster.boot("m2", "new")).rejects.toThrow("has already been bootstrapped");
    list.mockRestore();
  }
});

test("a second process with the same data directory changes nothing in it", async () => {
  const cluster = await MemoryCluster.start(1);
  const { disk } = cluster.node("m1");
  disk.open("/data/member/snap/tmp-upload", "create", 0o600).close();
  await expect(cluster.boot("m1")).rejects.toThrow("another process");
  expect(disk.list("/data/member/snap")).toContain("tmp-upload");
});

test("a start with a database but without a WAL is refused", async () => {
  const cluster = await MemoryCluster.start(1);
  const member = cluster.node("m1").running;
  await cluster.settle(cluster.put(member, "a", "1"));
  await cluster.settle(member.stop());
  cluster.node("m1").disk.removeTree("/data/member/wal");
  const refusal = cluster.boot("m1");
  await expect(refusal).rejects.toThrow(BootError);
  await expect(refusal).rejects.toThrow("/data/member/wal has no log");
});

test("a member that was isolated for long neither raises the term nor disturbs the leader", async () => {
  const cluster = await MemoryCluster.start(3);
  const leader = await leaderOf(cluster);
  const name = cluster.nameOf(others(cluster, leader)[0] as Member);
  cluster.isolate(name);
  const { term } = leader;
  await cluster.clock.advance(60_000);
  cluster.heal();
  await cluster.clock.advance(5000);
  expect(cluster.leader()).toBe(leader);
  expect(leader.term).toBe(term);
});
