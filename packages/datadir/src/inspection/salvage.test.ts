import { createHash } from "node:crypto";
import { silentLogger } from "@quorate/base";
import { expect, test } from "vitest";
import { MemoryCluster } from "@quorate/member/testing";
import { hashOfFile } from "../files/offline.ts";
import { verifyBackup } from "../files/restore.ts";
import { holdersOf } from "./holders.ts";
import { inspectDirectory } from "./inspection.ts";
import { salvageBackup } from "./salvage.ts";

const database = "/data/member/snap/db";
const walDir = "/data/member/wal";

function copy(from, to, path) {
  const file = from.open(database, "read");
  const bytes = new Uint8Array(file.size());
  file.readAt(bytes, 0);
  to.open(path, "create").writeAt(bytes, 0);
}

/** A stopped member that has run twice. `/old.db` is its database after the first run. */
async function stopped(secondStart = {}, overrides = {}) {
  const cluster = await MemoryCluster.start(1, { overrides });
  const node = cluster.node("m1");
  const { disk } = node;
  const writeAndStop = async (member) => {
    await cluster.clock.until(() => member.isLeader);
    for (let at = 0; at < 20; at++) await cluster.settle(cluster.put(member, `k${at % 3}`, "v"));
    await cluster.settle(member.stop());
  };
  await writeAndStop(node.running);
  copy(disk, disk, "/old.db");
  node.overrides = secondStart;
  await writeAndStop(await cluster.boot("m1"));
  const ports = { disk, clock: cluster.clock, logger: silentLogger, sha256: () => createHash("sha256") };
  return {
    disk,
    ports,
    cluster,
    hashOf: (path) => cluster.settle(hashOfFile(path, 0, ports)),
    inspect: () => cluster.settle(inspectDirectory("/data", walDir, ports)),
    salvage: (options) => cluster.settle(salvageBackup({ walDir, backupPath: "/new.db", ...options }, ports)),
  };
}

test.each([
  ["the whole log", {}, {}],
  ["an older database and the log", { databasePath: "/old.db" }, {}],
  ["only the database", { databasePath: database, walDir: undefined }, {}],
  ["a log with a jump of the revision", {}, { forceNewCluster: true, jumpRevision: true }],
])("a backup that is salvaged from %s has the keys and revisions of the member", async (_, options, secondStart) => {
  const { salvage, hashOf, ports } = await stopped(secondStart);
  expect(await salvage(options)).toMatchObject({ stranded: 0 });
  verifyBackup("/new.db", ports);
  expect(await hashOf("/new.db")).toEqual(await hashOf(database));
});

test("a salvaged backup survives a power cut", async () => {
  const { salvage, disk, ports } = await stopped();
  await salvage({});
  disk.crash();
  expect(() => verifyBackup("/new.db", ports)).not.toThrow();
});

test("salvage refuses the database of another cluster and an existing target, and writes nothing", async () => {
  const { salvage, disk } = await stopped();
  copy((await stopped({}, { initialClusterToken: "other" })).disk, disk, "/other.db");
  await expect(salvage({ databasePath: "/other.db" })).rejects.toThrow("another cluster");
  await expect(salvage({ backupPath: "/old.db" })).rejects.toThrow("exists");
  expect(disk.list("/")).toEqual(["data", "old.db", "other.db"]);
});

test("a database that is older than the snapshot of its log cannot start, but yields the whole log", async () => {
  const { inspect, disk } = await stopped({ snapshotCount: 5 });
  const [before] = holdersOf([await inspect()]);
  expect(before.condition).toBe("intact");
  disk.rename("/old.db", database);
  expect(holdersOf([await inspect()])).toMatchObject([{ condition: "damaged", last: before.last }]);
});

function removeSnapshotFiles(disk) {
  const names = disk.list("/data/member/snap").filter((name) => name.endsWith(".snap"));
  for (const name of names) disk.remove(`/data/member/snap/${name}`);
}

test("a directory without .snap files and its first segment is intact, can be salvaged, and starts", async () => {
  const { inspect, salvage, hashOf, disk, cluster } = await stopped(
    {},
    { snapshotCount: 5, walSegmentBytes: 1024, walFilesMax: 0 },
  );
  removeSnapshotFiles(disk);
  disk.remove(`${walDir}/0000000000000000-0000000000000000.wal`);
  expect(holdersOf([await inspect()])).toMatchObject([{ condition: "intact" }]);
  await salvage({ databasePath: database });
  expect(await hashOf("/new.db")).toEqual(await hashOf(database));
  const member = await cluster.boot("m1");
  await cluster.clock.until(() => member.isLeader);
  expect(member.stateMachine.store.revision).toBe(41);
  await cluster.settle(member.stop());
  removeSnapshotFiles(disk);
  disk.remove(database);
  await expect(cluster.boot("m1")).rejects.toThrow("does not match with snapshot");
});

test("a member that has caught up by a snapshot starts without its .snap files", async () => {
  const cluster = await MemoryCluster.start(3, { overrides: { snapshotCount: 10, snapshotCatchUpEntries: 2 } });
  const leader = cluster.leader();
  const name = cluster.nameOf(cluster.up().find((member) => member !== leader));
  cluster.kill(name);
  for (let at = 0; at < 40; at++) await cluster.settle(cluster.put(leader, "k", "v"));
  const behind = await cluster.boot(name);
  await cluster.clock.until(() => behind.publisher.isPublished);
  await cluster.settle(behind.stop());
  removeSnapshotFiles(cluster.node(name).disk);
  const member = await cluster.boot(name);
  await cluster.clock.until(() => member.publisher.isPublished);
  expect(member.stateMachine.store.revision).toBe(41);
});
