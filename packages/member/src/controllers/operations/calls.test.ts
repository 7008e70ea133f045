import {
  type ApplyRequest,
  decodeOperation,
  encodeOperation,
  encodeOperationRequest,
  encodePlan,
  encodePlanRequest,
  type KvError,
  newOperation,
  newPlan,
  ProtoError,
} from "@quorate/api";
import { AbortError, answered, noResponse, fromHex, hexId, noMember, timedOut } from "@quorate/base";
import { ConfChangeType } from "@quorate/raft";
import { memberKey, pendingKind } from "@quorate/state";
import { describe, expect, test } from "vitest";
import {
  allOperations,
  explainedHistory,
  replacedKey,
  findOperation,
  recordChange,
  recordedMembers,
  storedOperations,
  zoneOf,
} from "@quorate/datadir";
import { add, downPeer, edit, request, ScriptedLeader } from "../../testing/scripted-leader.ts";
import { Leadership } from "../../elections/leadership.ts";
import { checkPeer } from "../joining/peer-check.ts";
import { MemberOperations } from "./operations.ts";

const swap = [add("m4"), edit("remove", "m3")];
const textOf = (error: unknown): string => `${(error as KvError).reason}: ${(error as KvError).explanation}`;

function refusalOf(act: () => unknown): string {
  try {
    act();
  } catch (error) {
    return textOf(error);
  }
  return "accepted";
}

describe("the decisions of the leader", () => {
  test("a new operation is stored with its request, its position, and IDs and zones for its new members", async () => {
    const leader = new ScriptedLeader("a b c");
    await leader.clock.advance(1.5);
    leader.begin([add("m4", "c"), add("m5"), edit("remove", "m3")], { requestedBy: "ann", allowLowerTolerance: true });
    const { operation, stateMachine } = leader;
    expect(operation).toMatchObject({
      index: 11,
      state: "running",
      requestedBy: "ann",
      startedAtMs: 1_700_000_000_001,
      allowLowerTolerance: true,
      waitTimeoutMs: 600_000,
    });
    const ids = operation.plan?.edits.map(({ id }) => id) ?? [];
    expect([new Set([...ids, noMember]).size, ids[2], ids.map((id) => zoneOf(stateMachine, id))]).toEqual([
      4,
      0x103n,
      ["c", "", "c"],
    ]);
    expect(stateMachine.extension.rows().filter(({ key }) => key.startsWith("planned-zone"))).toHaveLength(1);
    const edits = "--add m4=http://m4:2380@c --add m5=http://m5:2380 --remove m3";
    expect(leader.lines).toEqual([
      ["info", "a change of members starts", { "operation-id": "op", edits, "requested-by": "ann" }],
    ]);
  });

  test("a replacement at the same URL in the same second gets another ID than the member that it removes", async () => {
    const leader = new ScriptedLeader("- - -");
    leader.begin([add("m4", "", "add-learner")]);
    await leader.run();
    leader.start("m4");
    await leader.run();
    leader.begin([add("m4"), edit("remove", "m4")], { id: "second" });
    const [added, removed] = findOperation(leader.stateMachine.extension, "second")?.plan?.edits ?? [];
    expect([added?.id === removed?.id, removed?.id]).toEqual([false, leader.idOf("m4")]);
  });

  test("a plan is refused while an operation runs, with what that one waits for", async () => {
    const leader = new ScriptedLeader("- - -");
    leader.begin(swap);
    const refusal = () => refusalOf(() => leader.requestHandler.plan([add("m5")]));
    const advice = "Wait for its end, or run `quoratectl --endpoints http://m1:2379 member cancel`.";
    expect(refusal()).toBe(
      `OPERATION_RUNNING: Operation op (--add m4=http://m4:2380 --remove m3) is running. ${advice}`,
    );
    await leader.run();
    expect(refusal()).toContain("is running, and waits: m4 has not started at http://m4:2380. Wait");
  });

  test.each<[string, (leader: ScriptedLeader) => unknown, RegExp]>([
    [
      "the configuration is joint",
      ({ stateMachine }) =>
        stateMachine.membership.applyJoint({ kind: "enter", promoted: [], demoted: [], removed: [] }),
      /^OPERATION_RUNNING/,
    ],
    ["a member runs etcd", (leader) => leader.peer("m2", { program: "etcd" }), /^OPERATIONS_UNSUPPORTED.*etcd: m2\./],
    [
      "a member that stays is down and ran etcd",
      (leader) => leader.peer("m2", { ...downPeer, program: "etcd" }),
      /^OPERATIONS_UNSUPPORTED/,
    ],
    [
      "a member has published, but has shown no support",
      (leader) => leader.peer("m2", { program: "unknown" }),
      /^OPERATIONS_UNSUPPORTED/,
    ],
    [
      "the member that leaves still runs etcd",
      (leader) => leader.peer("m3", { program: "etcd" }),
      /^OPERATIONS_UNSUPPORTED/,
    ],
    [
      "the member that leaves is down and ran etcd",
      (leader) => leader.peer("m3", { ...downPeer, program: "etcd" }),
      /^accepted/,
    ],
    [
      "a member that gets a vote is down and ran etcd",
      (leader) => leader.peer("m5", { ...downPeer, program: "etcd" }),
      /^OPERATIONS_UNSUPPORTED/,
    ],
    ["a learner has never started", (leader) => leader.addMember("m9", true), /^accepted/],
    [
      "the cluster has removed 40,000 members",
      ({ stateMachine }) => Object.defineProperty(stateMachine.membership, "removedCount", { value: 40_000 }),
      /^TOO_MANY_REMOVED/,
    ],
  ])("the leader judges a plan when %s", (_what, change, decision) => {
    const leader = new ScriptedLeader("- - - -? -?");
    change(leader);
    expect(
      refusalOf(() => leader.requestHandler.plan([add("m6"), edit("remove", "m3"), edit("promote", "m5")])),
    ).toMatch(decision);
  });

  test("the leader stores no operation with an unusable URL, an old configuration or a lower tolerance", () => {
    const leader = new ScriptedLeader("- - -");
    const start = (...given: Parameters<typeof request>) =>
      refusalOf(() => leader.requestHandler.start(request(...given)));
    expect(start([{ ...add("m4"), peerUrls: ["http://[:::]:2380"] }])).toMatch(/^MEMBER_BAD_URLS/);
    expect(start(swap, { configuration: "old" })).toMatch(/^MEMBERS_CHANGED/);
    expect(start([edit("remove", "m3")])).toMatch(/^LOWERS_TOLERANCE/);
    expect(leader.pending).toEqual([]);
  });

  const twoUrls = { ...add("m4"), peerUrls: ["http://m4:2380", "http://x:2380"] };
  const removal = edit("remove", "m3");
  test.each<[string, Partial<ApplyRequest>, string]>([
    [
      "edits and URLs in another order",
      { edits: [removal, { ...twoUrls, peerUrls: ["http://x:2380", ...twoUrls.peerUrls] }] },
      "op",
    ],
    [
      "the ID of a member instead of its name",
      { edits: [twoUrls, { ...removal, member: "103", peerUrls: ["ignored"] }] },
      "op",
    ],
    ["fewer edits", { edits: [removal] }, "OPERATION_ID_REUSED"],
    ["another URL", { edits: swap }, "OPERATION_ID_REUSED"],
    ["another member", { edits: [twoUrls, edit("remove", "m2")] }, "OPERATION_ID_REUSED"],
    ["another action", { edits: [twoUrls, edit("demote", "m3")] }, "OPERATION_ID_REUSED"],
    ["a new ID of 100 characters", { id: "a_.:/-".padEnd(100, "9") }, "new"],
    ["an ID of 101 characters", { id: "a".repeat(101) }, "BAD_EDITS"],
    ["an empty ID", { id: "" }, "BAD_EDITS"],
    ["a space in its ID", { id: "a b" }, "BAD_EDITS"],
  ])("a request with %s is compared with the stored operation", (_what, more, expected) => {
    const leader = new ScriptedLeader("- - -");
    leader.begin([twoUrls, removal]);
    let found = "";
    const refusal = refusalOf(() => (found = leader.requestHandler.repeated(request([], more))?.id ?? "new"));
    expect(found || refusal.split(":")[0]).toBe(expected);
  });

  test("a cancellation is stored once, and can be repeated after its end", async () => {
    const leader = new ScriptedLeader("- - -");
    leader.begin(swap);
    await leader.run();
    const cancel = (id: string) => [leader.requestHandler.cancel(id).state, ...leader.apply()];
    expect([cancel(""), cancel("op")]).toEqual([["running", "ending as cancelled"], ["running"]]);
    expect(leader.requestHandler.withProgress(leader.operation)).toEqual(leader.operation);
    expect([await leader.run(), cancel("op"), leader.operation.reason]).toEqual([
      ["removed m4", "cancelled"],
      ["cancelled"],
      "it was cancelled",
    ]);
    expect(leader.lines.at(-1)?.[0]).toBe("info");
    expect(refusalOf(() => cancel(""))).toMatch(
      /^OPERATION_NOT_FOUND: No operation is running\. `quoratectl .* history`/,
    );
    expect(refusalOf(() => cancel("x".repeat(101)))).toContain(`knows no operation "${"x".repeat(100)}".`);
  });

  test("an operation cannot be cancelled in its joint configuration, after its last step, or after its end", async () => {
    const leader = new ScriptedLeader("- - -");
    leader.begin([edit("demote", "m3")], { allowLowerTolerance: true });
    const refusals = [];
    while ((await leader.tick()).length > 0)
      refusals.push(refusalOf(() => leader.requestHandler.cancel("op")).split(".")[0]);
    const late = "TOO_LATE_TO_CANCEL: Operation op is changing the voters already, and will finish";
    expect(refusals).toEqual([late, late, "TOO_LATE_TO_CANCEL: Operation op has succeeded"]);
  });

  test("the progress of an operation has its done steps, and how far each connected learner is", async () => {
    const leader = new ScriptedLeader("-");
    leader.begin(["m2", "m3", "m4", "m5", "m6"].map((name) => add(name)));
    const progress = () => leader.requestHandler.withProgress(leader.operation);
    leader.peer("", { isConnected: true });
    expect(progress()).toMatchObject({ stepsDone: 0, waitingFor: "", catchUps: [] });
    await leader.run();
    for (const name of ["m2", "m3", "m4", "m5"]) leader.start(name);
    leader.sentBytes.set("m2", { done: 1, total: 9 });
    leader.matches.set("m1", 10).set("m3", 7).set("m4", 12);
    expect(progress()).toMatchObject({ stepsDone: 5, waitingFor: expect.stringContaining("has not started") });
    expect(progress().catchUps.sort((a, b) => a.member.localeCompare(b.member))).toEqual([
      { member: "m2", unit: "bytes", done: 1, total: 9 },
      { member: "m3", unit: "entries", done: 7, total: 10 },
      { member: "m4", unit: "entries", done: 10, total: 10 },
      { member: "m5", unit: "entries", done: 0, total: 10 },
    ]);
    const ended = { ...leader.operation, state: "failed" };
    expect(leader.requestHandler.withProgress(ended)).toEqual(ended);
  });
});

describe("calls about operations", () => {
  function serving(leadName = "m1") {
    const member = new ScriptedLeader("- - -");
    const requests = { isServing: true, reads: 0, whenLinearizable: async () => void (requests.reads += 1) };
    const parts = {
      ...member.parts,
      requestHandler: member.requestHandler,
      leadership: new Leadership(member.context),
    };
    const operations = new MemberOperations(member.context, parts, requests);
    const follow = (name: string): void => {
      member.node.role = name === "m1" ? "leader" : "follower";
      member.context.lead = name === "" ? noMember : member.idOf(name);
    };
    follow(leadName);
    /** Returns the value or the error of a call, and its duration. */
    const timed = async (call: Promise<unknown>) => {
      const startMs = member.clock.nowMs();
      return [await member.clock.finish(call).catch((error: unknown) => error), member.clock.nowMs() - startMs];
    };
    const answerWith = (...bodies: (object | undefined)[]): void => {
      member.onPost = () => {
        const body = bodies.shift();
        return body === undefined ? { kind: "closed" } : answered({ status: 200, body: JSON.stringify(body) });
      };
    };
    return { member, requests, operations, follow, timed, answerWith };
  }
  const withCode = (code: string): unknown => expect.objectContaining({ code });
  const response = (state: string) => ({ response: encodeOperation({ id: "op", state }).toHex() });

  test("the leader answers an apply when its entry is applied, appends it once, and takes the first step at once", async () => {
    const { member, operations, timed } = serving();
    member.clock.startTimer(25, () => member.apply());
    expect(await timed(operations.apply(request(swap)))).toEqual([
      expect.objectContaining({ id: "op", index: 11, state: "running" }),
      30,
    ]);
    expect([member.apply(), operations.running?.id, operations.stored.length]).toEqual([["added m4"], "op", 1]);
    expect(await operations.apply(request(swap))).toMatchObject({
      index: 11,
      stepsDone: 1,
      waitingFor: expect.stringContaining("m4"),
    });
    expect(await operations.get("op")).toMatchObject({ stepsDone: 1 });
    await expect(operations.get("other")).rejects.toMatchObject({ code: "operationNotFound" });
  });

  test("a leader that may not decide yet reports progress, but makes no plan and cancels nothing", async () => {
    const { member, operations, timed } = serving();
    member.begin(swap);
    member.node.isTransferring = true;
    expect(await timed(operations.get(""))).toEqual([expect.objectContaining({ id: "op", waitingFor: "" }), 0]);
    expect(await timed(operations.answer("cancel", encodeOperationRequest({})))).toEqual([{}, 1000]);
    member.applier.appliedTerm = 1;
    expect(await timed(operations.answer("get", encodeOperationRequest({})))).toEqual([{}, 1000]);
    member.node.role = "follower";
    expect([await timed(operations.answer("get", encodeOperationRequest({}))), member.pending]).toEqual([[{}, 0], []]);
  });

  test("the leader answers a forwarded call with its response or its refusal, and with nothing while it stops", async () => {
    const { member, operations, requests, timed } = serving();
    const plan = encodePlanRequest({ edits: [edit("remove", "m1"), edit("promote", "m2")] });
    expect(await operations.answer("plan", plan)).toEqual({
      refusal: {
        code: "memberNotLearner",
        reason: "MEMBER_NOT_LEARNER",
        details: { member: "102" },
        explanation: expect.stringContaining("m2"),
      },
    });
    await expect(operations.answer("plan", Uint8Array.of(0x0a, 9))).rejects.toThrow(ProtoError);
    member.begin(swap);
    expect(decodeOperation(fromHex((await operations.answer("get", new Uint8Array())).response ?? "")).id).toBe("op");
    member.node.isTransferring = true;
    requests.isServing = false;
    expect(await timed(operations.answer("plan", plan))).toEqual([{}, 10]);
  });

  test.each([
    [500, 2000],
    [3000, 6000],
  ])("a follower forwards a call until the leader answers (election timeout %i)", async (electionMs, timeoutMs) => {
    const { member, operations, timed, answerWith } = serving("m2");
    member.options.electionMs = electionMs;
    answerWith(
      undefined,
      {},
      { refusal: { code: "ofNewerRelease" } },
      { response: encodePlan({ configuration: "c" }).toHex() },
    );
    expect(await timed(operations.plan(swap))).toEqual([{ ...newPlan(), configuration: "c" }, 150]);
    const operation = { clusterId: "c1", call: "plan", request: encodePlanRequest({ edits: swap }).toHex() };
    expect(member.posts).toEqual(Array(4).fill({ to: "m2", body: { operation }, timeoutMs }));
  });

  test("a follower passes on the refusal of the leader, and leaves an empty explanation to its server", async () => {
    const { operations, answerWith } = serving("m2");
    const refusal = { code: "changeRefused", reason: "NAME_TAKEN", details: { member: "1" }, explanation: "Why." };
    answerWith({ refusal }, { refusal: { ...refusal, explanation: "" } });
    await expect(operations.plan(swap)).rejects.toMatchObject(refusal);
    await expect(operations.plan(swap)).rejects.toMatchObject({ reason: "NAME_TAKEN", explanation: undefined });
  });

  test.each([
    ["", "noLeader"],
    ["m2", "timeout"],
  ])("a call without an answer of the leader '%s' fails with %s", async (lead, code) => {
    const { member, operations, timed } = serving(lead);
    member.peer("m2", { program: "unknown" });
    Object.assign(member.context, { requestTimeoutMs: 200 });
    await member.clock.advance(1000);
    expect(await timed(operations.get("op"))).toEqual([withCode(code), 200]);
  });

  test("a call ends when its caller gives up, or when the member stops", async () => {
    const { operations, timed, requests } = serving("");
    expect(await timed(operations.plan(swap, AbortSignal.abort()))).toEqual([expect.any(AbortError), 50]);
    requests.isServing = false;
    expect(await timed(operations.plan(swap))).toEqual([withCode("stopped"), 50]);
  });

  test("64 calls can wait at a member, also after the first 64 have ended", async () => {
    const { operations, timed } = serving("");
    for (let round = 0; round < 2; round++) {
      const calls = Array.from({ length: 65 }, () =>
        operations.plan(swap, AbortSignal.abort()).catch((error: unknown) => (error as KvError).reason ?? "gave up"),
      );
      expect((await timed(Promise.all(calls)))[0]).toEqual([...Array(64).fill("gave up"), "TOO_MANY_CHANGES"]);
    }
  });

  test("a cancellation is repeated with the ID of its operation until that has ended", async () => {
    const { member, operations, timed, answerWith } = serving("m2");
    answerWith(response("running"), response("running"), response("cancelled"));
    expect(await timed(operations.cancel(""))).toEqual([expect.objectContaining({ state: "cancelled" }), 100]);
    expect(member.posts).toMatchObject(
      ["", "op", "op"].map((id) => ({
        body: { operation: { call: "cancel", request: encodeOperationRequest({ id }).toHex() } },
      })),
    );
  });

  test("with a leader of etcd, a member refuses calls at once, unless an operation runs", async () => {
    const { member, operations, timed, follow } = serving("m2");
    member.peer("m2", { program: "etcd" });
    const calls = [operations.plan(swap), operations.apply(request(swap)), operations.cancel("x"), operations.get("")];
    expect(await Promise.all(calls.map((call) => call.catch(textOf)))).toEqual(
      [
        /^OPERATIONS_UNSUPPORTED.*: m2\./,
        /^OPERATIONS_UNSUPPORTED/,
        /^OPERATION_NOT_FOUND.*"x"/,
        /^OPERATION_NOT_FOUND/,
      ].map((text) => expect.stringMatching(text)),
    );
    member.peer("m2", { program: "quorate" });
    follow("m1");
    member.begin(swap);
    follow("m2");
    member.peer("m2", { program: "etcd" });
    expect([(await operations.get("op")).waitingFor, member.posts]).toEqual([
      "this member does not reach a leader",
      [],
    ]);
    member.clock.startTimer(70, () => follow("m1"));
    expect(await timed(operations.plan(swap))).toEqual([withCode("operationRunning"), 100]);
  });

  test("a follower asks the leader about a running or the last operation, and knows an ended one itself", async () => {
    const { member, operations, answerWith, follow } = serving();
    member.begin(swap);
    follow("m2");
    answerWith(response("of the leader"));
    expect([(await operations.get("op")).state, await operations.get("op")]).toEqual([
      "of the leader",
      { ...member.operation, waitingFor: "this member does not reach a leader" },
    ]);
    follow("m1");
    member.requestHandler.cancel("");
    await member.run();
    follow("m2");
    answerWith(response("of the leader"));
    expect([await operations.get("op"), await operations.apply(request(swap))]).toEqual([
      member.operation,
      member.operation,
    ]);
    expect((await operations.get("")).state).toBe("of the leader");
  });

  test("the history is linearizable with a leader, and what the member has applied without one", async () => {
    const { member, operations, requests, follow } = serving();
    member.begin(swap);
    expect([await operations.history(), requests.reads]).toEqual([[member.operation], 1]);
    follow("");
    expect([await operations.history(), requests.reads]).toEqual([[member.operation], 1]);
  });
});

describe("the history", () => {
  const record = (
    leader: ScriptedLeader,
    index: number,
    effect: object,
    marks = {},
    before = recordedMembers(leader.stateMachine),
  ) => {
    recordChange(leader.stateMachine, index, { effect: effect as never, marks, before });
    return allOperations(leader.stateMachine.extension).at(-1);
  };

  test("the history names a member that was added before its first start, and says why one was replaced", () => {
    const leader = new ScriptedLeader("- - -");
    const { stateMachine } = leader;
    const [first] = stateMachine.membership.list();
    const nameless = recordedMembers(stateMachine).map((one) => ({ ...one, name: "" }));
    record(leader, 20, { kind: "removed", id: first.id }, {}, nameless);
    record(leader, 21, { kind: "removed", id: 0x109n });
    stateMachine.extension.put(replacedKey(0x109n), "voter", 19);
    expect(explainedHistory(stateMachine)).toMatchObject([
      {
        reason: "",
        plan: { edits: [{ member: first.name }], before: { voters: expect.arrayContaining([first.name]) } },
      },
      { reason: expect.stringContaining("its data was lost"), plan: { edits: [{ member: "109" }] } },
    ]);
  });

  test("the 33rd operation replaces the oldest one, and runs like the others", async () => {
    const leader = new ScriptedLeader("- -?");
    const { extension } = leader.stateMachine;
    for (let count = 1; count <= 35; count++) {
      leader.begin([edit(count % 2 === 1 ? "promote" : "demote", "m2")], { id: `op${count}` });
      expect(findOperation(extension, `op${count}`)?.state).toBe("running");
      await leader.run();
    }
    expect(storedOperations(extension).map(({ id, state }) => `${id} ${state}`)).toEqual(
      Array.from({ length: 32 }, (_, at) => `op${at + 4} succeeded`),
    );
    expect([findOperation(extension, "")?.id, findOperation(extension, "op3")]).toEqual(["op35", undefined]);
  });

  test("the last 64 other changes stay, and replace no operation", () => {
    const leader = new ScriptedLeader("- - -");
    leader.begin(swap);
    for (let index = 1; index <= 66; index++) record(leader, index * 4, { kind: "removed", id: 0x109n });
    const indexes = allOperations(leader.stateMachine.extension).map(({ index }) => index);
    expect(indexes).toEqual([11, ...Array.from({ length: 64 }, (_, at) => 12 + at * 4)]);
  });

  test("a malformed row is skipped, and rows are decoded again only after a change", () => {
    const leader = new ScriptedLeader("- - -");
    const { extension } = leader.stateMachine;
    extension.put("operation:0", "0a09", 1);
    extension.put("operation:3", encodeOperation({ id: "op", index: 5 }).toHex(), 1);
    expect(storedOperations(extension)).toEqual([{ ...newOperation(), id: "op", index: 5 }]);
    expect(leader.operation).toBe(leader.operation);
  });

  test.each([
    ["added", "m2", "add", ["http://m2:2380"]],
    ["added", "m3", "add-learner", ["http://m3:2380"]],
    ["added", "m4", "add", ["http://m4:2380"]],
    ["updated", "m3", "update", ["http://m3:2380"]],
    ["promoted", "m2", "promote", []],
    ["demoted", "m3", "demote", []],
  ])("a change through etcd's API that has %s %s is recorded as %s", (kind, name, action, peerUrls) => {
    const leader = new ScriptedLeader("- - -? -?");
    leader.stateMachine.extension.put(memberKey(pendingKind, leader.idOf("m4")), "1", 1);
    const id = leader.idOf(name);
    const recorded = record(
      leader,
      7,
      { kind, member: leader.stateMachine.membership.get(id) },
      { by: "ann", atMs: 5 },
      [],
    );
    expect(recorded).toMatchObject({
      id: "",
      index: 7,
      state: "succeeded",
      requestedBy: "ann",
      startedAtMs: 5,
      endedAtMs: 5,
    });
    expect(recorded?.plan?.edits).toEqual([{ action, id, member: name, peerUrls, zone: "" }]);
  });

  test("a recorded removal names the member, and the tolerance of the started voters before and after", () => {
    const leader = new ScriptedLeader("- - - -");
    leader.addMember("m5", false);
    const before = recordedMembers(leader.stateMachine);
    const id = leader.idOf("m2");
    const effect = leader.stateMachine.membership.apply({
      type: ConfChangeType.removeNode,
      nodeId: id,
      member: undefined,
    });
    expect(record(leader, 7, effect, {}, before)?.plan).toMatchObject({
      edits: [{ action: "remove", id, member: "m2", peerUrls: [] }],
      before: { canLose: { members: 1 } },
      after: { voters: ["m1", "m3", "m4", "105"], canLose: { members: 0 } },
    });
    expect(record(leader, 8, effect)?.plan?.edits[0]?.member).toBe(hexId(id));
  });

  test("a recorded change has short texts, and ignores marks of the wrong type", () => {
    const leader = new ScriptedLeader("-");
    const long = "x".repeat(201);
    const short = "x".repeat(200);
    const member = {
      ...leader.stateMachine.membership.setAttributes(leader.idOf("m1"), long, []),
      peerUrls: Array(5).fill(long),
    };
    const effect = { kind: "updated", member };
    expect(record(leader, 1, effect, { by: long, atMs: -1 })).toMatchObject({
      requestedBy: short,
      startedAtMs: 0,
      plan: { edits: [{ member: short, peerUrls: Array(4).fill(short) }] },
    });
    expect(record(leader, 2, effect, { by: 5, atMs: "7" })).toMatchObject({
      index: 2,
      requestedBy: "",
      startedAtMs: 0,
    });
  });
});

describe("the check of a machine that wants to join", () => {
  const urls = ["http://new1:2380", "http://new2:2380"];
  const itself = answered({ status: 200, body: '{"token":"t"}' });
  const verdictOf = ({ context }: ScriptedLeader, given = urls) =>
    checkPeer(context, given, "t").then(
      () => "reached",
      (error: unknown) => textOf(error).replace(/\. Nothing was changed.*/, ""),
    );

  test.each([
    [itself, undefined],
    [{ kind: "closed" }, "connection refused"],
    [noResponse("e".repeat(121), true), "e".repeat(120)],
    [timedOut(4000, true), "did not answer within 4 s"],
    [answered({ status: 400, body: "" }), "another program answers there"],
    [answered({ status: 404, body: "" }), "another program answers there"],
    [answered({ status: 200, body: '{"token":"other"}' }), "another program answers there"],
  ])("a machine must answer with its token at each of its URLs (%#)", async (answer, why) => {
    const member = new ScriptedLeader("-");
    member.onPost = (to) => (to === "new1" ? itself : (answer as never));
    expect(await verdictOf(member)).toBe(
      why === undefined ? "reached" : `PEER_URL_UNREACHABLE: m1 (101) cannot reach http://new2:2380: ${why}`,
    );
    expect(member.posts).toEqual(["new1", "new2"].map((to) => ({ to, body: { applicant: {} }, timeoutMs: 1000 })));
  });

  test("a connected member that does not answer has not agreed, and the machine is told to ask again", async () => {
    const member = new ScriptedLeader("- -");
    member.onPost = (to) => (to === "m2" ? timedOut(9000, true) : itself);
    await expect(checkPeer(member.context, urls, "t")).rejects.toMatchObject({
      explanation: expect.stringContaining("unknown whether m2 (102) reaches it (did not answer within 9 s)"),
      details: { late: "true" },
    });
  });

  test("each connected member tries to reach the machine, and the first five failures are named", async () => {
    const member = new ScriptedLeader("- - - - - - - - - -");
    member.peer("m2", downPeer);
    const answers: Record<string, object> = {
      new1: itself,
      new2: itself,
      m3: answered({ status: 404, body: '{"why":"?"}' }),
      m4: answered({ status: 200, body: '{"why":""}' }),
    };
    member.onPost = (to) => (answers[to] ?? answered({ status: 200, body: '{"why":"it"}' })) as never;
    expect(await verdictOf(member)).toBe(
      `PEER_URL_UNREACHABLE: ${[5, 6, 7, 8, 9].map((n) => `m${n} (10${n}) cannot reach it`).join(". ")}`,
    );
    expect(member.posts[2]).toEqual({
      to: "m3",
      body: { reach: { clusterId: "c1", urls, token: "t" } },
      timeoutMs: 9000,
    });
    expect(await verdictOf(member, ["new:2380"])).toMatch(/^MEMBER_BAD_URLS/);
  });
});
