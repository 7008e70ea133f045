import { createHash } from "node:crypto";
import { silentLogger } from "@quorate/base";
import { hashOfFile, newCluster, restoreBackup } from "@quorate/datadir";
import { type Directory, Inode } from "../disk/directory-tree.ts";
import { SimDisk } from "../disk/disk.ts";
import { DiskPort } from "../disk/disk-port.ts";
import { newData } from "../timelines/data-facts.ts";
import { clusterToken, type NodeWorld, type SimNode } from "../machine/node.ts";
import type { DiskImage, InitialCluster } from "../machine/node-state.ts";
import { ProcessClock } from "../time/clock.ts";
import { RandomStream } from "../time/random-stream.ts";
import { SimProcess } from "../time/scheduler.ts";
import type { World } from "../world.ts";

const sha256 = (): ReturnType<typeof createHash> => createHash("sha256");

/** Returns the database of a running member, followed by its SHA-256. */
export function backupOf({ disk, isUp }: SimNode): Buffer | undefined {
  const file = disk.names.find("/data/member/snap/db");
  if (!isUp || !(file instanceof Inode)) return undefined;
  // The rest of the file is only reserved.
  const bytes = new Uint8Array(file.pages.writtenSize);
  file.pages.read(bytes, 0);
  return Buffer.concat([bytes, sha256().update(bytes).digest()]);
}

/** Restores a backup for one member of `cluster`, on a spare disk without faults. */
export async function restoredFiles(
  { scheduler, plan }: NodeWorld,
  node: SimNode,
  backup: Buffer,
  members: InitialCluster["cluster"],
): Promise<{ readonly files: Directory; readonly origin: string | undefined }> {
  const random = new RandomStream(plan.seed, `restore ${node.name} ${scheduler.count}`);
  const process = new SimProcess(node.number);
  const spare = new SimDisk(scheduler, random, { syncUs: 50, syncJitterUs: 0 });
  const disk = new DiskPort(spare, process, () => node.time.wallMs());
  const clock = new ProcessClock(scheduler, process, node.time, random, { ...node.speed });
  const ports = { disk, clock, logger: silentLogger, sha256 };
  const backupPath = "/backup.db";
  const file = disk.open(backupPath, "createNew");
  file.writeAt(backup, 0);
  file.close();
  const cluster = newCluster(members, clusterToken);
  const self = cluster.members.find(({ name }) => name === (node.overrides.name ?? node.name));
  if (self === undefined) throw new Error(`${node.name} is no member of the restored cluster`);
  await restoreBackup(
    {
      backupPath,
      dataDir: "/data",
      walDir: undefined,
      cluster,
      memberId: self.id,
      skipChecksum: false,
      bumpRevision: 0,
      dropsSpaceAlarms: false,
      walSegmentBytes: plan.walSegmentBytes,
    },
    ports,
  );
  // Backups with the same keys are the same origin. An empty one is a first start, which `wipe` covers. Before its first
  // commit, a database has nothing that could be hashed.
  const content = await hashOfFile(backupPath, 0, ports).catch(() => "empty");
  disk.remove(backupPath);
  const files = spare.image();
  if (typeof content === "string" || content.revision <= 1) return { files, origin: undefined };
  const { revision, hash, compactRevision } = content;
  return { files, origin: `backup ${revision} ${compactRevision} ${hash} in ${cluster.clusterId.toString(16)}` };
}

/** The same, with its origin among the timelines of a world. Undefined for an empty backup. */
export async function restoredImage(
  world: World,
  node: SimNode,
  backup: Buffer,
  members: InitialCluster["cluster"],
): Promise<DiskImage | undefined> {
  const { files, origin } = await restoredFiles(world, node, backup, members);
  if (origin === undefined) return undefined;
  return { files, data: newData(world.timelines.origin(origin, { term: 1, index: members.size }).root) };
}
