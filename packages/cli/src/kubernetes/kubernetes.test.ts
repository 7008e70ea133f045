import { toMemberId } from "@quorate/base";
import { expect, test } from "vitest";
import type { Io } from "../io.ts";
import type { KubernetesObject } from "./api.ts";
import { recordFounding, type Release } from "./release.ts";
import { ensureCredentials, ensureKey } from "./secrets.ts";
import { decideShrink, mayFound, type Member } from "./verdicts.ts";

test.each([
  ["a new release founds a cluster", undefined, "", true],
  ["a lost cluster is not replaced by itself", "a1", "", false],
  ["a lost cluster is replaced if the user names it", "a1", "a1", true],
  ["the permission for an earlier loss does not count", "b2", "a1", false],
])("chart: %s", (_, foundedId, replacedId, expected) => {
  expect(mayFound({ foundedId, replacedId })).toBe(expected);
});

/** One letter for each pod: voter, spare, dead spare, standby (b), learner, or a voter in another namespace (x). */
const membersOf = (letters: string): Member[] =>
  Array.from(letters, (letter, at) => ({
    id: toMemberId(BigInt(at)),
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

function newRelease(): Release & { objects: Map<string, KubernetesObject> } {
  const objects = new Map<string, KubernetesObject>();
  const put = async (_: string, object: KubernetesObject) => objects.set(object.metadata.name, object);
  const api = { get: async (_: string, name: string) => objects.get(name), create: put, replace: put };
  return { name: "q", io: { out: (_) => undefined } as Io, api, objects };
}

test("chart: the Secrets are made once, and a lost key is not replaced", async () => {
  const release = newRelease();
  await ensureCredentials(release, await ensureKey(release, ""), "app");
  const first = new Map(release.objects);
  expect([...first.keys()]).toEqual(["q-key", "q-user-app"]);
  for (const supplied of ["", "q-key"]) await ensureCredentials(release, await ensureKey(release, supplied), "app");
  expect(release.objects).toEqual(first);
  await recordFounding(release, "a1");
  release.objects.delete("q-key");
  await expect(ensureKey(release, "")).rejects.toThrow("would lock out");
});

test.each([
  ["does not exist", undefined],
  ["has no entry cluster.pem", { "key.pem": "" }],
  ["has no valid cluster key", { "cluster.pem": btoa("text") }],
])("chart: a supplied Secret that %s is refused", async (problem, data) => {
  const release = newRelease();
  if (data !== undefined) release.objects.set("own", { metadata: { name: "own" }, data });
  await expect(ensureKey(release, "own")).rejects.toThrow(`the Secret own ${problem}`);
});
