import { expect, test } from "vitest";
import { clusterOf } from "@quorate/member";
import {
  aheadHandshake,
  bareBranch,
  decideOnSeedPeer,
  oldHandshake,
  recoveredHandshake,
  reportOf,
  restoredHandshake,
} from "@quorate/member/testing";
import { decideInit as decideWithout, mayPass } from "./init-decision.ts";
import { decideWithPeers } from "./peers-decision.ts";
import { decideRecovery } from "./recover-decision.ts";

const urlOf = (n) => `http://m${n}:2380`;
const named = (n) => ({ name: `m${n}`, zone: "", peerUrls: [urlOf(n)] });
const listed = (...numbers) => numbers.map((n) => ({ ...named(n), id: BigInt(n), isLearner: false }));
const voters = [1n, 2n, 3n];

function handshake(n, more = {}) {
  const { lastIndex = 20, lastTerm = 2 } = more;
  return {
    ...named(n),
    ...{ runId: `b${n}`, clusterId: 7n, id: BigInt(n), disk: { id: BigInt(n), starts: 1 }, lead: 0n, term: lastTerm },
    ...{ commit: 10, commitTerm: 2, applied: 10, lastIndex, lastTerm, reach: { index: lastIndex, term: lastTerm } },
    ...{ isPublished: true, isConfirmed: true, revision: 5, hasWrites: true, bootstrapIndex: 0, spans: [] },
    ...{ voters, laterVoters: voters, isJoint: false, branch: bareBranch(lastIndex) },
    ...more,
  };
}

const member = (n, ofHandshake = {}, more = {}) => ({
  ...{ kind: "member", url: urlOf(n), handshake: handshake(n, ofHandshake), members: listed(1, 2, 3) },
  ...{ callers: [], connected: [], isConfirmed: false, recoversFrom: 0n },
  ...more,
});
const leader = (n, more = {}) => member(n, { lead: BigInt(n) }, more);
const waiting = (n, more = {}) => ({
  kind: "waiting",
  url: urlOf(n),
  ...named(n),
  condition: "empty",
  peers: [],
  ...more,
});
const silent = (n) => ({ kind: "silent", url: urlOf(n), why: "timeout" });
const etcd = (n, members = listed(1, 2, 3)) => ({ kind: "etcd", url: urlOf(n), clusterId: 7n, members });
const reservation = { id: 9n, initialMembers: [1, 2, 3].map(named), spares: [named(4)], isDecided: false };
const decideInit = (seedPeers, reports) => decideWithout(seedPeers, reports, (url) => url === urlOf(9));
const initOfAll = (reports) =>
  decideInit(
    reports.map(({ url }) => url),
    reports,
  );
const calling = (...numbers) => ({ branch: { ...bareBranch(20), seedPeers: numbers.map(urlOf) } });
const neighbour = (members) => member(5, { clusterId: 8n, lead: 5n }, { members });
const decided = { ...reservation, isDecided: true };

test.each([
  ["nobody", [], {}, "init"],
  ["only empty machines", [waiting(1), waiting(2)], {}, "init"],
  ["an init that has not decided", [waiting(1, { reservation })], { reservation }, "init"],
  ["an init that has decided", [waiting(1, { reservation: decided })], { reservation }, "keep-reservation"],
  ["another init that has decided", [waiting(1, { reservation: { ...decided, id: 8n } })], { reservation }, "init"],
  [
    "the reserved cluster",
    [member(1, { clusterId: clusterOf(reservation).clusterId })],
    { reservation },
    "keep-reservation",
  ],
  ["an init that has decided, as a spare", [waiting(1, { reservation: decided })], { reservation, name: "m4" }, "init"],
  [
    "the reserved cluster, as a spare",
    [member(1, { lead: 1n, clusterId: clusterOf(reservation).clusterId })],
    { reservation, name: "m4", isInitActive: true },
    "ask-leader",
  ],
  ["a caller with etcd's default peer URL", [silent(1)], { callers: ["http://localhost:2380"] }, "peer-url"],
  ["such a caller in --peers", [], { callers: ["http://localhost:2380"], peers: ["http://localhost:2380"] }, "init"],
  ["a leader with that URL", [member(1, { lead: 1n, peerUrls: ["http://localhost:2380"] })], {}, "peer-url"],
  ["members without a leader", [member(1), silent(2)], {}, "quorum"],
  ["a member that only remembers a leader", [member(1, { lead: 2n })], {}, "quorum"],
  ["members without a leader, in its first rounds", [member(1), silent(2)], { rounds: 4 }, "election"],
  ["members without a leader, in a later round", [member(1), silent(2)], { rounds: 5 }, "quorum"],
  ["a majority that still elects its leader", [member(1), member(2)], { rounds: 20 }, "election"],
  ["a majority with a fenced member", [member(1), member(2, { fence: "a copy" })], { rounds: 20 }, "quorum"],
  ["silent peers in its first round, after damage", [silent(1)], { condition: "damaged", rounds: 1 }, "election"],
  ["a leader", [leader(1)], {}, "ask-leader"],
  ["a leader, after damage", [leader(1)], { condition: "damaged" }, "ask-leader"],
  ["only retired machines, after its removal", [silent(1)], { condition: "ended" }, "current-peers"],
  ["nobody, after damage", [], { condition: "damaged" }, "quorum"],
  ["a leader, with two quarantined folders", [leader(1)], { condition: "ended", quarantineObstacle: "two" }, "stop"],
  ["a leader that has removed it", [leader(1, { finding: { state: "removed" } })], {}, "operator"],
  ["two clusters", [leader(1), member(2, { clusterId: 8n })], {}, "one-cluster"],
  ["both branches of a recovery", [leader(1), leader(2)], {}, "one-cluster"],
  ["etcd that knows its name", [etcd(1)], {}, "own-member"],
  ["etcd after member add", [etcd(1, [{ ...listed(3)[0], name: "" }])], {}, "join-etcd"],
  ["a neighbour that has called", [neighbour(listed(5))], {}, "init"],
  ["a neighbour that has had this address", [neighbour([{ ...listed(3)[0], name: "x" }])], {}, "init"],
  [
    "a neighbour that has had the address of a seed peer",
    [waiting(2), neighbour([{ ...listed(2)[0], name: "x" }])],
    {},
    "init",
  ],
  ["a neighbour and its own cluster", [leader(1), neighbour(listed(5))], {}, "ask-leader"],
  ["a caller that expects it", [neighbour(listed(3, 5))], {}, "ask-leader"],
  ["a caller that has a silent seed peer", [silent(2), neighbour(listed(2, 5))], {}, "ask-leader"],
  ["a seed peer under another name", [{ ...neighbour(listed(5)), aliases: [urlOf(1)] }], {}, "ask-leader"],
  [
    "an old member next to a restored cluster",
    [oldHandshake(1), restoredHandshake(2)].map((one) => reportOf(one)),
    {},
    "ask-leader",
  ],
  [
    "a branch that has all its writes",
    [leader(1), reportOf(recoveredHandshake(4))],
    { leaving: oldHandshake(3) },
    "ask-leader",
  ],
  [
    "such a branch without a leader",
    [reportOf(recoveredHandshake(4, { lead: 0n }))],
    { leaving: oldHandshake(3) },
    "reopen",
  ],
  [
    "such a branch that is slow",
    [{ ...silent(4), isUnknown: true }],
    { leaving: oldHandshake(3), rounds: 4 },
    "answer",
  ],
  [
    "such a branch that stays silent",
    [{ ...silent(4), isUnknown: true }],
    { leaving: oldHandshake(3), rounds: 5 },
    "reopen",
  ],
  ["such a branch that is off", [silent(4)], { leaving: oldHandshake(3), rounds: 1 }, "reopen"],
  [
    "a recovered cluster, after its removal",
    [reportOf(recoveredHandshake(2))],
    { removed: oldHandshake(3) },
    "ask-leader",
  ],
  [
    "one that lacks its writes, after its removal",
    [reportOf(recoveredHandshake(2))],
    { removed: aheadHandshake(3) },
    "salvage",
  ],
  ["a leader, with damaged files of a stopped branch", [leader(1)], { hadStopped: true }, "salvage-damaged"],
  ["a branch that lacks its writes", [reportOf(recoveredHandshake(4))], { leaving: aheadHandshake(3) }, "reopen"],
])("start with %s", (_, reports, more, expected) => {
  const action = decideWithPeers({
    condition: "empty",
    ...named(3),
    peers: [1, 2, 3].map(urlOf),
    isInitActive: false,
    reports,
    ...more,
  });
  expect(action.need?.kind ?? action.kind).toBe(expected);
});

test.each([
  ["empty machines", [waiting(2), waiting(3)], "bootstrap"],
  ["a silent machine that is no seed peer", [waiting(2), waiting(3), silent(4)], "bootstrap"],
  ["a silent seed peer", [waiting(2), silent(3)], "silent"],
  ["a silent seed peer of a machine", [waiting(2, { peers: [urlOf(1)] }), waiting(3), silent(1)], "silent"],
  [
    "a silent seed peer of a further machine",
    [waiting(2, { peers: [urlOf(4)] }), waiting(4, { peers: [urlOf(1)] }), silent(1)],
    "silent",
  ],
  ["a silent seed peer that is evicted", [waiting(2, { peers: [urlOf(9)] }), waiting(3), silent(9)], "bootstrap"],
  [
    "a machine that answers under another name",
    [waiting(2, { peers: [urlOf(1)], peerUrls: [urlOf(1)] }), silent(1)],
    "bootstrap",
  ],
  [
    "a neighbour with a damaged machine",
    [waiting(2), neighbour(listed(5, 6)), waiting(6, { condition: "damaged" })],
    "bootstrap",
  ],
  [
    "renamed machines that are all seed peers of a cluster",
    [waiting(2, { name: "x" }), waiting(3, { name: "y" }), member(1, calling(2, 3))],
    "exists",
  ],
  [
    "machines at addresses that a neighbour still calls",
    [waiting(2, { name: "x" }), waiting(3, { name: "y" }), member(1, calling(1, 2, 3))],
    "bootstrap",
  ],
  [
    "machines that a recovered standby calls",
    [waiting(2), waiting(3), member(5, { branch: { ...calling(2, 5).branch, recovery: {} } }, { members: listed(5) })],
    "former-cluster",
  ],
  [
    "the removed only seed peer of a cluster",
    [waiting(2), waiting(3), member(5, calling(2), { members: listed(5) })],
    "former-cluster",
  ],
  ["a damaged machine", [waiting(2), waiting(3, { condition: "damaged" })], "not-empty"],
  ["a machine with the files of a former member", [waiting(2), waiting(3, { condition: "ended" })], "not-empty"],
  ["a member that only a seed peer knows", [waiting(2), waiting(3), member(1)], "exists"],
  ["etcd", [etcd(2), silent(3)], "exists"],
  ["two clusters", [member(2), member(3, { clusterId: 8n })], "two-clusters"],
  ["only standbys", [2, 3].map((n) => waiting(n, { isStandby: true })), "only-standbys"],
  ["one name twice", [waiting(2), waiting(3, { name: "m2" })], "same-name"],
  ["one URL twice", [waiting(2), waiting(3, { peerUrls: [urlOf(2)] })], "same-url"],
  ["an earlier init that has decided", [waiting(2, { reservation: decided }), waiting(3)], "starting"],
  ["an earlier init whose first machine is silent", [silent(1), waiting(2, { reservation }), waiting(3)], "undecided"],
  ["an earlier init that has not decided", [1, 2, 3].map((n) => waiting(n, { reservation })), "bootstrap"],
])("init with %s", (_, reports, expected) => {
  expect(decideInit([2, 3].map(urlOf), reports).kind).toBe(expected);
});

test("init waits for the silent machine that decides another init, but not for a mistake", () => {
  expect(mayPass(decideInit([urlOf(2)], [silent(1), waiting(2, { reservation })]))).toBe(true);
  expect(mayPass(initOfAll([waiting(1, { name: "twin" }), waiting(2, { name: "twin" })]))).toBe(false);
});

test.each([
  ["aa", "1"],
  ["aaaa", "123"],
  ["aaaaaaa", "12345"],
  ["aabc", "134"],
  ["aabbcc", "12345"],
  ["aaabc", "145"],
  ["ssaaa", "345"],
])("init with machines in the zones %s, where s is a standby, gives votes to %s", (zones, expected) => {
  const reports = zones.split("").map((zone, at) => waiting(at + 1, { zone, isStandby: zone === "s" }));
  expect(
    initOfAll(reports)
      .voters.map(({ name }) => name.slice(1))
      .join(""),
  ).toBe(expected);
});

test("init replaces an earlier reservation first at the machine that could decide it", () => {
  const earlier = { ...reservation, initialMembers: [named(2)], spares: [named(1)] };
  const { machines } = initOfAll([1, 2].map((n) => waiting(n, { reservation: earlier })));
  expect(machines.map(({ name }) => name)).toEqual(["m2", "m1"]);
});

const withLearner = { members: listed(1, 2, 3, 4).map((one) => ({ ...one, isLearner: one.id === 4n })) };
const ofFive = (n, more) => {
  const five = [...voters, 4n, 5n];
  return member(n, { voters: five, laterVoters: five, ...more }, { members: listed(1, 2, 3, 4, 5) });
};

test.each([
  ["a quorum", [leader(1, { isConfirmed: true })], "has-quorum"],
  ["enough voters", [member(1), member(2)], "electing"],
  ["only empty machines", [waiting(1), silent(2)], "no-data"],
  ["etcd", [member(1), etcd(2)], "etcd"],
  [
    "a quorum with another key",
    [member(1), ...[2, 3].map((n) => ({ ...silent(n), why: "x509: certificate signed by unknown authority" }))],
    "other-key",
  ],
  ["a member that only a survivor reaches", [member(1, {}, { connected: [2n] })], "hidden"],
  ["another recovery", [member(1, {}, { recoversFrom: 2n })], "running"],
  ["two clusters", [member(1), member(2, { clusterId: 8n })], "choose"],
  ["two branches", [aheadHandshake(1), recoveredHandshake(4)].map((one) => reportOf(one)), "choose"],
  [
    "a member that has stopped for another branch",
    [reportOf(aheadHandshake(1, { branch: { isStopped: true } }))],
    "choose",
  ],
  ["one survivor", [member(1), waiting(2), silent(3)], "force from m1 without m2,m3"],
  ["a longer log", [ofFive(1), ofFive(2, { lastIndex: 21 })], "force from m2 without m3,m4,m5"],
  [
    "a shorter log of a higher term",
    [ofFive(1), ofFive(2, { lastTerm: 3, lastIndex: 15 })],
    "force from m2 without m3,m4,m5",
  ],
  [
    "a learner that is ahead",
    [member(1, {}, withLearner), member(4, { lastIndex: 21 }, withLearner)],
    "force from m4 without m2,m3",
  ],
  [
    "a fenced copy",
    [member(1, { lastIndex: 21 }), member(2, { fence: "a copy", fenceKind: "copy" })],
    "trust-copy from m1 without m3",
  ],
])("recover with %s", (_, reports, expected) => {
  const { kind, from, missing } = decideRecovery(reports);
  expect(from ? `${kind} from ${from.handshake.name} without ${missing.map(({ name }) => name)}` : kind).toBe(expected);
});

const serving = { isConfirmed: true, members: listed(1, 2) };

test.each([
  ["a seed peer that lists it", member(1), {}, "greet"],
  ["a quorum without it", leader(1, serving), {}, "ended"],
  ["a quorum without it, while it has a leader", leader(1, serving), { hasLeader: true }, "none"],
  ["a list without it that no quorum confirms", member(1, {}, { members: listed(1, 2) }), {}, "none"],
  ["a quorum of members that it has removed", leader(1, serving), { hasRemovedIt: true }, "warn"],
  ["another cluster", member(1, { clusterId: 8n }, serving), {}, "warn"],
  [
    "a second process of it, while it is fenced",
    member(3, { runId: "other" }),
    { own: handshake(3, { fence: "copy" }) },
    "twin",
  ],
  ...[
    { own: [1, 3], at: 1, theirs: [1, 3], expected: "twin" },
    { own: [3, 4], at: 4, theirs: [3, 4], expected: "none" },
    { own: [3, 4], at: 4, theirs: [4], expected: "twin" },
    { own: [3], at: 1, theirs: [1, 3], expected: "none" },
  ].map(({ own, at, theirs, expected }): [string, object, object, string] => [
    `a copy that leads at m${String(at)} and calls ${String(theirs)}, while it leads and calls ${String(own)}`,
    member(3, { runId: "other", lead: 3n, peerUrls: [urlOf(at)], ...calling(...theirs) }, serving),
    { hasLeader: true, own: handshake(3, { lead: 3n, ...calling(...own) }) },
    expected,
  ]),
  ["itself", member(3, {}, serving), {}, "none"],
  ["a second process of it that serves", member(3, { runId: "other" }, serving), {}, "twin"],
])("a running member meets %s", (_, seedPeer, more, expected) => {
  expect(decideOnSeedPeer({ own: handshake(3), hasLeader: false, hasRemovedIt: false, seedPeer, ...more })).toBe(
    expected,
  );
});
