import { newClusterStatusResponse } from "@quorate/api";
import { expect, test, vi } from "vitest";
import { critical, warning } from "./finding.ts";
import { reportText } from "./print.ts";
import {
  denying,
  diagnosisWith,
  down,
  examined,
  FakeProber,
  leaderless,
  neverStarted,
  quorate,
  urlsOf,
} from "./testing/cluster-facts.ts";
import { expectFindings } from "./testing/findings.ts";

const codesOf = (findings) => findings.map(({ code }) => code);
const dead = { size: 5, m5: down };
const wasteful = { dbSize: 2 ** 30 };

test.each([
  ["client-url-unreachable", { m2: { at: [] } }],
  ["data-differs", { m2: { hash: 8 } }],
  ["endpoint-unreachable", { given: urlsOf("m1", "m9") }],
  ["learner-unstarted", { size: 4, m4: { ...neverStarted, isLearner: true } }],
  ["member-dead", dead],
  ["member-fenced", { all: quorate, m3: { health: { state: "fenced" } } }],
  ["member-isolated", { m3: leaderless }],
  ["member-lagging", { m3: { canRead: false, applied: 1 } }],
  ["member-unstarted", { m3: neverStarted }],
  ["members-disagree", { m3: { lists: ["m3"] } }],
  ["no-answer", { all: down }],
  ["no-quorum", { all: leaderless }],
  ["no-tolerance", { m3: down }],
  ["peer-url-unreachable", { m3: { peerPort: "closed" } }],
  ["split-cluster", { m3: { leader: 0xa3n } }],
])("%s is only suspected until two observations in a row have seen it", async (code, facts) => {
  for (const looks of [[facts], [facts, { size: facts.size }, facts]]) {
    const { report, suspected, isSettled } = await examined(looks);
    expect([report.findings, codesOf(suspected), isSettled]).toEqual([[], expect.arrayContaining([code]), false]);
  }
  expect(codesOf((await examined([facts, facts])).report.findings)).toContain(code);
});

test("the death of one member does not confirm that of another one", async () => {
  expect((await examined([dead, { size: 5, m4: down }])).report.findings).toEqual([]);
});

test.each([
  ["a healthy cluster", [{}], [], []],
  ["a fault that cannot pass", [{ m1: wasteful }], [], ["free-space"]],
  [
    "a member without a status, which shows no lag",
    [{ m3: { ...denying, metrics: { etcd_server_has_leader: 1 } } }],
    [],
    ["access-denied"],
  ],
  ["a member that is behind for a moment", [{ m3: { applied: 99 } }, { m1: { committed: 101 } }], [1500], []],
  ["a member that stays behind", [{ m3: { applied: 99 } }], [1500, 2500], ["member-lagging"]],
  ["a restart", [dead, { size: 5 }], [1500], []],
  ["a slow restart", [dead, dead, { size: 5 }], [1500, 2500], []],
  ["a dead member", [{ ...dead, m1: wasteful }], [1500, 2500], ["member-dead", "free-space"]],
  ["a death at the third observation", [dead, dead, { size: 5, m4: down }], [1500, 2500, 1500], ["member-dead"]],
  [
    "a new fault at each observation",
    [dead, { size: 5, m4: down }, dead, { size: 5, m4: down }],
    [1500, 2500, 1500],
    ["member-dead"],
  ],
])("an examination of %s pauses only as long as it must", async (_, looks, pausesMs, codes) => {
  const prober = new FakeProber(looks[0]);
  const slept = [];
  const report = await diagnosisWith(prober).examine(700, async (ms) => {
    prober.facts = looks[slept.push(ms)] ?? prober.facts;
  });
  expect([slept, codesOf(report.findings)]).toEqual([pausesMs, codes]);
  expect(prober.calls).toContain("hash http://m1:2379 at 50 within 700");
});

test.each([
  ["once if all are equal", {}, 1],
  ["again if one differs", { m2: { hash: 8 } }, 3],
])("an examination gives the hashes of large databases more time, and asks %s", async (_, facts, count) => {
  const prober = new FakeProber({ ...dead, ...facts, m1: { dbSize: 1e9, dbSizeInUse: 1e9 } });
  const hash = vi.spyOn(prober, "hash");
  await diagnosisWith(prober).examine(700, async () => undefined);
  const asked = hash.mock.calls.flatMap(([{ endpoint }, , timeoutMs]) =>
    endpoint.text.includes("m1") ? timeoutMs : [],
  );
  expect(asked).toEqual(Array.from({ length: count }, () => 100_700));
});

const cluster = (rest) => `Cluster c1 has ${rest}.`;
const led = (leader, spare = "1 member") => cluster(`3 members; the leader is ${leader}, and it can lose ${spare}`);
const noQuorum = cluster("3 members; it has no quorum");
const deniedRead = { canRead: false, view: { isReadDenied: true } };

test.each([
  ["etcd has a leader", { all: { leader: 0xa2n } }, led("m2")],
  ["one member runs alone", { size: 1 }, cluster("1 member; the leader is m1, and it can lose 0 members")],
  [
    "a member that reads knows the leader best",
    { m1: { canRead: false, leader: 0xa3n, committed: 101 }, m3: { canRead: false } },
    led("m1"),
  ],
  [
    "the member with the most entries knows the leader best",
    { all: deniedRead, m3: { committed: 101, leader: 0xa3n } },
    led("m3"),
  ],
  ["Quorate's status names the leader", { all: { canRead: false }, m3: { ...quorate, leader: 0xa3n } }, led("m3")],
  [
    "the status of a member of Quorate that is cut off is ignored",
    { m1: { ...quorate, ...leaderless }, m2: { leader: 0xa2n }, m3: { leader: 0xa2n } },
    led("m2", "0 members"),
  ],
  [
    "a status of Quorate without members is ignored",
    { m1: { view: { health: { ...newClusterStatusResponse(), hasQuorum: true } } } },
    led("m1"),
  ],
  ["a member that lists no members is passed over", { m1: { view: { members: undefined } } }, led("m1")],
  ["the leader is not in the list", { all: { leader: 0xa9n } }, led("being elected")],
  ["no member has a leader", { all: leaderless }, noQuorum],
  ["etcd names a leader, but no read succeeds", { all: { canRead: false } }, noQuorum],
  ["etcd names a leader, and refuses this user's read", { all: deniedRead }, led("m1")],
  ["etcd has no leader, and refuses this user's read", { all: { ...deniedRead, leader: 0n } }, noQuorum],
  [
    "Quorate names a leader but no quorum, and refuses this user's read",
    { all: { canRead: false, view: { isReadDenied: true, health: newClusterStatusResponse() } } },
    noQuorum,
  ],
  [
    "only the metrics tell of a leader",
    { all: { ...denying, metrics: { etcd_server_has_leader: 1 } } },
    led("being elected"),
  ],
  ["only the metrics tell of no leader", { all: { ...denying, metrics: { etcd_server_has_leader: 0 } } }, noQuorum],
  ["no member answers", { all: down }, "Doctor could not list the members."],
])("the summary, when %s", async (_, facts, summary) => {
  expect((await examined([facts])).report.summary).toBe(summary);
});

const noMetrics = { view: { metrics: undefined } };

test.each([
  ["nothing in a healthy cluster", {}, []],
  ["nothing for a dead member", { m3: down }, []],
  [
    "the members without metrics",
    { m1: noMetrics, m3: noMetrics },
    ["the disks, the certificates and the compaction of m1, m3: the client URL serves no /metrics"],
  ],
  [
    "the members without a hash",
    { size: 2, m2: { hash: undefined } },
    [expect.stringMatching(/^the data of m2: no hash arrived/)],
  ],
  ["no data of the only member", { size: 1 }, []],
  ["no data without a quorum", { all: leaderless }, []],
])("the list of unchecked things names %s", async (_, facts, unchecked) => {
  expect((await examined([facts])).report.unchecked).toEqual(unchecked);
});

test.each([
  ["", []],
  ["wrong password", ["the login has failed: wrong password"]],
])("members that hide their status are named, with the login error %j", async (loginError, evidence) => {
  const { report } = await examined({ loginError, m2: { ...denying, metrics: { etcd_server_has_leader: 1 } } });
  expectFindings(report.findings, [
    {
      name: "warning access-denied",
      evidence: [...evidence, "http://m2:2379: user name is empty"],
      steps: ["Run doctor again with --user root…"],
    },
  ]);
});

async function callsFor(facts, kind, hashTimeoutMs?) {
  const prober = new FakeProber(facts);
  const diagnosis = diagnosisWith(prober);
  await diagnosis.next(hashTimeoutMs);
  await diagnosis.next(hashTimeoutMs);
  return prober.calls.filter((call) => call.startsWith(kind)).map((call) => call.slice(kind.length + 1));
}

const tls = (name) => ({ at: [`https://${name}:2379`], clientUrls: [`https://${name}:2379`] });
const givenM1 = "http://m1:2379 given";
const givenTls = "https://m1:2379 given";

test.each([
  ["each advertised URL once", { given: urlsOf("m1", "m2") }, [givenM1, "http://m2:2379 given", "http://m3:2379 c1"]],
  [
    "the URLs in Quorate's status if there is no list",
    { size: 2, given: urlsOf("m1"), all: { ...quorate, view: { members: undefined } } },
    [givenM1, "http://m2:2379 c1"],
  ],
  [
    "no socket file and no invalid URL",
    { size: 2, given: urlsOf("m1"), m2: { clientUrls: ["unix://m2:2379", "ftp://m2"] } },
    [givenM1],
  ],
  [
    "no member of another cluster",
    { size: 1, given: urlsOf("m7", "m6", "m1", "m9"), m9: { clusterId: 0xc2n, lists: ["m8", "m9"] } },
    ["http://m7:2379 given", "http://m6:2379 given", givenM1, "http://m9:2379 given"],
  ],
  [
    "a URL without TLS as untrusted if the user gave only TLS",
    { given: ["https://m1:2379"], m1: tls("m1"), m2: tls("m2") },
    [givenTls, "https://m2:2379 c1", "http://m3:2379 0"],
  ],
  [
    "a URL without TLS as trusted if the user gave one too",
    { given: ["https://m1:2379", "http://m2:2379"], m1: tls("m1") },
    [givenTls, "http://m2:2379 given", "http://m3:2379 c1"],
  ],
  [
    "all URLs as untrusted while the cluster's ID is unknown",
    { size: 2, given: urlsOf("m1"), m1: { view: { clusterId: undefined } } },
    [givenM1, "http://m2:2379 0"],
  ],
])("an observation asks %s", async (_, facts, calls) => {
  expect(await callsFor(facts, "view")).toEqual(calls);
});

test.each([
  [
    "of the members with a quorum, at their lowest revision",
    { m2: { revision: 49 }, m3: { ...leaderless, revision: 3 } },
    ["http://m1:2379 at 49 within 700", "http://m2:2379 at 49 within 700"],
  ],
  ["of no member if only one has a quorum", { m2: leaderless, m3: down }, []],
])("an observation asks for the hashes %s", async (_, facts, calls) => {
  expect(await callsFor(facts, "hash", 700)).toEqual(calls);
});

test("an observation without a time for hashes asks for none, and misses none", async () => {
  const prober = new FakeProber({ m2: { hash: 8 } });
  const { suspected, report } = await diagnosisWith(prober).next();
  expect([suspected, report.unchecked, prober.calls.length]).toEqual([[], [], 3]);
});

test("an observation at etcd gives a status like that of Quorate, with the members in natural order", async () => {
  const { observation } = await examined([
    { m1: { name: "m10", committed: 120 }, m2: { applied: 90, revision: 9 }, m3: down },
  ]);
  const foreign = { role: "voter", isForeign: true, lastContactMs: -1, reason: "" };
  expect(observation.status).toMatchObject({
    header: { revision: 50 },
    leader: 0xa1n,
    commitIndex: 120,
    members: [
      { ...foreign, name: "m2", state: "healthy", lagEntries: 30, isLagUnknown: false },
      { ...foreign, name: "m3", state: "unreachable", isLagUnknown: true },
      { ...foreign, name: "m10", state: "healthy", lagEntries: 0, isLagUnknown: false },
    ],
  });
});

test("without a quorum, an observation knows no leader, and an open peer port proves nothing", async () => {
  const { observation } = await examined([{ all: { canRead: false }, m2: leaderless, m3: { at: [] } }]);
  expect([observation.status.leader, observation.members.map(({ state }) => state)]).toEqual([
    0n,
    ["healthy", "healthy", "unreachable"],
  ]);
});

test("one open peer port of two shows that a silent member works", async () => {
  const { observation } = await examined([
    { m3: { at: [], peerUrls: ["http://m3:2380", "http://m2:2380"], peerPort: "closed" } },
  ]);
  expect(observation.members[2].state).toBe("healthy");
});

test("a member that hides its cluster's ID belongs to the examined cluster", async () => {
  const { observation } = await examined([{ m3: { view: { clusterId: undefined } } }]);
  expect(observation.own.map(({ id }) => id)).toEqual([0xa1n, 0xa2n, 0xa3n]);
});

test("the text of a healthy cluster has only the summary and the verdict", () => {
  expect(reportText({ summary: "Fine.", findings: [], unchecked: [] })).toBe("Fine.\n\nNothing needs action.\n");
});

test("the text has each finding with its evidence and numbered steps, the recovery, and what was not checked", () => {
  const steps = [
    { text: "Wait." },
    { text: "Stop it.", command: "stop", on: "m1" },
    { text: "Add it.", onlyIf: "it is new" },
    { text: "Move it.", onlyIf: "it is old", on: "m2" },
  ];
  const findings = [
    critical("no-quorum", "m1", { title: "bad", evidence: ["one", "two"], steps }),
    warning("slow-disk", "", { title: "odd", evidence: [], steps: [] }),
  ];
  const recovery = { evidence: ["rank 1"], steps: [{ text: "Start it." }] };
  expect(reportText({ summary: "Ill.", findings, unchecked: ["the data"], recovery })).toBe(`Ill.

CRITICAL: bad (no-quorum)
  - one
  - two
  1. Wait.
  2. [on m1] Stop it.
       stop
  3. [only if it is new] Add it.
  4. [only if it is old, on m2] Move it.

WARNING: odd (slow-disk)

If the members cannot form a quorum again:
  - rank 1
  1. Start it.

Not checked:
  - the data

2 findings need action.
`);
});

test("the text escapes the name of a member, and its commands quote it", async () => {
  const { report } = await examined({ size: 5, m5: { ...down, name: "m5\x1b[2J'`id`" } });
  const text = reportText(report);
  expect(text).not.toContain("\x1b");
  expect(text).toContain("member add --peer-urls=http://m5:2380 -- 'm5\\x1b[2J'\\''`id`'\n");
  expect(text).toMatch(/\n1 finding needs action\.\n$/);
});

test.each([
  ["late", "the quorum is unknown (late)"],
  ["", "the cluster has no quorum, so it cannot write"],
])(
  "if two members doubt the quorum, and the doubt of the third is %j, doctor says that %s",
  async (quorumDoubt, title) => {
    const { report } = await examined({
      all: { canRead: false, view: { quorumDoubt: "late" } },
      m3: { view: { quorumDoubt } },
    });
    expect(report.findings[0]).toMatchObject({ code: "no-quorum", title });
  },
);

test.each([
  ["is no member", "m9", ["machine-blocked"]],
  ["has joined since", "m3", []],
])("a blocked machine that %s, with the name %s, gives the findings %j", async (_, name, codes) => {
  const metrics = { [`quorate_machine_blocked_info{name="${name}",reason="no room"}`]: 1 };
  expect(codesOf((await examined([{ all: { metrics } }])).report.findings)).toEqual(codes);
});

test.each([[["m1"]], [["m1", "m2", "m3"]]])(
  "with the endpoints %j, a machine that is off is reported within 10 s",
  async (names) => {
    vi.useFakeTimers();
    const prober = new FakeProber({ given: urlsOf(...names), m3: { ...down, peerPort: "silent" } });
    const sleep = (ms) => new Promise((resolve) => setTimeout(resolve, ms));
    // The other members answer after their own attempt to connect to it.
    for (const [question, usualMs] of Object.entries({ view: 1500, knock: 1 })) {
      const ask = prober[question].bind(prober);
      const deadlinesMs = [2000];
      prober[question] = (at, ...rest) =>
        sleep(at.host === "m3" ? (deadlinesMs.pop() ?? 2500) : usualMs).then(() => ask(at, ...rest));
    }
    const onReport = vi.fn(({ findings }) => codesOf(findings));
    const examination = diagnosisWith(prober).examine(700, sleep).then(onReport);
    await vi.advanceTimersByTimeAsync(10_000);
    expect(onReport).toHaveBeenCalled();
    expect(await examination).toEqual(["no-tolerance", "member-dead"]);
  },
);
