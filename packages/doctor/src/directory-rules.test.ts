import { AlarmType } from "@quorate/api";
import { expect, test } from "vitest";
import { directoryReport } from "./directory-rules.ts";
import { expectDetails, expectFindings, keepCopy, moveAway } from "./testing/findings.ts";

const mib = 2 ** 20;
const record = (n, more = {}) => ({
  id: BigInt(`0xa${n}`),
  name: `m${n}`,
  peerUrls: [`http://m${n}:2380`],
  clientUrls: [`http://m${n}:2379`],
  isLearner: false,
  ...more,
});
const records = (count) => Array.from({ length: count }, (_, at) => record(at + 1));

/** The directory /dN of the member mN, in a cluster of three that stopped at entry 100 of term 2. */
function dir(n, { term = 2, index = 100, commit = 90, entries = {}, clusterId = 0xc1n, db = {}, ...more } = {}) {
  const known = new Map(Object.entries(entries).map(([at, entry]) => [Number(at), entry]));
  const stored = {
    index: 80,
    term: 2,
    revision: 50,
    members: records(3),
    removed: [],
    alarms: [],
    bytes: mib,
    usedBytes: mib,
  };
  const { path = `/d${n}`, hasIdentity = true, isFenced = false, copy } = more;
  const { members } = { ...stored, ...db };
  const one = {
    path,
    databasePath: `${path}/member/snap/db`,
    walDir: `${path}/member/wal`,
    log: { memberId: record(n).id, clusterId, last: { term, index }, commit, entries: known },
    database: { ...stored, ...db },
    identity: hasIdentity ? { disk: { name: path, generation: 0 }, peers: {}, copy, loss: { isFenced } } : undefined,
    members,
    voters: [members.filter(({ isLearner }) => !isLearner).map(({ id }) => id)],
    hasWrites: true,
    ...more,
  };
  const [log, database] = [one.log, one.database].map((part) => (part.problem ? undefined : part));
  return log && database && database.index <= index ? one : { ...one, remains: { log, database } };
}

function reportOf(directories) {
  const hashed = directories.filter(({ hash }) => hash !== undefined);
  const hashes = new Map(hashed.map((one) => [one, { hash: one.hash, compactRevision: one.compactRevision ?? 0 }]));
  return directoryReport(directories, hashes);
}

const ofFive = { members: records(5) };
const withLearner = { members: [...records(5).slice(1), record(1, { isLearner: true })] };

test.each([
  ["a higher term beats a longer log", { term: 3, index: 95 }, { term: 2, index: 120, commit: 91 }, ofFive],
  ["in one term, the longer log beats a higher commit index", { index: 101 }, { index: 100, commit: 100 }, ofFive],
  ["of equal logs, the higher commit index wins", { commit: 91 }, { commit: 90 }, ofFive],
  ["of equal directories, a voter beats a learner", {}, {}, withLearner],
])("the ranking of directories: %s", (_, better, worse, db) => {
  const first = dir(2, { ...better, db });
  const second = dir(1, { ...worse, db });
  for (const directories of [
    [first, second],
    [second, first],
  ]) {
    const { recovery } = reportOf(directories);
    expectDetails(recovery, { evidence: ["rank 1: m2 in /d2:…", "rank 2: m1…"] });
    expect(recovery.steps[0].text).toContain("Continue from m2, which holds the most");
  }
});

test("a learner with a longer log ranks above a voter, and the evidence gives the figures", () => {
  const { recovery } = reportOf([dir(2, { db: withLearner }), dir(1, { index: 101, db: withLearner })]);
  expect(recovery.evidence).toEqual([
    "rank 1: m1, a learner in /d1: last entry 101 of term 2, committed 90, revision 50 or later",
    "rank 2: m2 in /d2: last entry 100 of term 2, committed 90, revision 50 or later",
  ]);
});

const recoverAt = (n) => `$ quorate recover --peers http://m${n}:2380 --insecure`;
const forced = ["Keep the other machines off…", "on m1: Start it as usual.", recoverAt(1)];
const forcedByFlag = [
  "Keep the other machines off…",
  `on m1: ${keepCopy("/d1")}`,
  "on m1: Start it once with --force-new-cluster…",
];
const adding = (n, path?, endpoints = "http://m1:2379") => [
  `on m${n}: ${moveAway(path)}`,
  `$ quoratectl --endpoints ${endpoints} member add --peer-urls=http://m${n}:2380 -- m${n}`,
  `on m${n}: Start it with the settings that this has printed…`,
];
const ofOne = [...forced, ...adding(2), ...adding(3)];
const ofEtcd = [...forcedByFlag, ...adding(2), ...adding(3)];
const quorum = (text) => [`These are ${text}, which is a quorum. Start them as usual; nothing is lost.`];
const etcd = { hasIdentity: false };

test.each([
  ["all voters are started as usual", [dir(1), dir(2), dir(3)], quorum("3 of 3 voters")],
  ["a bare quorum is started as usual", [dir(1), dir(3)], quorum("2 of 3 voters")],
  ["the only voter is started as usual", [dir(1, { db: { members: records(1) } })], quorum("1 of 1 voter")],
  [
    "a copy of the only voter that has met a later member needs to be trusted",
    [dir(1, { db: { members: records(1) }, identity: { disk: { name: "d" }, peers: { a2: {} }, copy: "copied" } })],
    forced,
  ],
  ["one of three voters is forced, and the others are added again", [dir(1)], ofOne],
  ["two copies of one member are no quorum", [dir(1), dir(1, { path: "/old", index: 95 })], ofOne],
  [
    "the known directories of other voters are moved away by their path",
    [dir(2, { db: ofFive }), dir(1, { index: 101, db: ofFive })],
    [...forced, ...adding(2, "/d2"), ...adding(3), ...adding(4), ...adding(5)],
  ],
  [
    "a learner does not count for the quorum, and is not added again",
    [1, 4].map((n) => dir(n, { db: { members: [...records(3), record(4, { isLearner: true })] } })),
    ofOne,
  ],
  [
    "a voter that never started is not added again",
    [dir(1, { db: { members: [...records(2), record(3, { name: "" })] } })],
    [...forced, ...adding(2)],
  ],
  [
    "a member without a client URL gets a placeholder",
    [dir(1, { db: { members: [record(1, { clientUrls: [] }), record(2)] } })],
    [...forced, ...adding(2, undefined, "CLIENT_URL")],
  ],
  [
    "a member without a name is named by its ID",
    [dir(1, { db: { members: [record(1, { name: "", clientUrls: [] }), record(2)] } })],
    ["Keep…", "on a1: Start it as usual.", recoverAt(1), ...adding(2, undefined, "CLIENT_URL")],
  ],
  [
    "etcd's log with an uncommitted end is forced with Quorate",
    [dir(1, { ...etcd, commit: 99 })],
    ofEtcd.toSpliced(1, 0, "Use Quorate for the forced start. etcd would drop the last 1 entries…"),
  ],
  ["etcd's log that is committed to its end needs no other program", [dir(1, { ...etcd, commit: 100 })], ofEtcd],
  [
    "a directory that the cluster has replaced completes no quorum",
    [dir(1), dir(2, { isFenced: true })],
    [...forced, ...adding(2, "/d2"), ...adding(3)],
  ],
  [
    "a copy that completes a quorum is trusted, and a replaced directory rejoins",
    [dir(1), dir(2, { copy: "copied", index: 148 }), dir(3, { isFenced: true })],
    [
      "Keep the other machines off…",
      "on m2: Start it as usual.",
      "on m1: Start it as usual.",
      recoverAt(2),
      `on m3: ${moveAway("/d3")}`,
      "on m3: Start it with --rejoin…",
    ],
  ],
  [
    "the members of an empty cluster join the single member that has data",
    [
      dir(1, { db: { members: records(1) } }),
      ...[2, 3].map((n) => dir(n, { clusterId: 0xc2n, index: 200, hasWrites: false })),
    ],
    ["Go on with /d1.…", ...adding(2, "/d2"), ...adding(3, "/d3")],
  ],
  [
    "the directory of a removed member is no survivor",
    [dir(1, { db: { removed: [0xa4n] } }), dir(4, { index: 200 })],
    ofOne,
  ],
])("the recovery from directories: %s", (_, directories, steps) => {
  expectDetails(reportOf(directories).recovery, { steps });
});

test("a step tells how to set DATA_DIR only if it does not know the directory", () => {
  const { steps } = reportOf([dir(1)]).recovery;
  const hinted = steps.filter(({ text }) => text.includes("First set DATA_DIR"));
  expect(hinted.map(({ on }) => on)).toEqual(["m2", "m3"]);
});

test.each([
  ["/it's here//", "'/it'\\''s here'"],
  ["/", "/"],
])("the directory %s is one word of a command, without a slash at its end", (path, word) => {
  expect(`$ ${reportOf([dir(1, { ...etcd, commit: 100, path })]).recovery.steps[1].command}`).toBe(keepCopy(word));
});

const unreadable = (part, problem) => ({ [part]: { problem, text: `${part}: ${problem}` } });
const [log, database] = ["log", "database"].map((part) => (problem) => unreadable(part, problem));
const mount = "Check the path, and that its volumes are mounted…";
const rejoin =
  "if the others have a quorum: Let the member return as a new one: move its data directory away and keep it…";
const keep = [keepCopy("/d1"), rejoin];
const recover = "Take the steps at the end of this report.";

test.each([
  [
    "a locked database",
    { ...database("in-use"), ...log("no-access") },
    { name: "warning directory-in-use /d1", evidence: ["database: in-use"], steps: ["$ quoratectl doctor"] },
  ],
  [
    "a WAL without access",
    { ...database("damaged"), ...log("no-access") },
    { name: "warning no-access /d1", evidence: ["database: damaged", "log: no-access"], steps: ["Run doctor as…"] },
  ],
  [
    "neither a WAL nor a database",
    { ...database("missing"), ...log("missing") },
    { name: "critical directory-empty /d1", steps: [mount, "if the others have a quorum: Do not start a member…"] },
  ],
  [
    "no WAL",
    log("missing"),
    { name: "critical log-missing /d1", title: "the WAL in /d1 is missing", steps: [mount, ...keep] },
  ],
  ["a damaged WAL", log("damaged"), { name: "critical log-damaged /d1", evidence: ["log: damaged"], steps: keep }],
  ["no database", database("missing"), { name: "critical database-missing /d1", steps: [mount, ...keep] }],
  ["a damaged database", database("damaged"), { name: "critical database-damaged /d1", steps: keep }],
  [
    "a restored database next to the old WAL",
    database("foreign"),
    {
      name: "critical database-foreign /d1",
      steps: [
        "if you want the restore: Stop all members…",
        "if you want the data from before the restore: Put the former…",
        ...keep.slice(1),
      ],
    },
  ],
  [
    "a damaged database and no WAL",
    { ...database("damaged"), ...log("missing") },
    { name: "critical database-damaged /d1", steps: [mount, ...keep] },
  ],
  [
    "a database that is one entry ahead of the WAL",
    { db: { index: 101 } },
    {
      name: "critical log-truncated /d1",
      evidence: ["the database has entry 101, but the WAL ends at 100"],
      steps: keep,
    },
  ],
])("a directory with %s is named, and cannot start a member", (_, facts, finding) => {
  const report = reportOf([dir(1, facts), dir(2, { index: 101 }), dir(3)]);
  expectFindings(report.findings, [finding]);
  expect(report.summary).toBe("2 of 3 directories can start a member.");
  expect(report.recovery.steps[0].text).toContain("2 of 3 voters, which is a quorum");
});

test("a WAL in the data directory of a member with --wal-dir is moved, and needs no salvage", () => {
  const report = reportOf([dir(1, { emptyWalDir: "/wal", db: { members: records(1) } })]);
  const steps = ["if the member has run with --wal-dir…", "$ mkdir -p /wal && mv /d1/member/wal/*.wal /wal"];
  expectFindings(report.findings, [{ name: "critical log-misplaced /d1", steps }]);
  expectDetails(report.recovery, { steps: quorum("1 of 1 voter") });
});

const alone = { members: records(1) };
const entriesFrom = (first) => Object.fromEntries(Array.from({ length: 101 - first }, (_, at) => [first + at, [2, 0]]));

test.each([
  ["a damaged WAL", { ...log("damaged"), db: alone }, "--database /d1/member/snap/db"],
  ["a truncated WAL", { db: { ...alone, index: 101 } }, "--database /d1/member/snap/db"],
  [
    "a whole WAL and a damaged database",
    { ...database("damaged"), db: alone, entries: entriesFrom(1) },
    "--wal-dir /d1/member/wal",
  ],
])("the only member with %s is rebuilt, and never told to rejoin", (_, facts, options) => {
  const { findings, recovery, summary } = reportOf([dir(1, facts)]);
  expect(summary).toBe("0 of 1 directory can start a member.");
  expectDetails(findings[0], { steps: [keepCopy("/d1"), recover] });
  const restore = "$ quorateutl snapshot restore salvaged.db --cluster m1=http://m1:2380";
  expectDetails(recovery, {
    steps: [
      `$ quorateutl salvage salvaged.db ${options}`,
      "if the members run `quorate start`: $ quorate init --from salvaged.db",
      restore,
      `on m1: ${moveAway("/d1")}`,
      "on m1: Run its printed…",
      "Start the members as usual.",
    ],
  });
});

const published = (reserve) => {
  const profiles = new Map(records(3).map(({ id }) => [id, { reserve }]));
  return { extension: { clusterId: 0xc1n, spans: [], disks: new Map(), forcedOut: [], profiles } };
};

test.each([
  ["a damaged member", (db) => [dir(1, { db, ...database("damaged") }), dir(2, { db }), dir(3, { db })], "as usual"],
  ["a lost quorum", (db) => [dir(1, { db })], "quorate recover"],
  ["a fenced survivor", (db) => [dir(1, { db, isFenced: true })], "quorate init --from"],
  ["a damaged survivor", (db) => [dir(1, { db: { ...db, index: 101 } })], "quorate init --from"],
])("the steps for %s fit the start mode that the directories tell", (_, directories, way) => {
  const [start, flags] = ["spare", undefined].map((reserve) =>
    JSON.stringify(reportOf(directories(published(reserve)))),
  );
  expect(start).toContain(way);
  expect(start).not.toMatch(/--rejoin|--initial-cluster|--force-new|member add|snapshot restore/);
  expect(flags).not.toMatch(/quorate (start|init)/);
});

test.each([
  ["the database of another member", [dir(2, { index: 90 })], "/d2/member/snap/db"],
  ["a backup", [], "BACKUP"],
])("a WAL without its beginning and its database is applied to %s", (_, others, base) => {
  const { steps } = reportOf([dir(1, { ...database("damaged"), entries: entriesFrom(81) }), ...others]).recovery;
  expect(steps[0].command).toBe(`quorateutl salvage salvaged.db --database ${base} --wal-dir /d1/member/wal`);
});

test("nothing is forced while a directory cannot be examined", () => {
  expect(reportOf([dir(1), dir(2, database("in-use"))]).recovery).toBeUndefined();
});

const alarms = (...types) => ({ db: { alarms: types.map((alarm, at) => ({ memberId: BigInt(at), alarm })) } });
const sized = (bytes, usedBytes) => ({ db: { bytes, usedBytes } });

test.each([
  ["a database at the end of its WAL is fine", [dir(1, { db: { index: 100 } })], []],
  [
    "a member that another directory records as removed must not start",
    [dir(1, { db: { removed: [0xa2n] } }), dir(2), dir(3)],
    [
      {
        name: "warning member-removed /d2",
        evidence: ["its ID a2 is recorded as removed"],
        steps: ["Do not start it…"],
      },
    ],
  ],
  [
    "a fenced member returns as a new one",
    [dir(1, { isFenced: true })],
    [
      {
        name: "warning member-fenced /d1",
        title: "m1 is fenced",
        steps: [rejoin, `if no other members have a quorum: ${recover}`],
      },
    ],
  ],
  [
    "a later version is critical",
    [dir(1), dir(2, { db: { whyTooNew: "is too new" } })],
    ["critical version-too-new /d2"],
  ],
  [
    "each type of alarm is named once, before the warnings",
    [dir(1, { isFenced: true }), dir(2, alarms(AlarmType.NOSPACE, AlarmType.NOSPACE, AlarmType.CORRUPT))],
    [
      "critical alarm-corrupt /d2",
      { name: "critical alarm-nospace /d2", evidence: ["its database takes 1.0 MiB"], steps: ["$ quoratectl doctor"] },
      "warning member-fenced /d1",
    ],
  ],
  [
    "a database that is half free is defragmented",
    [dir(1, { path: "/a b", ...sized(16 * mib, 8 * mib) })],
    [
      {
        name: "warning free-space /a b",
        evidence: ["8.0 MiB of 16.0 MiB in use"],
        steps: ["$ quorateutl defrag --data-dir '/a b'"],
      },
    ],
  ],
  ["a database that is less than half free is fine", [dir(1, sized(16 * mib, 8 * mib + 1))], []],
  [
    "of two copies of a member, only the newer one may start",
    [dir(1, { path: "/old", index: 99 }), dir(1), dir(2)],
    [
      {
        name: "warning member-twice m1",
        title: "2 directories belong to m1",
        evidence: ["/d1 ends at entry 100", "/old ends at entry 99"],
        steps: ["Start only /d1. An older copy…"],
      },
    ],
  ],
  ["equal entries are one timeline", [1, 2].map((n) => dir(n, { entries: { 5: [2, 11] } })), []],
  ["an entry that only one log has is no fork", [dir(1, { entries: { 5: [2, 11] } }), dir(2)], []],
  ["the entries of the first term may differ", [1, 2].map((n) => dir(n, { entries: { 2: [1, n] } })), []],
  [
    "entries of different terms are no fork above the lower commit index",
    [dir(1, { commit: 95, entries: { 91: [3, 11] } }), dir(2, { entries: { 91: [2, 12] } })],
    [],
  ],
  ["equal hashes are fine", [dir(1, { hash: 7 }), dir(2, { hash: 7 }), dir(3)], []],
  [
    "hashes after different compactions are not compared",
    [dir(1, { hash: 7 }), dir(2, { hash: 8, compactRevision: 9 })],
    [],
  ],
])("in whole directories, %s", (_, directories, findings) => {
  expectFindings(reportOf(directories).findings, findings);
});

const choose = "Keep all directories. Decide which data is meant…";
const fork = (...evidence) => ({
  name: "critical split-cluster",
  evidence,
  steps: [choose, "if the data in…", "if the data in…"],
});

test.each([
  [
    "different clusters",
    [dir(1, { path: "/other", clusterId: 0xc2n, db: { revision: 9 } }), dir(1), dir(2)],
    {
      name: "critical different-clusters",
      title: "the directories belong to 2 clusters",
      evidence: ["/d1, /d2: cluster c1, revision 50", "/other: cluster c2, revision 9"],
      steps: [
        choose,
        "if the data in /d1, /d2 is meant: $ quorateutl doctor /d1 /d2",
        "if the data in /other is meant: $ quorateutl doctor /other",
      ],
    },
  ],
  [
    "different uncommitted entries in one term",
    [dir(1, { entries: { 4: [2, 1], 95: [2, 1] } }), dir(1, { path: "/copy", entries: { 4: [2, 1], 95: [2, 2] } })],
    fork("/d1 and /copy have different entries at index 95"),
  ],
  [
    "different terms at a committed index",
    [dir(1), dir(2, { entries: { 90: [3, 1] } }), dir(3, { commit: 95, entries: { 90: [2, 1] } })],
    fork("/d2 and /d3 have different entries at index 90"),
  ],
  [
    "a later term that lacks a committed entry",
    [dir(1, { term: 3, index: 85, commit: 84, entries: { 85: [3, 1] } }), dir(2, { entries: { 85: [2, 1] } })],
    fork("/d1 and /d2 have different entries at index 85"),
  ],
  [
    "different hashes",
    [dir(1, { hash: 8 }), dir(2, { hash: 7 }), dir(3, { hash: 7 })],
    { name: "critical data-differs", evidence: ["/d2, /d3: hash 7", "/d1: hash 8"], steps: [choose, rejoin] },
  ],
  [
    "different hashes, next to more directories without a hash",
    [dir(1), dir(2), dir(3), dir(4, { hash: 7 }), dir(5, { hash: 8 })],
    "critical data-differs",
  ],
])("directories with %s are named, and not ranked", (_, directories, finding) => {
  const { findings, recovery } = reportOf(directories);
  expectFindings(findings, [finding]);
  expect(recovery).toBeUndefined();
});

test("a refused copy gets a finding that names --trust-copy", () => {
  const identity = { disk: { name: "d" }, peers: {}, refusedFor: "http://m1:2380" };
  expect(reportOf([dir(1, { identity })]).recovery.steps[1].text).toContain("--trust-copy");
  expect(reportOf([dir(1, { identity }), dir(2), dir(3)]).findings).toMatchObject([
    { code: "copy-refused", steps: [{ text: expect.stringContaining("--trust-copy") }] },
  ]);
});
