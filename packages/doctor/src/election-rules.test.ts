import { test } from "vitest";
import { down, examined, type Facts, type MemberFacts, quorate } from "./testing/cluster-facts.ts";
import { type Expected, expectFindings } from "./testing/findings.ts";

async function check(_: string, facts: Facts | Facts[], findings: Expected[]): Promise<void> {
  expectFindings((await examined(facts)).report.findings, findings);
}

/** Losses of the leader m1, so many seconds ago. */
const lost = (seconds: number[], more: object = {}): MemberFacts => ({
  ...quorate,
  leaderLosses: seconds.map((ago) => ({
    leader: 0xa1n,
    isElection: true,
    leaderlessMs: 10,
    agoMs: 1000 * ago,
    ...more,
  })),
});
const thrice = [15, 10, 5];
const ofM1 = "warning frequent-elections m1";
const inTurn = thrice.flatMap((ago, at) => lost([ago], { leader: BigInt(0xa1 + at) }).leaderLosses);
const cutOff = lost(thrice, { isElection: false, leaderlessMs: 2000 });
const changes = (count: number, ageSeconds = 3600): Facts => ({
  all: { ageSeconds, metrics: { etcd_server_leader_changes_seen_total: count } },
});

test.each([
  [
    "one leader is lost three times",
    { all: lost(thrice) },
    [{ name: ofM1, evidence: ["3 elections in the last 15 s", "m1 has lost the leadership 3 times"] }],
  ],
  ["two elections are no series", { all: lost([10, 5]) }, []],
  ["a quick series ends after 30 s", { all: lost([41, 36, 31]) }, []],
  ["a slow series lasts longer", { all: lost([200, 140, 80]) }, [ofM1]],
  ["an election counts for five minutes", { all: lost([301, 140, 5]) }, []],
  ["different leaders name no machine", { all: { ...quorate, leaderLosses: inTurn } }, ["warning frequent-elections"]],
  ["a leader that has restarted does not count", { all: lost(thrice), m1: { ageSeconds: 12 } }, []],
  [
    "a leader that is down does not count",
    { size: 5, all: lost(thrice, { leader: 0xa5n }), m5: down },
    ["warning member-dead m5"],
  ],
  [
    "a learner may have seen leadership transfers",
    { size: 4, all: quorate, m4: { ...lost(thrice), isLearner: true } },
    [],
  ],
  [
    "a follower deposes the leader when it returns",
    { all: lost(thrice), m3: lost(thrice, { leaderlessMs: 2000 }) },
    ["warning frequent-elections m3"],
  ],
  ["only one follower loses the leader", { all: quorate, m3: cutOff }, ["warning link-flapping m3"]],
  [
    "that follower lacks CPU",
    { all: quorate, m3: { ...cutOff, health: { slowness: [{ cause: "cpu", evidence: "2 s" }] } } },
    ["warning slow-cpu m3"],
  ],
  ["young members of etcd have had many leaders", changes(6, 60), ["warning frequent-elections"]],
  ["they have had few", changes(5, 60), []],
  ["old members of etcd have had many", changes(50), []],
  ["etcd changes its leader while doctor watches", [changes(50), changes(53)], ["warning frequent-elections"]],
])("elections: %s", check);
