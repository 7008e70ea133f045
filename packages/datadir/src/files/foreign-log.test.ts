import { expect, test } from "vitest";
import { foreignnessOf } from "./foreign-log.ts";

const never = Number.POSITIVE_INFINITY;
const origin = (mark: number) => ({ term: 1, from: 1, to: 3, markIndex: 1, mark });
const led = (mark: number) => ({ term: 2, from: 4, to: 9, markIndex: 5, mark });
const stamp = (spans?, clusterId = 7n, index = 3) => ({ stamp: { clusterId, index, spans } });

/** What the tools of Quorate and of etcd 3.5 or later restore for three members. */
const restored = {
  index: 3,
  term: 1,
  revision: 50,
  hasContent: true,
  memberIds: [1n, 2n, 3n],
  isUnpublished: true,
  modifiedMs: 20,
};
const by34 = { term: 0, isUnpublished: false, memberIds: [8n] };
const used = { index: 9, term: 2, isUnpublished: false };

/** The log of a member that has taken writes, and was stopped before the database was written. */
const firstStart = {
  ...{ memberId: 1n, clusterId: 7n, bootstrapEnd: 3, restoredAt: 0, isBound: false, snapshotIndex: 0, commit: 30 },
  lastIndex: 30,
  ...{ firstClientIndex: 10, firstPutIndex: 10, head: new Map([[5, { term: 2, mark: 55 }]]), modifiedMs: 10 },
};
const ofRestore = { restoredAt: 3 };
const bound = { restoredAt: 3, isBound: true };
const crashed = { restoredAt: 3, wasInterrupted: true, modifiedMs: 20 };
const purged = { bootstrapEnd: 0, snapshotIndex: 20 };

test.each([
  ["a restored database, and the log of a first start", {}, {}, "foreign"],
  ["a database that etcd 3.4 has restored, and the log of a first start", by34, {}, "foreign"],
  ["a restored database, and a log without its beginning", {}, purged, "foreign"],
  ["a database that etcd 3.4 has restored, and a log without its beginning", by34, purged, "foreign"],
  [
    "a restored database, and the log of a restore with more members",
    {},
    { restoredAt: 5, bootstrapEnd: 5 },
    "foreign",
  ],
  ["a restored database, and the log of another member", {}, { ...crashed, memberId: 9n }, "foreign"],
  ["a restored database that was started once, and the log of a first start", stamp([origin(9)]), {}, "foreign"],
  [
    "a restore of more members by etcd 3.4, and the log of a first start",
    { ...by34, revision: 2 },
    { bootstrapEnd: 1 },
    "foreign",
  ],
  [
    "a restore of more members by etcd 3.4, and a bound log",
    by34,
    { ...bound, restoredAt: 1, bootstrapEnd: 1 },
    "foreign",
  ],
  [
    "a database that has run in etcd after its restore, and the log of a first start",
    { ...used, index: 12 },
    {},
    "foreign",
  ],
  ["a database that has run under another cluster ID", { ...used, ...stamp([led(55)], 8n) }, {}, "foreign"],
  ["a database that has run under another leader", { ...used, ...stamp([led(56)]) }, bound, "foreign"],
  ["a restored database, and a bound log after a crash", {}, { ...crashed, ...bound }, "restored-again"],
  [
    "a restored database, and an unbound log that was closed",
    {},
    { ...crashed, wasInterrupted: false },
    "restored-again",
  ],
  [
    "a restored database that is newer than its unbound log",
    {},
    { ...crashed, commit: 3, modifiedMs: 19 },
    "restored-again",
  ],
  [
    "a restored database, and an unbound log with a later snapshot",
    {},
    { ...crashed, snapshotIndex: 20 },
    "restored-again",
  ],
  ["a database that etcd 3.4 has restored, and an unbound log with puts", by34, ofRestore, "restored-again"],
])("%s do not belong together", (_, database, log, verdict) => {
  expect(foreignnessOf({ ...restored, ...database }, { ...firstStart, ...log })).toBe(verdict);
});

test.each([
  ["a lost database", { index: 0 }, {}],
  ["the database of a first start before its first leader", { hasContent: false, revision: 1 }, {}],
  ["such a database to which etcd 3.4 has added leases", stamp([origin(0)]), {}],
  ["a restore before its first start", {}, { ...ofRestore, commit: 3, firstClientIndex: never, firstPutIndex: never }],
  ["a restore whose writes are not committed", {}, { ...ofRestore, commit: 9 }],
  ["a restore whose member was killed before its first commit", {}, crashed],
  [
    "a restore whose member was killed while it installed a snapshot",
    {},
    { ...crashed, snapshotIndex: 20, hasReceived: true },
  ],
  ["a restore with its stamp", stamp([origin(9)]), bound],
  ["a restore to which etcd 3.4 has added only leases", by34, { ...ofRestore, firstPutIndex: never }],
  ["a restore that etcd has continued", { ...used, ...stamp(undefined, 8n, 500) }, ofRestore],
  ["a bound restore that etcd has continued", { ...used, ...stamp() }, bound],
  [
    "a restore that etcd has led to the stamp of its backup",
    { ...used, ...stamp([led(56)]) },
    { ...ofRestore, firstPutIndex: never },
  ],
  ["a database with its own lineage", { ...used, ...stamp([led(55)]) }, {}],
  ["a database of etcd", { ...used, index: 12, revision: 4 }, {}],
  ["a database of etcd after the end of a damaged log", used, { lastIndex: 5, firstClientIndex: never }],
  ["a database of etcd after a jump of the revision", used, { hasJump: true }],
  ["a database that was received from a restored cluster", { ...used, index: 20 }, purged],
])("%s fits its log", (_, database, log) => {
  expect(foreignnessOf({ ...restored, ...database }, { ...firstStart, ...log })).toBeUndefined();
});
