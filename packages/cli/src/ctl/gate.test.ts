import {
  type ClusterStatusResponse,
  countVoters,
  encodeClusterStatusResponse,
  type MemberHealth,
  newClusterStatusResponse,
  newMemberHealth,
  Status,
} from "@quorate/api";
import { dialingText } from "@quorate/base";
import { failed, fakeConnect } from "@quorate/client/testing";
import { expect, test } from "vitest";
import { FakeIo } from "../testing/fake-io.ts";
import { judgeGate } from "./gate-decision.ts";
import { runCtl } from "./main.ts";

const traits: Record<string, Partial<MemberHealth>> = {
  ok: {},
  silent: {},
  down: { state: "unreachable", reason: "it does not answer the leader" },
  behind: { state: "catching-up" },
  fenced: { state: "fenced" },
  looping: { state: "crash-looping" },
  unstarted: { state: "unstarted" },
  slow: { slowness: [{ cause: "wal", evidence: "900 ms" }], isDiskSlow: true },
  oldkey: { outdatedKey: "Copy it." },
  etcd: { isForeign: true },
  cut2: { cutFrom: [0xa2n] },
  in: { half: "incoming" },
  out: { half: "outgoing" },
  learner: { role: "learner" },
  spare: { role: "learner", isSpare: true },
  standby: { role: "learner", isSpare: true, isStandby: true },
  pending: { role: "pending-voter" },
  closed: { callError: "refused" },
};

/** Each word describes one member, from m1 on. m1 leads. */
function statusOf(text: string, more: Partial<ClusterStatusResponse> = {}): ClusterStatusResponse {
  const members = text.split(" ").map((word, at) => {
    const own = { id: BigInt(0xa1 + at), name: `m${at + 1}`, role: "voter", state: "healthy" };
    const urls = { clientUrls: [`http://10.0.0.${at + 1}:2379`] };
    return Object.assign(newMemberHealth(), own, urls, ...word.split("+").map((trait) => traits[trait]));
  });
  const header = { clusterId: 0xc1n, memberId: 0xa1n, revision: 0, raftTerm: 2 };
  const counts = countVoters(members, true);
  return { ...newClusterStatusResponse(), header, leader: 0xa1n, members, listsAlarms: true, ...counts, ...more };
}

function obstaclesOf(text: string, named: string, more = {}, steps: string[] | null = []): string {
  const status = statusOf(text, more);
  const presence = new Map(
    status.members.flatMap(({ id }, at) => (text.split(" ")[at] === "silent" ? [] : [[id, { kind: "serves" }]])),
  );
  const plan = steps?.map((step) => {
    const [voters, outgoing = []] = step.split(" ").map((half) => half.split(","));
    return { voters, outgoing };
  });
  const words = named.split(",").filter(Boolean);
  return judgeGate({ status, presence, refusals: new Map(), words, steps: plan }).obstacles.join("\n");
}

const open = /^$/;
const corrupt = { alarms: [{ memberId: 0xa3n, alarm: 2 }] };

test.each([
  ["ok ok ok", "m2", open],
  ["ok ok ok", "m1", open],
  ["ok ok ok", "00a2", open],
  ["ok ok ok", "m2,a2", open],
  ["ok ok ok", "m2,m3", /^Only 1 of 3 voters would work, and the quorum needs 2\.$/],
  ["ok down ok", "m2", open],
  ["ok ok down", "m2", /^Only 1 of 3.*\nm3 is unreachable: it does not answer the leader\.$/],
  ["ok ok silent", "m2", /m3 has not answered during this check/],
  ["ok ok behind", "m2", /m3 is catching-up/],
  ["ok ok fenced", "m2", /m3 is fenced/],
  ["ok ok looping", "m2", /m3 is crash-looping/],
  ["ok ok oldkey", "m2", /m3 refuses clients/],
  ["slow ok slow", "m2", open],
  ["etcd etcd etcd+behind", "m2", open],
  ["etcd etcd etcd+fenced", "m2", /m3 is fenced/],
  ["ok ok ok ok down", "m2", open],
  ["ok ok ok ok down", "m2,m3", /Only 2 of 5/],
  ["ok", "m1", /Only 0 of 1 voter .*\n.*use --wait alone/],
  ["ok ok", "m2", /Only 1 of 2 .*\n.*use --wait alone/],
  ["ok learner spare standby", "m2,m3,m4", open],
  ["ok ok down learner spare standby", "m2", /Only 1 of 3/],
  ["ok ok cut2", "m2", open],
  ["ok ok cut2", "m1", /could not elect a leader, because m2 and m3 have no connection/],
  ["ok ok cut2 ok ok", "m4,m5", open],
  ["ok ok cut2 ok ok", "m1,m5", /could not elect a leader/],
  ["ok ok out in", "m2", open],
  ["ok ok out+down in", "m2", /Only 1 of 3 old voters/],
  ["ok ok out in+down", "m2", /Only 1 of 3 new voters/],
  ["ok ok ok pending", "m2", open],
  ["ok ok ok pending", "m2,m4", /m4 is about to get its vote\. Then only 2 of 4/],
  ["ok pending", "m2", /m2 is about to get its vote/],
  ["ok pending+unstarted", "m2", open],
  ["ok pending+closed", "m2", open],
])("of the members %j, --can-stop %s finds %s", (text, named, expected) => {
  expect(obstaclesOf(text, named)).toMatch(expected);
});

test.each([
  ["ok slow ok", open],
  ["ok", open],
  ["ok ok ok learner+down spare+down standby+behind", open],
  ["ok ok ok ok down", /^m5 is unreachable/],
  ["ok silent ok", /^m2 has not answered/],
  ["ok ok out+behind in", /^m3 is catching-up/],
  ["ok ok ok pending", /^m4 waits for its vote/],
  ["ok ok ok learner+closed", /^m4 waits for its vote: the leader cannot call it/],
  ["ok ok ok pending+unstarted", /^m4 is unstarted/],
])("of the members %j, --wait alone finds %s", (text, expected) => {
  expect(obstaclesOf(text, "")).toMatch(expected);
});

test.each([
  [{ hasQuorum: false }, /no quorum/, /no quorum/],
  [{ hasQuorum: false, quorumDoubt: "m3: late" }, /quorum is unknown/, /quorum is unknown/],
  [{ choice: "Choose." }, /split brain/, /split brain/],
  [{ writeStall: "why" }, /Writes stand still/, /Writes stand still/],
  [{ leader: 0n }, /electing/, /electing/],
  [{ alarms: [{ memberId: 0xa3n, alarm: 1 }] }, open, open],
  [corrupt, /m3 has the alarm CORRUPT/, /m3 has the alarm CORRUPT/],
  [{ operation: "x" }, open, /Operation x is running/],
  [{ policy: { next: "m4 gets a vote", inMs: 0 } }, open, /m4 gets a vote/],
  [{ policy: { next: "m4 gets a vote", inMs: 5000 } }, open, open],
])("with the status %o, --can-stop finds %s, and --wait alone %s", (more, toStop, toWait) => {
  expect(obstaclesOf("ok ok ok", "m2", more)).toMatch(toStop);
  expect(obstaclesOf("ok ok ok", "", more)).toMatch(toWait);
});

test.each([
  ["ok ok ok", ["m1,m2,m3", "m1,m2,m4 m1,m2,m3", "m1,m2,m4"], open],
  ["ok ok ok", ["m1,m2 m1,m2,m3", "m1,m2"], /Operation x is changing.*only 1 of 2 new voters/],
  ["ok ok ok", ["m1,m2", "m1,m2,m3"], open],
  ["ok learner", ["m1", "m1,m2"], /only 1 of 2 voters/],
  ["ok ok ok", null, /its steps are unknown/],
])("of the members %j, --can-stop m2 during the steps %j finds %s", (text, steps, expected) => {
  expect(obstaclesOf(text, "m2", { operation: "x" }, steps)).toMatch(expected);
});

/** Runs the command against one endpoint, which tells the status that is due at each time. */
async function run(line: readonly string[], statusAt: (nowMs: number) => string | undefined = () => "ok ok ok") {
  const io: FakeIo = new FakeIo({
    connect: fakeConnect({
      unary: ({ path }) => {
        const text = statusAt(io.nowMs());
        return text !== undefined && path.endsWith("Membership/Status")
          ? { ok: true, message: encodeClusterStatusResponse(statusOf(text)) }
          : failed(Status.unavailable, "connection refused", true);
      },
    }),
  });
  const code = await runCtl(["member", "status", ...line], io);
  return { code, out: io.output.toString(), err: io.errors, ms: io.nowMs() };
}

test.each([
  [["--can-stop", ""], /empty name/],
  [["--can-stop", "m2,"], /empty name/],
  [["--can-stop", "m2", "--can-stop="], /empty name/],
  [["--can-stop", "--wait", "2m"], /no arguments/],
  [["--can-stop", "--wait=2m"], /no member has the name/],
  [["--can-stop", "m2,m9", "--wait", "2m"], /no member has the name or ID "m9"[^]*"m1"[^]*"m3"/],
  [["--wait", "-1s"], /negative/],
])("member status refuses the flags %j without a wait", async (line, message) => {
  const { code, err, ms } = await run(line);
  expect([code, err]).toEqual([128, expect.stringMatching(message)]);
  expect(ms).toBeLessThan(2000);
});

test("a repeated --can-stop names all of its members, and -w json has the result", async () => {
  const { code, out } = await run(["--can-stop", "m2", "--can-stop", "m3", "-w", "json"]);
  const gate = { ok: false, canStop: ["m2", "m3"], counted: ["m1"], obstacles: [expect.stringContaining("1 of 3")] };
  expect([code, JSON.parse(out).gate]).toEqual([1, gate]);
});

test("--wait outlasts an endpoint that is down and a member that catches up, and says each reason once", async () => {
  const statusAt = (ms: number) => (ms < 20_000 ? undefined : ms < 40_000 ? "ok ok behind" : "ok ok ok");
  const { code, out, err } = await run(["--can-stop", "m2", "--wait", "2m"], statusAt);
  expect([code, out]).toEqual([0, "m2 can stop now. Answered and caught up: m1, m3.\n"]);
  expect(err).toMatch(/^Waiting.*No endpoint.*\nWaiting.*m3 is catching-up\.\n$/);
});

test("--wait fails when its time is up, and a plain status of the same cluster succeeds", async () => {
  const { code, err, ms } = await run(["--wait", "10s"], () => "ok ok down");
  expect([code, err]).toEqual([1, expect.stringMatching(/Error: not all voters are healthy, even after 10s\nm3 is/)]);
  expect(ms).toBeGreaterThan(9000);
  expect((await run([], () => "ok ok down")).code).toBe(0);
});

const closedPort = dialingText("connect ECONNREFUSED 10.0.0.1:2379");

/** Runs the gate with the endpoints of three healthy members. The one of m1 fails each call with this message. */
async function runWithM1Failing(message: string, ...line: string[]) {
  const status = encodeClusterStatusResponse(statusOf("ok ok ok"));
  const connect = fakeConnect({
    unary: ({ endpoint, path }) => {
      if (endpoint.includes("10.0.0.1")) return failed(Status.unavailable, message, true);
      return { ok: true, message: path.endsWith("Membership/Status") ? status : new Uint8Array(0) };
    },
  });
  const io = new FakeIo({ connect, variables: { ETCDCTL_ENDPOINTS: "10.0.0.1:2379,10.0.0.2:2379,10.0.0.3:2379" } });
  return { code: await runCtl(["member", "status", ...line], io), out: io.output.toString(), err: io.errors };
}

test.each([
  [closedPort, "connect ECONNREFUSED 10.0.0.1:2379"],
  [dialingText("tlsv1 alert unknown ca"), "tlsv1 alert unknown ca"],
  [dialingText("the connection was closed"), "the connection was closed"],
  ["etcdserver: user name is empty", "etcdserver: user name is empty"],
])(
  "a healthy voter does not count if its endpoint fails with %j, and the status follows the no",
  async (message, cause) => {
    for (const flags of [["--can-stop", "m2"], ["--wait=1s"]]) {
      const { code, out, err } = await runWithM1Failing(message, ...flags);
      expect([code, err]).toEqual([1, expect.stringContaining(`m1 refuses this client at 10.0.0.1:2379 (${cause}).`)]);
      expect(out).toContain("Healthy voters: 3 of 3");
    }
  },
);

test.each([
  ["it is the named one", closedPort, ["--can-stop", "m1"]],
  ["it is not among the endpoints", closedPort, ["--can-stop", "m2", "--endpoints", "10.0.0.3:2379"]],
  ["no route leads to it", dialingText("connect EHOSTUNREACH 10.0.0.1:2379"), ["--can-stop", "m2"]],
  ["it only denies the key", "etcdserver: permission denied", ["--can-stop", "m2"]],
  ["it has forgotten the token", "etcdserver: invalid auth token", ["--can-stop", "m2"]],
])("a voter that fails the call does not close the gate if %s", async (_, message, line) => {
  const { code, out, err } = await runWithM1Failing(message, ...line);
  expect([code, out, err]).toEqual([0, expect.stringMatching(/^m\d can stop now\. [^\n]*\n$/), ""]);
});
