/** A restore on a disk in memory. The package `crash` cuts the power at each of its operations. */
import { createHash } from "node:crypto";
import { AlarmType, authpb, decodeMetadata, encodeAlarmMember } from "@quorate/api";
import { DiskError, type DiskFile, emptyBytes, type LogFields, utf8Encode } from "@quorate/base";
import { MemoryDisk, type MemoryDiskOptions, VirtualClock } from "@quorate/base/testing";
import { decodeV2Store } from "@quorate/state";
import { logStart, Snapshotter, validSnapshots, Wal } from "@quorate/wal";
import { beforeAll, expect, test, vi } from "vitest";
import { changedDatabase, databaseOf, MemoryCluster, Node, valueAt } from "@quorate/member/testing";
import { newCluster } from "./first-log.ts";
import { inspectBackup, restoreBackup, RestoreError, type RestoreOptions, verifyBackup } from "./restore.ts";

const mebibyte = 1024 * 1024;
const sha256 = () => createHash("sha256");
const withChecksum = (bytes: Uint8Array) => Buffer.concat([bytes, sha256().update(bytes).digest()]);
const cluster = newCluster(new Map(["a", "b"].map((name) => [name, [`http://${name}:2380`]])), "restored");
const ids = cluster.members.map(({ id }) => id);
const idOf = (name: string) => cluster.members.find((member) => member.name === name)?.id ?? expect.fail(name);

let source: MemoryCluster;
/** Ends at revision 3. */
let database: Uint8Array;
beforeAll(async () => {
  source = await MemoryCluster.start(1);
  for (const value of ["1", "2"]) await source.settle(source.put(source.node("m1").running, "k", value));
  database = await databaseOf(source);
});

/** Returns a machine that has `backup` as /backup.db. */
function machineWith(backup: Uint8Array = withChecksum(database), diskOptions: MemoryDiskOptions = {}) {
  const disk = new MemoryDisk(diskOptions);
  const backupFile = disk.open("/backup.db", "createNew");
  backupFile.writeAt(backup, 0);
  const clock = new VirtualClock();
  const logged: [string, LogFields | undefined][] = [];
  const logger = { log: (_level: string, message: string, fields?: LogFields) => void logged.push([message, fields]) };
  const ports = { disk, clock, logger, sha256, onRead: vi.fn<(done: number, all: number) => void>() };
  const defaults = { backupPath: "/backup.db", dataDir: "/data", walDir: undefined, cluster, memberId: idOf("a") };
  const restore = (options: Partial<RestoreOptions> = {}) =>
    clock.finish(
      restoreBackup({ ...defaults, skipChecksum: false, bumpRevision: 0, dropsSpaceAlarms: false, ...options }, ports),
    );
  return { ...ports, ports, backupFile, logged, restore };
}

test.each([
  [0, 3, { a: -1, b: -1 }, ""],
  [1, 4, { a: 4, b: 4 }, ""],
  [100, 103, { a: 102, b: 102 }, ""],
  [100, 103, { a: 103, b: 103 }, "ab"],
  // etcdutl and earlier releases always compact the new revision.
  [100, 103, { a: 102, b: 103 }, "b"],
])(
  "members that were restored with a bump of %d form the new cluster after a power cut, at revision %d, compacted to %j",
  async (bumpRevision, revision, compacted, marking) => {
    const restored = new MemoryCluster();
    for (const name of ["a", "b"]) {
      const { disk, restore, logged } = machineWith();
      await restore({ memberId: idOf(name), bumpRevision, marksCompacted: marking.includes(name) });
      disk.crash();
      restored.nodes.set(name, new Node(name, disk));
      const bump = { "latest-revision": 3, "bump-amount": bumpRevision, "new-latest-revision": revision };
      expect(logged.filter(([message]) => message.includes("revision")).map(([, fields]) => fields)).toEqual(
        bumpRevision === 0 ? [] : [bump, { revision: compacted[name] }],
      );
    }
    const a = await restored.boot("a");
    const b = await restored.boot("b");
    for (const { id, clusterId, options, stateMachine } of [a, b]) {
      expect([id, clusterId]).toEqual([idOf(options.name), cluster.clusterId]);
      expect(stateMachine.membership.list()).toEqual(cluster.members);
      expect([stateMachine.appliedState.index, stateMachine.store.revision]).toEqual([2, revision]);
      expect(stateMachine.store.compactRevision).toBe(compacted[options.name]);
    }
    expect(valueAt(b, "k")).toBe("2");
    await restored.clock.until(() => restored.leader() !== undefined);
    await restored.settle(restored.put(restored.leader() ?? a, "k", "3"));
    await restored.clock.until(() => valueAt(a, "k") === "3" && valueAt(b, "k") === "3");
  },
);

const user = (password: string) => authpb.encodeUser({ name: utf8Encode("eve"), password: utf8Encode(password) });
const withRow = async (bucket: string, key: Uint8Array, row: Uint8Array) =>
  withChecksum(
    await changedDatabase(source, database, (batch) => {
      batch.put(batch.createBucket(utf8Encode("authUsers")), utf8Encode("eve"), user("one hash"));
      batch.put(batch.createBucket(utf8Encode(bucket)), key, row);
    }),
  );

test.each([
  ["a user", false, "authUsers", utf8Encode("bob"), authpb.encodeUser({ name: utf8Encode("bob") })],
  ["a role", false, "authRoles", utf8Encode("r"), authpb.encodeRole({ name: utf8Encode("r") })],
  ["the revision of the users", false, "auth", utf8Encode("authRevision"), Uint8Array.of(0, 0, 0, 0, 0, 0, 0, 9)],
  ["authentication", false, "auth", utf8Encode("authEnabled"), Uint8Array.of(1)],
  ["an alarm", false, "alarm", encodeAlarmMember({ memberId: 7n, alarm: AlarmType.NOSPACE }), emptyBytes],
  ["the hash of one password, as in etcd 3.4", true, "authUsers", utf8Encode("eve"), user("another hash")],
])(
  "members from snapshots of one revision that differ in %s serve together: %s",
  async (_what, serves, bucket, key, row) => {
    const logged: string[] = [];
    const restored = new MemoryCluster({
      logger: {
        log: (_level, text, fields) =>
          void logged.push(
            `${text} ${Object.values(fields ?? {})
              .map(String)
              .join()}`,
          ),
      },
    });
    const backups = {
      a: await withRow("authUsers", utf8Encode("eve"), user("one hash")),
      b: await withRow(bucket, key, row),
    };
    for (const [name, backup] of Object.entries(backups)) {
      const { disk, restore } = machineWith(backup);
      await restore({ memberId: idOf(name), bumpRevision: 100 });
      restored.nodes.set(name, new Node(name, disk));
    }
    for (const name of ["a", "b"]) await restored.boot(name);
    await restored.clock.advance(10_000);
    expect([restored.leader() !== undefined, logged.join().includes("need the same snapshot")]).toEqual([
      serves,
      !serves,
    ]);
  },
);

test.each([
  ["http://localhost:2380", "http://a:2380"],
  ["http://chosen:2380", "http://chosen:2380"],
])("the only member of a restore with the peer URL %s has %s when it is ready", async (url, expected) => {
  const { disk, restore } = machineWith();
  const alone = newCluster(new Map([["default", [url]]]), "restored");
  await restore({ cluster: alone, memberId: alone.members[0].id });
  const restored = new MemoryCluster();
  restored.nodes.set("a", new Node("a", disk));
  const member = await restored.boot("a");
  await restored.clock.finish(member.publisher.whenPublished());
  expect(member.stateMachine.membership.list()).toMatchObject([{ name: "a", peerUrls: [expected] }]);
});

test("a restore writes the log and the Raft snapshot from which etcd reads the members", async () => {
  const { disk, logger, restore } = machineWith();
  await restore({ walDir: "/log", walSegmentBytes: 64_000 });
  expect(disk.list("/data/member")).toEqual(["snap"]);
  expect(disk.info(`/log/${disk.list("/log").find((name) => name.endsWith(".wal"))}`)?.size).toBe(64_000);
  const snapshot = new Snapshotter(disk, "/data/member/snap", logger).load(validSnapshots(disk, "/log"));
  const confState = { voters: ids, learners: [], votersOutgoing: [], learnersNext: [], autoLeave: false };
  expect(snapshot?.metadata).toEqual({ index: 2, term: 1, confState });
  expect(decodeV2Store(snapshot?.data ?? emptyBytes)).toMatchObject({
    members: cluster.members.map((member) => ({ ...member, name: "" })),
    removed: [],
  });
  const { wal, metadata, hardState, entries } = await Wal.open(disk, "/log", logStart);
  await wal.close();
  expect(decodeMetadata(metadata)).toEqual({ nodeId: idOf("a"), clusterId: cluster.clusterId });
  expect([hardState.commit, entries.length]).toEqual([2, 2]);
});

test("a restore uses an empty directory, and removes what a killed restore has left there", async () => {
  const { disk, restore } = machineWith();
  disk.makeDirectory("/empty");
  disk.makeDirectory("/killed/member.restoring/snap");
  disk.open("/killed/member.restoring/snap/db", "create").close();
  for (const dataDir of ["/empty", "/killed"]) {
    await restore({ dataDir });
    expect([disk.list(dataDir), disk.list(`${dataDir}/member`)]).toEqual([["member"], ["snap", "wal"]]);
  }
});

test.each([
  [{ dataDir: "/used" }, 'data-dir "/used" not empty or could not be read'],
  [{ dataDir: "/backup.db" }, 'data-dir "/backup.db" not empty or could not be read'],
  [{ walDir: "/used" }, 'wal-dir "/used" exists'],
])("a restore to %j is refused, and removes nothing", async (options, message) => {
  const { disk, restore } = machineWith();
  for (const name of ["member", "member.restoring"]) disk.makeDirectory(`/used/${name}`);
  await expect(restore(options)).rejects.toEqual(new RestoreError(message));
  expect([disk.list("/"), disk.list("/used")]).toEqual([
    ["backup.db", "used"],
    ["member", "member.restoring"],
  ]);
});

test.each([
  [undefined, []],
  ["/log", ["data"]],
])("a restore with the log in %s that fails at its last step removes only what it created", async (walDir, before) => {
  const { disk, restore } = machineWith(undefined, {
    before({ operation, path }) {
      if (operation === "rename" && path === "/data/member.restoring") throw new DiskError(operation, path, "EIO");
    },
  });
  for (const name of before) disk.makeDirectory(name);
  await expect(restore({ walDir })).rejects.toThrow("EIO");
  expect(disk.list("/")).toEqual(["backup.db", ...before]);
  for (const name of before) expect(disk.list(name)).toEqual([]);
});

test("a backup of several chunks is verified to its last byte, and the progress counts the database", async () => {
  const backup = withChecksum(Buffer.alloc(2 * mebibyte + 512, "abc"));
  const { ports, onRead, backupFile } = machineWith(backup);
  verifyBackup("/backup.db", ports);
  const all = backup.length - 32;
  expect(onRead.mock.calls).toEqual([mebibyte, 2 * mebibyte, all].map((done) => [done, all]));
  backupFile.writeAt(Uint8Array.of(0), all - 1);
  expect(() => verifyBackup("/backup.db", ports)).toThrow(/^expected sha256 \[/);
  onRead.mockImplementation(() => backupFile.truncate(all - 1));
  expect(() => verifyBackup("/backup.db", ports)).toThrow("/backup.db became shorter while it was read");
  expect(() => verifyBackup("/backup.db", ports)).toThrow("snapshot missing hash");
});

test.each([70, 100])(
  "a restore of %d MiB fsyncs after each 32 MiB, one fsync at a time, and stops if the second one fails",
  async (sizeMiB) => {
    const { disk, clock, restore, backupFile } = machineWith(emptyBytes);
    backupFile.truncate(sizeMiB * mebibyte);
    const syncedMiB: number[] = [];
    let writtenBytes = 0;
    let running = 0;
    const copy = {
      writeAt: (bytes: Uint8Array, at: number) => void (writtenBytes = at + bytes.length),
      async sync() {
        expect(running++).toBe(0);
        syncedMiB.push(writtenBytes / mebibyte);
        await clock.sleep(10);
        running -= 1;
        if (syncedMiB.length === 2) throw new DiskError("sync", "db", "EIO");
      },
      close: () => expect(running).toBe(0),
    };
    const open = disk.open.bind(disk);
    disk.open = (path, how) => (how === "createNew" ? (copy as unknown as DiskFile) : open(path, how));
    await expect(restore({ skipChecksum: true })).rejects.toThrow("EIO");
    expect(syncedMiB).toEqual([32, 64]);
  },
);

test("an inspection counts the leases of a backup, and neither it nor a restore changes the backup or leaves a file open", async () => {
  const withLease = await changedDatabase(source, database, (batch) => {
    batch.put(batch.createBucket(utf8Encode("lease")), new Uint8Array(8), emptyBytes);
  });
  const { disk, clock, ports, restore } = machineWith(withChecksum(withLease));
  const open = vi.spyOn(disk, "open");
  const content = await clock.finish(inspectBackup("/backup.db", ports));
  expect(content).toEqual({ revision: 3, leases: 1, alarms: [], usesAuthentication: false, settingRows: [] });
  await restore();
  expect(new Set(open.mock.calls.filter(([path]) => path === "/backup.db").map(([, how]) => how))).toEqual(
    new Set(["read"]),
  );
  for (const { type, value } of open.mock.results) {
    if (type === "return") expect(() => value.readAt(new Uint8Array(1), 0), value.path).toThrow(DiskError);
  }
});

test.each([
  ["cluster", "clusterVersion"],
  ["meta", "storageVersion"],
])("a restore accepts 3.7 in the row %s/%s, refuses 3.8, and then leaves no file", async (bucket, row) => {
  const machineAt = async (version: string) => {
    const changed = await changedDatabase(source, database, (batch) =>
      batch.put(utf8Encode(bucket), utf8Encode(row), utf8Encode(version)),
    );
    return machineWith(withChecksum(changed));
  };
  await (await machineAt("3.7.0")).restore();
  const { clock, disk, ports, restore } = await machineAt("3.8.0");
  await expect(restore()).rejects.toThrow("3.8.0, which is too new");
  await expect(clock.finish(inspectBackup("/backup.db", ports))).rejects.toThrow(RestoreError);
  expect(disk.list("/")).toEqual(["backup.db"]);
});
