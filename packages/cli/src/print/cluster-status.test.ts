import { rootCertificates } from "node:tls";
import {
  type ClusterStatusResponse,
  countVoters,
  encodeClusterStatusResponse,
  type MemberHealth,
  newClusterStatusResponse,
  newMemberHealth,
} from "@quorate/api";
import { toClusterId, toMemberId } from "@quorate/base";
import { fakeConnect } from "@quorate/client/testing";
import { expect, test } from "vitest";
import { runCtl } from "../ctl/main.ts";
import { FakeIo } from "../testing/fake-io.ts";
import { clusterStatusJson, statusText } from "./cluster-status.ts";

function statusOf(hasQuorum: boolean, ...changes: Partial<MemberHealth>[]): ClusterStatusResponse {
  const members = changes.map((change, at) => ({
    ...newMemberHealth(),
    id: toMemberId(BigInt(0xa1 + at)),
    name: `m${at + 1}`,
    role: "voter",
    state: "healthy",
    ...change,
  }));
  const header = { clusterId: toClusterId(0xc1n), memberId: toMemberId(0xa1n), revision: 0, raftTerm: 2 };
  const leader = toMemberId(hasQuorum ? 0xa1n : 0n);
  return {
    ...newClusterStatusResponse(),
    header,
    leader,
    members,
    listsAlarms: true,
    ...countVoters(members, hasQuorum),
  };
}

const invocation = { isBoxed: false, endpoints: ["h:1"] };

test("next to members that are too old, the status advises their upgrade, and no replacement or recovery", () => {
  const old = { state: "fenced", fenceKind: "outdated", reason: "it is too old", revision: 9 } as const;
  const text = statusText(statusOf(false, {}, old, old), invocation);
  expect(text).toMatch(/m2 is fenced: it is too old.\s+Take all members to Quorate 0.12.0 first.*Next: upgrade/s);
  expect(text).not.toMatch(/rejoin|recover|force|remove/);
});

test("member status -w json has the documented fields, with IDs in hexadecimal", () => {
  expect(JSON.parse(clusterStatusJson(statusOf(true, { zone: "a" }, {}, {})))).toMatchObject({
    clusterId: "c1",
    leader: "a1",
    hasQuorum: true,
    voters: 3,
    quorum: 2,
    canLose: { members: 1, zones: 1 },
    members: [{ id: "a1", name: "m1", role: "voter", zone: "a", state: "healthy", lagEntries: 0 }, {}, {}],
  });
});

test("member status escapes control characters in names", () => {
  const text = statusText(statusOf(true, {}, {}, { name: "m\u001b3", state: "unreachable" }), invocation);
  expect(text).toContain("Missing: m\\x1b3.");
});

test.each([
  [["--endpoints=h:1"], {}, "quoratectl --endpoints h:1"],
  [[], { ETCDCTL_ENDPOINTS: "h:1" }, "quoratectl --endpoints h:1"],
  [["--endpoints=h:1", "--cacert=my ca.pem"], {}, "quoratectl --endpoints h:1 --cacert 'my ca.pem'"],
  [["--endpoints=h:1"], { ETCDCTL_CACERT: "my ca.pem" }, "quoratectl --endpoints h:1"],
])(
  "member status %j with the variables %j advises a command that works in that shell",
  async (args, variables, start) => {
    const message = encodeClusterStatusResponse(statusOf(true, {}, {}, { state: "unreachable" }));
    const connect = fakeConnect({ unary: () => ({ ok: true, message }) });
    const io = new FakeIo({ connect, variables });
    io.readFile = () => Buffer.from(rootCertificates[0]);
    expect(await runCtl(["member", "status", ...args], io), io.errors).toBe(0);
    expect(String(io.output)).toContain(`\`${start} member remove a3\``);
  },
);

test("without a quorum, member status advises no removal, and no forced cluster for members that never started", () => {
  const textFor = (state: string): string => statusText(statusOf(false, {}, { state }, { state }), invocation);
  expect(textFor("unreachable")).toMatch(/NO QUORUM.*Missing: m2, m3\..*bring back 1 .*--force-new-cluster/s);
  expect(textFor("unreachable")).not.toContain("member remove");
  expect(textFor("unstarted")).toContain("Next: start 1 of the missing voters.");
  expect(textFor("unstarted")).not.toContain("--force-new-cluster");
});

test("member status names the missing answers, and advises no recovery, while the quorum is unknown", () => {
  const quorumDoubt = "m2: did not answer within 4 s";
  const status = { ...statusOf(false, { role: "learner" }, { state: "unreachable" }), quorumDoubt };
  expect(statusText(status, invocation)).toContain(`The quorum is unknown (${quorumDoubt}).`);
  expect(statusText(status, invocation)).not.toMatch(/NO QUORUM|recover|force-new-cluster/);
  expect(JSON.parse(clusterStatusJson(status))).toMatchObject({ hasQuorum: false, quorumDoubt });
});

test.each([
  ["healthy", false],
  ["unreachable", true],
])("without a leader and with a %s spare, member status says that votes may have moved: %s", (state, isSaid) => {
  const text = statusText(statusOf(false, {}, {}, {}, { role: "learner", isSpare: true, state }), invocation);
  expect(text.includes("First start the missing members, also spares")).toBe(isSaid);
  expect(text).toContain("Check the network");
});

const alarms = [{ memberId: 0xa2n, alarm: 1 }];
const dead = { state: "unreachable" };

test.each([
  [/^SPLIT BRAIN/, false, dead, { choice: "Choose.", alarms, quorumDoubt: "late" }],
  [/^SPLIT BRAIN/, true, {}, { choice: "Choose." }],
  [/^QUORUM UNKNOWN/, false, dead, { quorumDoubt: "late" }],
  [/^NO QUORUM/, false, dead, { alarms }],
  [/^ALARM.*NOSPACE/, true, dead, { alarms }],
  [/^DEGRADED: m3 is unreachable/, true, dead, {}],
  [/^DEGRADED: m3 has an outdated cluster key[^]*Copy it/, true, { outdatedKey: "Copy it." }, {}],
  [/^DEGRADED: m3 has a cut link/, true, { cutFrom: [0xa2n] }, {}],
  [/^WRITES STALLED: why\.(?![^]*(has a quorum|member remove))/, true, dead, { writeStall: "why" }],
  [/^DEGRADED: m3 lacks CPU[^]*CPUWeight/, true, { slowness: [{ cause: "cpu", evidence: "90 ms" }] }, {}],
  [/^DEGRADED: m3 is catching-up/, true, { state: "catching-up", transfer: { obstacle: "" } }, {}],
  [/^DEGRADED: m3 does not catch up/, true, { state: "catching-up", transfer: { obstacle: "failing" } }, {}],
  [/^DEGRADED: m3 waits for its vote[^]*leader's log/, true, { role: "pending-voter" }, {}],
  [
    /^DEGRADED: m3 waits[^]*cannot call it.*refused[^]*open that port/,
    true,
    { role: "learner", callError: "refused" },
    {},
  ],
  [/^DEGRADED.*electing/, true, {}, { leader: 0n }],
  [/^All members are healthy, but/, true, {}, { listsAlarms: false }],
  [/^OK/, true, {}, { alarms: [{ memberId: 0n, alarm: 9 }] }],
])("member status begins with the worst fact: %s", (line, hasQuorum, third, more) => {
  expect(statusText({ ...statusOf(hasQuorum, {}, {}, third), ...more }, invocation)).toMatch(line);
});

test("in a terminal, member status wraps its advice after it has added the credentials, and keeps its table", () => {
  const status = statusOf(true, { contacts: "h1", zone: "z".repeat(50) }, {}, dead);
  const adapt = (text: string): string =>
    text.replaceAll("`quoratectl ", `\`quoratectl --credentials ${"c".repeat(40)} `);
  const lines = statusText(status, { ...invocation, adapt, columns: 80 }).split("\n");
  expect(lines.filter((line) => line.length > 80).map((line) => line.split(" ")[0])).toEqual([
    "NAME",
    "m1",
    "m2",
    "m3",
  ]);
  expect(lines.join("\n")).toMatch(/^ +quoratectl --credentials c+ .*\\\n +.*member remove a3$/m);
});

test("member status shows an alarm in both formats, and does not say that there is nothing to do", () => {
  const status = { ...statusOf(true, {}, {}, {}), alarms, policy: { next: "", notes: [] } };
  expect(statusText(status, invocation)).toMatch(/NOSPACE is active for m2.*h:1 doctor/s);
  expect(statusText(status, invocation)).not.toContain("nothing to do");
  expect(JSON.parse(clusterStatusJson(status)).alarms).toEqual([{ alarm: "NOSPACE", memberId: "a2" }]);
});

test.each([false, true])("the table of member status fits 80 columns (boxed: %s)", (isBoxed) => {
  const wide = { id: 2n ** 63n, zone: "rack-of-m3", state: "crash-looping", isLagUnknown: true };
  const lines = statusText(statusOf(true, {}, {}, wide), { ...invocation, isBoxed }).split("\n");
  expect(lines.find((line) => line.includes("NAME")).length).toBeLessThanOrEqual(80);
});

test("without a quorum, member status points to a member with a newer log", () => {
  const status = statusOf(false, { lastIndex: 5 }, { lastIndex: 9, clientUrls: ["h:2"] }, dead);
  expect(statusText(status, invocation)).toMatch(/m2 has a newer log.*--endpoints h:2 member status/);
});
