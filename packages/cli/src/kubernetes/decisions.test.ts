import { toMemberId } from "@quorate/base";
import { expect, test } from "vitest";
import { decideShrink, mayBootstrap, type ReleaseMember, recordFor, restartRisks, requestText } from "./decisions.ts";

test.each([
  ["a new release bootstraps a cluster", {}, "", true],
  ["a lost cluster is not replaced by itself", { clusterId: "a1" }, "", false],
  ["a lost cluster is replaced if the user names it", { clusterId: "a1" }, "a1", true],
  ["the permission for an earlier loss does not count", { clusterId: "b2" }, "a1", false],
  ["the permission for an earlier loss does not count in a new namespace", {}, "a1", false],
])("chart: %s", (_, record, replaces, expected) => {
  expect(mayBootstrap(record, { replaces, source: "" })).toBe(expected);
});

const none = { replaces: "", source: "" };
const restore = { replaces: "a1", source: "s3://b" };
const bootstrapped = { clusterId: "b2", ...none };
const restored = { clusterId: "b2", ...restore };
const begun = requestText(restore);

test.each([
  ["is recorded if it was bootstrapped without the chart", {}, none, bootstrapped],
  ["accepts the values that have restored it", restored, restore, restored],
  ["accepts that init.from is cleared", restored, { ...restore, source: "" }, restored],
  ["accepts the values with which the first chart has restored it", { clusterId: "b2" }, restore, restored],
  ["is the result of a restore whose job was interrupted", { clusterId: "a1", ...none, begun }, restore, restored],
  ["is not the result of a restore that began after it", { ...bootstrapped, begun }, restore, undefined],
  ["refuses its replacement", bootstrapped, { ...restore, replaces: "b2" }, undefined],
  ["refuses a permission that the first chart has left", { clusterId: "b2" }, { ...none, replaces: "b2" }, undefined],
  ["refuses init.from alone", bootstrapped, { ...restore, replaces: "" }, undefined],
  ["refuses init.from without a record", {}, { ...restore, replaces: "" }, undefined],
  ["refuses another state of its backup", restored, { ...restore, source: "s3://b --history=2" }, undefined],
  ["refuses a restore with a mistyped ID", restored, { ...restore, replaces: "b3" }, undefined],
])("chart: a running cluster %s", (_, record, request, expected) => {
  expect(recordFor("b2", record, request)).toEqual(expected);
});

/** One letter for each pod: voter, spare, dead spare, standby (b), learner, or a voter in another namespace (x). */
const membersOf = (letters: string): ReleaseMember[] =>
  Array.from(letters, (letter, at) => ({
    id: toMemberId(BigInt(at)),
    name: `q-1-${at}`,
    zone: "",
    half: "",
    cutFrom: [],
    peerUrls: [`https://q-1-${at}.q-1.${letter === "x" ? "other" : "own"}.svc:2380`],
    role: "vx".includes(letter) ? "voter" : "learner",
    state: letter === "d" ? "unreachable" : "healthy",
    isSpare: "sdb".includes(letter),
    isStandby: letter === "b",
  }));

test.each([
  ["an installation removes nobody", undefined, undefined, 3, "nothing"],
  ["growth removes nobody", "vvv", 3, 5, "nothing"],
  ["the last pods leave together", "vvvvv", 5, 3, "-3 -4"],
  ["members that kubectl scale has stopped leave too", "vvvvv", 3, 3, "-3 -4"],
  ["a spare takes a vote that leaves", "vsvv", 4, 3, "-3 +1"],
  ["the only pod that stays gets a vote", "svvv", 4, 1, "-1 -2 -3 +0"],
  ["no spare makes the voters even", "vsvv", 4, 2, "-2 -3"],
  ["the voters do not grow", "vvvsss", 6, 5, "-5"],
  ["dead spares, standbys and learners get no vote", "vvdblv", 6, 5, "-5"],
  ["members of another release stay", "vvvxx", 3, 3, "nothing"],
  ["fewer pods need a quorum", undefined, 3, 2, "no-quorum"],
  ["other upgrades need no quorum", undefined, 3, 3, "nothing"],
])("chart: %s", (_, letters, replicasNow, replicas, expected) => {
  const members = letters === undefined ? undefined : membersOf(letters);
  const verdict = decideShrink({ name: "q-1", domain: "q-1.own.svc", replicas, replicasNow, members });
  const words =
    verdict.kind === "apply"
      ? [...verdict.remove.map(({ id }) => `-${id}`), ...verdict.promote.map(({ id }) => `+${id}`)]
      : [verdict.kind];
  expect(words.join(" ")).toBe(expected);
});

/** One letter for each pod that stays: ready, ready with the new template (n), a leader without reserve (t), down, or unknown. */
function risksOf(letters: string, members: ReleaseMember[] | undefined): string {
  const pods = Array.from(letters, (letter, at) => ({
    name: `q-1-${at}`,
    state: ({ d: "not-ready", u: "unknown" } as const)[letter] ?? ("ready" as const),
    restarts: letter !== "n",
    seesNoReserve: letter === "t",
  }));
  const shrink = decideShrink({ name: "q-1", domain: "q-1.own.svc", replicas: pods.length, replicasNow: 0, members });
  return restartRisks({ pods, members, shrink }).join();
}

test.each([
  ["passes in a healthy cluster", "rrr", "vvv", ""],
  ["passes with a single member", "t", "v", ""],
  ["passes with four of five voters", "drrrr", "vvvvv", ""],
  ["passes while a spare is down", "rrrd", "vvvd", ""],
  ["passes if it concerns only the pod that is down", "nnd", "vvv", ""],
  ["passes if no pod serves", "ddd", undefined, ""],
  ["passes without a password if all pods are ready", "rrr", undefined, ""],
  ["passes without a password with a single member", "t", undefined, ""],
  ["is refused with two of three voters", "drr", "vvv", "q-1-0 is not ready"],
  ["is refused by the voters that a scale-down leaves", "drr", "vvvvv", "q-1-0 is not ready"],
  ["is refused if a scale-down leaves two voters and a spare that is down", "drr", "dvvv", "q-1-0 is not ready"],
  ["is refused if the pods are silent", "uu", undefined, "q-1-0 did not answer,q-1-1 did not answer"],
  ["is refused without a password if a pod is down", "rdr", undefined, "q-1-1 is not ready"],
  ["is refused without a password if other voters are down", "rtr", undefined, "the cluster can lose no member"],
])("chart: a restart %s", (_, pods, members, expected) => {
  expect(risksOf(pods, members === undefined ? undefined : membersOf(members))).toBe(expected);
});

test.each([
  ["q-1-0 and q-1-2 have no connection", { cutFrom: [toMemberId(0n)] }],
  ["q-1-2 is unreachable", { state: "unreachable" }],
])("chart: a restart of ready pods is refused if %s", (expected, fault) => {
  expect(
    risksOf(
      "rr",
      membersOf("vvx").map((one, at) => (at === 2 ? { ...one, ...fault } : one)),
    ),
  ).toBe(expected);
});
