import { expect, test } from "vitest";
import { down, examined, type Facts, leaderless, type MemberFacts, quorate } from "./testing/cluster-facts.ts";
import { type Expected, expectFindings } from "./testing/findings.ts";

async function check(_: string, facts: Facts | Facts[], findings: Expected[]): Promise<void> {
  expectFindings((await examined(facts)).report.findings, findings);
}

/** The operations of m2 that took up to 32 ms, up to 64 ms, up to 256 ms, and longer. */
function timed(counts: number[], more: MemberFacts = {}, name = "wal_fsync"): Facts {
  const samples = ["0.032", "0.064", "0.256", "+Inf"].map((bound, at) => [
    `etcd_disk_${name}_duration_seconds_bucket{le="${bound}"}`,
    counts.slice(0, at + 1).reduce((sum, count) => sum + count),
  ]);
  return { m2: { ...more, metrics: { ...Object.fromEntries(samples), ...more.metrics } } };
}
const growing = (from: number[], to: number[], more?: MemberFacts, name?: string): Facts[] =>
  [from, to, to].map((counts) => timed(counts, more, name));
const slowDisk = "warning slow-disk m2";
const young = { ageSeconds: 20 };

test.each([
  [
    "two slow fsyncs count after 4,000 fast ones",
    growing([4000], [4000, 0, 0, 2]),
    [
      {
        name: slowDisk,
        evidence: ["2 of 2 recent fsyncs of its WAL took more than 256 ms"],
        steps: ["on m2: Give its WAL…"],
      },
    ],
  ],
  ["one slow fsync is a pause", growing([4000], [4000, 0, 0, 1]), []],
  ["ten fsyncs above 32 ms count", growing([0], [4, 10]), [slowDisk]],
  ["nine are too few", growing([0], [0, 9]), []],
  ["they do not count if half are fast", growing([0], [10, 10]), []],
  ["three long fsyncs count among fast ones", growing([0], [200, 0, 0, 3]), [slowDisk]],
  ["two do not", growing([0], [200, 0, 0, 2]), []],
  ["slow fsyncs of an unknown time do not count", timed([0, 0, 0, 99]), []],
  ["those of a young process do", timed([0, 0, 0, 9], young), [slowDisk]],
  ["a fast fsync ends that", growing([0, 0, 0, 9], [1, 0, 0, 9], young), []],
  ["an earlier process is not subtracted", [timed([0], { ageSeconds: 9000 }), timed([0, 99]), timed([0, 99])], []],
  [
    "slow commits count",
    growing([0], [0, 0, 0, 2], {}, "backend_commit"),
    [{ name: slowDisk, steps: ["on m2: Give its --data-dir…"] }],
  ],
  ["commits may take longer than fsyncs", growing([0], [0, 0, 50], {}, "backend_commit"), []],
  [
    "a member that judges itself knows better",
    growing([0], [0, 99], { ...quorate, metrics: { quorate_member_slow: 0 } }),
    [],
  ],
])("the disk of etcd: %s", check);

test("doctor watches a disk of etcd that was slow, and says so if it sees no fsync", async () => {
  const facts = timed([4000, 0, 0, 3]);
  expect((await examined([facts])).isSettled).toBe(false);
  expect((await examined([facts, timed([4001, 0, 0, 3])])).isSettled).toBe(true);
  const unchecked = [expect.stringContaining("the speed of the disk of m2")];
  expect(await examined(facts)).toMatchObject({ isSettled: true, report: { unchecked } });
});

const slow = (cause: string, state = "healthy"): MemberFacts => ({
  health: { state, slowness: [{ cause, evidence: "90 ms" }] },
});
const hung = { health: { state: "stalled", reason: "its disk hangs" } };
const receiving = (obstacle: string): MemberFacts => ({
  health: {
    state: "catching-up",
    transfer: { obstacle, sentBytes: 1, totalBytes: 9, leftMs: 0, failures: 0, lastFailure: "" },
  },
});
const five = { size: 5, all: quorate };
const lagging = "warning member-lagging m2";
const outage = [
  "warning member-stalled m2",
  { name: "warning member-dead m3", steps: ["on m3: $ journalctl…", "on m3: $ systemctl restart…"] },
];

test.each([
  [
    "a slow leader should transfer the leadership to a fast voter",
    { ...five, m1: slow("cpu"), m2: slow("wal") },
    [
      {
        name: "warning slow-cpu m1",
        evidence: ["90 ms"],
        steps: ["on m1: Remove its CPU limit…", "$ ctl(m1) move-leader a3"],
      },
      { name: slowDisk, steps: ["on m2: Give its WAL…"] },
    ],
  ],
  ["a report in one observation is no finding", [five, { ...five, m1: slow("cpu") }], []],
  ["a cause of a later release is passed over", { ...five, m1: slow("memory") }, []],
  ["a starved member is not isolated", { ...five, m2: slow("cpu", "unreachable") }, ["warning slow-cpu m2"]],
  ["one member has slow links", { all: quorate, m2: slow("network") }, ["warning slow-network m2"]],
  ["all members have slow links", { all: { ...quorate, ...slow("network") } }, []],
  ["etcd does not confirm that its links are fast", { m2: { ...quorate, ...slow("network") } }, []],
  [
    "a lag points to its cause",
    { ...five, m2: slow("wal", "catching-up") },
    [slowDisk, { name: lagging, steps: ["Follow the steps of the finding slow-disk about m2."] }],
  ],
  [
    "a healthy transfer needs only time",
    { ...five, m2: receiving("") },
    [{ name: lagging, title: "m2 is catching up", steps: ["on m2: Wait…"] }],
  ],
  [
    "a failing transfer needs a repair",
    { ...five, m2: receiving("failing") },
    [{ name: lagging, title: "m2 does not catch up", steps: ["on m2: Remove the cause…"] }],
  ],
  [
    "stalled writes allow no change of members",
    { all: { ...quorate, writeStall: "why" }, m2: hung, m3: down },
    [{ name: "critical writes-stalled", evidence: ["why"] }, ...outage],
  ],
  [
    "a hung disk that prevents an election needs no recovery",
    { all: { ...quorate, ...leaderless }, m2: hung, m3: down },
    [{ name: "critical no-quorum", steps: ["Repair the disks…"] }, ...outage],
  ],
])("slow members of Quorate: %s", check);
