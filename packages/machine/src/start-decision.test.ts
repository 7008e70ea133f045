import { expect, test } from "vitest";
import { obstacleText } from "./start-text.ts";
import { awaitedBootstrap, decideStart, needsAnswers } from "./start-decision.ts";

/** This member is m3. Its command line would bootstrap cluster 100 of the members 1, 2 and 3. */
const initial = { clusterId: 100n, self: 3n, ids: [1n, 2n, 3n] };
const ran = (id, url) => ({ id, name: url, peerUrls: [url], clientUrls: ["published"] });
const listed = (id, url, name = url) => ({ id, name, peerUrls: [url], clientUrls: [] });
const says = (clusterId, ...members) => ({ cluster: { clusterId, members } });
const finds = (answer, state, more = {}) => ({ ...answer, finding: { state, id: 3n, ...more } });

const silent = {};
const waits = { isWaiting: true };
const majority = { awaited: new Map() };
const joining = says(100n);
const empty = says(100n, listed(1n, "m1"), listed(3n, "m3"));
const awaits = says(100n, ran(1n, "m1"), listed(3n, "m3"));
const knows = says(100n, ran(1n, "m1"), ran(3n, "m3"));
const alone = says(200n, ran(1n, "m1"));
const oldToken = says(200n, ran(7n, "m1"), ran(9n, "m3"));
const grows = says(100n, ran(1n, "m1"), { ...ran(2n, "m2"), isLearner: true }, listed(9n, "m3", ""));
const led = { hasLeader: true };
const leads = { hasLeader: true, isLeader: true };
const rejoin = { rejoin: "on" };
const warned = { witnessFile: { witnesses: [["m1"]], hasLostData: false } };
const lost = { witnessFile: { witnesses: [["m1"]], hasLostData: true } };

test.each([
  ["nobody answers", [silent, silent], {}, "wait silent-members m1,m2", ""],
  ["one member waits too, and the other is silent", [waits, silent], {}, "wait silent-members m2", ""],
  ["one member has bootstrapped, and the other is silent", [empty, silent], {}, "wait silent-members m2", ""],
  ["a majority is enough, and nobody answers", [silent, silent], majority, "bootstrap", ""],
  ["the others wait too, or have bootstrapped", [waits, empty], {}, "bootstrap", ""],
  ["the others are empty", [empty, empty], {}, "bootstrap", ""],
  ["another empty member has a typo in its list", [says(200n, listed(1n, "m1")), waits], {}, "bootstrap", ""],
  ["its cluster has started without it", [awaits, silent], {}, "bootstrap", ""],
  ["its cluster has started, and one member has another timeline", [alone, awaits], {}, "bootstrap", ""],
  ["a listed member runs alone", [alone, empty], {}, "refuse other-cluster", "m1"],
  [
    "that member has declined --rejoin",
    [finds(alone, "absent", leads), empty],
    { rejoin: "declined" },
    "refuse other-cluster",
    "m1",
  ],
  ["that member is down at the next start", [silent, empty], warned, "refuse silent-witness", "m1"],
  ["that member has been emptied", [empty, waits], warned, "bootstrap", ""],
  ["that member has been emptied, and waits", [waits, waits], warned, "bootstrap", ""],
  ["the cluster knows it", [joining, knows], {}, "refuse lost", "m2 lost"],
  ["a grown cluster knows its URL", [says(200n, ran(1n, "m1"), ran(9n, "m3")), silent], {}, "refuse lost", "m1 lost"],
  ["member add has given it an ID", [says(100n, listed(9n, "m3", "")), silent], {}, "refuse added", "m1"],
  ["the cluster of the old token runs", [oldToken, empty], {}, "wait other-token", ""],
  [
    "its cluster has replaced all first members",
    [{ ...oldToken, hasSameToken: true }, empty],
    {},
    "refuse lost",
    "m1 lost",
  ],
  ["its witness is down", [silent, empty], lost, "refuse silent-witness", "m1 lost"],
  ["its witness has no list yet", [joining, empty], lost, "refuse silent-witness", "m1 lost"],
  ["its witness is empty too", [empty, waits], lost, "bootstrap", "lost"],
  ["--rejoin finds nobody", [silent, silent], rejoin, "wait silent-members m1,m2", ""],
  ["--rejoin finds no quorum", [finds(knows, "lost"), silent], rejoin, "wait lost", "m1 lost"],
  ["--rejoin misses its witness", [silent, empty], { ...rejoin, ...lost }, "wait silent-witness", "m1 lost"],
  ["--rejoin finds only etcd", [knows, silent], rejoin, "refuse lost", "m1 lost"],
  [
    "--rejoin finds a leader",
    [finds(knows, "lost", led), finds(knows, "lost", leads)],
    rejoin,
    "ask-leader m2",
    "m1 m2 lost",
  ],
  [
    "the quorum needs this added member, and a learner still names a leader",
    [finds(grows, "awaited"), finds(grows, "awaited", led)],
    { ...rejoin, startKind: "existing" },
    "join-prepared",
    "m1 m2",
  ],
  [
    "that learner has not heard of the addition",
    [finds(grows, "awaited"), finds(says(100n, ...grows.cluster.members.slice(0, 2)), "absent", led)],
    { ...rejoin, startKind: "existing" },
    "join-prepared",
    "m1",
  ],
  [
    "a voter names a leader for this added member",
    [finds(grows, "awaited", led), finds(grows, "awaited", led)],
    { ...rejoin, startKind: "existing" },
    "ask-leader m1",
    "m1 m2",
  ],
  [
    "--rejoin finds the leader of another timeline too",
    [finds(alone, "absent", leads), finds(knows, "lost", led)],
    rejoin,
    "ask-leader m2",
    "m1 m2 lost",
  ],
  [
    "only a member of another timeline has declined --rejoin",
    [finds(alone, "absent", leads), finds(knows, "lost")],
    { rejoin: "declined" },
    "wait lost",
    "m1 m2 lost",
  ],
  [
    "it was removed after its loss",
    [finds(says(100n, ran(1n, "m1")), "absent", leads), silent],
    { ...lost, rejoin: "declined" },
    "refuse not-admitted",
    "lost",
  ],
  ["its state is existing", [silent, silent], { ...lost, startKind: "existing" }, "join-prepared", "m1 lost"],
  ["it runs quorate join", [silent, silent], { ...warned, ...rejoin, startKind: "join" }, "ask-by-client-api", "m1"],
])("what an empty directory does and remembers if %s", (...[, answers, more, does, remembers]) => {
  const seedPeers = answers.map((answer, at) => ({ urls: [`m${at + 1}`], ...answer }));
  const usual = {
    startKind: "new",
    rejoin: "off",
    peerUrls: ["m3"],
    witnessFile: { witnesses: [], hasLostData: false },
  };
  const { action, witnessFile } = decideStart({
    ...usual,
    awaited: new Map(seedPeers.map(({ urls }) => [urls[0], urls])),
    initial,
    seedPeers,
    ...more,
  });
  expect(
    [action.kind, action.obstacle?.kind ?? action.urls ?? [], action.obstacle?.names?.join() ?? []].flat().join(" "),
  ).toBe(does);
  expect([...witnessFile.witnesses, ...(witnessFile.hasLostData ? ["lost"] : [])].join(" ")).toBe(remembers);
});

test("only a start that may bootstrap a cluster or rejoin one asks its seed peers", () => {
  const asks = (flag) => ["new", "existing", "join"].filter((startKind) => needsAnswers({ startKind, rejoin: flag }));
  expect([asks("off"), asks("on")]).toEqual([["new"], ["new", "existing"]]);
});

test("a member that waits for its bootstrap names the errors of its connections", () => {
  const seedPeers = [{ urls: ["m1"], error: "getaddrinfo ENOTFOUND m1" }, { urls: ["m2"] }];
  const awaited = new Map(seedPeers.map(({ urls }) => [urls[0], urls]));
  const witnessFile = { witnesses: [], hasLostData: false };
  const { action } = decideStart({
    startKind: "new",
    rejoin: "off",
    peerUrls: ["m3"],
    witnessFile,
    awaited,
    initial,
    seedPeers,
  });
  expect(obstacleText({ initialCluster: awaited }, action.obstacle)).toMatch(
    /^no answer yet from m1 at m1 and m2 at m2\..* Connections fail to m1: getaddrinfo ENOTFOUND m1$/,
  );
});

function factsOf(answers, startKind = "new") {
  const seedPeers = answers.map((answer, at) => ({ urls: [`m${at + 1}`], ...answer }));
  const awaited = new Map(seedPeers.map(({ urls }) => [urls[0], urls]));
  const ids = [...answers.keys(), answers.length].map(BigInt);
  const witnessFile = { witnesses: [], hasLostData: false };
  return { startKind, rejoin: "off", peerUrls: ["m3"], witnessFile, awaited, initial: { ...initial, ids }, seedPeers };
}

test.each([
  ["one of two", [silent], false],
  ["one of three", [silent, silent], false],
  ["two of three", [waits, silent], true],
  ["two of three, one of which runs", [empty, silent], true],
  ["two of four", [waits, silent, silent], false],
  ["three of five", [waits, waits, silent, silent], true],
])("a waiting bootstrap knows whether %s are a majority", (_who, answers, hasMajority) => {
  expect(decideStart(factsOf(answers)).action.obstacle).toMatchObject({ kind: "silent-members", hasMajority });
});

test.each([
  ["nobody answers", [silent, silent], undefined],
  ["the others run without a leader", [empty, empty], undefined],
  ["one member has data, and the other was wiped", [awaits, waits], undefined],
  ["the others wait for it", [waits, waits], "no-cluster-yet"],
  ["one member waits for it, and the other runs etcd", [waits, empty], "no-cluster-yet"],
  ["one member waits, and the other is silent", [waits, silent], "silent-members"],
])("what a member with the state existing waits for if %s", (_when, answers, kind) => {
  expect(awaitedBootstrap(factsOf(answers, "existing"))?.kind).toBe(kind);
});
