/** A restore of a backup that a full disk, a failed operation or a power cut ends. */
import { createHash } from "node:crypto";
import { Backend, checkDatabase } from "@quorate/backend";
import { DiskError, hexId, silentLogger } from "@quorate/base";
import { MemoryDisk, VirtualClock } from "@quorate/base/testing";
import type { MemberOptions } from "@quorate/member";
import { newCluster, restoreBackup, type RestoreOptions, type RestorePorts } from "@quorate/datadir";
import { openMember } from "@quorate/machine";
import { beforeAll, describe, expect, test } from "vitest";
import { stoppedBaseline } from "./baseline-directories.ts";
import { CrashPoints } from "./crash-points.ts";
import { CrashImage } from "./disk-image.ts";
import { defaultBounds, keptBy, lossPatternsAt } from "./loss-patterns.ts";
import { RecordingDisk } from "./recording-disk.ts";
import { databasePath, runMemberOptions, portsOf } from "./setting.ts";

const cluster = newCluster(
  new Map([
    ["a", ["http://a:2380"]],
    ["b", ["http://b:2380"]],
  ]),
  "restored",
);
const self = cluster.members.find(({ name }) => name === "a") ?? expect.fail("a is a member");

const options = (walDir?: string): RestoreOptions => ({
  backupPath: "/backup.db",
  dataDir: "/new/a.etcd",
  walDir,
  cluster,
  memberId: self.id,
  skipChecksum: false,
  bumpRevision: 1_000_000_000,
  dropsSpaceAlarms: true,
  walSegmentBytes: 64_000,
});

const portsFor = (disk: RestorePorts["disk"], clock: VirtualClock): RestorePorts => ({
  disk,
  clock,
  logger: silentLogger,
  sha256: () => createHash("sha256"),
});

const started: MemberOptions = { ...runMemberOptions({}), name: "a", dataDir: "/new/a.etcd" };

let backup: Uint8Array;
beforeAll(async () => {
  const clock = new VirtualClock();
  const disk = new RecordingDisk((await stoppedBaseline()).image, { record: false });
  const options = { clock, logger: silentLogger, pageCacheBytesMax: 1_000_000, batchIntervalMs: 100, batchLimit: 100 };
  const database = await clock.finish(Backend.open(disk, databasePath, { ...options, growBytes: 0, readOnly: true }));
  const snapshot = database.snapshot();
  const content = Buffer.concat([...snapshot.chunks(1_000_000)]);
  snapshot.close();
  await clock.finish(database.close());
  backup = Buffer.concat([content, createHash("sha256").update(content).digest()]);
});

function addBackup(disk: RestorePorts["disk"]): void {
  const file = disk.open("/backup.db", "createNew");
  file.writeAt(backup, 0);
  file.close();
  disk.makeDirectory("/new");
}

/** Starts the restored member. Returns its cluster and revision, or why it refuses. */
async function start(disk: RestorePorts["disk"], walDir?: string): Promise<string> {
  const clock = new VirtualClock();
  try {
    const storage = await clock.finish(openMember({ ...started, walDir }, portsOf({}, clock, disk)));
    const { clusterId, memberId, stateMachine } = storage;
    const members = stateMachine.membership.list().map(({ name }) => name);
    await clock.finish(storage.close());
    const [problem] = checkDatabase(disk, "/new/a.etcd/member/snap/db");
    if (problem !== undefined) return problem.message;
    return `${hexId(memberId)} of ${hexId(clusterId)} with ${members.sort().join()} at ${stateMachine.store.revision}`;
  } catch (error) {
    return String(error);
  }
}

const unfinished = "a restore of a backup to /new/a.etcd did not finish";
const complete = `${hexId(self.id)} of ${hexId(cluster.clusterId)} with a,b at 1000000`;

describe("a restore of a backup", () => {
  test.each([undefined, "/new/wal"])(
    "a power cut at any disk operation leaves a complete member, or one that refuses to start (WAL in %s)",
    async (walDir) => {
      const clock = new VirtualClock();
      const base = CrashImage.empty();
      addBackup(new RecordingDisk(base, { record: false }));
      const disk = new RecordingDisk(base.fork());
      await clock.finish(restoreBackup(options(walDir), portsFor(disk, clock)));
      const points = new CrashPoints(base, disk.journal);
      const seen = new Map<string, string>();
      do {
        for (const pattern of lossPatternsAt(points, defaultBounds, 1)) {
          const kept = keptBy(pattern);
          const key = points.key(kept);
          if (seen.has(key)) continue;
          const image = new RecordingDisk(points.image(kept), { record: false });
          const isComplete = image.info("/new/a.etcd/member") !== undefined;
          const hasLog = walDir !== undefined && image.info(walDir) !== undefined;
          const found = isComplete || hasLog ? await start(image, walDir) : "none";
          seen.set(key, found);
          if (isComplete) expect(found, `${points.at}:${pattern}`).toContain(complete);
          else if (hasLog) expect(found, `${points.at}:${pattern}`).toContain(unfinished);
          else if (seen.size % 100 === 0) {
            await clock.finish(restoreBackup(options(walDir), portsFor(image, clock)));
            expect(await start(image, walDir)).toContain(complete);
          }
        }
      } while (points.advance());
      expect(seen.size).toBeGreaterThan(50);
      const end = new RecordingDisk(points.image(keptBy("none")), { record: false });
      expect(await start(end, walDir)).toContain(complete);
    },
  );

  test.each([undefined, "/new/wal"])("a failed disk operation leaves nothing behind (WAL in %s)", async (walDir) => {
    const clock = new VirtualClock();
    let count = 0;
    let failing = Number.POSITIVE_INFINITY;
    const disk = new MemoryDisk({
      before: ({ operation, path }) => {
        count += 1;
        if (count === failing) throw new DiskError(operation, path, "ENOSPC");
      },
    });
    addBackup(disk);
    for (let next = 1; ; next++) {
      count = 0;
      failing = next;
      const error = await clock.finish(restoreBackup(options(walDir), portsFor(disk, clock)).catch((e: unknown) => e));
      if (error === undefined) break;
      expect(error).toBeInstanceOf(DiskError);
      expect(disk.list("/new")).toEqual([]);
    }
    expect(count).toBeGreaterThan(20);
    failing = Number.POSITIVE_INFINITY;
    expect(await start(disk, walDir)).toContain(complete);
  });

  test("a failed read of the backup leaves nothing behind", async () => {
    const clock = new VirtualClock();
    const disk = new MemoryDisk();
    addBackup(disk);
    const open = disk.open.bind(disk);
    disk.open = (path, mode, permissions) => {
      const file = open(path, mode, permissions);
      if (path !== "/backup.db") return file;
      file.readAt = () => {
        throw new DiskError("read", path, "EIO");
      };
      return file;
    };
    await expect(clock.finish(restoreBackup(options(), portsFor(disk, clock)))).rejects.toThrow("EIO");
    expect(disk.list("/new")).toEqual([]);
  });

  test("a member refuses to start in a directory with an unfinished restore, which can then be repeated", async () => {
    const clock = new VirtualClock();
    const disk = new MemoryDisk();
    addBackup(disk);
    disk.makeDirectory("/new/a.etcd/member.restoring/snap");
    expect(await start(disk)).toContain(unfinished);
    await clock.finish(restoreBackup(options(), portsFor(disk, clock)));
    expect(await start(disk)).toContain(complete);
  });
});
