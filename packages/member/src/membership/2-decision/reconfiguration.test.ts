import { type MemberId, toMemberId } from "@quorate/base";
import type { MemberRecord } from "@quorate/state";
import { describe, expect, test } from "vitest";
import { checkAdd, checkLastVoter, checkPromote, checkRemove, type ReconfigurationView } from "./reconfiguration.ts";

const id = (n: number): MemberId => toMemberId(BigInt(n));

interface Setup {
  readonly voters: number;
  readonly started?: number;
  /** For each voter, the seconds since it connected. The first voter is the local member. */
  readonly seconds: readonly number[];
  readonly learners?: number;
  /** The learners have not been started yet. */
  readonly newLearners?: boolean;
}

function view({ voters, started = voters, seconds, learners = 0, newLearners = false }: Setup): ReconfigurationView {
  const members: MemberRecord[] = [];
  for (let i = 1; i <= voters + learners; i++) {
    const name = i <= started || (i > voters && !newLearners) ? `n${i}` : "";
    members.push({ id: id(i), name, peerUrls: [`http://h:${i}`], clientUrls: [], isLearner: i > voters });
  }
  const nowMs = 100_000;
  const activeSince = (member: MemberId): number => {
    const up = seconds[Number(member) - 1] ?? 0;
    return up === 0 ? 0 : nowMs - up * 1000;
  };
  return { local: id(1), members, learnersMax: 1, nowMs, activeSince, isRemoved: () => false };
}

describe("strict checks for an addition", () => {
  test.each<[string, Setup, string | undefined, string | undefined]>([
    ["one member", { voters: 1, seconds: [9] }, undefined, undefined],
    ["two members, one not started", { voters: 2, started: 1, seconds: [9, 0] }, "notEnoughStarted", "unhealthy"],
    ["two members, one down", { voters: 2, seconds: [9, 0] }, "unhealthy", "unhealthy"],
    ["two members", { voters: 2, seconds: [9, 9] }, undefined, undefined],
    ["three members", { voters: 3, seconds: [9, 9, 9] }, undefined, undefined],
    ["three members, one down", { voters: 3, seconds: [9, 9, 0] }, "unhealthy", "unhealthy"],
    ["three members, one just started", { voters: 3, seconds: [9, 9, 2] }, "unhealthy", "unhealthy"],
    ["three members, one not started", { voters: 3, started: 2, seconds: [9, 9, 9] }, "notEnoughStarted", undefined],
    ["four members, one down", { voters: 4, seconds: [9, 9, 9, 0] }, undefined, undefined],
    ["four members, two down", { voters: 4, seconds: [9, 9, 0, 0] }, "unhealthy", "unhealthy"],
    ["five members, one down", { voters: 5, seconds: [9, 9, 9, 9, 0] }, undefined, undefined],
    ["five members, two down", { voters: 5, seconds: [9, 9, 9, 0, 0] }, "unhealthy", "unhealthy"],
  ])("strict checks for adding a voter or learner to %s", (_title, setup, voter, learner) => {
    expect(checkAdd(view(setup), false)?.code).toBe(voter);
    expect(checkAdd(view(setup), true)?.code).toBe(learner);
  });
});

describe("strict checks for a removal", () => {
  test.each<[string, Setup, number, string | undefined]>([
    ["the last voter", { voters: 1, seconds: [9] }, 1, "notEnoughStarted"],
    ["one of two voters", { voters: 2, seconds: [9, 9] }, 2, undefined],
    ["one of two voters that has just started", { voters: 2, seconds: [9, 2] }, 2, undefined],
    ["one of three voters", { voters: 3, seconds: [9, 9, 9] }, 3, undefined],
    ["a dead one of three voters", { voters: 3, seconds: [9, 9, 0] }, 3, undefined],
    ["a healthy one of three voters while another is down", { voters: 3, seconds: [9, 9, 0] }, 2, "unhealthy"],
    ["one of three voters in a crash loop", { voters: 3, seconds: [9, 9, 2] }, 3, undefined],
    ["one of five voters, just started, another down", { voters: 5, seconds: [9, 9, 9, 0, 2] }, 5, undefined],
    ["one of five voters, two others down", { voters: 5, seconds: [9, 9, 0, 0, 9] }, 5, "unhealthy"],
    ["the contacted member itself", { voters: 3, seconds: [9, 9, 9] }, 1, undefined],
    ["an unknown ID", { voters: 3, seconds: [9, 9, 9] }, 77, undefined],
  ])("strict checks for removing %s", (_title, setup, target, code) => {
    expect(checkRemove(view(setup), id(target))?.code).toBe(code);
  });

  test("a dead voter cannot be removed while the cluster needs its return", () => {
    expect(checkRemove(view({ voters: 3, seconds: [9, 0, 0] }), id(2))?.explanation).toContain("without a quorum");
  });

  test("a learner can always be removed", () => {
    expect(checkRemove(view({ voters: 3, seconds: [9, 0, 0], learners: 1 }), id(4))).toBeUndefined();
  });

  test("a refused removal names the missing members", () => {
    expect(checkRemove(view({ voters: 3, seconds: [9, 9, 0] }), id(2))?.explanation).toContain("3 (n3)");
  });
});

/** Each case would have another result if learners counted as voters. */
describe("checks of membership changes ignore learners", () => {
  const one: Setup = { voters: 1, seconds: [9, 9, 9], learners: 2 };
  const oneDown: Setup = { voters: 3, seconds: [9, 9, 0, 9, 9], learners: 2 };
  const promote = (now: ReconfigurationView): ReturnType<typeof checkPromote> => checkPromote(now, id(2));
  const twoOneDown: Setup = { voters: 2, seconds: [9, 0, 0, 0], learners: 2, newLearners: true };
  test.each<[string, Setup, (now: ReconfigurationView) => { readonly code: string } | undefined, string | undefined]>([
    ["a dead voter can be removed while learners are new", twoOneDown, (now) => checkRemove(now, id(2)), undefined],
    ["no live voter can be removed while another is down", oneDown, (now) => checkRemove(now, id(2)), "unhealthy"],
    ["the last voter cannot be removed", one, (now) => checkRemove(now, id(1)), "notEnoughStarted"],
    ["the last voter stays without strict checks", one, (now) => checkLastVoter(now, id(1)), "notEnoughStarted"],
    ["a learner can be removed without strict checks", one, (now) => checkLastVoter(now, id(2)), undefined],
    ["no voter can be added while one is down", oneDown, (now) => checkAdd(now, false), "unhealthy"],
    ["no learner can be added while a voter is down", oneDown, (now) => checkAdd(now, true), "unhealthy"],
    ["a voter can be added to one voter", { ...one, newLearners: true }, (now) => checkAdd(now, false), undefined],
    ["a learner can be promoted next to one voter", { ...one, newLearners: true }, promote, undefined],
    ["no learner can be promoted while two voters are new", { ...oneDown, started: 1 }, promote, "notEnoughStarted"],
  ])("with learners in the cluster, %s", (_title, setup, check, code) => {
    expect(check(view(setup))?.code).toBe(code);
  });
});

test("the check of a promotion counts the learner as started", () => {
  expect(checkPromote(view({ voters: 1, seconds: [9, 1], learners: 1 }), id(2))).toBeUndefined();
  expect(checkPromote(view({ voters: 1, seconds: [9, 0], learners: 1 }), id(2))?.code).toBe("learnerNotReady");
  // The refusal of a voter follows when the change is applied.
  expect(checkPromote(view({ voters: 1, seconds: [0] }), id(1))).toBeUndefined();
  const oneStarted = view({ voters: 3, started: 1, seconds: [9, 0, 0, 1], learners: 1 });
  expect(checkPromote(oneStarted, id(4))?.code).toBe("notEnoughStarted");
});
