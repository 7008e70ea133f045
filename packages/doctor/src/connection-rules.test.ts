import { test } from "vitest";
import { down, examined, leaderless, neverStarted, quorate, urlsOf } from "./testing/cluster-facts.ts";
import { expectFindings } from "./testing/findings.ts";

async function check(_, facts, findings) {
  expectFindings((await examined(facts)).report.findings, findings);
}

const noName = "getaddrinfo ENOTFOUND";
const unresolved = "warning name-unresolved";
const refused = "warning peer-certificate-refused";
const firewalled = "warning peer-connections-fail m3";
const dialing = (dials) => ({ ...quorate, dials });
const unstarted = { clientUrls: [], health: { state: "unstarted" } };
const nameless = { at: [], peerPort: "unresolved" };
const apart = { ...dialing({ m1: noName, m2: noName, m3: noName }), ...leaderless };
const causeFirst = (...more) => ({
  name: "critical no-quorum",
  title: "host names of members do not resolve, and the cluster has no quorum",
  steps: ["Follow the steps of the finding name-unresolved…", ...more],
});
const unlessRunning = ["if they do not run: Start m2, m3…", "if they are lost for good: $ quorateutl doctor DIR…"];
const learner = { ...neverStarted, ...unstarted, name: "m4", isLearner: true, peerPort: "silent" };
const titled = (title) => [{ name: "warning learner-unstarted m4", title: `learner m4 ${title}` }];

test.each([
  ["new connections work", { all: dialing({}) }, []],
  [
    "open connections hide a lost name",
    { all: dialing({ m3: noName }) },
    [{ name: unresolved, evidence: [`from m1, m2 to m3: ${noName}`], steps: ["Restart no member…", "Make these…"] }],
  ],
  [
    "a cut link between followers takes the tolerance",
    { all: quorate, m2: { health: { cutFrom: [0xa3n] } } },
    [
      { name: "critical no-tolerance", steps: ["Repair the cut links first…"] },
      { name: "warning link-cut", evidence: ["m2 and m3 have no connection"] },
    ],
  ],
  ["a link that is cut once is no finding", [{}, { all: quorate, m2: { health: { cutFrom: [0xa3n] } } }], []],
  ["a name that fails once is no finding", [{}, { all: dialing({ m3: noName }) }], []],
  [
    "one working URL is enough",
    { all: dialing({ "http://old:1": noName }), m3: { peerUrls: ["http://old:1", "http://m3:2380"] } },
    [],
  ],
  [
    "running members get no step towards a forced cluster",
    { all: apart, m2: unstarted, m3: unstarted },
    [causeFirst(), unresolved],
  ],
  [
    "members that doctor cannot see may be running",
    { all: apart, m2: { ...unstarted, ...nameless }, m3: { ...unstarted, ...nameless } },
    [causeFirst(...unlessRunning), unresolved],
  ],
  [
    "for etcd, the names are tried from this machine",
    { all: leaderless, m2: nameless, m3: nameless },
    [causeFirst(...unlessRunning), unresolved],
  ],
  [
    "one lost name does not explain three dead members",
    { size: 5, all: down, m1: { ...leaderless, at: urlsOf("m1"), peerPort: "open" }, m2: nameless },
    [
      { name: "critical no-quorum", title: "the cluster has no quorum, so it cannot write" },
      unresolved,
      ...[3, 4, 5].map((at) => `warning member-dead m${at}`),
    ],
  ],
  [
    "the cause comes before the dead member",
    { m3: nameless },
    ["critical no-tolerance", unresolved, "warning member-dead m3"],
  ],
  ["this machine need not know the names of a working cluster", { all: { peerPort: "unresolved" } }, []],
  [
    "members know better than this machine",
    { all: dialing({ m3: "ECONNREFUSED" }), m3: { ...nameless, health: { state: "unreachable" } } },
    ["critical no-tolerance", "warning member-dead m3"],
  ],
  [
    "no endpoint resolves",
    { given: ["http://x:1"], strangers: { "http://x:1": { error: noName } } },
    [{ name: "critical no-answer", steps: ["Check their spelling.", "Make these…"] }],
  ],
  [
    "a timeout does not show that a member has never started",
    { size: 4, m4: learner },
    titled("cannot be reached: no answer"),
  ],
  [
    "a port that the members find closed shows it",
    { size: 4, all: dialing({ m4: "ECONNREFUSED" }), m4: learner },
    titled("has never started"),
  ],
  [
    "an open port shows a process",
    { size: 4, m4: { ...learner, peerPort: "open" } },
    titled("answers at its peer URL, but has not joined"),
  ],
  [
    "a member that answers doctor has started",
    { all: quorate, given: urlsOf("m1", "m3"), m3: { ...unstarted, ...leaderless } },
    ["critical no-tolerance", "warning member-isolated m3"],
  ],
])("names: %s", check);

const secure = (all, m3 = {}) => ({
  all,
  m1: { peerUrls: ["https://m1:2380"] },
  m2: { peerUrls: ["https://m2:2380"] },
  m3: { peerUrls: ["https://m3:2380"], ...m3 },
});

test.each([
  ["a member cannot verify another", secure(dialing({ m3: "unable to verify the first certificate" })), [refused]],
  ["a running member resets connections", secure(dialing({ m3: "read ECONNRESET" })), [refused]],
  ["a reset without TLS is no refusal", { all: dialing({ m3: "read ECONNRESET" }) }, [firewalled]],
  [
    "a reset in front of a dead member is no refusal",
    secure(dialing({ m3: "read ECONNRESET" }), down),
    ["critical no-tolerance", "warning member-dead m3"],
  ],
  ["a timeout is no refusal", secure(dialing({ m3: "i/o timeout" })), [firewalled]],
  [
    "etcd does not trust a new CA",
    secure({}, { issuer: "new" }),
    [{ name: refused, evidence: ["from m3 to m1: m1 does not trust…", "from m3 to m2…"] }],
  ],
  ["etcd trusts both CAs", secure({ trusts: ["old", "new"] }, { issuer: "new" }), []],
  ["etcd asks for no certificate", secure({ trusts: [] }, { issuer: "new" }), []],
])("peer certificates: %s", check);

const late = "did not answer within 1.5 s";
const roundTrips = (to: string) => ({
  [`etcd_network_peer_round_trip_time_seconds_bucket{To="${to}",le="0.4096"}`]: 0,
  [`etcd_network_peer_round_trip_time_seconds_bucket{To="${to}",le="+Inf"}`]: 5,
});

test.each([
  [
    "nobody reaches a working member",
    { all: dialing({ m3: late }) },
    [
      {
        name: firewalled,
        evidence: [`m1 got no answer from m3 at http://m3:2380: ${late}`, "m2 got no answer from m3…"],
      },
    ],
  ],
  ["one member reaches nobody", { all: dialing({}), m3: dialing({ m1: late, m2: late }) }, [firewalled]],
  ["one timeout is no finding", [{}, { all: dialing({ m3: late }) }], []],
  ["a very distant member may answer late", { all: { ...dialing({ m3: late }), metrics: roundTrips("a3") } }, []],
  [
    "the distance to another member is no excuse",
    { all: { ...dialing({ m3: late }), metrics: roundTrips("a2") } },
    [firewalled],
  ],
  [
    "a member that lacks CPU answers late",
    { all: dialing({ m3: late }), m3: { health: { slowness: [{ cause: "cpu", evidence: "1 s" }] } } },
    ["warning slow-cpu m3"],
  ],
  [
    "a cut link has its own finding",
    { all: dialing({}), m2: { ...dialing({ m3: late }), health: { cutFrom: [0xa3n] } } },
    ["critical no-tolerance", "warning link-cut"],
  ],
])("new connections: %s", check);
