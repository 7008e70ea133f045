/** The first starts of a restored member, and what it takes over from its backup. */
import { createHash } from "node:crypto";
import { encodeLeaseGrantRequest } from "@quorate/api";
import { silentLogger, toLeaseId } from "@quorate/base";
import { databaseOf, MemoryCluster, valueAt } from "@quorate/member/testing";
import { anonymous, RequestKind } from "@quorate/state";
import { expect, test } from "vitest";
import { inspectDirectory } from "../inspection/inspection.ts";
import { countLaterWrites, salvageBackup } from "../inspection/salvage.ts";
import { mayRepeatRevisions } from "../records/repeated-revisions.ts";
import { bootstrapRow, changedSettings, listSettings, settingRow } from "../records/settings.ts";
import { newCluster } from "./first-log.ts";
import { isDamage } from "./opening.ts";
import { inspectBackup, restoreBackup } from "./restore.ts";

const database = "/data/member/snap/db";
const walDir = "/data/member/wal";

/** A running member with the key `k`, and its backup in /backup.db. */
async function withBackup(overrides = {}, beforeBackup = async (_cluster: MemoryCluster) => {}) {
  const cluster = await MemoryCluster.start(1, { overrides });
  const node = cluster.node("m1");
  const { disk } = node;
  const ports = { disk, clock: cluster.clock, logger: silentLogger, sha256: () => createHash("sha256") };
  const put = (value: string) => cluster.settle(cluster.put(node.running, "k", value));
  const stop = async () => node.member && (await cluster.settle(node.running.stop()));
  const restore = (dataDir: string, options = {}) => {
    const ids = newCluster(new Map([["m1", [node.url]]]), "test");
    const source = { backupPath: "/backup.db", skipChecksum: true, bumpRevision: 100, dropsSpaceAlarms: false };
    return cluster.settle(
      restoreBackup({ ...source, dataDir, cluster: ids, memberId: ids.members[0].id, ...options }, ports),
    );
  };
  const boot = async () => {
    const member = await cluster.boot("m1");
    await cluster.clock.until(() => member.isLeader && member.publisher.isPublished);
    return member;
  };
  await put("saved");
  await beforeBackup(cluster);
  const backup = disk.open("/backup.db", "create");
  backup.writeAt(await databaseOf(cluster), 0);
  await Promise.all([backup.sync(), disk.syncDirectory("/")]);
  return {
    ...{ cluster, node, disk, ports, put, stop, restore, boot },
    restoreWhole: async (options = {}) => {
      await stop();
      disk.removeTree("/data");
      await restore("/data", options);
      return await boot();
    },
    swapDatabase: async () => {
      await restore("/spare");
      disk.rename("/spare/member/snap/db", database);
    },
  };
}

test.each([
  ["a first start", false, {}],
  ["a first start with a Raft snapshot", false, { snapshotCount: 5 }],
  ["the same restore", true, {}],
  ["the same restore with a Raft snapshot", true, { snapshotCount: 5 }],
])(
  "a restored database is refused on the log of %s, and no tool adds that log to it",
  async (_, wasRestored, overrides) => {
    const { cluster, ports, put, restoreWhole, swapDatabase } = await withBackup(overrides);
    if (wasRestored) await restoreWhole();
    for (let at = 0; at < 10; at++) await put("later");
    cluster.kill("m1");
    await swapDatabase();
    const error = await cluster.boot("m1").catch((thrown: unknown) => thrown);
    expect(error.message).toMatch(
      /was not written with it.*`quorateutl snapshot restore`.*put the former database back$/,
    );
    expect(isDamage(error)).toBe(false);
    expect(await cluster.settle(countLaterWrites(database, walDir, ports))).toBe(0);
    const inspection = await cluster.settle(inspectDirectory("/data", walDir, ports));
    expect(inspection).toMatchObject({ database: { problem: "foreign" }, remains: { database: undefined } });
    const salvaged = cluster.settle(salvageBackup({ databasePath: database, walDir, backupPath: "/new.db" }, ports));
    if (wasRestored) expect(await salvaged).toMatchObject({ isRestoredAgain: true });
    else await expect(salvaged).rejects.toThrow(/not written with it|another cluster or timeline/);
  },
);

test("a restored database that has run in another folder is refused on the old log", async () => {
  const { cluster, node, disk, put, stop, restore, boot } = await withBackup();
  for (let at = 0; at < 10; at++) await put("later");
  await stop();
  await restore("/spare");
  node.overrides = { dataDir: "/spare" };
  await boot();
  await stop();
  node.overrides = {};
  disk.rename("/spare/member/snap/db", database);
  await expect(cluster.boot("m1")).rejects.toThrow("was not written with it");
});

test("a restored member keeps its writes after power cuts before its first ordinary commit", async () => {
  const { cluster, put, restoreWhole, boot } = await withBackup({ backendBatchMs: 3_600_000 });
  await restoreWhole();
  for (const value of ["first", "second"]) {
    await put(value);
    cluster.kill("m1");
    expect(valueAt(await boot(), "k")).toBe(value);
  }
});

test.each(["never", "always"])(
  "a restore gives a lease its full time, if checkpoints are stored %s",
  async (storage) => {
    const id = toLeaseId(7n);
    const overrides = { leaseCheckpoints: true, leaseCheckpointMs: 1000, leaseCheckpointStorage: storage };
    const { cluster, restoreWhole } = await withBackup(overrides, async (source) => {
      const member = source.node("m1").running;
      const grant = encodeLeaseGrantRequest({ id, ttl: 10 });
      await source.settle(
        new Promise((settle, fail) => member.propose(RequestKind.leaseGrant, grant, { settle, fail }, anonymous)),
      );
      await source.clock.advance(7500);
      expect(member.stateMachine.leases.get(id)?.remainingTtlSeconds).toBeLessThan(5);
    });
    const { ttlSeconds } = await cluster.settle((await restoreWhole()).leases.timeToLive(id, false));
    expect(ttlSeconds).toBeGreaterThanOrEqual(10);
  },
);

test("a restore keeps the settings, also those that only the WAL had, and an operator can change them", async () => {
  const { cluster, node, disk, ports, restoreWhole, boot } = await withBackup({ backendBatchMs: 3_600_000 });
  const changed = [
    { name: "replace-after", value: "never" },
    { name: "compact-near-quota", value: "off" },
  ];
  const { extension, appliedState } = node.running.stateMachine;
  extension.put(settingRow(changed[0]).key, "1h", appliedState.index);
  extension.put(settingRow(changed[1]).key, "off", appliedState.index);
  await databaseOf(cluster);
  await cluster.settle(node.running.settings.set([changed[0]]));
  cluster.kill("m1");
  disk.remove("/backup.db");
  expect(
    await cluster.settle(salvageBackup({ databasePath: database, walDir, backupPath: "/backup.db" }, ports)),
  ).toMatchObject({ replayed: 1 });
  const { settingRows } = await cluster.settle(inspectBackup("/backup.db", ports));
  expect(changedSettings(settingRows, [bootstrapRow])).toEqual(changed);
  expect(changedSettings(settingRows)).toEqual([changed[0]]);

  node.overrides = { bootstrapRows: [bootstrapRow] };
  const restored = await restoreWhole();
  expect(listSettings(restored.stateMachine.extension)).toEqual(expect.arrayContaining(changed));
  await cluster.settle(restored.settings.set([{ name: "replace-after", value: "2m" }]));
  cluster.kill("m1");
  const expected = [{ name: "replace-after", value: "2m" }, changed[1]];
  expect(listSettings((await boot()).stateMachine.extension)).toEqual(expect.arrayContaining(expected));
});

test.each([
  ["a fixed bump", {}, true],
  ["no bump", { bumpRevision: 0 }, true],
  ["a revision from the clock", { isByClock: true }, false],
])("whether revisions may repeat after a restore with %s lasts over a restart", async (_, options, mayRepeat) => {
  const { cluster, node, restoreWhole, boot } = await withBackup();
  expect(mayRepeatRevisions(node.running.stateMachine)).toBe(false);
  expect(mayRepeatRevisions((await restoreWhole(options)).stateMachine)).toBe(mayRepeat);
  cluster.kill("m1");
  expect(mayRepeatRevisions((await boot()).stateMachine)).toBe(mayRepeat);
});
