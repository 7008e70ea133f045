import { type LogFields, utf8Encode } from "@quorate/base";
import type { MemoryDisk } from "@quorate/base/testing";
import { MessageType, newMessage } from "@quorate/raft";
import { describe, expect, test, vi } from "vitest";
import { profileOf } from "@quorate/datadir";
import type { Member } from "../member.ts";
import { AttributePublisher } from "../controllers/publishing/attribute-publisher.ts";
import { Node, MemoryCluster } from "../testing/cluster.ts";
import { edit, request } from "../testing/scripted-leader.ts";

/** Returns a function that puts the present files back. The disk has no file identities, so nothing shows the rollback. */
function imageOf(disk: MemoryDisk): () => Promise<void> {
  const files = new Map<string, Uint8Array>();
  for (const directory of ["/data/member", "/data/member/wal", "/data/member/snap"]) {
    for (const name of disk.list(directory)) {
      const path = `${directory}/${name}`;
      if (disk.info(path)?.kind !== "file") continue;
      const file = disk.open(path, "read");
      const bytes = new Uint8Array(file.size());
      file.readAt(bytes, 0);
      files.set(path, bytes);
    }
  }
  return async () => {
    disk.removeTree("/data");
    for (const [path, bytes] of files) {
      const directory = path.slice(0, path.lastIndexOf("/"));
      disk.makeDirectory(directory);
      const file = disk.open(path, "create");
      file.writeAt(bytes, 0);
      await file.sync();
      await disk.syncDirectory(directory);
    }
  };
}

async function started(count = 3) {
  const lines: string[] = [];
  const logger = {
    log: (_level: string, text: string, fields?: LogFields) =>
      void lines.push(text + JSON.stringify(fields?.["advice"] ?? "")),
  };
  const cluster = await MemoryCluster.start(count, { logger, overrides: { walSegmentBytes: 64 * 1024 } });
  const put = async (key: string) => {
    await cluster.clock.until(() => cluster.leader() !== undefined);
    await cluster.settle(cluster.put(cluster.leader() as Member, key, "1"));
  };
  const has = (name: string, key: string) => {
    const found = cluster
      .node(name)
      .running.stateMachine.store.range({ key: utf8Encode(key), rangeEnd: new Uint8Array(0), revision: 0 });
    return found.kind === "ok" && found.rows.length === 1;
  };
  const wipe = (name: string) => {
    cluster.kill(name);
    cluster.nodes.set(name, new Node(name));
  };
  await put("before");
  await cluster.clock.advance(500);
  const leader = cluster.nameOf(cluster.leader() as Member);
  const [a, b, ...rest] = [...cluster.nodes.keys()].filter((name) => name !== leader) as [string, string, ...string[]];
  return { cluster, lines, put, has, wipe, leader, a, b, rest };
}

/** The leader and `a` acknowledge a write while `b` is down. Then the disk of `a` is rolled back. */
async function rolledBack() {
  const found = await started();
  const { cluster, put, a, b } = found;
  const rollBack = imageOf(cluster.node(a).disk);
  cluster.kill(b);
  await put("acknowledged");
  await cluster.clock.advance(500);
  cluster.kill(a);
  await rollBack();
  return found;
}

describe("a disk that was rolled back without a trace", () => {
  test("a rolled back member is fenced by a leader that knows its acknowledgements, and votes again by itself", async () => {
    const { cluster, put, has, leader, a, b } = await rolledBack();
    const member = await cluster.boot(a);
    await cluster.clock.advance(5000);
    expect(member.identity.fence?.reason).toMatch(/knows that it acknowledged entry/);
    expect(cluster.node(leader).running.identity.peer(member.id).trust).toBe("fenced");
    expect(cluster.leader()).toBeUndefined();
    await cluster.boot(b);
    await cluster.clock.until(() => has(a, "acknowledged") && has(b, "acknowledged"));
    expect([member.identity.fence, member.identity.fencedCount]).toEqual([undefined, 1]);
    cluster.kill(leader);
    await put("after");
  });

  test("a rolled back member gives no vote against the log of a member that it reaches", async () => {
    const { cluster, has, leader, a, b } = await rolledBack();
    // After its restart, the leader has forgotten the acknowledgements.
    cluster.kill(leader);
    cluster.cut(leader, b);
    cluster.cut(b, leader);
    for (const name of [leader, b, a]) await cluster.boot(name);
    await cluster.clock.until(() => cluster.leader() !== undefined);
    expect(cluster.nameOf(cluster.leader() as Member)).toBe(leader);
    await cluster.clock.until(() => has(a, "acknowledged"));
  });

  test("a member that is rolled back to before its first election votes for no outdated candidate", async () => {
    const cluster = new MemoryCluster({ overrides: { walSegmentBytes: 64 * 1024 } });
    const names = ["m1", "m2", "m3"];
    for (const name of names) cluster.nodes.set(name, new Node(name));
    await cluster.boot("m1", "new", names);
    const rollBack = imageOf(cluster.node("m1").disk);
    const witness = await cluster.boot("m2", "new", names);
    await cluster.settle(witness.whenReady());
    await cluster.settle(cluster.put(witness, "acknowledged", "1"));
    const { term, lastIndex } = witness;
    for (const name of ["m1", "m2"]) cluster.kill(name);
    await rollBack();
    await cluster.boot("m2");
    const { identity } = await cluster.boot("m1");
    await cluster.clock.runUntil(() => identity.mayVote, "it may vote");
    // m3 has never run, so it would campaign with only the first entries.
    expect(identity.allowsVote(term + 1, names.length, 1)).toBe(false);
    expect(identity.allowsVote(term, lastIndex + 9, term)).toBe(false);
    expect(identity.allowsVote(term + 1, lastIndex + 9, term)).toBe(true);
  });

  test("a member keeps its vote floor when it restarts after its fence has ended, and before it has the write", async () => {
    const { cluster, has, leader, a, b } = await rolledBack();
    cluster.kill(leader);
    cluster.node(a).overrides = { restored: true };
    const copy = await cluster.boot(a);
    for (const name of [b, leader]) await cluster.boot(name);
    await cluster.clock.runUntil(() => copy.identity.fence === undefined, "the fence ends");
    expect(has(a, "acknowledged")).toBe(false);
    for (const name of [leader, a]) cluster.kill(name);
    cluster.node(a).overrides = {};
    expect((await cluster.boot(a)).identity.fence).toBeUndefined();
    // These two are a quorum, and both lack the write.
    await cluster.clock.advance(8000);
    expect(cluster.leader()).toBeUndefined();
    await cluster.boot(leader);
    await cluster.clock.until(() => has(a, "acknowledged") && has(b, "acknowledged"));
  });

  test("a member that returns from a partition to a fork stops, and names the write that only it holds", async () => {
    const { cluster, put, has, leader, a, b } = await started();
    const rollBack = imageOf(cluster.node(a).disk);
    cluster.isolate(b);
    await put("acknowledged");
    cluster.kill(a);
    await rollBack();
    cluster.heal();
    cluster.isolate(leader);
    await cluster.boot(a);
    await cluster.clock.advance(5000);
    await put("fork");
    cluster.heal();
    await cluster.clock.until(() => cluster.node(leader).stopped !== undefined);
    expect(cluster.node(leader).stopped).toMatchObject({
      kind: "conflict",
      message: expect.stringContaining('(keys "acknowledged")'),
    });
    expect([has(b, "fork"), has(b, "acknowledged")]).toEqual([true, false]);
  });

  test("--restored keeps a rolled back member from voting until the member with the write returns", async () => {
    const { cluster, lines, has, leader, a, b } = await rolledBack();
    cluster.kill(leader);
    cluster.node(a).overrides = { restored: true };
    for (const name of [a, b]) await cluster.boot(name);
    await cluster.clock.advance(20_000);
    expect(cluster.leader()).toBeUndefined();
    expect(lines.join()).toContain("--trust-copy");
    await cluster.boot(leader);
    await cluster.clock.until(() => has(a, "acknowledged") && has(b, "acknowledged"));
  });
});

test.each([1, 2, 3, 4, 5])("a cluster of %i members that are all copies starts when they have met", async (count) => {
  const { cluster, put } = await started(count);
  const names = [...cluster.nodes.keys()];
  for (const name of names) cluster.kill(name);
  for (const name of names) {
    expect(cluster.leader()).toBeUndefined();
    cluster.node(name).overrides = { restored: true };
    await cluster.boot(name);
    await cluster.clock.advance(3000);
  }
  await put("after");
});

test("a late message of a process that has ended causes only a few requests for its handshake", async () => {
  const { cluster, put, a, b } = await started();
  const from = cluster.node(a).running;
  const to = cluster.node(b).running;
  const asked = vi.spyOn(from, "answerIdentity");
  to.step(newMessage(MessageType.heartbeatResp, to.id, from.id, from.term), "streamed", `${from.identity.runId}0`);
  await cluster.clock.advance(1000);
  expect(asked.mock.calls.length).toBeGreaterThan(0);
  expect(asked.mock.calls.length).toBeLessThanOrEqual(44);
  await put("after");
});

test("a copy among four voters votes again when two members have reported, and the process of the third has ended", async () => {
  const { cluster, put, leader, a } = await started(4);
  for (const name of [leader, a]) cluster.kill(name);
  cluster.node(a).overrides = { restored: true };
  await cluster.boot(a);
  await put("after");
});

test("a copy among four voters waits for a leader that it cannot reach, which may still count its acknowledgements", async () => {
  const { cluster, has, leader, a, b, rest } = await started(4);
  const [removed] = rest;
  const running = (name) => cluster.node(name).running;
  const hasLog = (name, index) => cluster.clock.until(() => running(name).lastIndex >= index);
  await cluster.clock.advance(6000);
  const rollBack = imageOf(cluster.node(a).disk);
  const change = running(leader).lastIndex + 1;
  running(leader)
    .changes.remove(running(removed).id)
    .catch(() => undefined);
  while (running(leader).lastIndex < change) await cluster.clock.advance(1);
  for (const name of [b, removed]) cluster.cut(leader, name);
  // The value is too large to share an append with the removal.
  const write = cluster.put(running(leader), "acknowledged", "x".repeat(600_000));
  await hasLog(a, change + 1);
  await cluster.clock.advance(20);

  cluster.kill(a);
  await rollBack();
  cluster.node(a).overrides = { restored: true };
  const partition = (...others) => {
    cluster.heal();
    for (const name of others) cluster.cut(leader, name);
  };
  partition(a, b, removed);
  await cluster.boot(a);
  await cluster.clock.advance(200);
  expect(running(b).lastIndex).toBeLessThan(change);
  partition(a, b);
  await cluster.settle(write);
  partition(a);
  while (running(b).lastIndex < change) await cluster.clock.advance(1);
  cluster.kill(leader);
  expect([running(b).committed, running(b).lastIndex]).toEqual([change, change]);

  await cluster.clock.advance(20_000);
  expect(cluster.leader()?.id).toBeUndefined();
  cluster.heal();
  await cluster.boot(leader);
  await cluster.clock.advance(20_000);
  expect([leader, a, b].map((name) => has(name, "acknowledged"))).toEqual([true, true, true]);
});

test("a copy awaits a voter whose addition looks uncommitted, because only that voter may have a write", async () => {
  const cluster = await MemoryCluster.start(2, {
    overrides: { walSegmentBytes: 64 * 1024, memberAddPolicy: "immediate" },
  });
  await cluster.clock.advance(6000);
  const leader = cluster.leader() as Member;
  const follower = cluster.up().find((member) => member !== leader) as Member;
  const copied = cluster.node(cluster.nameOf(leader));
  const rollBack = imageOf(copied.disk);
  const { lastIndex } = follower;
  cluster.nodes.set("m3", new Node("m3"));
  const added = leader.changes.add([cluster.node("m3").url], false);
  while (follower.lastIndex === lastIndex) await cluster.clock.advance(1);
  for (const from of [copied.name, "m3"]) cluster.cut(from, cluster.nameOf(follower));
  await cluster.settle(added);
  await cluster.settle((await cluster.boot("m3", "existing")).whenReady());
  await cluster.settle(cluster.put(leader, "acknowledged", "1"));
  const { revision } = leader.stateMachine.store;

  for (const name of [copied.name, "m3"]) cluster.kill(name);
  await rollBack();
  cluster.heal();
  copied.overrides = { restored: true };
  await cluster.boot(copied.name);
  await cluster.clock.advance(20_000);
  expect([follower.committed, cluster.leader()?.id]).toEqual([lastIndex, undefined]);

  await cluster.boot("m3");
  await cluster.clock.advance(20_000);
  expect(cluster.up().map(({ stateMachine }) => stateMachine.store.revision)).toEqual([revision, revision, revision]);
});

test("a member that never published starts again with an empty directory", async () => {
  const { cluster, put, has, wipe, leader, a } = await started();
  const node = new Node("m4");
  cluster.nodes.set("m4", node);
  const { id } = await cluster.settle(cluster.node(leader).running.changes.add([node.url], false));
  await cluster.clock.advance(500);
  for (let attempt = 0; attempt < 2; attempt++) {
    vi.spyOn(AttributePublisher.prototype, "start").mockImplementationOnce(() => undefined);
    const member = await cluster.boot("m4", "existing");
    const knows = () =>
      cluster
        .up()
        .every((other) => other === member || other.identity.peer(id).handshake?.runId === member.identity.runId);
    await cluster.clock.until(knows);
    await cluster.clock.advance(attempt * 1000);
    wipe("m4");
  }
  // This member still knows the second disk when it returns.
  cluster.kill(a);
  const member = await cluster.boot("m4", "existing");
  await cluster.settle(member.whenReady());
  expect(member.identity.fencedCount).toBe(1);
  await cluster.boot(a);
  cluster.kill(leader);
  await put("after");
  await cluster.clock.until(() => has("m4", "after"));
});

test("a fenced empty directory joins the first start after all other members were wiped too", async () => {
  const { cluster, put, wipe, leader, a, b } = await started();
  for (const name of [leader, b]) cluster.kill(name);
  wipe(a);
  const member = await cluster.boot(a);
  await cluster.boot(b);
  await cluster.clock.until(() => member.identity.fence !== undefined);
  for (const name of [leader, b]) wipe(name);
  await cluster.boot(b);
  await cluster.clock.advance(10_000);
  // The survivor may only be down.
  expect(cluster.leader()).toBeUndefined();
  await cluster.boot(leader);
  await cluster.settle(member.whenReady());
  await put("after");
});

test("--force-new-cluster refuses the empty directory of a member whose data is lost", async () => {
  const { cluster, wipe, leader, a, b } = await started();
  for (const name of [leader, b]) cluster.kill(name);
  wipe(a);
  await cluster.boot(a);
  await cluster.boot(b);
  await cluster.clock.advance(1000);
  for (const name of [a, b]) cluster.kill(name);
  cluster.node(a).overrides = { forceNewCluster: true };
  await expect(cluster.boot(a)).rejects.toThrow(/is empty. Use the flag on a member that has data/);
});

test("--rejoin replaces a member a second time, although it was wiped while all others were down", async () => {
  const { cluster, put, has, wipe, leader, a, b } = await started();
  const rejoin = async () => {
    cluster.node(a).overrides = { rejoin: true };
    return await cluster.boot(a);
  };
  wipe(a);
  const first = await rejoin();
  await cluster.settle(first.whenReady());
  await cluster.clock.advance(500);
  for (const name of [leader, b]) cluster.kill(name);
  wipe(a);
  const initial = await rejoin();
  for (const name of [leader, b]) await cluster.boot(name);
  initial.reportRemoved();
  await cluster.clock.until(() => cluster.node(a).stopped !== undefined);
  expect(cluster.node(a).stopped).toEqual({ kind: "restart", cause: { kind: "discarded" } });
  await cluster.settle(initial.stop());
  const second = await rejoin();
  await cluster.settle(second.whenReady());
  expect(new Set([first.id, initial.id, second.id]).size).toBe(3);
  expect(has(a, "before")).toBe(true);
  cluster.kill(leader);
  await put("after");
});

test("the removed voters of a cluster that etcd has forced do not keep each other alive", async () => {
  const { cluster, leader, a, b } = await started();
  for (const name of [leader, a, b]) cluster.kill(name);
  cluster.node(leader).program = { server: "3.6.14" };
  cluster.node(leader).overrides = { forceNewCluster: true };
  for (const name of [leader, a, b]) await cluster.boot(name);
  await cluster.clock.advance(1000);
  for (const name of [a, b]) cluster.node(name).running.reportRemoved();
  await cluster.clock.until(() => [a, b].every((name) => cluster.node(name).stopped?.kind === "removed"));
  expect(cluster.up()).toHaveLength(1);
});

test("a member whose bucket is stale gets the rows of the other members again, and fences nobody", async () => {
  const { cluster, lines, put, leader, a, b } = await started();
  cluster.kill(b);
  cluster.node(b).overrides = { zone: "far" };
  const { id } = await cluster.boot(b);
  await cluster.clock.until(() => profileOf(cluster.node(a).running.stateMachine, id)?.zone === "far");
  // As a member of etcd does, it applies an entry without updating the bucket.
  cluster.node(a).running.stateMachine.extension.write = () => undefined;
  await put("stale");
  await cluster.clock.advance(500);
  for (const name of [a, b]) cluster.kill(name);
  const member = await cluster.boot(a);
  expect(profileOf(member.stateMachine, id)).toBeUndefined();
  await cluster.clock.until(() => profileOf(member.stateMachine, id)?.zone === "far");
  await cluster.clock.advance(1000);
  const { applied } = cluster.node(leader).running;
  await cluster.clock.advance(5000);
  expect(cluster.node(leader).running.applied).toBe(applied);
  expect(lines.join()).not.toContain("fenced");
});

test("one of the first members that never ran can join with --initial-cluster-state=existing", async () => {
  const cluster = new MemoryCluster();
  for (const name of ["m1", "m2", "m3"]) cluster.nodes.set(name, new Node(name));
  for (const name of ["m1", "m2"]) await cluster.boot(name);
  await cluster.clock.until(() => cluster.leader()?.stateMachine.membership.clusterVersion.startsWith("3.") === true);
  const member = await cluster.boot("m3", "existing");
  await cluster.settle(member.whenReady());
  expect(member.isLearner).toBe(false);
});

test("a member that has replaced another one and is wiped refuses its start, and the others know why", async () => {
  const { cluster, wipe, leader, a } = await started();
  wipe(a);
  cluster.node(a).overrides = { rejoin: true };
  const successor = await cluster.boot(a);
  await cluster.settle(successor.whenReady());
  await cluster.clock.advance(500);
  const node = cluster.node(a);
  wipe(a);
  await expect(cluster.boot(a)).rejects.toThrow(`member ${successor.id.toString(16)} has already been bootstrapped`);
  const seen = () => cluster.node(leader).running.identity.peer(successor.id);
  expect(seen()).toMatchObject({
    trust: "fenced",
    fence: { reason: expect.stringContaining("empty data directory") },
  });
  cluster.nodes.set(a, node);
  await cluster.boot(a);
  await cluster.clock.until(() => seen().trust === "trusted");
});

test("a voter that lacks a write which only a learner has says why it is not elected, and --trust-copy overrides it", async () => {
  const { cluster, lines, put, leader } = await started(1);
  cluster.nodes.set("m2", new Node("m2"));
  await cluster.settle(cluster.node(leader).running.changes.add([cluster.node("m2").url], true));
  await cluster.settle((await cluster.boot("m2", "existing")).whenReady());
  await cluster.clock.advance(500);
  const rollBack = imageOf(cluster.node(leader).disk);
  await put("acknowledged");
  await cluster.clock.advance(500);
  cluster.kill(leader);
  await rollBack();
  await cluster.boot(leader);
  await cluster.clock.advance(20_000);
  expect(cluster.leader()).toBeUndefined();
  expect(lines.join()).toMatch(/votes for no log without them.*--force-new-cluster.*--trust-copy/);
  cluster.kill(leader);
  cluster.node(leader).overrides = { trustCopy: true };
  await cluster.boot(leader);
  await put("accepted");
  await cluster.clock.until(() => cluster.node("m2").stopped?.kind === "conflict");
});

describe("copies from before the demotion of the only member that has the newest entry", () => {
  async function blocked() {
    const found = await started();
    const { cluster, lines, put, leader, a, b } = found;
    const copies = [leader, a];
    const rollBacks = copies.map((name) => imageOf(cluster.node(name).disk));
    const { operations } = cluster.node(leader).running;
    await cluster.settle(operations.apply(request([edit("demote", b)], { allowLowerTolerance: true })));
    await cluster.clock.until(() => operations.stored[0]?.state === "succeeded");
    await put("acknowledged");
    await cluster.clock.advance(500);
    for (const name of copies) cluster.kill(name);
    for (const rollBack of rollBacks) await rollBack();
    for (const name of copies) {
      cluster.node(name).overrides = { restored: true };
      await cluster.boot(name);
    }
    await cluster.clock.advance(20_000);
    expect(cluster.leader()).toBeUndefined();
    const advice = lines.filter((line) => line.includes("votes for no log without them"));
    expect(advice).toHaveLength(copies.length);
    return { ...found, copies, advice };
  }

  test("name that learner for a forced start, which keeps the entry", async () => {
    const { cluster, advice, copies, put, has, b } = await blocked();
    for (const line of advice) expect(line).toMatch(RegExp(`that of ${b} .*\`--force-new-cluster\``));
    for (const name of [...copies, b]) cluster.kill(name);
    cluster.node(b).overrides = { forceNewCluster: true, jumpRevision: true };
    await cluster.boot(b);
    await put("after");
    expect(has(b, "acknowledged")).toBe(true);
  });

  test("elect a leader with --trust-copy, which gives the entry up", async () => {
    const { cluster, advice, copies, put, has, a } = await blocked();
    for (const line of advice) expect(line).toContain("start this member once with --trust-copy");
    for (const name of copies) {
      cluster.kill(name);
      cluster.node(name).overrides = { trustCopy: true };
      await cluster.boot(name);
    }
    await put("after");
    expect([has(a, "before"), has(a, "acknowledged")]).toEqual([true, false]);
  });
});

test("a member whose release is too old is refused with one error at each peer, until it is upgraded", async () => {
  const { cluster, lines, put, has, leader, a, b } = await started();
  const { program } = cluster.node(a);
  const restartAs = async (next) => {
    cluster.kill(a);
    cluster.node(a).program = next;
    const { id } = await cluster.boot(a);
    await cluster.clock.advance(5000);
    return [leader, b].map((name) => cluster.node(name).running.identity.peer(id));
  };
  const fence = { kind: "outdated", reason: "it runs Quorate 0.11.0, which is too old for this release" };
  const refusal = { trust: "unknown", fence };
  expect(await restartAs({ ...program, release: "0.11.0" })).toMatchObject([refusal, refusal]);
  const error = expect.stringMatching(/too old.*to Quorate 0.12.0 first/);
  expect(lines.filter((line) => line.includes("too old"))).toEqual([error, error]);
  await put("meanwhile");
  await cluster.clock.advance(1000);
  expect(has(a, "meanwhile")).toBe(false);

  const welcome = { trust: "trusted", fence: undefined };
  expect(await restartAs(program)).toMatchObject([welcome, welcome]);
  expect(has(a, "meanwhile")).toBe(true);
});
