import { toMemberId } from "@quorate/base";
import { describe, expect, test } from "vitest";
import type { MemberEdit, PlanStep } from "../gen/quorate.gen.ts";
import { add, edit, layout, refusalOf, urlOf } from "../testing/layouts.ts";
import { checkConfiguration, checkTolerance, foreignChange, makePlan } from "./plan.ts";
import { stepsFor } from "./steps.ts";

const swap = [add("m4", "c"), edit("remove", "m3")];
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

  test("a leader hands over before the joint change, and inside it if no old voter stays", () => {
    const actions = (words: string): string[] =>
      makePlan(layout(words), [add("m9"), edit("remove", "m1")]).steps.map(({ action }) => action);
    expect(actions("- - -").slice(2)).toEqual(["move-leader", "enter-joint", "leave-joint"]);
    expect(actions("-").slice(2)).toEqual(["enter-joint", "move-leader", "leave-joint"]);
  });

  test("a replacement with the same name and peer URL removes first", () => {
    const { steps } = makePlan(layout("a b c!"), [add("m3", "c"), edit("remove", "m3")]);
    expect(steps.map(({ description }) => description)).toEqual([
      "remove m3",
      "add m3 (new) as a learner",
      "wait until m3 (new) has caught up",
      "give m3 (new) a vote",
    ]);
  });

  test("edits that are done give no steps", () => {
    const edits = [
      { ...add("m4", "c"), id: toMemberId(0x104n) },
      { ...edit("remove", "m3"), id: toMemberId(0x103n) },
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
    ["a b c", [edit("remove", "m7")], /^MEMBER_NOT_FOUND.*"m7".*m1 \(101\), m2/],
    ["a b c", [edit("remove", "m3"), edit("demote", "103")], /^BAD_EDITS: Two edits/],
    ["a b c", [edit("promote", "m3")], /^MEMBER_NOT_LEARNER/],
    ["a b c?", [edit("demote", "m3")], /^BAD_EDITS.*no vote to lose/],
    ["a b c", [edit("update", "m3")], /^BAD_EDITS.*no action/],
    ["a b c", [add("m3", "", urlOf("m4"))], /^NAME_TAKEN.*--remove 103/],
    ["a b c", [add("m4", "", urlOf("m3"))], /^PEER_URL_EXIST: m3/],
    ["a b c", [add("m4"), add("m5", "", urlOf("m4"))], /^BAD_EDITS: Two new members/],
    ["a b c", [add("m4", "", "m4:2380")], /^MEMBER_BAD_URLS/],
    ["a b c", [add("m4", "", "http://m4")], /^MEMBER_BAD_URLS/],
    ["a b c", [add("m4", "", "http://0.0.0.0:2380")], /^MEMBER_BAD_URLS.*cannot connect/],
    ["a b c", [add("", "", urlOf("m4"))], /^BAD_EDITS.*name of a member/],
    ["a b?", [edit("remove", "m1")], /^LAST_VOTER/],
    ["a b", [edit("demote", "m1"), edit("demote", "m2")], /^LAST_VOTER/],
    ["a b c!", [edit("remove", "m2")], /^PLAN_TAKES_QUORUM.*Not healthy: m3/],
    ["a", [add("m1"), edit("remove", "m1")], /^PLAN_TAKES_QUORUM.*another peer URL/],
  ])("the planner refuses bad edits of the cluster %s (%#)", (words, edits, expected) => {
    expect(refusalOf(() => makePlan(layout(words), edits))).toMatch(expected);
  });

  test("single steps refuse a demotion", () => {
    expect(refusalOf(() => makePlan(layout("a b c", { isSingleSteps: true }), [edit("demote", "m3")]))).toMatch(
      /^DEMOTION_UNSUPPORTED/,
    );
  });

  test("a final configuration that survives fewer members or zones needs permission", () => {
    const check = (words: string, edits: MemberEdit[], allowLowerTolerance = false): string =>
      refusalOf(() => checkTolerance(makePlan(layout(words), edits), { allowLowerTolerance }));
    expect(check("a b c", [edit("remove", "m3")])).toMatch(/^LOWERS_TOLERANCE/);
    expect(check("a b c", [add("m4", "a"), edit("remove", "m3")])).toMatch(
      /1 member or 1 zone now, but only 1 member or 0 zones/,
    );
    expect(check("a b c", [edit("remove", "m3")], true)).toBe("accepted");
    expect(check("a b c!", [edit("remove", "m3")])).toBe("accepted");
  });

  test("a plan notices changes of members that are not its own", () => {
    const plan = makePlan(layout("a b c a?"), [edit("remove", "m3")]);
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
