import { expect, test } from "vitest";
import { revocationFindings } from "./credential-rules.ts";
import { down, examined, quorate } from "./testing/cluster-facts.ts";
import { expectFindings } from "./testing/findings.ts";

const keyed = (more) => ({
  ...quorate,
  clusterKey: { revocations: [], generations: [], uses: [], watchedMs: 1, isAuthEnabled: true, ...more },
});
const revoking = (...revocations) => keyed({ revocations });
const usedBy = (user, isRoot, isAuthEnabled = false) => keyed({ isAuthEnabled, uses: [{ user, isRoot }] });
const lacks = (label, what, ...steps) => ({
  name: `warning revocation-missing ${label}`,
  evidence: [`it lacks the revocation of ${what}`],
  steps,
});
const unable = [lacks("m3", "a", "on m3: It reads no revocations…", "if you cannot upgrade it: Rotate…")];

test.each([
  ["all members have the revocation", { all: revoking("a") }, []],
  ["a member lacks one revocation", { all: revoking("a", "b"), m2: revoking("a") }, [lacks("m2", "b", "on m2: Copy…")]],
  [
    "the members have different revocations",
    { all: revoking("a"), m2: revoking("b") },
    ["m1", "m2", "m3"].map((name) => lacks(name, name === "m2" ? "a" : "b", "$ sed…")),
  ],
  ["etcd lacks all revocations", { all: revoking("a"), m3: { clusterKey: undefined } }, unable],
  ["etcd lacks all revocations", { all: revoking("a"), m3: { isQuorate: false } }, unable],
  ["a user has all rights", { all: usedBy("app", false) }, [{ name: "warning users-unlimited" }]],
  ["authentication limits a user", { all: usedBy("app", false, true) }, []],
  ["only an administrator has connected", { all: usedBy("alice", true) }, []],
  ["only a client without a user has connected", { all: usedBy("", false) }, []],
])("doctor's findings if %s", async (_, facts, findings) => {
  expectFindings((await examined(facts)).report.findings, findings);
});

test("doctor leaves the revocations of a silent member open", async () => {
  const { report } = await examined({ all: revoking("a"), m3: down });
  expect(report.unchecked).toEqual(["the revocations of m3: no status arrived"]);
  expect(report.findings.map(({ code }) => code)).not.toContain("revocation-missing");
});

test("doctor expects no revocations of a generation at members that have dropped it", async () => {
  const having = (numbers, revocations) => keyed({ revocations, generations: numbers.map((number) => ({ number })) });
  const { report } = await examined({ all: having([2], ["new"]), m3: having([1, 2], ["old"]) });
  const missing = report.findings.filter(({ code }) => code === "revocation-missing");
  expect(missing.map(({ subject, evidence }) => [subject, ...evidence])).toEqual([
    ["m3", "it lacks the revocation of new"],
  ]);
});

test.each([true, false])("doctor notes unlimited credentials only without authentication (on: %s)", async (isOn) => {
  const { report } = await examined({ all: usedBy("root", true, isOn) });
  expect(/all rights.*auth enable/.test(String(report.policy))).toBe(!isOn);
});

test("doctor says that a member with an outdated key refuses clients, and not that it accepts revoked ones", async () => {
  const { observation } = await examined({ all: revoking("a"), m3: revoking() });
  const members = observation.members.map((one) => ({ ...one, outdatedKey: one.name === "m3" ? "old" : "" }));
  expectFindings(revocationFindings({ observation: { ...observation, members } }, []), [
    { name: "warning cluster-key-outdated m3", evidence: ["old"], steps: ["on m3: Copy…"] },
  ]);
});
