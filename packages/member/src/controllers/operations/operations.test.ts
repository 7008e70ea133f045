import { type ApplyRequest, type MemberEdit, newApplyRequest, newMemberEdit, type Operation } from "@quorate/api";
import { hexId } from "@quorate/base";
import { encodeConfChangeV2, EntryType, MessageType, newEntry, newMessage } from "@quorate/raft";
import { toRaftChange } from "@quorate/state";
import { describe, expect, test } from "vitest";
import type { Member } from "../../member.ts";
import { Node, MemoryCluster } from "../../testing/cluster.ts";

const edit = (action: string, member: string): MemberEdit => ({ ...newMemberEdit(), action, member });
const add = (member: string, zone = ""): MemberEdit => ({
  ...edit("add", member),
  zone,
  peerUrls: [`http://${member}:2380`],
});
const request = (edits: MemberEdit[], more: Partial<ApplyRequest> = {}): ApplyRequest => ({
  ...newApplyRequest(),
  id: "op",
  edits,
  ...more,
});
const votersAt = ({ stateMachine }: Member): string[] =>
  stateMachine.membership
    .list()
    .flatMap(({ name, isLearner }) => (isLearner ? [] : name))
    .sort();
const etcd = { server: "3.6.14" };

async function started(count: number) {
  const cluster = await MemoryCluster.start(count);
  await cluster.clock.advance(500);
  const leader = cluster.leader() as Member;
  const [follower = leader, other = leader] = cluster.up().filter((member) => member !== leader);
  return { cluster, leader, follower, other };
}

/** Starts a new member when the leader lists it. */
async function boot(
  cluster: MemoryCluster,
  name: string,
  prepare: (node: Node) => void = () => undefined,
): Promise<Member> {
  const node = new Node(name);
  prepare(node);
  cluster.nodes.set(name, node);
  const listed = (): string[] =>
    cluster
      .leader()
      ?.stateMachine.membership.list()
      .map(({ peerUrls }) => new URL(peerUrls[0] ?? "").hostname) ?? [];
  await cluster.clock.until(() => listed().includes(name));
  await cluster.clock.advance(50);
  for (const other of listed()) if (!cluster.nodes.has(other)) cluster.nodes.set(other, new Node(other));
  return await cluster.boot(name, "existing", listed());
}

async function ended(cluster: MemoryCluster, id = "op"): Promise<Operation> {
  const find = () => cluster.leader()?.operations.stored.find((one) => one.id === id && one.state !== "running");
  await cluster.clock.until(() => find() !== undefined, 60_000);
  const operation = find() as Operation;
  await cluster.clock.advance(200);
  return operation;
}

/** Replaces `other` by m4, and stops the clock while the configuration is joint at `at`. */
async function untilJoint(at: "leader" | "follower" | "other") {
  const parts = await started(3);
  const { cluster, leader, other } = parts;
  // The leader waits for this answer before it leaves the joint configuration.
  cluster.node(cluster.nameOf(other)).listener.onLeaving = () => new Promise(() => undefined);
  await cluster.settle(cluster.put(leader, "k", "v"));
  await cluster.settle(leader.operations.apply(request([add("m4"), edit("remove", other.options.name)])));
  await boot(cluster, "m4");
  await cluster.clock.until(() => parts[at].stateMachine.membership.joint !== undefined);
  await cluster.clock.advance(300);
  expect(parts[at].stateMachine.membership.joint).toBeDefined();
  return parts;
}

describe("operations", () => {
  test("a follower accepts the replacement of the leader, and no write fails meanwhile", async () => {
    const { cluster, leader, follower, other } = await started(3);
    await cluster.settle(
      follower.operations.apply(request([add("m4"), edit("remove", leader.options.name)], { requestedBy: "ann" })),
    );
    await boot(cluster, "m4");
    const writes: Promise<unknown>[] = [];
    while (follower.operations.running !== undefined) {
      writes.push(cluster.put(other, "k", "v"));
      await cluster.clock.advance(2);
    }
    await cluster.settle(Promise.all(writes));
    expect(await ended(cluster)).toMatchObject({ state: "succeeded", requestedBy: "ann" });
    expect(votersAt(follower)).toEqual([follower.options.name, other.options.name, "m4"].sort());
    await cluster.clock.until(() => cluster.node(leader.options.name).stopped !== undefined);
    expect(cluster.node(leader.options.name).stopped).toEqual({ kind: "removed", known: true });
  });

  test("a leader reports that it is deserted if only the outgoing voters of a joint change have no quorum", async () => {
    const { cluster, leader, follower, other } = await untilJoint("leader");
    cluster.kill(follower.options.name);
    expect(leader.identity.lastHandshake().branch.isQuorumDisconnected).toBe(false);
    cluster.kill(other.options.name);
    expect(leader.identity.lastHandshake().branch.isQuorumDisconnected).toBe(true);
  });

  test("an operation adds and removes a member with a name of 253 characters", async () => {
    const { cluster, leader } = await started(1);
    const name = "n".repeat(253);
    await cluster.settle(leader.operations.apply(request([add(name)])));
    await boot(cluster, name);
    await ended(cluster);
    expect(votersAt(leader)).toEqual(["m1", name]);
    await cluster.settle(leader.operations.apply(request([edit("remove", name)], { id: "removal" })));
    await ended(cluster, "removal");
    expect(votersAt(leader)).toEqual(["m1"]);
  });

  test("one member grows to three above --max-learners, is replaced, and shrinks again", async () => {
    const { cluster, leader } = await started(1);
    await cluster.settle(leader.operations.apply(request([add("m2"), add("m3"), add("m4"), edit("remove", "m1")])));
    for (const name of ["m2", "m3"]) await boot(cluster, name);
    await cluster.clock.advance(2000);
    expect(votersAt(leader)).toEqual(["m1"]);
    expect((await cluster.settle(leader.operations.get(""))).waitingFor).toBe("m4 has not started at http://m4:2380");
    const m4 = await boot(cluster, "m4");
    expect((await ended(cluster)).plan?.after?.voters).toEqual(["m2", "m3", "m4"]);
    const shrink = request([edit("remove", "m2"), edit("demote", "m3")], { id: "shrink" });
    await expect(cluster.settle(m4.operations.apply(shrink))).rejects.toMatchObject({ reason: "LOWERS_TOLERANCE" });
    await cluster.settle(m4.operations.apply({ ...shrink, allowLowerTolerance: true }));
    expect((await ended(cluster, "shrink")).state).toBe("succeeded");
    expect([votersAt(m4), cluster.node("m3").running.isLearner]).toEqual([["m4"], true]);
  });

  test("a repeated ID gives the first outcome, and is refused with other edits", async () => {
    const { cluster, leader, follower, other } = await started(3);
    const first = request([add("m4"), edit("remove", other.options.name)]);
    const [a, b] = await cluster.settle(
      Promise.all([leader.operations.apply(first), follower.operations.apply(first)]),
    );
    expect(b.index).toBe(a.index);
    await expect(cluster.settle(follower.operations.apply({ ...first, id: "second" }))).rejects.toMatchObject({
      code: "operationRunning",
      explanation: expect.stringContaining("member cancel"),
    });
    await boot(cluster, "m4");
    const outcome = await ended(cluster);
    expect(await cluster.settle(follower.operations.apply(first))).toEqual(outcome);
    await expect(follower.operations.apply(request([add("m5")]))).rejects.toMatchObject({
      reason: "OPERATION_ID_REUSED",
    });
  });

  test("an operation is refused if the members have changed since its plan", async () => {
    const { cluster, leader, follower } = await started(1);
    const { configuration } = await cluster.settle(follower.operations.plan([add("m2")]));
    await cluster.settle(leader.changes.add(["http://m9:2380"], true));
    await expect(
      cluster.settle(leader.operations.apply(request([add("m2")], { configuration }))),
    ).rejects.toMatchObject({ reason: "MEMBERS_CHANGED" });
    expect(leader.operations.stored).toEqual([]);
  });

  test.each([
    ["is cancelled", "cancelled", /cancelled/],
    ["waits too long", "failed", /m5 has not started at .*time limit of 9 s/],
    ["meets another change", "failed", /members have changed: .* was removed/],
  ])("an operation that %s removes its learners", async (how, state, reason) => {
    const { cluster, leader, follower, other } = await started(3);
    await cluster.settle(leader.operations.apply(request([add("m4"), add("m5")], { waitTimeoutMs: 9000 })));
    await boot(cluster, "m4");
    await cluster.clock.advance(6000);
    if (how === "is cancelled") expect((await cluster.settle(follower.operations.cancel(""))).state).toBe("cancelled");
    if (how === "meets another change") await cluster.settle(leader.changes.remove(other.id));
    expect(await ended(cluster)).toMatchObject({ state, reason: expect.stringMatching(reason) });
    expect(leader.stateMachine.membership.list().filter(({ isLearner }) => isLearner)).toEqual([]);
    await expect(cluster.settle(follower.operations.cancel(""))).rejects.toMatchObject({ code: "operationNotFound" });
  });

  test("an operation waits if a new member runs in a zone that lowers the tolerance", async () => {
    const cluster = new MemoryCluster();
    for (const [at, zone] of ["a", "b", "c"].entries())
      cluster.nodes.set(`m${at + 1}`, Object.assign(new Node(`m${at + 1}`), { overrides: { zone } }));
    for (const name of cluster.nodes.keys()) await cluster.boot(name);
    await cluster.clock.advance(3000);
    const m1 = cluster.node("m1").running;
    await cluster.settle(m1.operations.apply(request([add("m4", "c"), edit("remove", "m3")])));
    await boot(cluster, "m4", (node) => Object.assign(node.overrides, { zone: "a" }));
    await cluster.clock.advance(3000);
    expect((await cluster.settle(m1.operations.get("op"))).waitingFor).toMatch(
      /1 member or 0 zones afterwards, because m4 runs with --zone a/,
    );
    expect(votersAt(m1)).toEqual(["m1", "m2", "m3"]);
  });

  test("a joint change cannot be cancelled, and the next leader finishes it", async () => {
    const { cluster, leader, follower, other } = await untilJoint("follower");
    await expect(cluster.settle(follower.operations.cancel(""))).rejects.toMatchObject({
      reason: "TOO_LATE_TO_CANCEL",
    });
    cluster.node(cluster.nameOf(other)).listener.onLeaving = async () => undefined;
    cluster.kill(leader.options.name);
    expect((await ended(cluster)).state).toBe("succeeded");
    expect(votersAt(follower)).toEqual([leader.options.name, follower.options.name, "m4"].sort());
  });

  test("all members restart in a joint configuration, and finish it", async () => {
    const { cluster, other } = await untilJoint("other");
    const before = other.raftStatus().config;
    cluster.node(cluster.nameOf(other)).listener.onLeaving = async () => undefined;
    for (const name of cluster.nodes.keys()) cluster.kill(name);
    const restarted = await cluster.boot(other.options.name);
    expect(restarted.raftStatus().config).toEqual(before);
    for (const [name, { member }] of cluster.nodes) if (member === undefined) await cluster.boot(name, "existing");
    expect((await ended(cluster)).state).toBe("succeeded");
  });

  test("a member that learns of a joint configuration by a snapshot knows both halves, and leaves it with the others", async () => {
    const overrides = { snapshotCount: 2, snapshotCatchUpEntries: 1, electionMs: 5000 };
    const cluster = await MemoryCluster.start(5, { overrides });
    await cluster.clock.advance(500);
    const leader = cluster.leader() as Member;
    const [leaving, lagging] = cluster.up().filter((member) => member !== leader) as [Member, Member];
    cluster.node(cluster.nameOf(leaving)).listener.onLeaving = () =>
      new Promise((resolve) => cluster.clock.startTimer(4000, resolve));
    await cluster.settle(leader.operations.apply(request([add("m6"), edit("remove", leaving.options.name)])));
    cluster.kill(lagging.options.name);
    await boot(cluster, "m6");
    await cluster.clock.until(() => leader.stateMachine.membership.joint !== undefined);
    for (let i = 0; i < 10; i++) await cluster.settle(cluster.put(leader, "k", "v"));
    await cluster.clock.advance(300);
    const back = await cluster.boot(lagging.options.name);
    await cluster.clock.until(() => back.stateMachine.store.revision === leader.stateMachine.store.revision);
    expect(back.stateMachine.membership.joint).toMatchObject({ removed: [leaving.id] });
    expect((await ended(cluster)).state).toBe("succeeded");
    expect(votersAt(back)).toEqual(votersAt(leader));
    expect(votersAt(back)).toHaveLength(5);
  });

  test.each(["follower", "other"] as const)(
    "--force-new-cluster leaves a joint configuration at the %s",
    async (at) => {
      const parts = await untilJoint(at);
      const { cluster } = parts;
      const { name } = parts[at].options;
      for (const one of cluster.nodes.keys()) cluster.kill(one);
      cluster.node(name).overrides = { forceNewCluster: true };
      const forced = await cluster.boot(name);
      expect((await ended(cluster)).state).toBe("failed");
      expect(forced.raftStatus().config).toMatchObject({ voters: [forced.id], votersOutgoing: [], learners: [] });
      expect(await cluster.settle(cluster.put(forced, "k", "w"))).toMatchObject({ revision: 3 });
    },
  );

  test("every member saves a snapshot after a joint change, so that its next start reads no joint entry", async () => {
    const { cluster, leader, follower, other } = await started(3);
    await cluster.settle(
      leader.operations.apply(request([edit("demote", other.options.name)], { allowLowerTolerance: true })),
    );
    await ended(cluster);
    for (const { options } of [leader, follower, other]) {
      cluster.kill(options.name);
      const { storage } = await cluster.boot(options.name);
      expect(storage.initial.snapshotIndex).toBeGreaterThan(0);
      expect(storage.initial.entries.filter(({ type }) => type === EntryType.confChangeV2)).toEqual([]);
    }
  });

  test("a member of etcd that joins after a joint change gets a snapshot instead of the joint entries", async () => {
    const { cluster, leader, other } = await started(3);
    await cluster.settle(
      leader.operations.apply(request([edit("remove", other.options.name)], { allowLowerTolerance: true })),
    );
    await ended(cluster);
    await cluster.clock.advance(6000);
    await cluster.settle(leader.changes.add(["http://m4:2380"], true));
    const joined = await boot(cluster, "m4", (node) => Object.assign(node, { program: etcd }));
    await cluster.clock.until(() => joined.publisher.isPublished);
    expect(joined.raftStatus().firstIndex).toBeGreaterThan(leader.operations.stored[0]?.index ?? Number.NaN);
  });

  test("an operation falls back to single steps if its new member turns out to run etcd", async () => {
    const { cluster, leader, follower, other } = await started(3);
    await cluster.settle(leader.operations.apply(request([add("m4"), edit("remove", other.options.name)])));
    await boot(cluster, "m4", (node) => Object.assign(node, { program: etcd }));
    const { state, plan } = await ended(cluster);
    expect([state, plan?.missingGuarantees[0]]).toEqual([
      "succeeded",
      expect.stringContaining("cannot apply a joint change"),
    ]);
    cluster.kill(follower.options.name);
    const { storage } = await cluster.boot(follower.options.name);
    expect(storage.initial.snapshotIndex).toBe(0);
    await expect(cluster.settle(leader.operations.plan([add("m5")]))).rejects.toMatchObject({
      reason: "OPERATIONS_UNSUPPORTED",
    });
  });

  test("a leader refuses a joint change that another member proposes", async () => {
    const { leader, follower } = await started(3);
    const data = encodeConfChangeV2(toRaftChange({ kind: "enter", promoted: [], demoted: [follower.id], removed: [] }));
    const entries = [newEntry(EntryType.confChangeV2, 0, 0, data)];
    expect(leader.step({ ...newMessage(MessageType.prop, leader.id, follower.id, 0), entries }, "streamed")).toMatch(
      /only from the leader/,
    );
  });

  test.each(["leader", "follower"] as const)(
    "a leader transfers the leadership before a removal through etcd's API at the %s",
    async (at) => {
      const parts = await started(3);
      const { cluster, leader, other } = parts;
      await cluster.clock.advance(6000);
      const removal = parts[at].changes.remove(leader.id);
      let slowestMs = 0;
      for (let i = 0; i < 100; i++) {
        const startMs = cluster.clock.nowMs();
        await cluster.settle(cluster.put(other, "k", "v"));
        slowestMs = Math.max(slowestMs, cluster.clock.nowMs() - startMs);
        await cluster.clock.advance(20);
      }
      await cluster.settle(removal);
      expect(other.stateMachine.membership.isRemoved(leader.id)).toBe(true);
      expect(slowestMs).toBeLessThan(100);
    },
  );

  test("the history has operations and changes through etcd's API in their order, at every member", async () => {
    const { cluster, leader, follower } = await started(3);
    await cluster.clock.advance(6000);
    const { id } = await cluster.settle(follower.changes.add(["http://m4:2380"], true, { name: "10.0.0.9" }));
    await cluster.settle(leader.operations.apply(request([edit("remove", hexId(id))])));
    await ended(cluster);
    const history = await cluster.settle(follower.operations.history());
    expect(history.map((one) => [one.id, one.requestedBy, one.plan?.edits[0]?.action])).toEqual([
      ["", "10.0.0.9", "add-learner"],
      ["op", "", "remove"],
    ]);
    expect(history[0]?.startedAtMs).toBeGreaterThan(0);
    expect(await cluster.settle(leader.operations.history())).toEqual(history);
  });
});
