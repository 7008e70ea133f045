/**
 * What `quorate init` leaves on a machine until its member exists:
 *
 * ```
 * <data-dir>/founding/pledge    the cluster that this machine has promised to found
 *                     backup    the file of `--from`
 * ```
 */
import { encodeMetadata } from "@quorate/api";
import { type Disk, equalBytes, type MemberId } from "@quorate/base";
import { hasWal, listSegments, logStart, readWal, segmentName } from "@quorate/wal";
import { BootError } from "./bootstrap.ts";
import { readCheckedJson, writeCheckedJson } from "../data-dir/checked-json.ts";
import { makeDurableDirectory } from "../data-dir/log-opening.ts";
import { createMember, type RestorePorts, unfinishedRestore } from "../data-dir/restore.ts";
import { Fields, toJson } from "../asking/card.ts";
import type { MemberOptions } from "../options.ts";
import { clusterOf, type Pledge, readPledge } from "../asking/founding.ts";

const folderIn = ({ dataDir }: MemberOptions): string => `${dataDir}/founding`;
export const receivedBackup = (options: MemberOptions): string => `${folderIn(options)}/backup`;

export function storedPledge(options: MemberOptions, disk: Disk): Pledge | undefined {
  const json = readCheckedJson(disk, `${folderIn(options)}/pledge`);
  return json === undefined ? undefined : readPledge(new Fields(json));
}

export async function storePledge(options: MemberOptions, disk: Disk, pledge: Pledge): Promise<void> {
  await makeDurableDirectory(disk, options.dataDir, folderIn(options));
  await writeCheckedJson(disk, `${folderIn(options)}/pledge`, true, (): unknown => JSON.parse(toJson(pledge)));
}

/** A member never runs next to its pledge. Otherwise it would found the cluster again after the loss of its files. */
export async function forgetPledge(options: MemberOptions, disk: Disk): Promise<void> {
  if (disk.info(folderIn(options)) === undefined) return;
  disk.removeTree(folderIn(options));
  await disk.syncDirectory(options.dataDir);
}

/** Tells whether a crash has interrupted `foundDirectory`. A separate directory of the log may then have a log already. */
export const isHalfFounded = (options: MemberOptions, disk: Disk): boolean =>
  storedPledge(options, disk)?.isDecided === true && disk.info(`${options.dataDir}/${unfinishedRestore}`) !== undefined;

/** The files in `member` that hold no data: notes about a start, spare segments, and a log that was never completed. */
const leftover = /^((witnesses|identity|forced-new-cluster|jumped-revision)(\.tmp)?|wal\/[01]\.tmp|wal\.tmp\/.*)$/;

function filesIn(disk: Disk, path: string): string[] {
  const info = disk.info(path);
  if (info === undefined) return [];
  return info.kind === "directory" ? disk.list(path).flatMap((name) => filesIn(disk, `${path}/${name}`)) : [path];
}

/** Tells whether a log belongs to this member, and has nothing but the entries of its founding. */
function isFoundingLog(disk: Disk, walDir: string, pledge: Pledge, nodeId: MemberId): boolean {
  if (listSegments(disk, walDir)[0]?.name !== segmentName(0, 0).name) return false;
  const { metadata, lastIndex } = readWal(disk, walDir, logStart);
  const { clusterId, members } = clusterOf(pledge);
  return equalBytes(metadata, encodeMetadata({ nodeId, clusterId })) && lastIndex <= members.length;
}

/** Removes what earlier attempts have left. A volume may have been mounted since the pledge, so it looks at each file. */
function removeLeftovers(options: MemberOptions, disk: Disk, pledge: Pledge, memberId: MemberId): void {
  const { dataDir, walDir } = options;
  const memberDir = `${dataDir}/member`;
  const log = walDir !== undefined && disk.info(walDir) !== undefined && hasWal(disk, walDir) ? walDir : undefined;
  const found =
    filesIn(disk, memberDir).find((path) => !leftover.test(path.slice(memberDir.length + 1))) ??
    (log === undefined || isFoundingLog(disk, log, pledge, memberId) ? undefined : log);
  if (found !== undefined) {
    throw new BootError(
      `quorate init has taken this machine for empty, but ${found} may hold data; nothing was removed; ` +
        "to found the new cluster here, move it out of the member's directories, and start again",
    );
  }
  if (log !== undefined) disk.removeTree(log);
  disk.removeTree(memberDir);
}

/**
 * Writes the files of this machine's member into an empty or half founded directory.
 *
 * @throws BootError if the directory has other files of a member. They stay as they are.
 */
export async function foundDirectory(
  options: MemberOptions,
  ports: RestorePorts,
  pledge: Pledge,
  memberId: MemberId,
): Promise<void> {
  const { dataDir, walDir, walSegmentBytes } = options;
  const cluster = clusterOf(pledge);
  removeLeftovers(options, ports.disk, pledge, memberId);
  const backup = pledge.backup && {
    backupPath: receivedBackup(options),
    // The command has checked the file, and this machine has checked its copy.
    skipChecksum: true,
    bumpRevision: pledge.backup.bump,
    dropsSpaceAlarms: true,
  };
  const target = { dataDir, walDir, cluster, memberId, ...(walSegmentBytes && { walSegmentBytes }) };
  await createMember(target, backup, ports);
}
