import { layoutNamesOf, toleranceOf } from "@quorate/api";
import { SeededRandom, toMemberId } from "@quorate/base";
import { expect, test } from "vitest";
import { checkSettings, type Settings } from "@quorate/datadir";
import { decideJoiningRole } from "../joining/joining-role.ts";
import { actionText, decidePolicy, type PolicyFacts, type PolicyMember } from "./decision.ts";
import { mayBeReady, mayStop } from "./wait-decision.ts";

const traits: Record<string, Partial<PolicyMember>> = {
  dead: { isHealthy: false, isReady: false, forMs: 300_000 },
  down: { isHealthy: false, isReady: false, forMs: 40_000 },
  fresh: { forMs: 4000 },
  new: { isNew: true, forMs: 1000 },
  stops: { stopIndex: 7 },
  later: { stopIndex: 8 },
  pod: { peerUrls: ["https://quorate-3.quorate.default.svc:2380"] },
  cut: { cutFrom: [toMemberId(2n)] },
  slow: { isHealthy: false, isReady: false, isConnected: true, forMs: 100 },
  unready: { isReady: false },
  standby: { reserve: "standby" },
  flags: { reserve: undefined },
  learner: { isSpare: false },
  pending: { isSpare: false, role: "pending-voter" },
  pinned: { isPinned: true },
  etcd: { reserve: undefined, isForeign: true },
};

/** Voters, a bar, and spares. The letter of a name is its zone, and `m` has none. The first voter leads. */
function factsOf(text: string, settings: Partial<Settings> = {}): PolicyFacts {
  const words = text.split(" ");
  const members = words.flatMap((word, at): PolicyMember[] => {
    const [name = "", ...marks] = word.split(":");
    const isSpare = words.slice(0, at).includes("|");
    const base = {
      ...{ id: toMemberId(BigInt(at + 1)), name, zone: name.replace(/m|\d/g, ""), peerUrls: [], half: "" },
      ...{ role: isSpare ? "learner" : "voter", isSpare, reserve: "spare", isPinned: false, isForeign: false },
      ...{ isHealthy: true, isReady: true, forMs: 600_000, steadyMs: 10_000, isNew: false },
    };
    return word === "|" ? [] : [Object.assign(base, ...marks.map((mark) => traits[mark]))];
  });
  return {
    members,
    leader: toMemberId(1n),
    isLeaderPinned: false,
    settings: { voters: 5, isVotersSet: "voters" in settings, replaceAfterMs: 300_000, leaderZone: "", ...settings },
  };
}

const three = { voters: 3 };
const never = { voters: 3, replaceAfterMs: Number.POSITIVE_INFINITY };

test.each<[string, Partial<Settings>, string, number?]>([
  ["m1 | m2 m3", {}, "m2, m3 get votes"],
  ["m1 m2 | m3", {}, "m3 gets a vote"],
  ["m1 m2 m3 | m4 m5 m6 m7", {}, "m4, m5 get votes"],
  ["m1 m2 m3 | m4 m5", { ...never, voters: 5 }, "m4, m5 get votes"],
  ["m1 m2 m3 | m4 m5:fresh", {}, "m4, m5 get votes", 296_000],
  ["m1 m2 m3 | m4:fresh m5:fresh", { voters: 5 }, "m4, m5 get votes"],
  ["m1 m2 m3 | m4:fresh:pod m5:fresh:pod", {}, "m4, m5 get votes"],
  ["m1 | m2:fresh m3:fresh m4:fresh m5:fresh", {}, "m2, m3 get votes"],
  ["m1 m2 m3 m4 | m5:fresh", {}, "m5 gets a vote"],
  ["m1 m2 m3:down | m4 m5", { voters: 5 }, "m4 takes the vote of m3", 260_000],
  ["m1 m2 m3:down | m4:new", {}, "m4 takes the vote of m3"],
  ["m1 m2 m3:down | m4 m5:new:standby", {}, "m4 takes the vote of m3", 260_000],
  ["m1 m2 m3 m4:down m5:down | m6 m7:new", {}, "m6, m7 take the votes of m4, m5"],
  ["m1 m2 m3:dead | m4:cut m5", {}, "m5 takes the vote of m3"],
  ["m1 m2:stops m3:stops | m4 m5", {}, "m4, m5 take the votes of m2, m3"],
  ["m1:stops | m2", {}, "m2 takes the vote of m1"],
  ["m1 m2 m3:stops:pinned | m4:stops m5 m6", {}, "m5 takes the vote of m3"],
  ["m1 m2 m3:stops:down | m4", {}, "m4 takes the vote of m3", 260_000],
  ["a1 b1:stops c1:stops | a2 c2", {}, "c2 takes the vote of c1"],
  ["a1 b1:down c1:stops | a2", {}, "a2 takes the vote of c1"],
  ["a1 | a2 a3 b1 c1", three, "b1, c1 get votes"],
  ["a1 | b1 c1 d1", { voters: 3, leaderZone: "d" }, "b1, d1 get votes"],
  ["m1 m2 | m3:pending:dead m4", three, "m4 gets a vote"],
  ["m1 m2 m3:down | m4", {}, "m4 takes the vote of m3", 260_000],
  ["m1 m2 m3:dead:pinned | m4", {}, "m4 takes the vote of m3"],
  ["a1 b1 c1:dead | a2 d1 c2:fresh", three, "c2 takes the vote of c1"],
  ["a1 b1 c1:dead | a2 d1", three, "d1 takes the vote of c1"],
  ["a1 b1 c1:dead | a2", three, "a2 takes the vote of c1"],
  ["m1 m2 m3 m4:dead m5:dead | m6 m7", {}, "m6, m7 take the votes of m4, m5"],
  ["m1 m2 m3 m4:down m5:dead | m6 m7", {}, "m6 takes the vote of m5"],
  ["a1 a2 b1 | c1:fresh", three, "c1 takes the vote of a2", 6000],
  ["a1 a2:pinned b1 | c1", three, "c1 takes the vote of a1"],
  ["a1 a2 a3 a4 b1 | b2 c1", {}, "b2, c1 take the votes of a2, a3"],
  ["a1 b1:fresh c1", { leaderZone: "b" }, "b1 takes the leadership", 6000],
  ["a1 b1:fresh b2", { leaderZone: "b" }, "b2 takes the leadership"],
])("with %s and %j, %s", (text, settings, action, inMs = 0) => {
  const { next } = decidePolicy(factsOf(text, settings));
  expect(next && [actionText(next), next.inMs]).toEqual([action, inMs]);
});

test.each<[string, Partial<Settings>, string]>([
  ["m1 | m2", {}, "With one more member, the cluster grows to 3 voters."],
  ["m1 m2 m3 | m4 m5", three, ""],
  ["m1 m2 m3 m4 m5", three, "never lowers their number"],
  ["m1 | m2:standby m3:standby m4:learner m5:learner m6:unready m7:unready m8:flags m9:flags", {}, ""],
  ["m1 m2 | m3:pending:down m4", three, ""],
  ["a1 b1 c1 | a2 a3", {}, "would survive fewer zones"],
  ["a1 b1 c1:down | a2 a3", { replaceAfterMs: Number.POSITIVE_INFINITY }, "these voters are missing: c1"],
  ["m1 m2 m3 | m4 m5", { replaceAfterMs: Number.POSITIVE_INFINITY }, "cluster set voters=5"],
  ["m1 m2 m3:down | m4:new", never, "replace-after is never"],
  ["m1 m2 m3:stops | m4", never, ""],
  ["m1 m2 m3:stops | m4:unready m5:stops", {}, ""],
  ["m1 m2 m3:stops:standby | m4", {}, ""],
  ["m1 m2 m3 | m4:cut m5:cut", {}, ""],
  ["a1 a2 b1:cut | c1", three, ""],
  ["a1 b1 c1:cut", { leaderZone: "b" }, "this zone has no healthy voter"],
  ["a1 b1 c1:stops | a2", {}, ""],
  ["a1 b1:stops c1", { leaderZone: "b" }, "this zone has no healthy voter"],
  ["m1 m2 m3:dead | m4:standby m5:down", {}, "No spare can take the vote of m3."],
  ["m1 m2 m3:dead | m4", never, "replace-after is never"],
  ["m1 m2 m3:dead:flags | m4", three, ""],
  ["m1 m2 m3:dead | m4:pinned", three, "An operator has demoted m4"],
  ["m1 m2:etcd m3:dead | m4", {}, "rests while these members run etcd: m2"],
  ["a1 b1 c1 | c2", three, ""],
  ["a1 a2 a3 | b1", three, ""],
  ["a1:pinned a2:flags b1 | c1", three, ""],
  ["a1:standby a2:standby a3:standby | b1 c1", three, ""],
  ["a1 a2 b1 | c1", never, ""],
  ["a1 b1 c1", { leaderZone: "a" }, ""],
  ["a1 b1:down c1", { leaderZone: "b" }, "this zone has no healthy voter"],
])("with %s and %j, the policy does nothing, and says %j", (text, settings, note) => {
  const { next, notes } = decidePolicy(factsOf(text, settings));
  expect(next).toBeUndefined();
  expect(notes.join("\n")).toMatch(note === "" ? /^$/ : note);
});

test.each([
  ["m1 m2 m3 | m4:new", true, true],
  ["m1 m2 m3 | m4:new", false, false],
  ["m1 m2 m3 | m4", false, true],
  ["m1 m2 m3 | m4:unready", true, false],
  ["m1 m2 m3 | m4:unready:pinned", true, true],
  ["m1 m2 m3:etcd | m4:unready", true, true],
  ["m1 m2 m3 | m4 m5:new", true, true],
  ["m1 m2 m3:down | m4 m5:new", true, false],
  ["m1 m2 m3:down | m4", true, true],
  ["m1 m2 m3:dead | m4 m5:fresh", true, true],
  ["m1 m2 | m3", true, false],
  ["m1 | m2:unready m3:new", true, false],
  ["m1 m2 m3:unready", false, true],
])("with %s and voters that were heard: %s, the last member may be ready: %s", (text, areVotersHeard, expected) => {
  const facts = factsOf(text);
  expect(mayBeReady(facts, facts.members.at(-1) as PolicyMember, areVotersHeard)).toBe(expected);
});

test.each<[string, Partial<Settings>, boolean]>([
  ["m1:stops m2 m3 | m4", {}, false],
  ["m1:stops m2 m3 | m4:unready", {}, false],
  ["m1:stops m2 m3 | m4:slow", {}, false],
  ["m1:stops:slow m2 m3 | m4", {}, false],
  ["m1:stops m2 m3 | m4:dead", {}, true],
  ["m1:later m2:stops m3 | m4", never, true],
  ["m1:later m2:stops m3:etcd | m4", {}, true],
  ["m1:later m2:stops m3:stops | m4:stops", {}, true],
  ["a1:stops b1:later c1 | b2", {}, false],
  ["a1:stops b1:later c1 | c2", {}, true],
  ["a1:later b1:stops c1 | c2", {}, false],
  ["a1:later b1:stops c1 d1 e1 | c2", {}, true],
])("with %s and %j, the first member may stop: %s", (text, settings, expected) => {
  const facts = factsOf(text, settings);
  expect(mayStop(facts, facts.members[0] as PolicyMember)).toBe(expected);
});

test("in random clusters, each change of voters raises the tolerance, and the changes end", () => {
  const random = new SeededRandom(1);
  const pick = <T>(...items: T[]): T => items[random.below(items.length)] as T;
  const kinds = new Set<string>();
  const tolerance = (members: readonly PolicyMember[]) => toleranceOf([members.filter(({ role }) => role === "voter")]);
  for (let round = 0; round < 1500; round++) {
    const words = Array.from(
      { length: 2 + random.below(9) },
      (_, at) => pick("a", "a", "b", "c", "m") + at + pick("", "", "", "", "", ":dead", ":down", ":pinned", ":standby"),
    );
    words.splice(1 + random.below(words.length), 0, "|");
    let facts = factsOf(words.join(" "), { voters: pick(3, 5, 7) });
    const voters = facts.members.filter(({ role }) => role === "voter");
    if (2 * voters.filter(({ isHealthy }) => isHealthy).length <= voters.length) continue;
    for (let next = decidePolicy(facts).next; next !== undefined; next = decidePolicy(facts).next) {
      const { kind, gaining, losing } = next;
      const members = facts.members.map((one) =>
        gaining.includes(one)
          ? { ...one, role: "voter", isSpare: false }
          : losing.includes(one)
            ? { ...one, role: "learner", isSpare: true }
            : one,
      );
      const before = tolerance(facts.members);
      const after = tolerance(members);
      const gains = [after.members - before.members, after.zones - before.zones];
      expect(
        Math.min(...gains) >= 0 && Math.max(...gains) > 0,
        `${words.join(" ")}: ${kind} ${layoutNamesOf(gaining).join()}`,
      ).toBe(true);
      kinds.add(kind);
      facts = { ...facts, members };
    }
  }
  expect([...kinds].sort()).toEqual(["grow", "rebalance", "replace"]);
});

test.each([
  ["voters", " 3\r", "voters=3"],
  ["Replace_After", "1H30m", "replace-after=1h30m"],
  ["replace-after", "Never", "replace-after=never"],
  ["leader-zone", "eu-1", "leader-zone=eu-1"],
  ["leader-zone", "none", "leader-zone="],
  ["leader-zone", "", "leader-zone="],
])("the setting %s=%j is stored as %s", (name, value, stored) => {
  expect(checkSettings([{ name, value }], ["eu-1"]).map((one) => `${one.name}=${one.value}`)).toEqual([stored]);
});

test.each([
  ...["4", "0", "-3", "11", "three", ""].map((value) => [`voters=${value}`, "Allowed: 1, 3, 5, 7, 9."]),
  ...["5", "0", "-1m", "10ms", "5min", "1000h", ""].map((value) => [`replace-after=${value}`, "from 1s to 720h"]),
  ["leader-zone=EU-1", 'Allowed: "eu-1", or none.'],
  ["voter=3", "The settings are voters, replace-after, leader-zone, compact-near-quota."],
  ["compact-near-quota=80%", "Allowed: on, off."],
  ["voters=3 voters=5", "voters is given twice."],
])("the setting %s is refused with %j", (text, explanation) => {
  const given = text
    .split(" ")
    .map((word) => word.split("="))
    .map(([name = "", value = ""]) => ({ name, value }));
  expect(() => checkSettings(given, ["eu-1"])).toThrow(
    expect.objectContaining({ explanation: expect.stringContaining(explanation) }),
  );
});

test.each([
  [{}, "spare"],
  [{ isUnderPolicy: false }, "voter"],
  [{ isUnderPolicy: false, isStandby: true }, "spare"],
  [{ former: "voter", isSuccessor: true }, "voter"],
  [{ former: "voter", isSuccessor: true, isStandby: true }, "voter"],
  [{ former: "voter" }, "spare"],
  [{ former: "voter", isUnderPolicy: false }, "voter"],
  [{ former: "learner", isSuccessor: true }, "learner"],
  [{ former: "spare", isSuccessor: true }, "spare"],
  [{ former: "demoted", isSuccessor: true }, "spare"],
])("a machine with %j joins as a %s", (facts, role) => {
  expect(
    decideJoiningRole({ former: undefined, isSuccessor: false, isUnderPolicy: true, isStandby: false, ...facts }),
  ).toBe(role);
});
