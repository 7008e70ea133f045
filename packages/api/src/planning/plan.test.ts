import { toMemberId } from "@quorate/base";
import { describe, expect, test } from "vitest";
import { type MemberEdit, newOperation, newPlan, newPlanStep, type PlanStep } from "../gen/quorate.gen.ts";
import { addition, memberEdit, layout, refusalOf, peerUrlOf } from "../testing/layouts.ts";
import { editText, isAddition, resolveEdits } from "./edits.ts";
import {
  canLoseText,
  configurationOf,
  type Layout,
  layoutOfStatus,
  layoutNamesOf,
  stateOf,
  survivesLess,
} from "./layout.ts";
import { outcomeText } from "./outcome.ts";
import { checkConfiguration, checkTolerance, foreignChange, makePlan, planFor } from "./plan.ts";
import { actionOf, asRunning, isKnownPlan, knownEditsOf, stateOfOperation } from "./states.ts";
import { stepsDone, stepsFor } from "./steps.ts";

const swap = [addition("m4", "c"), memberEdit("remove", "m3")];
const brief = (steps: readonly PlanStep[]): string[] =>
  steps.map(
    ({ action, canLose, reversible }) => `${action} ${canLose?.members}/${canLose?.zones}${reversible ? "" : " final"}`,
  );

describe("the planner", () => {
  test("a joint zone swap survives a member and a zone after every step", () => {
    const plan = makePlan(layout("a b c"), swap);
    expect(brief(plan.steps)).toEqual([
      "add-learner 1/1",
      "catch-up 1/1",
      "enter-joint 1/1 final",
      "leave-joint 1/1 final",
    ]);
    expect(plan.steps[2]).toMatchObject({ outgoing: ["m1", "m2", "m3"], voters: ["m1", "m2", "m4"], mustBeUp: [] });
    expect(plan.steps[1]?.mustBeUp).toEqual(["m4"]);
    expect(plan.missingGuarantees).toEqual([]);
  });

  test("with a cut link between two followers, a plan needs the leader, and may replace only a follower", () => {
    const whole = layout("a b c");
    const [m1, m2, m3] = whole.members;
    const cut = { ...whole, members: [m1, { ...m2, cutFrom: [m3.id] }, m3] };
    expect(makePlan(cut, swap)).toMatchObject({
      before: { canLose: { members: 0 }, mustBeUp: ["m1"] },
      after: { canLose: { members: 1 } },
    });
    expect(() => makePlan(cut, [memberEdit("remove", "m1")])).toThrow(
      expect.objectContaining({ explanation: expect.stringContaining("m2 and m3 have no connection") }),
    );
  });

  test("a zone swap in single steps names its weaker moment", () => {
    const plan = makePlan(layout("a b c", { isSingleSteps: true }), swap);
    expect(brief(plan.steps)).toEqual(["add-learner 1/1", "catch-up 1/1", "promote 1/0 final", "remove 1/1 final"]);
    expect(plan.missingGuarantees).toEqual([expect.stringContaining("After step 3")]);
  });

  test("single steps remove a dead member before they add its replacement", () => {
    const { steps } = makePlan(layout("a b c!", { isSingleSteps: true }), swap);
    expect(brief(steps)).toEqual(["remove 0/0 final", "add-learner 0/0", "catch-up 0/0", "promote 1/1 final"]);
    expect(steps[0]?.mustBeUp).toEqual(["m1", "m2"]);
  });

  test("a leader transfers the leadership before the joint change, and inside it if no old voter stays", () => {
    const actions = (words: string): string[] =>
      makePlan(layout(words), [addition("m9"), memberEdit("remove", "m1")]).steps.map(({ action }) => action);
    expect(actions("- - -").slice(2)).toEqual(["move-leader", "enter-joint", "leave-joint"]);
    expect(actions("-").slice(2)).toEqual(["enter-joint", "move-leader", "leave-joint"]);
  });

  test("a replacement with the same name and peer URL removes first", () => {
    const { steps } = makePlan(layout("a b c!"), [addition("m3", "c"), memberEdit("remove", "m3")]);
    expect(steps.map(({ description }) => description)).toEqual([
      "remove m3",
      "add m3 (new) as a learner",
      "wait until m3 (new) has caught up",
      "give m3 (new) a vote",
    ]);
  });

  test("edits that are done give no steps", () => {
    const edits = [
      { ...addition("m4", "c"), id: toMemberId(0x104n) },
      { ...memberEdit("remove", "m3"), id: toMemberId(0x103n) },
    ];
    const added = layout("a b c c?");
    const halves = ["", "", "outgoing", "incoming"];
    const joint = {
      ...added,
      members: added.members.map((one, at) => ({ ...one, role: "voter", half: halves[at] ?? "" })),
    };
    const done = {
      ...added,
      members: joint.members.flatMap((one) => (one.half === "outgoing" ? [] : { ...one, half: "" })),
    };
    expect([added, joint, done].map((one) => stepsFor(one, edits).length)).toEqual([3, 1, 0]);
  });

  test.each<[string, MemberEdit[], RegExp]>([
    ["a b c", [], /^BAD_EDITS: Give 1 to/],
    ["a b c", [memberEdit("remove", "m7")], /^MEMBER_NOT_FOUND.*"m7".*m1 \(101\), m2/],
    ["a b c", [memberEdit("remove", "m3"), memberEdit("demote", "103")], /^BAD_EDITS: Two edits/],
    ["a b c", [memberEdit("promote", "m3")], /^MEMBER_NOT_LEARNER/],
    ["a b c?", [memberEdit("demote", "m3")], /^BAD_EDITS.*no vote to lose/],
    ["a b c", [memberEdit("update", "m3")], /^BAD_EDITS.*no action/],
    ["a b c", [addition("m3", "", peerUrlOf("m4"))], /^NAME_TAKEN.*--remove 103/],
    ["a b c", [addition("m4", "", peerUrlOf("m3"))], /^PEER_URL_EXIST: m3/],
    ["a b c", [addition("m4"), addition("m5", "", peerUrlOf("m4"))], /^BAD_EDITS: Two new members/],
    ["a b c", [addition("m4", "", "m4:2380")], /^MEMBER_BAD_URLS/],
    ["a b c", [addition("m4", "", "http://m4")], /^MEMBER_BAD_URLS/],
    ["a b c", [addition("m4", "", "http://0.0.0.0:2380")], /^MEMBER_BAD_URLS.*cannot connect/],
    ["a b c", [addition("", "", peerUrlOf("m4"))], /^BAD_EDITS.*name of a member/],
    ["a b?", [memberEdit("remove", "m1")], /^LAST_VOTER/],
    ["a b", [memberEdit("demote", "m1"), memberEdit("demote", "m2")], /^LAST_VOTER/],
    ["a b c!", [memberEdit("remove", "m2")], /^PLAN_TAKES_QUORUM.*Not healthy: m3/],
    ["a", [addition("m1"), memberEdit("remove", "m1")], /^PLAN_TAKES_QUORUM.*another peer URL/],
  ])("the planner refuses bad edits of the cluster %s (%#)", (words, edits, expected) => {
    expect(refusalOf(() => makePlan(layout(words), edits))).toMatch(expected);
  });

  test("single steps refuse a demotion", () => {
    expect(refusalOf(() => makePlan(layout("a b c", { isSingleSteps: true }), [memberEdit("demote", "m3")]))).toMatch(
      /^DEMOTION_UNSUPPORTED/,
    );
  });

  test("a final configuration that survives fewer members or zones needs permission", () => {
    const check = (words: string, edits: MemberEdit[], allowLowerTolerance = false): string =>
      refusalOf(() => checkTolerance(makePlan(layout(words), edits), { allowLowerTolerance }));
    expect(check("a b c", [memberEdit("remove", "m3")])).toMatch(/^LOWERS_TOLERANCE/);
    expect(check("a b c", [addition("m4", "a"), memberEdit("remove", "m3")])).toMatch(
      /1 member or 1 zone now, but only 1 member or 0 zones/,
    );
    expect(check("a b c", [memberEdit("remove", "m3")], true)).toBe("accepted");
    expect(check("a b c!", [memberEdit("remove", "m3")])).toBe("accepted");
  });

  test("a plan notices changes of members that are not its own", () => {
    const plan = makePlan(layout("a b c a?"), [memberEdit("remove", "m3")]);
    const changeTo = (words: string): string | undefined => foreignChange(layout(words), plan, () => false);
    expect(["a b c a?", "a b c a", "a b c a? b?", "a b c"].map(changeTo)).toEqual([
      undefined,
      "m4 was promoted",
      "m5 was added",
      "104 was removed",
    ]);
    expect(refusalOf(() => checkConfiguration(layout("a b c a"), plan.configuration))).toMatch(/^MEMBERS_CHANGED/);
    expect(refusalOf(() => checkConfiguration(layout("a b c a?!"), plan.configuration))).toBe("accepted");
  });
});

const [remove, promote, demote] = ["remove", "promote", "demote"].map(
  (action) => (member: string) => memberEdit(action, member),
) as [Edit, Edit, Edit];
type Edit = (member: string) => MemberEdit;
const learner = (member: string): MemberEdit => ({ ...addition(member), action: "add-learner" });
const told = (steps: readonly PlanStep[]): string =>
  steps
    .map(({ description, reversible }) => `${description}${reversible ? "" : "!"}`)
    .join(" | ")
    .replaceAll(" as a learner", "")
    .replace(/wait until (.*?) (has|have) caught up/g, "await $1")
    .replaceAll("hand over the leadership of", "move")
    .replaceAll(" the joint configuration", "");
const changed = (one: Layout, at: number, changes: object): Layout => ({
  ...one,
  members: one.members.with(at, { ...one.members[at], ...changes } as never),
});

describe("the order of steps", () => {
  test.each<[string, MemberEdit[], string]>([
    ["- - -", [addition("m4")], "add m4 | await m4 | give m4 a vote!"],
    ["- - - -?", [learner("m5"), remove("m4")], "add m5 | await m5 | remove m4!"],
    ["- -? -?", [promote("m2"), promote("m3")], "await m2, m3 | enter! | leave it!"],
    ["- - -", [remove("m3")], "enter! | leave it; remove m3!"],
    ["- - -!", [remove("m3")], "remove m3!"],
    ["- - -!", [demote("m3")], "enter! | leave it; demote m3!"],
    ["- - - -! -!", [remove("m4"), remove("m5")], "enter! | leave it; remove m4, m5!"],
    ["- - -", [demote("m1"), remove("m2")], "move m1 | enter! | leave it; remove m2; demote m1!"],
    [
      "- - -! -?",
      [remove("m1"), remove("m2"), promote("m4"), addition("m5")],
      "add m5 | await m4, m5 | enter! | move m1 | leave it; remove m1, m2!",
    ],
    [
      "- - -",
      [addition("m4"), addition("m5", "", peerUrlOf("m1")), remove("m1")],
      "move m1 | remove m1! | add m4 | add m5 | await m4, m5 | enter! | leave it!",
    ],
    [
      "- - -!",
      [{ ...addition("m4"), peerUrls: [peerUrlOf("m3"), peerUrlOf("m4")] }, remove("m3")],
      "remove m3! | add m4 | await m4 | give m4 a vote!",
    ],
  ])("the cluster %s changes its voters jointly, or alone where that is as safe (%#)", (words, edits, expected) => {
    expect(told(makePlan(layout(words), edits).steps)).toBe(expected);
  });

  test.each<[string, MemberEdit[], string]>([
    [
      "-",
      [learner("m4"), addition("m2"), addition("m3")],
      "add m2 | await m2 | give m2 a vote! | add m3 | await m3 | give m3 a vote! | add m4 | await m4",
    ],
    ["- - - -?", [addition("m5"), remove("m4")], "remove m4! | add m5 | await m5 | give m5 a vote!"],
    ["- -?", [addition("m3"), promote("m2")], "await m2 | give m2 a vote! | add m3 | await m3 | give m3 a vote!"],
    ["- - -", [remove("m1"), remove("m2")], "remove m2! | move m1 | remove m1!"],
    ["- - - -!", [addition("m5")], "add m5 | await m5 | give m5 a vote!"],
    ["- -? -?", [promote("m2"), promote("m3")], "await m2, m3 | give m2 a vote! | give m3 a vote!"],
    ["a a b c", [addition("m5", "a"), remove("m2")], "add m5 | await m5 | give m5 a vote! | remove m2!"],
    [
      "a b c a a",
      [addition("m6", "a"), remove("m4"), remove("m5")],
      "add m6 | await m6 | give m6 a vote! | remove m4! | remove m5!",
    ],
    ["a b c a", [remove("m2"), remove("m4")], "remove m4! | remove m2!"],
    ["- - -", [addition("m4", "", peerUrlOf("m3")), remove("m3")], "remove m3! | add m4 | await m4 | give m4 a vote!"],
  ])("the cluster %s takes the safest single step first (%#)", (words, edits, expected) => {
    expect(told(makePlan(layout(words, { isSingleSteps: true }), edits).steps)).toBe(expected);
  });

  test.each([false, true])(
    "a joint configuration is left before any other step (single steps: %s)",
    (isSingleSteps) => {
      const plain = layout("- - - -?", { isSingleSteps });
      const edits = resolveEdits(plain.members, [remove("m3"), remove("m4")]);
      const steps = stepsFor(changed(plain, 2, { half: "outgoing" }), edits);
      expect(told(steps)).toBe("leave it; remove m3! | remove m4!");
      expect(steps.map((step) => [step.edits, step.outgoing])).toEqual(edits.map((one) => [[one], []]));
    },
  );

  test("a new member has the name of its edit before it has started, and nobody transfers the leadership without a leader", () => {
    const plain = changed(layout("- - -?", { leader: toMemberId(0n) }), 2, { name: "" });
    const edits = [
      { ...addition("new"), id: toMemberId(0x103n) },
      { ...remove("old"), id: toMemberId(0x101n) },
    ] as never;
    expect(told(stepsFor(plain, edits))).toBe("await new | enter! | leave it; remove m1!");
    const ofStatus = changed(layout("- -", { leader: toMemberId(0n) }), 0, { id: 0n });
    expect(told(stepsFor(ofStatus, [demote("m1")] as never))).toBe("enter! | leave it; demote m1!");
  });

  test("a member that leaves is removed first if a new one takes one of its peer URLs", () => {
    const twoUrls = changed(layout("- - -!"), 2, { peerUrls: [peerUrlOf("m3"), peerUrlOf("m4")] });
    expect(makePlan(twoUrls, swap).steps[0]?.description).toBe("remove m3");
  });

  test("a step names the members that it cannot spare", () => {
    const { steps } = makePlan(layout("- - -!"), swap);
    expect(steps.map(({ mustBeUp }) => mustBeUp.join())).toEqual(["m1,m2", "m1,m2,m4", "m1,m2", ""]);
  });

  test("a plan has the state before and after, and names each step that survives less than both", () => {
    const plan = makePlan(layout("a b c"), [addition("m4", "c", peerUrlOf("m3")), remove("m3")]);
    const state = {
      action: "",
      description: "",
      outgoing: [],
      canLose: { members: 1, zones: 1 },
      mustBeUp: [],
      reversible: true,
    };
    expect([plan.before, plan.after]).toEqual([
      { ...state, voters: ["m1", "m2", "m3"] },
      { ...state, voters: ["m1", "m2", "m4"] },
    ]);
    expect(plan.missingGuarantees).toEqual([
      "After steps 1, 2, 3, the cluster survives less than at the start and the end: a member must free its peer URL first.",
    ]);
    expect(planFor(layout("a b c"), [])).toMatchObject({ steps: [], after: plan.before, isSingleSteps: false });
    for (const [words, edits] of [
      ["-", [addition("m2"), addition("m3")]],
      ["- - -", [remove("m3")]],
    ] as const) {
      expect(makePlan(layout(words), edits).missingGuarantees).toEqual([]);
    }
  });

  test("the done steps are those before the first planned step that is left", () => {
    const steps = (letters: string): PlanStep[] =>
      letters.split("").map((description) => ({ ...newPlanStep(), description }));
    expect(["abc", "bc", "xc", "x", ""].map((left) => stepsDone(steps("abc"), steps(left)))).toEqual([0, 1, 2, 3, 3]);
  });
});

describe("edits", () => {
  const verdict = (edits: MemberEdit[], one = layout("a b c")): string =>
    refusalOf(() => resolveEdits(one.members, edits));
  const many = <T>(count: number, make: (name: string) => T): T[] =>
    Array.from({ length: count }, (_, at) => make(`n${at}`));
  const withUrls = (peerUrls: string[]): MemberEdit[] => [{ ...addition("m4"), peerUrls }];

  test.each<[string, MemberEdit[][], MemberEdit[][], RegExp]>([
    ["32 edits", [many(32, addition)], [many(33, addition)], /^BAD_EDITS: Give 1 to 32/],
    [
      "1 to 8 peer URLs",
      [withUrls([...many(8, peerUrlOf), peerUrlOf("n0")])],
      [withUrls([]), withUrls(many(9, peerUrlOf))],
      /^MEMBER_BAD_URLS: A new member needs/,
    ],
    [
      "ports from 1 to 65535",
      ["http://h:1", "https://[::1]:65535", "unixs://a/b"].map((url) => withUrls([url])),
      ["http://h:0", "http://h:65536", "http://h:1/"].map((url) => withUrls([peerUrlOf("a"), url])),
      /is not a peer URL/,
    ],
    [
      "addresses that members can connect to",
      [withUrls(["http://10.0.0.0:1"])],
      [withUrls(["http://[::]:1"])],
      /cannot connect/,
    ],
    [
      "names as long as those of --name",
      [64, 253, 16_384].map((length) => [addition("n".repeat(length), "", peerUrlOf("m4"))]),
      [[addition("n".repeat(16_385), "", peerUrlOf("m4"))]],
      /cannot be the name/,
    ],
    [
      "zones that are words",
      [[addition("m4", "z".repeat(63))]],
      ["z".repeat(64), "a@b", "-a"].map((zone) => [addition("m4", zone)]),
      /cannot be a zone/,
    ],
    [
      "new members with different names",
      [[addition("m4"), addition("m5")]],
      [[addition("m4"), addition("m4", "", peerUrlOf("m5"))]],
      /Two new members/,
    ],
    [
      "peer URLs that are all free",
      [],
      [withUrls([peerUrlOf("m3"), peerUrlOf("m4")]), [demote("m3"), addition("m4", "", peerUrlOf("m3"))]],
      /^PEER_URL_EXIST.*--remove 103\.$/,
    ],
    [
      "a voter at its end",
      [[...["m1", "m2", "m3"].map(remove), addition("m4")]],
      [[...["m1", "m2", "m3"].map(remove), learner("m4")]],
      /^LAST_VOTER/,
    ],
  ])("a change can have only %s", (_what, good, bad, refusal) => {
    expect(good.map((edits) => verdict(edits))).toEqual(good.map(() => "accepted"));
    expect(bad.map((edits) => verdict(edits))).toEqual(bad.map(() => expect.stringMatching(refusal)));
  });

  test("resolved edits have the name and the ID of a present member, and sorted URLs and no ID for a new one", () => {
    const { members } = changed(layout("a b?"), 1, { name: "" });
    const given = [
      { ...remove("0101"), zone: "z", peerUrls: ["x"] },
      promote("102"),
      { ...learner("m3"), id: toMemberId(5n), peerUrls: ["b", "a", "b"].map(peerUrlOf) },
    ];
    expect(resolveEdits(members, given)).toEqual([
      { ...remove("m1"), id: 0x101n },
      { ...promote("102"), id: 0x102n },
      { ...learner("m3"), peerUrls: ["a", "b"].map(peerUrlOf) },
    ]);
  });

  test("a name must mean exactly one member, and a refusal stays short", () => {
    const ten = layout("- - - - - - - - - -");
    expect(verdict([remove("102")], changed(ten, 0, { name: "102" }))).toContain(
      '"102" means 102 (101) and m2 (102). Give the ID',
    );
    expect(verdict([remove("")], changed(ten, 0, { name: "" }))).toMatch(/^MEMBER_NOT_FOUND.* m9 \(109\)\.$/);
    expect(verdict([remove(`\`${"x".repeat(100)}`)])).toContain(`"\\u0060${"x".repeat(99)}". The members`);
    const twoUrls = changed(ten, 0, { peerUrls: [peerUrlOf("a"), peerUrlOf("m11")] });
    expect(() => resolveEdits(twoUrls.members, [addition("m11")])).toThrow(
      expect.objectContaining({ code: "peerUrlExist", details: { member: "101" } }),
    );
  });

  test("an edit is shown as the flag that gives it", () => {
    expect([remove("a b"), addition("m4"), addition("m4", "z"), memberEdit("spare", "m1")].map(editText)).toEqual([
      "--remove 'a b'",
      "--add m4=http://m4:2380",
      "--add m4=http://m4:2380@z",
      "--spare m1",
    ]);
  });

  test("refusals name only the voters that are down, and single steps refuse a demotion among other edits", () => {
    expect(refusalOf(() => makePlan(layout("- - -! -?!"), [remove("m2")]))).toContain("Not healthy: m3. Start");
    expect(refusalOf(() => makePlan(layout("- - -", { isSingleSteps: true }), [addition("m4"), demote("m3")]))).toMatch(
      /^DEMOTION_UNSUPPORTED/,
    );
  });

  test("the own steps of a plan are no foreign change, but a vote for its new learner and the loss of its member are", () => {
    const planned = makePlan(layout("a b c a?"), [promote("m4"), remove("m3"), learner("m5")]);
    const plan = {
      ...planned,
      edits: planned.edits.map((one) => (isAddition(one) ? { ...one, id: toMemberId(0x105n) } : one)),
    };
    const without = (words: string, gone: bigint): string | undefined =>
      foreignChange(
        { ...layout(words), members: layout(words).members.filter(({ id }) => id !== gone) },
        plan,
        (id) => id === gone,
      );
    expect([
      without("a b c a a?", 0x103n),
      without("a b c a a", 0x103n),
      without("a b c a?", 0x104n),
      without("a b c a?", 0x102n),
    ]).toEqual([undefined, "m5 was promoted", "m4 was removed", "102 was removed"]);
  });
});

describe("layouts and states", () => {
  test("a member in the status counts as healthy if it still votes, and a client takes single steps", () => {
    const members = ["healthy", "crash-looping", "catching-up", "unreachable"].map((state) => ({ state }));
    expect(layoutOfStatus({ members, leader: 5n } as never)).toMatchObject({
      leader: 5n,
      isSingleSteps: true,
      members: [true, true, false, false].map((isHealthy) => ({ isHealthy })),
    });
  });

  test("names are sorted by length and then by their characters", () => {
    expect(layoutNamesOf(["m10", "m2", "M3", "m1", ""].map((name) => ({ name, id: 0xfn }) as never))).toEqual([
      "f",
      "M3",
      "m1",
      "m2",
      "m10",
    ]);
  });

  test("a configuration changes with a peer URL, but not with the order of the members", () => {
    const plain = layout("a b");
    expect(configurationOf(plain.members.toReversed())).toBe(configurationOf(plain.members));
    expect(configurationOf(changed(plain, 0, { peerUrls: [peerUrlOf("x")] }).members)).not.toBe(
      configurationOf(plain.members),
    );
  });

  test("a missing state survives nothing", () => {
    const three = stateOf(layout("a b c").members);
    expect([survivesLess(undefined, three), survivesLess(three, undefined), canLoseText(undefined)]).toEqual([
      true,
      false,
      "0 members or 0 zones",
    ]);
  });

  test.each([
    ["op", "succeeded", "", "Operation op succeeded."],
    ["", "cancelled", "it was cancelled", "The change was cancelled."],
    [
      "",
      "cancelled",
      "it was cancelled; learners are left",
      "The change cancelled: it was cancelled; learners are left.",
    ],
    ["op", "failed", "why", "Operation op failed: why."],
    ["op", "superseded", "why", "Operation op superseded: why."],
  ])(
    "the outcome of the operation '%s' in the state %s names the voters and the tolerance (%#)",
    (id, state, reason, start) => {
      const operation = { ...newOperation(), id, state, reason, plan: planFor(layout("a b"), []) };
      expect(outcomeText(operation)).toBe(`${start} The voters are m1, m2. The cluster can lose 0 members or 0 zones.`);
      expect(outcomeText({ ...operation, state: "running" })).toMatch(
        /is running\. `quoratectl member history` shows how it ends\.$/,
      );
    },
  );

  test("states, endings and actions of a newer release are unknown, and are no additions", () => {
    const operation = (state: string, ending = "") => ({ ...newOperation(), state, ending });
    const states = ["running", "succeeded", "cancelled", "failed"];
    expect([...states, "paused", "", "constructor"].map((state) => stateOfOperation(operation(state)))).toEqual([
      ...states,
      "unknown",
      "unknown",
      "unknown",
    ]);
    expect(
      ["", "cancelled", "failed", "superseded"].map((ending) => asRunning(operation("running", ending))?.ending),
    ).toEqual(["", "cancelled", "failed", "failed"]);
    expect(asRunning(operation("paused"))).toBeUndefined();
    const edits = ["add", "add-learner", "remove", "promote", "demote", "update", "constructor"].map((action) =>
      memberEdit(action, "m1"),
    );
    expect([edits.filter(isAddition), edits.slice(4).map(actionOf)]).toEqual([
      edits.slice(0, 2),
      ["demote", "unknown", "unknown"],
    ]);
    const plan = { ...newPlan(), edits };
    expect([isKnownPlan(plan), knownEditsOf({ plan }), knownEditsOf({ plan: undefined })]).toEqual([
      false,
      edits.slice(0, 5),
      [],
    ]);
  });
});
