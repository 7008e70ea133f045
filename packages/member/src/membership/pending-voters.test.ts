import type { KvError } from "@quorate/api";
import { hexId, type LogFields, type MemberId } from "@quorate/base";
import { memberKey, profileKind } from "@quorate/state";
import { expect, test, vi } from "vitest";
import { isPendingVoter, listedForPeers } from "@quorate/datadir";
import type { Member } from "../member.ts";
import type { MemberOptions } from "../options.ts";
import { Node, MemoryCluster } from "../testing/cluster.ts";
import { decideLearnerSlot } from "./2-decision/capacity.ts";

async function start(count: number, overrides: Partial<MemberOptions> = {}) {
  const lines: (LogFields & { message: string })[] = [];
  const logger = { log: (_level: string, message: string, fields = {}) => void lines.push({ message, ...fields }) };
  const cluster = await MemoryCluster.start(count, { logger, overrides });
  await cluster.clock.advance(6000);
  const leader = cluster.leader() as Member;
  const add = async (name: string, at: Member = leader): Promise<MemberId> => {
    const node = new Node(name);
    const { id } = await cluster.settle(at.changes.add([node.url], false));
    cluster.nodes.set(name, node);
    return id;
  };
  const refusalOf = (promise: Promise<unknown>) =>
    cluster.settle(promise).then(
      () => undefined,
      (error: unknown) => error as KvError,
    );
  return { cluster, leader, lines, add, refusalOf };
}

const votersAt = (member: Member): number => member.raftStatus().config.voters.length;

/** Makes the members forget that `id` runs this release, as its start with an earlier one does. */
function dropProfile(cluster: MemoryCluster, id: MemberId): void {
  for (const { id: other, stateMachine } of cluster.up()) {
    if (other !== id) stateMachine.extension.put(memberKey(profileKind, id), "", Number.MAX_SAFE_INTEGER);
  }
}

/** Lets `at` see the handshake of a release that cannot add pending voters above `--max-learners`. */
function showEarlierRelease({ identity }: Member, id: MemberId): void {
  const peer = identity.peer.bind(identity);
  vi.spyOn(identity, "peer").mockImplementation((asked) => {
    const state = peer(asked);
    if (asked === id && state.handshake !== undefined)
      Object.assign(state.handshake, { features: ["operations", "pending-voters"] });
    return state;
  });
}

test.each([
  [0, 1, 3, 0, false, "free"],
  [2, 3, 1, 2, true, "free"],
  [1, 1, 3, 0, false, "none"],
  [1, 1, 3, 0, true, "extra"],
  [0, 0, 1, 0, true, "extra"],
  [1, 1, 1, 1, true, "crowded"],
  [1, 1, 2, 1, true, "extra"],
  [1, 1, 3, 1, true, "extra"],
  [2, 1, 3, 2, true, "crowded"],
])(
  "with %i of %i learners, %i started and %i unstarted voters and full support %s, the slot of a pending voter is %s",
  (learners, learnersMax, started, unstarted, allSupportExtra, slot) => {
    expect(decideLearnerSlot({ learners, learnersMax, started, unstarted, allSupportExtra })).toBe(slot);
  },
);

test.each(["leader", "follower"])(
  "next to a learner, a voter that the %s adds is pending at all members, also after their restart",
  async (role) => {
    const { cluster, leader, add } = await start(3);
    cluster.nodes.set("m4", new Node("m4"));
    await cluster.settle(leader.changes.add(["http://m4:2380"], true));
    await cluster.settle((await cluster.boot("m4", "existing")).whenReady());
    const id = await add("m5", role === "leader" ? leader : cluster.up().find((member) => member !== leader));
    expect(listedForPeers(leader.stateMachine).filter(({ isLearner }) => isLearner)).toMatchObject([{ name: "m4" }]);
    const names = ["m1", "m2", "m3", "m4"];
    for (const name of names) cluster.kill(name);
    for (const name of names) await cluster.boot(name);
    await cluster.clock.advance(6000);
    for (const member of cluster.up()) {
      expect([votersAt(member), isPendingVoter(member.stateMachine, id)]).toEqual([3, true]);
      const history = await cluster.settle(member.operations.history());
      expect(history.at(-1)?.plan?.edits).toMatchObject([{ action: "add", id }]);
    }
    const fifth = await cluster.boot("m5", "existing");
    await cluster.settle(fifth.whenReady());
    expect(votersAt(fifth)).toBe(4);
  },
);

test("of three simultaneous additions to three voters, two are pending, and one is refused as in etcd", async () => {
  const { cluster, leader } = await start(3);
  const additions = cluster.up().map(({ changes, id }) => changes.add([`http://at-${id}:1`], false));
  const results = await cluster.settle(Promise.allSettled(additions), 60_000);
  expect(results.filter(({ status }) => status === "rejected")).toMatchObject([
    { reason: { code: "notEnoughStarted" } },
  ]);
  expect([votersAt(leader), leader.stateMachine.membership.list().length]).toEqual([3, 5]);
});

test("a member that returns as etcd gets a snapshot instead of the entry of an extra pending voter", async () => {
  const { cluster, leader, lines, add } = await start(5);
  const away = cluster.up().find((member) => member !== leader) as Member;
  const name = cluster.nameOf(away);
  await add("m6");
  cluster.kill(name);
  const id = await add("m7");
  showEarlierRelease(leader, away.id);
  const back = await cluster.boot(name);
  await cluster.settle(back.whenReady());
  expect(isPendingVoter(back.stateMachine, id)).toBe(true);
  expect(lines.map(({ message }) => message)).toContain("applied snapshot");
});

test("a single member keeps writing after an addition with a wrong URL, and a removal undoes the addition", async () => {
  const { cluster, leader, lines } = await start(1);
  const added = await cluster.settle(leader.changes.add(["http://typo:2380"], false));
  expect(added.isLearner).toBe(false);
  expect(isPendingVoter(leader.stateMachine, added.id)).toBe(true);
  await cluster.clock.advance(30_000);
  await cluster.settle(cluster.put(leader, "a", "1"));
  expect(lines.filter(({ message }) => message === "an added member has no vote yet")).toMatchObject([
    {
      reason: expect.stringContaining("has not started"),
      advice: expect.stringContaining(`remove ${hexId(added.id)}`),
    },
  ]);
  await cluster.settle(leader.changes.remove(added.id));
  expect(leader.stateMachine.membership.list()).toHaveLength(1);
});

test("a new member is ready within five heartbeats and only with its vote, and the next addition can follow at once", async () => {
  const { cluster, leader, add } = await start(1);
  for (const count of [2, 3, 4, 5]) {
    await add(`m${count}`);
    const member = await cluster.boot(`m${count}`, "existing");
    await cluster.settle(member.publisher.whenPublished());
    await cluster.settle(member.whenReady(), 500);
    expect(votersAt(member)).toBe(count);
  }
  expect(votersAt(leader)).toBe(5);
});

test("an addition, or the removal of the last voter, waits for the promotion of a pending voter that has just started", async () => {
  for (const next of ["add", "remove"]) {
    const { cluster, leader, add } = await start(1);
    await add("m2");
    const second = await cluster.boot("m2", "existing");
    if (next === "add") expect(isPendingVoter(leader.stateMachine, await add("m3"))).toBe(true);
    else {
      await cluster.settle(leader.changes.remove(leader.id));
    }
    await cluster.clock.until(() => second.stateMachine.membership.get(second.id)?.isLearner === false);
  }
});

test.each([10_000, 2])(
  "a new leader promotes a pending voter after a restart of all members (snapshots after %i entries)",
  async (snapshotCount) => {
    const { cluster, leader, add } = await start(3, { snapshotCount, snapshotCatchUpEntries: 1 });
    await add("m4");
    for (let i = 0; i < 10; i++) await cluster.settle(cluster.put(leader, "a", `${i}`));
    await cluster.clock.advance(500);
    for (const name of ["m1", "m2", "m3"]) cluster.kill(name);
    for (const name of ["m1", "m2", "m3"]) if (name !== cluster.nameOf(leader)) await cluster.boot(name);
    await cluster.clock.until(() => cluster.leader() !== undefined);
    const fourth = await cluster.boot("m4", "existing");
    await cluster.settle(fourth.whenReady());
    expect(votersAt(fourth)).toBe(4);
  },
);

test("a pending voter that dies after its start gets no vote until it returns", async () => {
  const { cluster, leader, add } = await start(1);
  await add("m2");
  await cluster.settle((await cluster.boot("m2", "existing")).publisher.whenPublished());
  cluster.kill("m2");
  await cluster.clock.advance(20_000);
  expect(votersAt(leader)).toBe(1);
  await cluster.settle((await cluster.boot("m2", "existing")).whenReady());
  expect(votersAt(leader)).toBe(2);
});

test("a pending voter that runs and is connected gets no vote until it answers at its listed URL", async () => {
  const { cluster, leader, lines, add } = await start(1);
  const id = await add("m2");
  const second = await cluster.boot("m2", "existing");
  await cluster.settle(second.publisher.whenPublished());
  Object.assign(cluster.node("m2"), { url: "http://elsewhere:2380" });
  await cluster.clock.advance(10_000);
  expect(votersAt(leader)).toBe(1);
  expect(lines.map((line) => line["reason"]).join()).toContain("does not answer at its peer URLs");
  await cluster.settle(leader.changes.update(id, ["http://elsewhere:2380"]));
  await cluster.settle(second.whenReady());
});

test("a learner is never promoted by itself", async () => {
  const { cluster, leader } = await start(1);
  cluster.nodes.set("m2", new Node("m2"));
  await cluster.settle(leader.changes.add(["http://m2:2380"], true));
  await cluster.settle((await cluster.boot("m2", "existing")).whenReady());
  await cluster.clock.advance(20_000);
  expect(votersAt(leader)).toBe(1);
});

test("next to etcd, an addition that would take the quorum is refused, and names the member that holds the learner slot", async () => {
  const { cluster, leader, refusalOf } = await start(1, { learnersMax: 2 });
  cluster.nodes.set("m2", new Node("m2"));
  const old = await cluster.settle(leader.changes.add(["http://m2:2380"], true));
  await cluster.settle((await cluster.boot("m2", "existing")).whenReady());
  showEarlierRelease(leader, old.id);
  const both = Promise.allSettled(["http://a:1", "http://b:1"].map((url) => leader.changes.add([url], false)));
  expect(await cluster.settle(both)).toMatchObject([{ status: "fulfilled" }, { reason: { code: "notEnoughStarted" } }]);
  const holder = leader.stateMachine.membership.list().find(({ name }) => name === "")?.id as MemberId;
  expect(await refusalOf(leader.changes.add(["http://b:1"], false))).toMatchObject({
    code: "notEnoughStarted",
    reason: "ADDITION_TAKES_QUORUM",
    explanation: expect.stringContaining(`member remove ${hexId(holder)}\``),
    details: { holders: expect.stringContaining(hexId(holder)), needed: "2", available: "1" },
  });
  expect(leader.changes.whyNoPending()?.code).toBe("tooManyLearners");
  expect(leader.changes.whyNoPending(holder)).toBeUndefined();
  expect(await refusalOf(leader.changes.add(["http://a:1"], false))).toMatchObject({
    explanation: expect.stringContaining("was added, but has not started"),
  });
  await cluster.settle(cluster.put(leader, "a", "1"));
});

test("with a voter that lacks support for pending voters, or for extra ones, the addition is immediate and the log says what it costs", async () => {
  for (const obstacle of ["No learner slot", "have not shown that they support"]) {
    const { cluster, leader, lines, add, refusalOf } = await start(3);
    const other = cluster.up().find((member) => member !== leader) as Member;
    showEarlierRelease(leader, other.id);
    if (obstacle.startsWith("No")) await cluster.settle(leader.changes.add(["http://learner:1"], true));
    else dropProfile(cluster, other.id);
    expect((await refusalOf(leader.changes.addPending(["http://m4:2380"])))?.explanation).toContain(obstacle);
    await add("m4");
    expect(votersAt(leader)).toBe(4);
    expect(lines.find(({ message }) => message === "added a voter that does not run yet")).toMatchObject({
      effect: "until it runs, the cluster can lose 0 more members",
      reason: expect.stringContaining(obstacle),
    });
  }
});

test("an immediate addition does not count a voter that is connected, but does not answer at its listed URL", async () => {
  const { cluster, leader, refusalOf } = await start(3);
  const other = cluster.up().find((member) => member !== leader) as Member;
  await cluster.settle(leader.changes.add(["http://learner:1"], true));
  showEarlierRelease(leader, other.id);
  await cluster.settle(leader.changes.recordUrls(other.id, ["http://typo:1"]));
  await cluster.clock.advance(6000);
  expect(await refusalOf(leader.changes.add(["http://m4:2380"], false))).toMatchObject({
    reason: "ADDITION_TAKES_QUORUM",
    details: { needed: "3", available: "2" },
  });
  await cluster.settle(leader.changes.update(other.id, other.options.advertisePeerUrls));
  await cluster.clock.advance(6000);
  await cluster.settle(leader.changes.add(["http://m4:2380"], false));
  expect(votersAt(leader)).toBe(4);
});

test("the policy immediate adds a voter as etcd does, but addPending ignores the policy", async () => {
  const { cluster, leader, add } = await start(1, { memberAddPolicy: "immediate" });
  const { id } = await cluster.settle(leader.changes.addPending(["http://other:1"]));
  expect(isPendingVoter(leader.stateMachine, id)).toBe(true);
  expect(leader.changes.whyNoPending()?.code).toBe("tooManyLearners");
  expect(leader.changes.whyNoPending(id)).toBeUndefined();
  await add("m2");
  expect(votersAt(leader)).toBe(2);
});

test("a requested promotion of a pending voter is refused before its start, and succeeds next to the automatic one", async () => {
  for (let delayMs = 0; delayMs <= 200; delayMs += 50) {
    const { cluster, leader, add, refusalOf } = await start(2);
    const follower = cluster.up().find((member) => member !== leader) as Member;
    const id = await add("m3", follower);
    for (const at of [leader, follower]) {
      expect(await refusalOf(at.changes.promote(id))).toMatchObject({
        code: "learnerNotReady",
        explanation: expect.stringMatching(/has not started.*by itself/),
      });
    }
    await cluster.settle((await cluster.boot("m3", "existing")).publisher.whenPublished());
    await cluster.clock.advance(10 + delayMs);
    if (isPendingVoter(follower.stateMachine, id)) await cluster.settle(follower.changes.promote(id));
    expect(votersAt(leader)).toBe(3);
  }
});

test("members ask a leader that does not know pending voters for the promotion", async () => {
  const { cluster, leader, add } = await start(2);
  const id = await add("m3");
  await cluster.clock.advance(100);
  leader.stateMachine.extension.put(memberKey("pending", id), "", Number.MAX_SAFE_INTEGER);
  dropProfile(cluster, leader.id);
  const third = await cluster.boot("m3", "existing");
  await cluster.settle(third.whenReady());
  expect(votersAt(third)).toBe(3);
});
