import { type MemberId, toMemberId } from "@quorate/base";
import { expect, test, vi } from "vitest";
import { MemoryCluster, Node } from "../../testing/cluster.ts";
import type { ChangeRefusal } from "../advice.ts";
import { type Addition, type AdditionFacts, checkAddition, decideAddition } from "./additions.ts";
import { checkPromotion, decidePromotion, type PromotionFacts } from "./promotions.ts";
import type { ReconfigurationView } from "./reconfiguration.ts";

const id = (n: number): MemberId => toMemberId(BigInt(n));

/** One word for each member: its role, and maybe `:down` or `:young` for its connection. The first member decides. */
function view(text: string): ReconfigurationView {
  const all = text.split(" ").map((word, at) => ({ word, id: id(at + 1), name: `m${at + 1}` }));
  const sinceMs = (word = ":down"): number => (word.endsWith(":down") ? 0 : word.endsWith(":young") ? 9000 : 1);
  return {
    local: id(1),
    members: all.map((one) => ({ ...one, peerUrls: [], clientUrls: [], isLearner: !one.word.startsWith("voter") })),
    pending: all.filter(({ word }) => word.startsWith("pending")).map((one) => one.id),
    learnersMax: 1,
    nowMs: 10_000,
    activeSince: (member) => sinceMs(all[Number(member) - 1]?.word),
    isRemoved: () => false,
  };
}

function outcomeOf(decision: { kind: string; role?: string; refusal?: ChangeRefusal }): string {
  return decision.refusal?.reason ?? decision.refusal?.code ?? decision.role ?? decision.kind;
}

const obstacle: ChangeRefusal = { code: "tooManyLearners", explanation: "No learner slot is free." };
const down = { view: view("voter voter voter:down") };
const young = { view: view("voter voter voter:young") };
const noSlot = { slot: "none", obstacle } as const;
const crowded = { slot: "crowded", obstacle } as const;
const immediate = { options: { strictReconfigCheck: true, memberAddPolicy: "immediate" } } as const;
const plain: AdditionFacts = {
  view: view("voter voter voter"),
  options: { strictReconfigCheck: true },
  isUrlTaken: false,
  slot: "free",
  obstacle: undefined,
};

test.for<[Addition["role"], string, string, string, Partial<AdditionFacts>]>([
  ["voter", "a free slot", "pending-voter", "pending-voter", {}],
  ["voter", "a young connection", "pending-voter", "pending-voter", young],
  ["voter", "a voter down", "unhealthy", "unhealthy", down],
  ["voter", "no strict check", "pending-voter", "pending-voter", { ...down, options: { strictReconfigCheck: false } }],
  ["voter", "an extra slot", "wait", "pending-voter", { slot: "extra" }],
  ["voter", "no slot", "wait", "voter", noSlot],
  ["voter", "a voter of etcd", "wait", "voter", { obstacle: { ...obstacle, code: "notCapable" } }],
  ["voter", "unstarted members", "wait", "notEnoughStarted", crowded],
  ["voter", "unstarted members and a voter down", "unhealthy", "ADDITION_TAKES_QUORUM", { ...crowded, ...down }],
  ["voter", "a taken URL", "pending-voter", "pending-voter", { ...noSlot, isUrlTaken: true }],
  [
    "voter",
    "a taken URL and a young connection",
    "MEMBERS_JUST_CONNECTED",
    "MEMBERS_JUST_CONNECTED",
    { ...young, isUrlTaken: true },
  ],
  ["voter", "the policy immediate", "voter", "voter", { ...immediate, ...crowded }],
  ["voter", "the policy immediate and a voter down", "unhealthy", "unhealthy", { ...immediate, ...down }],
  ["learner", "a free slot", "learner", "learner", { view: view("voter pending") }],
  ["learner", "a young connection", "MEMBERS_JUST_CONNECTED", "MEMBERS_JUST_CONNECTED", young],
  ["learner", "a running pending voter in the slot", "wait", "learner", { ...noSlot, view: view("voter pending") }],
  [
    "learner",
    "a dead pending voter in the slot",
    "learner",
    "learner",
    { ...noSlot, view: view("voter pending:down") },
  ],
  ["pending-voter", "a voter down", "pending-voter", "pending-voter", { ...down, ...immediate }],
  ["pending-voter", "no slot", "tooManyLearners", "tooManyLearners", noSlot],
  ["spare", "no slot and a voter down", "spare", "spare", { ...noSlot, ...down }],
])("adding a %s with %s gives %s, and after a wait %s", ([wanted, , first, second, facts]) => {
  const verdicts = [false, true].map((hasWaited) => decideAddition(wanted, { ...plain, ...facts }, hasWaited));
  expect(verdicts.map(outcomeOf)).toEqual([first, second]);
});

test("a voter that cannot be pending is proposed only while the answering voters suffice for the new quorum", () => {
  const addition = decideAddition("voter", { ...plain, ...noSlot }, true) as Addition;
  expect(checkAddition(plain.view, addition)).toBeUndefined();
  expect(checkAddition(plain.view, addition, [id(3)])?.reason).toBe("ADDITION_TAKES_QUORUM");
  expect(checkAddition(down.view, addition)?.code).toBe("unhealthy");
});

const holding = (match: number): Pick<PromotionFacts, "progress"> => ({
  progress: [
    { id: id(1), match: 100, isLearner: false },
    { id: id(2), match, isLearner: true },
  ],
});
const ready: PromotionFacts = {
  ...holding(90),
  id: id(2),
  view: view("voter learner voter voter"),
  isLeader: true,
  healthyVoters: 3,
  whyNotReady: undefined,
};
const needed = { healthyVoters: 2, whyNotReady: "is catching up" };
const dead = { view: view("voter learner:down voter voter") };

test.for<[string, number, string, string, Partial<PromotionFacts>]>([
  ["a learner with 90 of 100 entries", 0, "promote", "promote", {}],
  ["a learner with 89 of 100 entries", 0, "learnerNotReady", "learnerNotReady", holding(89)],
  ["a ready learner that fell behind in its wait", 20, "promote", "promote", holding(89)],
  ["an unknown member", 0, "memberNotFound", "memberNotFound", { id: id(9) }],
  ["a learner at a follower", 0, "not-leader", "not-leader", { isLeader: false }],
  ["a learner at a former leader", 20, "not-leader", "not-leader", { isLeader: false }],
  ["a dead learner", 0, "LEARNER_NOT_RUNNING", "promote", { ...dead, ...needed }],
  ["an unready learner that the quorum can spare", 0, "promote", "promote", { ...needed, healthyVoters: 3 }],
  ["a ready learner that the quorum needs", 0, "promote", "promote", { healthyVoters: 2 }],
  ["an unready learner that the quorum needs", 0, "wait", "promote", needed],
  ["an unready learner that the quorum needs", 2999, "wait", "promote", needed],
  ["an unready learner that the quorum needs", 3000, "learnerNotReady", "promote", needed],
  ["a needed learner that died in its wait", 20, "wait", "promote", { ...dead, ...needed }],
  ["a needed learner that died in its wait", 3000, "LEARNER_NOT_RUNNING", "promote", { ...dead, ...needed }],
])("promoting %s after %i ms gives %s, and without the strict check %s", ([, waitedMs, strict, lax, facts]) => {
  const verdicts = [true, false].map((isStrict) => decidePromotion({ ...ready, ...facts }, isStrict, waitedMs));
  expect(verdicts.map(outcomeOf)).toEqual([strict, lax]);
});

test("a promotion waits for a needed learner only as long as its caller allows", () => {
  const verdicts = [1199, 1200].map((waitedMs) => decidePromotion({ ...ready, ...needed }, true, waitedMs, 1200));
  expect(verdicts.map(outcomeOf)).toEqual(["wait", "learnerNotReady"]);
});

test("a promotion is not proposed if the quorum has come to need the unready learner", () => {
  expect(checkPromotion({ ...ready, ...needed }, true)?.explanation).toContain("the quorum would need it");
});

test("the only voter refuses to promote a stalled learner, and promotes it if it catches up during the wait", async () => {
  const cluster = await MemoryCluster.start(1);
  const leader = cluster.node("m1").running;
  cluster.nodes.set("m2", new Node("m2"));
  const added = await cluster.settle(leader.changes.add([cluster.node("m2").url], true));
  const learner = await cluster.boot("m2", "existing");
  await cluster.settle(Promise.all(Array.from({ length: 30 }, () => cluster.put(leader, "k", "v"))));
  await cluster.settle(learner.whenReady());
  // The learner stays connected and lacks only one entry, so etcd's rule would promote it.
  const stall = vi.spyOn(learner, "step").mockReturnValue(undefined);
  await cluster.settle(cluster.put(leader, "k", "v"));
  await cluster.clock.advance(1500);
  await expect(cluster.settle(leader.changes.promote(added.id))).rejects.toMatchObject({
    code: "learnerNotReady",
    explanation: expect.stringContaining("the quorum would need it"),
  });

  const promotion = leader.changes.promote(added.id);
  await cluster.clock.advance(500);
  expect(leader.raftStatus().config.voters).toHaveLength(1);
  stall.mockRestore();
  await cluster.settle(promotion);
  expect(leader.raftStatus().config.voters).toHaveLength(2);
});
