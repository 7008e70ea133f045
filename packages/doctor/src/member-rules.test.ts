import { expect, test } from "vitest";
import { denying, down, examined, leaderless, neverStarted, quorate, urlsOf } from "./testing/cluster-facts.ts";
import { expectDetails, expectFindings, keepCopy, moveAway } from "./testing/findings.ts";

async function check(_, facts, findings) {
  expectFindings((await examined(facts)).report.findings, findings);
}

const noTolerance = "critical no-tolerance";
const noQuorum = "critical no-quorum";
const when = (condition, steps) => steps.map((step) => `if ${condition}: ${step}`);
const told = (state, reason = "", more = {}) => ({ health: { state, reason, ...more } });
const restart = ["on m3: $ journalctl -u etcd -n 100", "on m3: $ systemctl restart etcd"];
const goneForGood = ["if the machine is gone for good: …", "if the …"];
const rejoin = ["on m3: $ systemctl stop quorate", `on m3: ${moveAway()}`, "on m3: Start it with --rejoin…"];
const addAgain = (service, dir?) => [
  `on m3: $ systemctl stop ${service}`,
  `on m3: ${moveAway(dir)}`,
  "$ ctl(m1,m2) member remove a3",
  "$ ctl(m1,m2) member add --peer-urls=http://m3:2380 -- m3",
  "on m3: Start it with the settings that this has printed.",
];
const dead = (service, replacement) => [
  noTolerance,
  {
    name: "warning member-dead m3",
    steps: [
      `on m3: $ journalctl -u ${service} -n 100`,
      `on m3: $ systemctl restart ${service}`,
      ...when("its data is lost", replacement),
      ...goneForGood,
    ],
  },
];
const ofDev = (names) => ({
  ...quorate,
  args: [
    "--data-dir=/d/m1",
    `--initial-cluster=${names.map((name) => `${name}=URL`)}`,
    "--initial-cluster-token=quorate-dev-1",
  ],
});
const devSteps = (start, stop, dir?) => [
  noTolerance,
  {
    name: "warning member-dead m3",
    steps: [
      dir ? `on m3: $ tail -n 100 ${dir}.log` : "on m3: Read its log…",
      start,
      ...when("its data is lost", [stop, `on m3: ${moveAway(dir)}`, rejoin[2]]),
      ...goneForGood,
    ],
  },
];
const withDataDir = (...args) => [{ m1: { args: ["--data-dir=/m1"] }, m3: { args } }, { m3: down }, { m3: down }];

test.each([
  ["three members of etcd are fine", {}, []],
  ["three members of Quorate are fine", { all: quorate }, []],
  [
    "a split brain replaces the steps that would drop one branch",
    { all: quorate, m3: { ...told("fenced", "it belongs to another timeline"), choice: "Run --keep." } },
    [{ name: "critical choice-waits", steps: ["Run --keep."] }, noTolerance],
  ],
  [
    "a member whose peer port the leader cannot call gets one finding about its vote",
    {
      size: 4,
      all: quorate,
      m4: {
        isLearner: true,
        peerPort: "closed",
        health: { role: "pending-voter", state: "healthy", callError: "refused" },
      },
    },
    [
      {
        name: "warning vote-waits m4",
        evidence: ["the leader cannot call it at http://m4:2380 (refused)"],
        steps: ["Let it listen at http://m4:2380…", "if that URL is wrong: $ ctl(m1,m2,m3) member remove a4"],
      },
    ],
  ],
  ["a learner that nobody promotes is fine", { size: 4, all: quorate, m4: { isLearner: true } }, []],
  ["one endpoint is enough to find all members", { given: urlsOf("m2") }, []],
  [
    "a dead member is named with its own silent addresses",
    { size: 5, m3: down, m4: { ...down, peerPort: "silent" } },
    [
      noTolerance,
      {
        name: "warning member-dead m3",
        title: "m3 does not answer",
        evidence: ["client URL http://m3:2379: connect ECONNREFUSED", "peer URL http://m3:2380: connect ECONNREFUSED"],
      },
      {
        name: "warning member-dead m4",
        evidence: ["client URL http://m4:2379…", "peer URL http://m4:2380: no answer"],
      },
    ],
  ],
  [
    "a dead member is named with the reason that Quorate gives",
    { all: quorate, m3: { at: [], ...told("unreachable", "no contact for 9 s") } },
    [noTolerance, { name: "warning member-dead m3", evidence: ["no contact for 9 s", "client URL http://m3:2379…"] }],
  ],
  ["a dead member of etcd without data is removed and added", { m3: down }, dead("etcd", addAgain("etcd"))],
  ["a dead member of Quorate without data rejoins", { all: quorate, m3: down }, dead("quorate", rejoin)],
  [
    "a dead member of quorate dev is started with its key, and its directory is known from another member",
    { all: ofDev(["m1", "m2", "m3"]), m3: down },
    devSteps("on m3: Start it: press 3 in the terminal of `quorate dev`…", "on m3: Stop it: press 3…", "/d/m3"),
  ],
  [
    "a dead member that has joined quorate dev has neither a key nor a service",
    { all: ofDev(["m1", "m2"]), m3: down },
    devSteps("on m3: Start it.", "on m3: Stop it."),
  ],
  [
    "one other member of Quorate is enough to rejoin",
    { m1: quorate, m3: { ...quorate, ...down } },
    dead("quorate", rejoin),
  ],
  [
    "a member of etcd does not rejoin a cluster of Quorate",
    { all: quorate, m3: { ...down, isQuorate: false } },
    dead("etcd", addAgain("etcd")),
  ],
  [
    "a data directory is known from an earlier observation",
    withDataDir("--data-dir", "/var/my etcd/"),
    dead("etcd", addAgain("etcd", "'/var/my etcd'")),
  ],
  ["a relative data directory is not used", withDataDir("--data-dir=m3.etcd"), dead("etcd", addAgain("etcd"))],
  [
    "a member without a leader is isolated while the others have a quorum",
    { m3: leaderless },
    [
      noTolerance,
      {
        name: "warning member-isolated m3",
        evidence: ["it runs, but it has no leader"],
        steps: [
          "on m3: $ journalctl -u etcd -n 100",
          "on m3: Let it listen at http://m3:2380, and open the network…",
          "if it has moved: $ ctl(m1,m2) member update a3 --peer-urls=URL",
        ],
      },
    ],
  ],
  [
    "the second client URL of an isolated member is no evidence",
    { m3: { ...leaderless, clientUrls: urlsOf("m3", "m9"), peerPort: "closed" } },
    [noTolerance, { name: "warning member-isolated m3", evidence: ["it runs, but…", "peer URL http://m3:2380…"] }],
  ],
  [
    "a voter that never started can be removed",
    { m3: neverStarted },
    [
      noTolerance,
      {
        name: "warning member-unstarted a3",
        title: "voter a3 has never started",
        evidence: ["it counts for the quorum…", "peer URL http://m3:2380: connect ECONNREFUSED"],
        steps: [
          "on a3: Start it with the peer URL http://m3:2380, and…",
          "if it was added by mistake: $ ctl(m1,m2) member remove a3",
        ],
      },
    ],
  ],
  [
    "a learner that never started costs no tolerance, and commands go to voters",
    { size: 5, m4: { ...neverStarted, isLearner: true }, m5: { isLearner: true } },
    [
      {
        name: "warning learner-unstarted a4",
        title: "learner a4 has never started",
        evidence: ["it has no vote…", "peer URL…"],
        steps: ["on a4: Start it…", "if it was added by mistake: $ ctl(m1,m2,m3) member remove a4"],
      },
    ],
  ],
  [
    "a fenced member takes its old directory, or rejoins",
    { all: quorate, m3: told("fenced", "it has lost its disk") },
    [
      noTolerance,
      {
        name: "warning member-fenced m3",
        evidence: ["it has lost its disk"],
        steps: [
          "if its old data still exists, for example on a volume that is not mounted: on m3: Start it with its old…",
          ...rejoin,
        ],
      },
    ],
  ],
  [
    "the only member of Quorate cannot rejoin among etcd",
    { m3: { ...quorate, ...told("fenced", "it has lost its disk") } },
    [
      noTolerance,
      { name: "warning member-fenced m3", steps: ["if its old data still exists…", ...addAgain("quorate")] },
    ],
  ],
  [
    "a fenced older copy keeps its directory",
    { all: quorate, m3: told("fenced", "it started from an older copy", { fenceKind: "copy" }) },
    [noTolerance, { name: "warning member-fenced m3", steps: ["Start the other members…"] }],
  ],
])("members: %s", check);

const lost = (count, ageSeconds = 600) => ({
  ageSeconds,
  metrics: {
    'etcd_network_disconnected_peers_total{Remote="a3"}': count,
    'etcd_network_disconnected_peers_total{Remote="a9"}': 50,
  },
});
const young = { ageSeconds: 45 };
const flapping = (evidence) => ({ name: "warning member-flapping m3", evidence: [evidence] });
const started = (...ages) => ages.map((ageSeconds) => ({ m3: { ageSeconds } }));
const looping = (reason) => ({ all: quorate, m3: told("crash-looping", reason) });

test.each([
  [
    "Quorate reports a crash loop",
    looping("5 starts in a minute"),
    [
      noTolerance,
      {
        ...flapping("5 starts in a minute"),
        steps: ["on m3: $ journalctl -u quorate -n 100", "if it cannot be repaired: $ ctl(m1,m2) member remove a3"],
      },
    ],
  ],
  [
    "the last crash loop counts after its end",
    [looping("4 starts"), looping("5 starts"), { all: quorate }],
    [flapping("5 starts")],
  ],
  [
    "a crash loop still counts three observations later",
    [looping("4 starts"), ...Array(3).fill({ all: quorate })],
    [flapping("4 starts")],
  ],
  ["a crash loop is forgotten four observations later", [looping("4 starts"), ...Array(4).fill({ all: quorate })], []],
  [
    "two restarts between observations count, and the removal goes to other members",
    started(300, 200, 100),
    [
      {
        ...flapping("it has restarted 2 times while doctor watched"),
        steps: ["on m3: $ journalctl -u etcd -n 100", "if it cannot be repaired: $ ctl(m1,m2) member remove a3"],
      },
    ],
  ],
  ["one restart between observations does not count", started(300, 100, 100), []],
  ["start times that differ by 9 ms are two processes", started(300, 100, 100.009), ["warning member-flapping m3"]],
  [
    "all others have lost a young member three times, one of them within ten minutes",
    { m1: lost(4, 601), m2: lost(3), m3: young },
    [flapping("m2 has lost its connection to it 3 times within 600 s")],
  ],
  [
    "Quorate counts the lost connections in its status",
    { all: { ...quorate, ageSeconds: 100 }, m3: { ...young, health: { reconnections: 3 } } },
    [flapping("m1 has lost its connection to it 3 times within 100 s")],
  ],
  [
    "one process has lost its connection five times",
    { all: { ...quorate, ageSeconds: 100 }, m3: { ...young, health: { reconnections: 5, starts: 1 } } },
    [],
  ],
  [
    "four processes have run",
    { all: { ...quorate, ageSeconds: 100 }, m3: { ...young, health: { reconnections: 3, starts: 4 } } },
    ["warning member-flapping m3"],
  ],
  [
    "an old process of etcd has only connected again",
    [{ m1: quorate, m3: { health: { state: "crash-looping" } } }, { m1: quorate }],
    [],
  ],
  [
    "a dead member is no witness",
    { size: 5, all: lost(3), m3: young, m5: down },
    ["warning member-flapping m3", "warning member-dead m5"],
  ],
  ["one witness has lost it only twice", { m1: lost(9), m2: lost(2), m3: young }, []],
  ["one witness has never lost it", { m1: lost(9), m3: young }, []],
  ["the witnesses have run for more than ten minutes", { all: lost(3, 601), m3: young }, []],
  ["it has run for more than 45 s", { all: lost(3), m3: { ageSeconds: 46 } }, []],
  ["it stays dead", { all: lost(3), m3: down }, [noTolerance, "warning member-dead m3"]],
])("flapping: %s", check);

const lagging = (count) => ({ name: "warning member-lagging m3", evidence: [`it lacks ${count} committed entries`] });
const progress = (behind, more = {}) =>
  [1000, 3000, 5000].map((committed) => ({
    all: { committed },
    m3: { applied: Math.max(0, committed - behind), ...more },
  }));

test.each([
  ["a member that has all that was committed at the observation before keeps up", progress(2000), []],
  [
    "a member that lacks one entry of the observation before lags",
    progress(2001),
    [{ ...lagging("2,001"), steps: ["on m3: $ journalctl -u etcd -n 100", "on m3: Wait while the lag shrinks…"] }],
  ],
  ["a member that is too far behind for a read lags", progress(5, { canRead: false }), [lagging("5")]],
  ["a member that fails a read but has all entries does not lag", progress(0, { canRead: false }), []],
  [
    "Quorate tells how far a member is behind",
    { all: quorate, m3: told("catching-up", "", { lagEntries: 70 }) },
    [noTolerance, lagging("70")],
  ],
  [
    "a member that catches up lags by one entry at least",
    { all: quorate, m3: told("catching-up") },
    [noTolerance, lagging("1")],
  ],
  [
    "a member that hides its status does not lag",
    { m3: { ...denying, metrics: { etcd_server_has_leader: 1 } } },
    ["warning access-denied"],
  ],
  ["no member lags without a quorum", { all: leaderless, m3: { applied: 5 } }, [noQuorum]],
])("lag: %s", check);

const grow = "$ quorate join http://m1:2379 --name NAME";
const zones = (...names) => Object.fromEntries(names.map((zone, at) => [`m${at + 1}`, { health: { zone } }]));

test.each([
  ["one voter is fine", { size: 1 }, []],
  [
    "two voters need a third one",
    { size: 2 },
    [
      { name: noTolerance, evidence: ["2 of 2 voters are healthy, and 2 are needed"], steps: [grow] },
      { name: "warning even-voters", evidence: ["2 voters survive no more failures than 1…"], steps: [grow] },
    ],
  ],
  ["four voters are an even number", { size: 4 }, ["warning even-voters"]],
  ["four voters are fine during a change", { size: 4, all: quorate, operation: "replace" }, []],
  ["five voters tolerate a second failure", { size: 5, m5: down }, ["warning member-dead m5"]],
  [
    "the ill voters are repaired first, but not the learner",
    { size: 6, m4: down, m5: down, m6: { ...down, isLearner: true } },
    [
      { name: noTolerance, evidence: ["3 of 5 voters are healthy, and 3 are needed"], steps: ["Repair m4, m5 first…"] },
      ...["m4", "m5", "m6"].map((name) => `warning member-dead ${name}`),
    ],
  ],
  [
    "a majority in one zone is spread by a replacement",
    { all: quorate, ...zones("a", "b", "b") },
    [
      {
        name: "warning lopsided-zones",
        evidence: ['Zone "b" has 2 of 3…'],
        steps: [`${grow} --zone ZONE --replace OLD`],
      },
    ],
  ],
  ["three zones are fine", { all: quorate, ...zones("a", "b", "c") }, []],
])("tolerance: %s", check);

const force = (name, dir?) => [`on ${name}: ${keepCopy(dir)}`, `on ${name}: Start it once with --force-new-cluster…`];
const adding = (best, name, dir?) => [
  `on ${name}: ${moveAway(dir)}`,
  `$ ctl(${best}) member add --peer-urls=http://${name}:2380 -- ${name}`,
  `on ${name}: Start it with the settings that this has printed.`,
];
const continuing = (name) => `Keep those machines off. Writes that only they had are lost. Continue from ${name},…`;
const unlisted = { view: { members: undefined } };

test.each([
  [
    "one survivor is forced, and no step changes the members before",
    { all: leaderless, m2: down, m3: down },
    [
      {
        name: noQuorum,
        evidence: [
          "1 of 3 voters work, and 2 are needed",
          "missing: m2, m3",
          "survivor 1: m1 (voter) holds entry 100, revision 50",
        ],
        steps: [
          "Bring back 1 of m2, m3 with the data. Then nothing is lost…",
          ...when("they are lost for good", [
            continuing("m1"),
            "on m1: $ systemctl stop etcd",
            ...force("m1"),
            ...adding("m1", "m2"),
            ...adding("m1", "m3"),
          ]),
        ],
      },
      "warning member-dead m2",
      { name: "warning member-dead m3", steps: restart },
    ],
  ],
  [
    "several survivors are stopped and compared, and only started voters are added again",
    {
      size: 4,
      all: leaderless,
      m1: { isLearner: true, args: ["--data-dir=/d1"] },
      m2: { committed: 101, args: ["--data-dir=/d2"] },
      m3: down,
      m4: neverStarted,
    },
    [
      {
        name: noQuorum,
        steps: [
          "Bring back 1 of a4, m3 with the data…",
          ...when("they are lost for good", [
            continuing("m2"),
            "on m2: $ systemctl stop etcd",
            "on m1: $ systemctl stop etcd",
            "on m2: $ quorateutl doctor /d2",
            "on m1: $ quorateutl doctor /d1",
            ...force("m2", "/d2"),
            ...adding("m2", "m3"),
          ]),
        ],
      },
      { name: "warning member-unstarted a4", steps: ["on a4: Start it…"] },
      "warning member-dead m3",
    ],
  ],
  [
    "a fenced copy is compared too, and trusted instead of a forced start",
    {
      all: { ...quorate, ...leaderless },
      m1: told("healthy", "", { lastTerm: 2, lastIndex: 100 }),
      m2: told("fenced", "it may be an older copy", { fenceKind: "copy", lastTerm: 3, lastIndex: 99 }),
      m3: down,
    },
    [
      {
        name: noQuorum,
        evidence: [
          "1 of 3…",
          "missing: m2, m3",
          "survivor 1: m2 (voter, a copy) holds entry 99 of term 3…",
          "survivor 2: m1…",
        ],
        steps: [
          "Bring back 1 of m3 with the data…",
          ...when("they are lost for good", [
            "Keep those machines off…",
            "on m2: $ systemctl stop quorate",
            "on m2: Start it once with --trust-copy…",
            "When the cluster has a leader…",
          ]),
        ],
      },
      "warning member-fenced m2",
      "warning member-dead m3",
    ],
  ],
  [
    "without a survivor that tells its status, nothing is forced",
    { size: 5, all: down, m1: { ...denying, at: urlsOf("m1") } },
    [
      { name: noQuorum, steps: ["Bring back 2 of m2, m3, m4, m5 with the data…"] },
      "warning peer-url-unreachable m1",
      ...["m2", "m3", "m4", "m5"].map((name) => `warning member-dead ${name}`),
      "warning access-denied",
    ],
  ],
  [
    "voters that all run need their network",
    { all: leaderless },
    [
      {
        name: noQuorum,
        evidence: ["3 of 3 voters work, and 2 are needed", "survivor 1…", "survivor 2…", "survivor 3…"],
        steps: ["Enough voters run, but they elect no leader…"],
      },
    ],
  ],
  [
    "a voter that catches up completes the running quorum",
    { all: { ...quorate, ...leaderless }, m2: told("catching-up"), m3: down },
    [{ name: noQuorum, steps: ["Enough voters run…"] }, "warning member-lagging m2", "warning member-dead m3"],
  ],
  [
    "members without a leader that list no members are stopped and ranked",
    { all: { ...leaderless, ...unlisted }, given: urlsOf("m1") },
    [
      {
        name: noQuorum,
        evidence: ["http://m1:2379 has no leader…"],
        steps: ["Start the missing members.", "if they are lost for good: $ quorateutl doctor DIR…"],
      },
    ],
  ],
  ["one member with a leader disproves it", { all: unlisted, m2: leaderless }, []],
])("a lost quorum: %s", check);

test.each([
  [
    "the most entries",
    { m1: { committed: 99 }, m2: { committed: 101 } },
    ["m2 (voter) holds entry 101", "m1 (voter) holds entry 99"],
  ],
  ["the most entries, in any order", { m1: { committed: 101 } }, ["m1", "m2"]],
  ["a voter before an equal learner", { m1: { isLearner: true } }, ["m2 (voter)", "m1 (learner)"]],
  ["a voter before an equal learner, in any order", { m2: { isLearner: true } }, ["m1", "m2"]],
  ["a learner that holds more", { m2: { isLearner: true, committed: 101 } }, ["m2 (learner)", "m1"]],
  ["not a member that has lost its disk", { m1: told("fenced", "it has lost its disk") }, ["m2"]],
])("after a lost quorum, the first survivor is the one with %s", async (_, facts, survivors) => {
  const { report } = await examined({
    size: 5,
    all: { ...quorate, ...leaderless },
    m3: down,
    m4: down,
    m5: down,
    ...facts,
  });
  const ranks = survivors.map((text, at) => `survivor ${at + 1}: ${text}…`);
  expectDetails(report.findings[0], { evidence: ["…", "missing: …", ...ranks] });
  expect(report.findings[0].steps[1].text).toContain(`Continue from ${survivors[0].slice(0, 2)},`);
});

const withKeys = told("fenced", "it belongs to another timeline", { revision: 9 });

test.each([
  [
    "it stays in place if the others have none",
    { all: { ...quorate, health: { revision: 1 } }, m3: withKeys },
    [
      noTolerance,
      { name: "warning member-fenced m3", steps: ["m3 has keys, and the other…", "$ quorateutl doctor DIR…"] },
    ],
  ],
  [
    "the operator chooses if the others have keys too",
    { all: { ...quorate, health: { revision: 2 } }, m3: withKeys },
    [
      noTolerance,
      {
        name: "warning member-fenced m3",
        steps: [
          "if its old data still exists…",
          "if its data is the one to keep…",
          ...when("its own writes up to revision 9 can be quarantined", ["…", "…", "…"]),
        ],
      },
    ],
  ],
  [
    "it is not replaced in an empty cluster that lists it",
    { all: { ...quorate, revision: 1 }, m3: { ...withKeys, clusterId: 0xc2n, revision: 9, lists: ["m3"] } },
    [
      {
        name: "critical different-clusters",
        steps: ["Only the cluster at http://m3:2379 has keys…", "$ ctl…", "$ ctl…", "if they…"],
      },
    ],
  ],
])("a fenced member with keys: %s", check);

test.each([
  [
    "a voter of Quorate is replaced in its zone",
    { all: quorate, m3: { ...down, health: { zone: "rack 3" } } },
    ["quorate join http://m1:2379,http://m2:2379 --name NAME --replace a3 '--zone=rack 3'"],
  ],
  [
    "a voter of etcd is removed, and another is added",
    { m3: down },
    ["ctl(m1,m2) member remove a3", "ctl(m1,m2) member add NAME --peer-urls=URL"],
  ],
  ["a learner is removed", { all: quorate, m3: { ...down, isLearner: true } }, ["ctl(m1,m2) member remove a3"]],
])("after the loss of its machine, %s", async (_, facts, commands) => {
  const steps = (await examined(facts)).report.findings.flatMap((finding) => finding.steps);
  expect(steps.filter(({ onlyIf }) => onlyIf === "the machine is gone for good").map(({ command }) => command)).toEqual(
    commands,
  );
});
