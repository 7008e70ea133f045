import { expect, test } from "vitest";
import { countOf, Metrics, quantileOf } from "./metrics.ts";
import { denying, down, examined, quorate } from "./testing/cluster-facts.ts";
import { expectFindings } from "./testing/findings.ts";

async function check(_, facts, findings) {
  expectFindings((await examined(facts)).report.findings, findings);
}

const mib = 2 ** 20;
const sized = (dbSize, dbSizeInUse = dbSize) => ({ dbSize, dbSizeInUse });
const quota = { dbSizeQuota: BigInt(100 * mib) };
const alarm = (type, id = 0xa2) => `memberID:${id} alarm:${type} `;
const defrag = (...names) => names.map((name) => `$ ctl(${name}) defrag --command-timeout=10m`);
const compact = (revision, from = "m1", at = "m1,m2,m3") => [
  `$ ctl(${from}) snapshot save backup-${revision}.db`,
  `$ ctl(${at}) compaction --physical --command-timeout=10m ${revision}`,
];
const shrink = [...compact(50), ...defrag("m2", "m3", "m1")];
const raise = "if the database is still nearly full: Delete keys…";
const disarm = "$ ctl(m1,m2,m3) alarm disarm";
const nearlyFull = "warning quota-nearly-full";
const full = { ...quota, ...sized(80 * mib) };

test.each([
  ["one byte below 80 % is fine", { m2: { ...quota, ...sized(80 * mib - 1) } }, []],
  [
    "at 80 % of one member, a backup comes first, and the leader is defragmented last",
    { m2: { ...quota, ...sized(80 * mib, 70 * mib) }, m3: sized(1024) },
    [
      {
        name: nearlyFull,
        evidence: [
          "m1: 1.0 MiB, 1.0 MiB in use",
          "m2: 80.0 MiB of 100.0 MiB, 70.0 MiB in use",
          "m3: 1.0 KiB, 1.0 KiB in use",
        ],
        steps: [...shrink, raise],
      },
    ],
  ],
  [
    "the metric gives the quota of an older etcd",
    { size: 1, m1: { ...sized(2 ** 30), metrics: { etcd_server_quota_backend_bytes: 2 ** 30 } } },
    [{ name: nearlyFull, evidence: ["m1: 1.0 GiB of 1.0 GiB, 1.0 GiB in use"] }],
  ],
  ["a large database without a known quota is fine", { all: sized(2 ** 40) }, []],
  [
    "a history that is already dropped needs no compaction",
    { all: { ...full, leader: 0xa2n, metrics: { etcd_debugging_mvcc_compact_revision: 50 } } },
    [{ name: nearlyFull, steps: [...defrag("m1", "m3", "m2"), raise] }],
  ],
  [
    "the backup comes from a member that reads, and a dead member gets no step",
    { all: full, m1: { canRead: false }, m3: down },
    [
      "critical no-tolerance",
      "warning member-dead m3",
      {
        name: nearlyFull,
        evidence: ["m1…", "m2…"],
        steps: [...compact(50, "m2", "m1,m2"), ...defrag("m2", "m1"), raise],
      },
    ],
  ],
  [
    "the alarm is cleared last, and its steps include those for free space",
    { all: { ...quota, ...sized(100 * mib, mib), errors: [alarm("NOSPACE")] } },
    [{ name: "critical alarm-nospace", steps: [...shrink, raise, disarm] }],
  ],
  [
    "the alarm of a database that has room again needs no compaction",
    { m3: { errors: ["etcdserver: no leader", alarm("NOSPACE")] } },
    [{ name: "critical alarm-nospace", steps: [raise, disarm] }],
  ],
  [
    "a CORRUPT alarm must not be cleared together with NOSPACE",
    { all: { errors: [alarm("NOSPACE"), alarm("CORRUPT")] } },
    [
      { name: "critical alarm-corrupt", evidence: ["the alarm names m2"] },
      { name: "critical alarm-nospace", steps: [raise, `if the CORRUPT alarm is dealt with: ${disarm}`] },
    ],
  ],
  [
    "each CORRUPT alarm is named once, however the members space it",
    {
      m1: { errors: [alarm("CORRUPT")] },
      m2: { errors: ["memberID:162  alarm:CORRUPT", "memberID: 7 alarm: CORRUPT"] },
    },
    [
      {
        name: "critical alarm-corrupt",
        evidence: ["the alarm names m2", "the alarm names no present member"],
        steps: ["if doctor reports it too: Follow…", `if all members answer, and their data is equal: ${disarm}`],
      },
    ],
  ],
  ["another error is no alarm", { all: { errors: ["etcdserver: no leader"] } }, []],
])("quota and alarms: %s", check);

test.each([
  [
    "half of a file and 8 MiB are worth a defragmentation of these members",
    { m1: sized(16 * mib, 8 * mib), m3: sized(9 * mib, mib) },
    [
      {
        name: "warning free-space",
        evidence: ["m1: 8.0 MiB of 16.0 MiB in use", "m3: 1.0 MiB of 9.0 MiB in use"],
        steps: defrag("m3", "m1"),
      },
    ],
  ],
  [
    "a learner of etcd is defragmented while it is stopped",
    { size: 4, m4: { ...sized(9 * mib, mib), isLearner: true } },
    [{ name: "warning free-space", steps: ["on m4: $ quorateutl defrag --data-dir…"] }],
  ],
  [
    "a learner of Quorate is defragmented while it runs",
    { size: 4, all: quorate, m4: { ...sized(9 * mib, mib), isLearner: true } },
    [{ name: "warning free-space", steps: defrag("m4") }],
  ],
  ["one byte less than 8 MiB is fine", { m1: sized(9 * mib, mib + 1) }, []],
  ["one byte less than half is fine", { m1: sized(100 * mib, 50 * mib + 1) }, []],
  ["a member that does not tell the size in use is fine", { m1: sized(100 * mib, 0) }, []],
])("free space: %s", check);

const history = (revision, keys, more = {}, compacted = 0) => ({
  all: {
    revision,
    metrics: { etcd_debugging_mvcc_compact_revision: compacted, etcd_debugging_mvcc_keys_total: keys },
    ...more,
  },
});
const retention = (value) => ({ args: [`--auto-compaction-retention=${value}`] });
const noCompaction = "warning no-compaction";
const autoCompaction = "Give all members auto-compaction-mode=periodic and auto-compaction-retention=24h…";
const nearQuota = (value) => ({ metrics: { ...history(0, 1).all.metrics, quorate_compact_near_quota: value } });
const enabled = (value) => ({ metrics: { ...history(0, 1).all.metrics, quorate_auto_compaction_enabled: value } });
const unknown = {
  name: noCompaction,
  steps: ["on m1: Look for ETCD_AUTO_COMPACTION_RETENTION…", ...Array(6).fill("if no retention is set: …")],
};

test.each([
  [
    "100,000 revisions need a compaction",
    history(100_000, 1, enabled(0)),
    [
      {
        name: noCompaction,
        evidence: ["100,000 revisions of 1 key take 1.0 MiB"],
        steps: [...compact(100_000), ...defrag("m2", "m3", "m1"), autoCompaction],
      },
    ],
  ],
  ["compaction near the quota is enough", history(100_000, 1, nearQuota(1)), []],
  [
    "a cluster of quorate start is offered the setting",
    history(100_000, 1, nearQuota(0)),
    [{ name: noCompaction, steps: ["$ ctl(m1,m2,m3) cluster set compact-near-quota=on"] }],
  ],
  ["99,999 revisions are fine", history(99_999, 1), []],
  ["a quarter of the quota needs a compaction", history(30, 10, { ...quota, ...sized(25 * mib) }), [noCompaction]],
  ["one byte less than a quarter is fine", history(30, 10, { ...quota, ...sized(30 * mib, 25 * mib - 1) }), []],
  ["fewer than three revisions for each key are no history", history(119_999, 40_000), []],
  ["one past compaction is enough", history(100_000, 1, {}, 1), []],
  ["a planned compaction is enough", history(100_000, 1, retention("1h")), []],
  ["a retention of 0 plans none", history(100_000, 1, retention("0")), [noCompaction]],
  ["a retention of 0s plans none", history(100_000, 1, retention("0s")), [noCompaction]],
  ["a retention in a variable of Quorate is enough", history(100_000, 1, enabled(1)), []],
  [
    "the retention of a follower is not enough",
    { ...history(100_000, 1, { leader: 0xa2n }), m1: enabled(1) },
    [noCompaction],
  ],
  ["etcd may have a retention in a variable", history(100_000, 1), [unknown]],
  [
    "etcd ignores the flag next to a configuration file",
    history(100_000, 1, { args: ["--config-file=f", "--auto-compaction-retention=1"] }),
    [unknown],
  ],
  ["an empty retention plans none", history(100_000, 1, retention("")), [noCompaction]],
  [
    "nothing is claimed without the count of keys",
    history(100_000, 1, { metrics: { etcd_debugging_mvcc_compact_revision: 0 } }),
    [],
  ],
  [
    "nothing is claimed without the compacted revision",
    history(100_000, 1, { metrics: { etcd_debugging_mvcc_keys_total: 1 } }),
    [],
  ],
  [
    "members without metrics or without a status are passed over",
    { ...history(100_000, 1), m1: { view: { metrics: undefined } }, m2: denying },
    ["critical no-tolerance", "warning member-isolated m2", noCompaction, "warning access-denied"],
  ],
  [
    "the steps for the quota are not repeated",
    history(100_000, 1, { ...full, ...retention("0") }),
    [nearlyFull, { name: noCompaction, steps: [autoCompaction] }],
  ],
])("history: %s", check);

const deleted = { metrics: { 'quorate_disk_files_missing{path="/d/member/snap"}': 1 } };

test.each([
  ["those of one member are critical", { m2: deleted }, ["critical files-deleted"]],
  ["those of all members are one finding", { m1: deleted, m2: deleted, m3: deleted }, ["critical files-deleted"]],
])("deleted files: %s", check);

const withFree = (bytes) => ({ m2: { metrics: { 'quorate_disk_free_bytes{path="/my data"}': bytes } } });

test.each([
  ["room for the database and 512 MiB is enough", withFree(513 * 2 ** 20), []],
  ["one byte less is a warning", withFree(513 * 2 ** 20 - 1), ["warning disk-nearly-full m2"]],
  ["room for one segment of the WAL is a warning", withFree(64e6), ["warning disk-nearly-full m2"]],
  [
    "less is critical",
    withFree(64e6 - 1),
    [{ name: "critical disk-full m2", steps: ["on m2: $ df -h '/my data'", "on m2: Enlarge the disk…"] }],
  ],
])("free space: %s", check);

const metrics = new Metrics(String.raw`# HELP calls 5
calls_total 99
all_calls 99
calls{code="ok",path="/a b"} 1.5e3
calls{code="ok",path="say \"x\",y=\\"} 2
calls{code="bad",path=""} 4
bound +Inf
idle 0
`);

test("samples of a metric have their labels, without escapes", () => {
  expect(metrics.samples("calls")).toEqual([
    { labels: { code: "ok", path: "/a b" }, value: 1500 },
    { labels: { code: "ok", path: 'say "x",y=\\' }, value: 2 },
    { labels: { code: "bad", path: "" }, value: 4 },
  ]);
});

test.each([
  ["calls", undefined, 1506],
  ["calls", { code: "ok" }, 1502],
  ["calls", { code: "ok", path: "/a b" }, 1500],
  ["calls", { code: "bad", path: "/a b" }, undefined],
  ["call", undefined, undefined],
  ["bound", undefined, Number.POSITIVE_INFINITY],
  ["idle", undefined, 0],
])("the metric %s with the labels %j has the sum %s", (name, labels, sum) => {
  expect(metrics.value(name, labels)).toBe(sum);
});

test.each([
  [[5, 9, 10], 0.5, { above: 0, atMost: 1 }],
  [[5, 9, 10], 0.51, { above: 1, atMost: 2 }],
  [[5, 9, 10], 1, { above: 2, atMost: Number.POSITIVE_INFINITY }],
  [[0, 3, 3], 0, { above: 1, atMost: 2 }],
  [[0, 0, 0], 0.5, undefined],
  [[], 0.5, undefined],
])("a histogram with the counts %j has its quantile %s in the bucket %o", (counts, quantile, bucket) => {
  const text = counts.map((count, at) => `time_bucket{le="${[1, 2, "+Inf"][at]}"} ${count}`).join("\n");
  const buckets = new Metrics(text).buckets("time");
  expect([countOf(buckets), quantileOf(buckets, quantile)]).toEqual([counts.at(-1) ?? 0, bucket]);
});

const compacting = (keepsRoom) => ({ metrics: { quorate_compaction_keeps_room: keepsRoom } });
const index = (used, more = {}) => ({
  metrics: { quorate_memory_index_used_bytes: used, quorate_memory_index_limit_bytes: 100 * mib, ...more },
});
const memoryFull = "warning memory-nearly-full";
const moreMemory = "if the finding stays or returns: Delete keys…";

test.each([
  ["a file below 95 % is fine", { m1: compacting(1), m2: { ...quota, ...sized(95 * mib - 1) } }, []],
  ["a file of 95 % is nearly full", { m1: compacting(1), m2: { ...quota, ...sized(95 * mib) } }, [nearlyFull]],
  ["a file of 80 % is nearly full if it cannot help", { m1: compacting(0), m2: full }, [nearlyFull]],
  ["its free pages are fine", { m1: compacting(1), m2: { ...quota, ...sized(40 * mib, mib) } }, []],
  [
    "a smaller file is wasteful",
    { m1: compacting(1), m2: { ...quota, ...sized(39 * mib, mib) } },
    ["warning free-space"],
  ],
  ["an index below 95 % is fine", { m1: compacting(1), m2: index(95 * mib - 1) }, []],
  ["an index of 95 % is nearly full", { m1: compacting(1), m2: index(95 * mib) }, [memoryFull]],
  ["without it, an index below 80 % is fine", { m2: index(80 * mib - 1) }, []],
  [
    "without it, an index of 80 % needs a compaction",
    { m2: index(80 * mib) },
    [
      {
        name: memoryFull,
        evidence: ["m2: the key index takes 80.0 MiB of its 100.0 MiB, with 0 live keys"],
        steps: [...compact(50), moreMemory],
      },
    ],
  ],
  [
    "it is offered for a full index if it is off",
    { m2: index(80 * mib, { quorate_compact_near_quota: 0 }) },
    [{ name: memoryFull, steps: ["$ ctl(m1,m2,m3) cluster set compact-near-quota=on", moreMemory] }],
  ],
])("compaction near the quota: %s", check);
