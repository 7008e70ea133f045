import type { MemberEdit, Operation } from "@quorate/api";
import { noMember } from "@quorate/base";
import { ConfChangeType } from "@quorate/raft";
import { describe, expect, test } from "vitest";
import { rowOfOperation } from "@quorate/datadir";
import { add, downPeer, edit, notReady, ScriptedLeader } from "../../testing/scripted-leader.ts";

const swap = [add("m4"), edit("remove", "m3")];
const lower = { allowLowerTolerance: true };

/** Returns a leader that has stored an operation, and has taken the steps that need no other member. */
async function driving(words: string, edits: MemberEdit[], more = {}): Promise<ScriptedLeader> {
  const leader = new ScriptedLeader(words);
  await leader.tick();
  await leader.tick(1000);
  leader.begin(edits, more);
  await leader.run();
  return leader;
}

function rewrite({ stateMachine, operation, applier }: ScriptedLeader, changes: Partial<Operation>): void {
  const { key, value } = rowOfOperation(stateMachine.extension, { ...operation, ...changes } as never);
  stateMachine.extension.put(key, value, applier.applied + 0.5);
}

function enter(leader: ScriptedLeader, promoted: string[], removed: string[]): void {
  const idsOf = (names: string[]) => names.map((name) => leader.idOf(name));
  leader.stateMachine.membership.applyJoint({
    kind: "enter",
    promoted: idsOf(promoted),
    demoted: [],
    removed: idsOf(removed),
  });
}

const removeOutside = (leader: ScriptedLeader, name: string) =>
  leader.stateMachine.membership.apply({
    type: ConfChangeType.removeNode,
    nodeId: leader.idOf(name),
    member: undefined,
  });

describe("when a leader decides", () => {
  test.each<[string, (leader: ScriptedLeader) => unknown]>([
    ["is a follower", ({ node }) => (node.role = "follower")],
    ["has applied no entry of its term", ({ node }) => (node.term = 3)],
    ["transfers the leadership", ({ node }) => (node.isTransferring = true)],
    ["was removed", (leader) => removeOutside(leader, "m1")],
    ["has stopped", ({ context }) => context.serviceTasks.stop()],
  ])("a member that %s takes no step", async (_what, change) => {
    const leader = new ScriptedLeader("- - -");
    leader.begin(swap);
    expect(leader.driver.mayDecide).toBe(true);
    change(leader);
    expect([leader.driver.mayDecide, await leader.run()]).toEqual([false, []]);
  });

  test("a leader waits until its last entry is applied, but not for one of an earlier term", () => {
    const leader = new ScriptedLeader("- - -");
    leader.begin(swap);
    leader.driver.advance();
    expect([leader.pending.length, leader.turns, leader.driver.mayDecide]).toEqual([1, 2, false]);
    leader.node.term = leader.applier.appliedTerm = 3;
    expect(leader.driver.mayDecide).toBe(true);
  });

  test("in each term, a leader waits three heartbeats for connected members, and not at all for the others", async () => {
    const leader = new ScriptedLeader("- - -");
    leader.peer("m3", downPeer);
    expect(leader.driver.mayDecide).toBe(true);
    leader.peer("m2", { isHealthy: false });
    for (const term of [3, 4]) {
      leader.node.term = leader.applier.appliedTerm = term;
      const verdicts = [];
      for (const ms of [0, 299, 1]) {
        await leader.clock.advance(ms);
        verdicts.push(leader.driver.mayDecide);
      }
      expect(verdicts).toEqual([false, false, true]);
    }
  });

  test("the next step follows an applied step without a tick, but other entries cause no work", () => {
    const leader = new ScriptedLeader("- - - -? -? -?");
    const afterApplying = (): string[] => {
      const entries = leader.apply();
      leader.driver.onApplied();
      return entries;
    };
    for (const name of ["m4", "m5"]) leader.peer(name, downPeer);
    leader.begin(["m4", "m5"].map((name) => edit("remove", name)));
    expect([afterApplying(), leader.pending]).toEqual([[], []]);
    leader.driver.advance();
    expect([1, 2, 3, 4].map(afterApplying)).toEqual([["removed m4"], ["removed m5"], ["succeeded"], []]);
    leader.begin([edit("remove", "m6")], { id: "second" });
    expect([afterApplying(), leader.pending]).toEqual([[], []]);
    leader.requestHandler.cancel("");
    expect([1, 2].map(afterApplying)).toEqual([["ending as cancelled"], ["cancelled"]]);
  });
});

describe("the steps of an operation", () => {
  test("one joint change promotes, demotes and removes, and the record has the outcome", async () => {
    const leader = new ScriptedLeader("- - - -? -?");
    leader.options.learnersMax = 3;
    leader.begin([
      add("m6"),
      add("m7", "", "add-learner"),
      edit("promote", "m4"),
      edit("demote", "m2"),
      edit("remove", "m3"),
      edit("remove", "m5"),
    ]);
    expect(await leader.run()).toEqual(["added m6", "added m7 above the limit"]);
    expect(leader.stateMachine.membership.get(leader.idOf("m7"))).toMatchObject({
      isLearner: true,
      name: "",
      clientUrls: [],
    });
    for (const name of ["m6", "m7"]) leader.start(name);
    expect(await leader.run(2500.5)).toEqual(["enter +m4,m6 ~m2 -m3", "leave", "removed m5", "succeeded"]);
    expect(leader.operation).toMatchObject({
      endedAtMs: 1_700_000_002_500,
      plan: { steps: [], configuration: "", after: { voters: ["m1", "m4", "m6"] } },
    });
    expect(leader.lines.slice(1, 3).map(([, , fields]) => fields)).toEqual([
      { step: "add m6 as a learner" },
      { step: "add m7 as a learner" },
    ]);
    expect(leader.lines.at(-1)).toEqual([
      "info",
      "a change of members has ended",
      expect.objectContaining({ "operation-id": "op", state: "succeeded", "can-lose": "1 member or 1 zone" }),
    ]);
    expect([leader.waitingFor, leader.failures]).toEqual(["", []]);
  });

  test("a single promotion needs no joint change, and the removal of a dead member needs no answers", async () => {
    const leader = await driving("- - - -?", [edit("promote", "m4")]);
    expect([leader.operation.state, leader.greeted.splice(0)]).toEqual(["succeeded", ["m2", "m3", "m4"]]);
    leader.peer("m4", downPeer);
    leader.begin([edit("remove", "m4")], { id: "second" });
    expect([await leader.run(), leader.greeted]).toEqual([["removed m4", "succeeded"], []]);
  });

  test("before a joint change, the leader asks the running members once, and its answers do not last", async () => {
    const leader = new ScriptedLeader("- - - - -");
    leader.peer("m5", downPeer);
    leader.begin([edit("demote", "m2")], lower);
    leader.driver.advance();
    leader.driver.advance();
    expect([leader.waitingFor, leader.pending, leader.greeted]).toEqual([
      "the members are being asked",
      [],
      ["m2", "m3", "m4"],
    ]);
    expect(await leader.run()).toEqual(["enter + ~m2 -", "leave", "succeeded"]);
    leader.begin([edit("demote", "m3")], { ...lower, id: "second" });
    leader.driver.advance();
    expect([leader.pending, leader.greeted.slice(3)]).toEqual([[], ["m2", "m3", "m4"]]);
  });

  test("a learner gets its vote only when it is ready, answers over a new connection, and has applied its entries", async () => {
    const leader = await driving("-", [add("m2")]);
    const reasonWith = async (changes: object): Promise<string> => {
      leader.start("m2", "", changes);
      expect(await leader.run()).toEqual([]);
      return leader.waitingFor;
    };
    expect(leader.waitingFor).toBe("m2 has not started at http://m2:2380");
    expect([await reasonWith({ whyNotReady: notReady.fenced }), leader.greeted]).toEqual(["m2 is fenced", []]);
    expect(await reasonWith({ answers: false, isHealthy: false })).toBe(
      "m2 does not answer at its peer URLs (connection refused)",
    );
    leader.driver.advance();
    expect(leader.waitingFor).toContain("connection refused");
    await leader.clock.settle();
    expect(await reasonWith({ applied: 0 })).toBe("m2 is catching up");
    leader.start("m2");
    expect(await leader.run()).toEqual(["promoted m2", "succeeded"]);
  });

  test("a learner that becomes fenced while it is asked gets no vote", async () => {
    const leader = await driving("-", [add("m2")]);
    leader.start("m2");
    leader.driver.advance();
    leader.peer("m2", { whyNotReady: notReady.fenced, answers: false });
    expect([await leader.run(), leader.waitingFor]).toEqual([[], "m2 is fenced"]);
  });

  test("the reason of a wait names a learner that is stuck before one that catches up", async () => {
    const leader = new ScriptedLeader("- -? -?");
    leader.peer("m2", { whyNotReady: notReady.catchingUp });
    leader.peer("m3", { whyNotReady: notReady.unstarted });
    leader.begin([edit("promote", "m2"), edit("promote", "m3")]);
    expect([await leader.run(), leader.waitingFor]).toEqual([[], "m3 has not started"]);
  });

  test("an operation waits while a later step would have no quorum", async () => {
    const leader = await driving("- - -", swap, lower);
    leader.start("m4");
    for (const name of ["m2", "m3"]) leader.peer(name, downPeer);
    expect([await leader.run(), leader.waitingFor]).toEqual([
      [],
      'too few voters are healthy for the step "enter the joint configuration"',
    ]);
    leader.start("m2");
    expect(await leader.run()).toEqual(["enter +m4 ~ -m3", "leave", "succeeded"]);
  });

  test.each([
    ["waits", {}, false, "the cluster could lose only 1 member or 0 zones afterwards, because m4 runs with --zone a"],
    ["goes on if that is allowed", lower, false, ""],
    ["goes on if the cluster survives no more than that now", {}, true, ""],
  ])("an operation whose new member has a worse zone than planned %s", async (_what, more, isWeak, reason) => {
    const leader = await driving("a b c", [add("m4", "c"), add("m5", "d", "add-learner"), edit("remove", "m3")], more);
    leader.start("m4", "a");
    leader.start("m5");
    if (isWeak) leader.peer("m3", downPeer);
    await leader.run();
    expect([leader.waitingFor, leader.operation.state]).toEqual([reason, reason === "" ? "succeeded" : "running"]);
  });

  test("an operation goes on if its end is as good as its start, although the cluster has become better since", async () => {
    const leader = new ScriptedLeader("- - -");
    leader.peer("m3", downPeer);
    leader.begin([edit("remove", "m3")]);
    leader.start("m3");
    expect(await leader.run()).toEqual(["enter + ~ -m3", "leave", "succeeded"]);
  });
});

describe("the end of a wait", () => {
  test("a wait is logged once after 5 s, and fails the operation at its time limit", async () => {
    const leader = await driving("- - -", swap, { waitTimeoutMs: 8000 });
    const warnings = () => leader.lines.filter(([level]) => level === "warn").map(([, , fields]) => fields?.["reason"]);
    const reason = "m4 has not started at http://m4:2380";
    expect([await leader.run(4999), warnings()]).toEqual([[], []]);
    expect([await leader.run(1), warnings()]).toEqual([[], [reason]]);
    expect([await leader.run(2999), warnings()]).toEqual([[], [reason]]);
    expect(await leader.run(1)).toEqual(["ending as failed", "removed m4", "failed"]);
    expect(leader.operation).toMatchObject({ ending: "", reason: `${reason}, and the time limit of 8 s is over` });
    expect(warnings()).toEqual([reason, leader.operation.reason]);
  });

  test("the time limit does not count while a learner catches up, and starts again in a new term", async () => {
    const leader = await driving("- - -", swap, { waitTimeoutMs: 1000 });
    leader.start("m4", "", { whyNotReady: notReady.catchingUp });
    expect([await leader.run(5000), await leader.run(5000)]).toEqual([[], []]);
    leader.peer("m4", downPeer);
    expect([await leader.run(999), leader.waitingFor]).toEqual([[], "m4 is not connected"]);
    leader.node.term = leader.applier.appliedTerm = 3;
    expect([leader.waitingFor, await leader.run(1), await leader.run(999)]).toEqual(["", [], []]);
    expect(await leader.tick(1)).toEqual(["ending as failed"]);
  });

  test.each<[string, (leader: ScriptedLeader) => void]>([
    ["a learner that answers no new connection", (leader) => leader.start("m4", "", { answers: false })],
    ["a missing quorum", (leader) => [leader.start("m4"), leader.peer("m2", downPeer), leader.peer("m3", downPeer)]],
    ["a leadership that nobody takes", (leader) => leader.start("m4")],
  ])("the time limit counts for %s", async (_what, cause) => {
    const leader = await driving("- - -", [add("m4"), edit("remove", "m1")], { waitTimeoutMs: 1000 });
    cause(leader);
    expect([await leader.run(500), await leader.tick(499), await leader.tick(1)]).toEqual([
      [],
      [],
      ["ending as failed"],
    ]);
  });

  test("an operation that fails removes only the learners that it has added", async () => {
    const leader = await driving("- - -? -?", [add("m5"), add("m6"), edit("promote", "m3"), edit("remove", "m4")]);
    leader.stateMachine.membership.applyJoint({
      kind: "enter",
      promoted: [leader.idOf("m5")],
      demoted: [],
      removed: [],
    });
    leader.stateMachine.membership.applyJoint({ kind: "leave", isForced: false });
    leader.addMember("m9", true);
    expect(await leader.run()).toEqual(["ending as failed", "removed m6", "failed"]);
    expect(leader.operation.reason).toBe("the members have changed: 109 was added");
  });

  test("an operation fails if its learner is removed, and does not add it again", async () => {
    const leader = await driving("- - -", swap);
    removeOutside(leader, "m4");
    expect([await leader.run(), leader.operation.reason]).toEqual([
      ["ending as failed", "failed"],
      "the members have changed: m4 was removed",
    ]);
  });
});

describe("values of a newer release", () => {
  test("an operation with an unknown edit fails, and removes its learners", async () => {
    const leader = await driving("- - -", swap);
    const { plan } = leader.operation;
    rewrite(leader, { plan: plan && { ...plan, edits: [...plan.edits, edit("spare", "m2")] } });
    expect(leader.requestHandler.withProgress(leader.operation).stepsDone).toBe(1);
    expect(await leader.run()).toEqual(["ending as failed", "removed m4", "failed"]);
    expect(leader.operation.reason).toBe("the leader runs an earlier release, which cannot execute --spare m2");
    expect(leader.operation.plan?.edits.map(({ action }) => action)).toEqual(["add", "remove", "spare"]);
  });

  test("an unknown ending counts as a failure, and an unknown state as an end", async () => {
    const leader = await driving("- - -", swap);
    rewrite(leader, { ending: "superseded" });
    expect(await leader.run()).toEqual(["removed m4", "failed"]);
    rewrite(leader, { state: "archived" });
    expect([await leader.run(), leader.requestHandler.withProgress(leader.operation).state]).toEqual([[], "archived"]);
    expect(() => leader.requestHandler.cancel("op")).toThrow(expect.objectContaining({ reason: "TOO_LATE_TO_CANCEL" }));
  });
});

describe("members of etcd", () => {
  test("an operation takes single steps if its new member runs etcd, and keeps them if that member is upgraded", async () => {
    const leader = await driving("a b c", [add("m4", "c"), edit("remove", "m3")]);
    leader.start("m4", "c", { program: "etcd" });
    expect(await leader.tick()).toEqual(["running"]);
    expect(leader.operation.plan).toMatchObject({
      isSingleSteps: true,
      steps: [{ action: "catch-up" }, { action: "promote" }, { action: "remove" }],
      missingGuarantees: [
        "m4 cannot apply a joint change, so the voters change one at a time.",
        expect.stringContaining("After step 2"),
      ],
    });
    expect(await leader.tick()).toEqual(["promoted m4"]);
    leader.peer("m4", { program: "quorate" });
    expect(await leader.run()).toEqual(["enter + ~ -m3", "leave", "succeeded"]);
  });

  test.each([
    ["a demotion", "- - -", [add("m4"), edit("demote", "m3")], "m4"],
    ["no voter of Quorate that stays", "- -? -", [add("m4"), edit("remove", "m1")], "m3, m4"],
  ])("an operation with %s fails if a member turns out to run etcd", async (_what, words, edits, names) => {
    const leader = await driving(words, edits);
    leader.start("m4");
    leader.stateMachine.membership.setAttributes(leader.idOf("m4"), "", []);
    for (const name of names.split(", ")) leader.peer(name, { program: "etcd" });
    expect(await leader.run()).toEqual(["ending as failed", "removed m4", "failed"]);
    expect(leader.operation.reason).toContain(`${names} cannot apply a joint change; use member add`);
  });

  test("an operation whose demotion is done takes single steps with a member of etcd", async () => {
    const leader = new ScriptedLeader("- - -?");
    leader.begin([edit("demote", "m2"), edit("remove", "m3")]);
    expect([await leader.tick(), await leader.tick()]).toEqual([["enter + ~m2 -"], ["leave"]]);
    leader.peer("m3", { program: "etcd" });
    expect(await leader.run()).toEqual(["running", "removed m3", "succeeded"]);
  });

  test("single steps go on with a promoted voter of Quorate, although the first one leaves", async () => {
    const leader = await driving("-", [add("m2"), add("m3"), edit("remove", "m1")]);
    leader.start("m2");
    leader.stateMachine.membership.applyJoint({
      kind: "enter",
      promoted: [leader.idOf("m2")],
      demoted: [],
      removed: [],
    });
    leader.stateMachine.membership.applyJoint({ kind: "leave", isForced: false });
    leader.start("m3", "", { program: "etcd" });
    expect(await leader.tick()).toEqual(["running"]);
  });

  test("single steps wait for a free slot before they add a learner", async () => {
    const leader = new ScriptedLeader("- - - -?");
    leader.begin([add("m5")]);
    leader.peer("m2", { program: "etcd" });
    expect([await leader.run(), leader.waitingFor]).toEqual([["running"], "no learner slot is free"]);
    leader.options.learnersMax = 2;
    expect(await leader.run()).toEqual(["added m5"]);
  });

  /** m1 follows m2, which runs etcd. */
  function following(words = "- - -", hasOperation = true): ScriptedLeader {
    const leader = new ScriptedLeader(words);
    if (hasOperation) leader.begin([add("m4")]);
    leader.node.role = "follower";
    leader.context.lead = leader.idOf("m2");
    leader.peer("m2", { program: "etcd" });
    return leader;
  }

  test("during an operation, a voter claims the leadership of a member of etcd every three election timeouts", async () => {
    const member = following();
    const claims = [];
    for (const ms of [0, 2999, 1]) {
      await member.tick(ms);
      claims.push(member.transfers.splice(0));
    }
    expect([claims, member.turns]).toEqual([[["claim by m1"], [], ["claim by m1"]], 3]);
  });

  test("a member claims no leadership without an operation, a vote, or a leader that is known to run etcd", async () => {
    const members = [following("- - -", false), following("-? - -"), ...[0, 1, 2, 3].map(() => following())];
    members[2]?.peer("m2", { program: "quorate" });
    members[3]?.peer("m2", { program: "unknown" });
    members[4]?.context.serviceTasks.stop();
    Object.assign(members[5]?.context ?? {}, { lead: noMember });
    members[5]?.peer("", { program: "etcd" });
    for (const member of members) await member.tick();
    expect(members.flatMap(({ transfers }) => transfers)).toEqual([]);
  });
});

describe("leaving members", () => {
  test("a leader that leaves transfers the leadership to a healthy voter that stays", async () => {
    const leader = new ScriptedLeader("- - - - - -");
    leader.peer("m4", downPeer);
    leader.begin([edit("remove", "m1"), edit("remove", "m2"), edit("demote", "m3")], lower);
    expect([await leader.run(), leader.transfers]).toEqual([[], ["m5,m6"]]);
    expect(leader.waitingFor).toBe("no other voter has taken over the leadership");
  });

  test("a leader transfers the leadership to a voter that leaves later, if no voter stays", async () => {
    const leader = new ScriptedLeader("- - -");
    leader.begin([add("m1"), edit("remove", "m1"), edit("remove", "m2"), edit("demote", "m3")], lower);
    expect([await leader.run(), leader.transfers]).toEqual([[], ["m2,m3"]]);
  });

  test("a leader can transfer the leadership to a voter that its operation has promoted", async () => {
    const leader = new ScriptedLeader("- - -?");
    leader.begin([edit("promote", "m3"), edit("remove", "m1")]);
    enter(leader, ["m3"], []);
    leader.stateMachine.membership.applyJoint({ kind: "leave", isForced: false });
    expect([await leader.run(), leader.transfers]).toEqual([[], ["m2,m3"]]);
  });

  test.each(["-? - - -", "- - - -"])(
    "a leader without a future vote transfers the leadership to a healthy voter of Quorate (%s)",
    async (words) => {
      const leader = new ScriptedLeader(words);
      if (words === "- - - -") enter(leader, [], ["m1"]);
      leader.peer("m2", downPeer);
      leader.peer("m3", { program: "etcd" });
      expect([await leader.run(), leader.transfers]).toEqual([[], ["m4"]]);
    },
  );

  test.each([
    [500, 500],
    [3000, 1000],
  ])(
    "a leader leaves a joint configuration when the running members that it removes have answered (%i)",
    async (electionMs, timeoutMs) => {
      const leader = new ScriptedLeader("- - - - -");
      leader.options.electionMs = electionMs;
      leader.onPost = () => leader.clock.sleep(100).then(() => ({ kind: "closed" }));
      leader.peer("m3", downPeer);
      enter(leader, [], ["m2", "m3"]);
      expect([await leader.run(), await leader.run(99)]).toEqual([[], []]);
      expect(leader.posts).toEqual([{ to: "m2", body: { leave: { clusterId: "c1", id: "102" } }, timeoutMs }]);
      await leader.clock.advance(1);
      expect(leader.apply()).toEqual(["leave"]);
      enter(leader, [], ["m4"]);
      expect([await leader.run(), await leader.run(100), leader.posts.length]).toEqual([[], ["leave"], 2]);
    },
  );

  test("a leader removes a running learner only when that has sent its clients away", async () => {
    const leader = new ScriptedLeader("- - - -?");
    leader.onPost = () => leader.clock.sleep(100).then(() => ({ kind: "closed" }));
    leader.begin([edit("remove", "m4")]);
    expect([await leader.run(), await leader.run(100)]).toEqual([[], ["removed m4", "succeeded"]]);
  });

  test("if no voter stays, clients get three seconds to learn of the new voters, unless the old ones are down", async () => {
    const replacing = async (): Promise<ScriptedLeader> => {
      const leader = new ScriptedLeader("-? - -?");
      await leader.clock.advance(5000);
      enter(leader, ["m1"], ["m2"]);
      return leader;
    };
    const slow = await replacing();
    const fast = await replacing();
    expect([await slow.run(), await slow.run(2999), slow.posts.length, await slow.run(1)]).toEqual([
      [],
      [],
      0,
      ["leave"],
    ]);
    fast.peer("m2", downPeer);
    fast.driver.advance();
    expect(fast.apply()).toEqual(["leave"]);
  });

  test("an unexpected error of a call to another member stops the leader", async () => {
    const bug = new Error("a bug");
    const telling = new ScriptedLeader("- - -");
    const asking = new ScriptedLeader("- -?");
    telling.onPost = () => Promise.reject(bug);
    enter(telling, [], ["m2"]);
    asking.context.identity.exchangeHandshakes = () => Promise.reject(bug);
    asking.begin([edit("promote", "m2")]);
    expect([await telling.run(), await asking.run(), telling.failures, asking.failures]).toEqual([
      [],
      [],
      [bug],
      [bug],
    ]);
  });
});
