/** The files that etcd 3.4 leaves after a restore: its database has the index of the restore until a key changes. */
import { createHash } from "node:crypto";
import * as api from "@quorate/api";
import { silentLogger, toLeaseId, utf8Encode } from "@quorate/base";
import { MemoryDisk } from "@quorate/base/testing";
import { databaseOf, MemoryCluster } from "@quorate/member/testing";
import { EntryType, newEntry } from "@quorate/raft";
import { encodeRaftRequest, RequestKind } from "@quorate/state";
import { logStart, Wal } from "@quorate/wal";
import { beforeAll, expect, test } from "vitest";
import { newCluster } from "./first-log.ts";
import { judgeLogFor, readDatabasePast } from "./pairing.ts";
import { restoreBackup } from "./restore.ts";

const paths = { walDir: "/data/member/wal", databasePath: "/data/member/snap/db" };
const [saved, other] = ["saved", "other"].map((key) => utf8Encode(key));
const lease = toLeaseId(7n);

let cluster: MemoryCluster;
let backup: Uint8Array;
beforeAll(async () => {
  cluster = await MemoryCluster.start(1);
  await cluster.settle(cluster.put(cluster.node("m1").running, "saved", "1"));
  backup = await databaseOf(cluster);
});

const header = { origin: 1, serial: 1, username: "", authRevision: 0 };
const put = (fields = {}) =>
  encodeRaftRequest(RequestKind.put, api.encodePutRequest({ key: other, ...fields }), header);
const grant = encodeRaftRequest(RequestKind.leaseGrant, api.encodeLeaseGrantRequest({ id: lease, ttl: 60 }), header);
const revoke = encodeRaftRequest(RequestKind.leaseRevoke, api.encodeLeaseRevokeRequest({ id: lease }), header);
const noSpace = api.encodeAlarmRequest({ action: 1, memberId: 1n, alarm: api.AlarmType.NOSPACE });
const alarm = encodeRaftRequest(RequestKind.alarm, noSpace, header);

/** A transaction that runs `operation` if `key` does not exist. */
function ifMissing(key: Uint8Array, operation: object = { requestPut: { ...api.newPutRequest(), key } }): Uint8Array {
  const compare = [{ ...api.newCompare(), key, target: 2, modRevision: 0 }];
  const txn = api.encodeTxnRequest({ compare, success: [{ ...api.newRequestOp(), ...operation }] });
  return encodeRaftRequest(RequestKind.txn, txn, header);
}
const deletion = (key: Uint8Array) => ifMissing(other, { requestDeleteRange: { ...api.newDeleteRangeRequest(), key } });

/** @param replaced an entry that the first of `requests` replaces. */
async function verdictAfter(requests: readonly Uint8Array[], replaced?: Uint8Array) {
  const disk = new MemoryDisk();
  const ports = { disk, clock: cluster.clock, logger: silentLogger, sha256: () => createHash("sha256") };
  disk.open("/backup.db", "create").writeAt(backup, 0);
  const ids = newCluster(new Map([["m1", ["http://m1:2380"]]]), "test");
  const source = { backupPath: "/backup.db", skipChecksum: true, bumpRevision: 0, dropsSpaceAlarms: false };
  await cluster.settle(
    restoreBackup({ ...source, dataDir: "/data", cluster: ids, memberId: ids.members[0].id }, ports),
  );
  const { wal } = await cluster.settle(Wal.open(disk, paths.walDir, logStart, { logger: silentLogger }));
  if (replaced !== undefined)
    wal.append({ term: 2, vote: 0n, commit: 1 }, [newEntry(EntryType.normal, 2, 2, replaced)]);
  const entries = requests.map((data, at) => newEntry(EntryType.normal, 3, 2 + at, data));
  wal.append({ term: 3, vote: 0n, commit: 1 + entries.length }, entries);
  await cluster.settle(wal.close());
  const database = await cluster.settle(readDatabasePast(paths.databasePath, ports));
  return await cluster.settle(judgeLogFor({ ...database, isUnpublished: false }, paths, ports));
}

test.each([
  ["a transaction whose comparison failed", [ifMissing(saved)]],
  ["a transaction that deleted nothing", [deletion(other)]],
  ["a put with a revoked lease", [grant, revoke, put({ lease })]],
  ["a put that keeps the value of a missing key", [put({ ignoreValue: true })]],
  ["a put during an alarm", [alarm, put()]],
])("a restored member of etcd 3.4 is intact after %s", async (_, requests) => {
  expect(await verdictAfter(requests)).toBeUndefined();
});

test("a restored member of etcd 3.4 is intact after a put that a later leader has replaced", async () => {
  expect(await verdictAfter([grant], put())).toBeUndefined();
});

test.each([
  ["a put", [put()]],
  ["a put with a new lease", [grant, put({ lease })]],
  ["a transaction that failed, and one that wrote", [ifMissing(saved), ifMissing(other)]],
  ["a transaction that deleted a key", [deletion(saved)]],
])("a restored database is refused next to a log of etcd 3.4 with %s", async (_, requests) => {
  expect(await verdictAfter(requests)).toBe("restored-again");
});
