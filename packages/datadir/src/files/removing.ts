/**
 * The only module that removes or renames files of a member; `npm run check` keeps it so. The packages `wal` and `backend`
 * manage the segments and copies inside their own formats.
 *
 * A volume may be mounted at any moment. So a file is removed only if its name or its content shows that it holds no
 * write of a client. All other files are renamed.
 */
import { encodeMetadata } from "@quorate/api";
import { type Disk, DiskError, equalBytes, invariant, type MemberId, parentDirectory } from "@quorate/base";
import { hasWal, listSegments, logStart, readWal, segmentName, skipAll } from "@quorate/wal";
import type { StorageOptions } from "../options.ts";
import type { NewCluster } from "./first-log.ts";

/** The name of a member's directory before it is complete. */
export const unfinishedRestore = "member.restoring";

const mark = ".aside-";
/** The maximum of quarantined folders in a data directory. Each can be as large as the database. */
const quarantinedMax = 2;

/** Returns the paths of the folders that were quarantined in a data directory. Empty if it cannot be read. */
export function quarantinedIn(disk: Disk, dataDir: string): string[] {
  try {
    return disk.list(dataDir).flatMap((name) => (name.startsWith(`member${mark}`) ? `${dataDir}/${name}` : []));
  } catch (error) {
    if (error instanceof DiskError) return [];
    throw error;
  }
}

/** Returns why no further folder can be quarantined, or undefined. */
export function whyNoQuarantine(disk: Disk, dataDir: string): string | undefined {
  const earlier = quarantinedIn(disk, dataDir).map((path) => path.slice(dataDir.length + 1));
  return earlier.length < quarantinedMax
    ? undefined
    : `${dataDir} holds ${earlier.join(" and ")} already; move one of them away`;
}

/**
 * Renames `member` to `member.aside-LABEL`, and a separate WAL directory likewise. The member must have stopped. After a
 * crash between the two, a start is refused, because the database has no log.
 *
 * @returns why nothing was renamed, or undefined. @throws DiskError
 */
export async function quarantine(
  disk: Disk,
  { dataDir, walDir }: Pick<StorageOptions, "dataDir" | "walDir">,
  label: string,
): Promise<string | undefined> {
  const paths = [...(walDir === undefined ? [] : [walDir]), `${dataDir}/member`];
  const obstacle = whyNoQuarantine(disk, dataDir);
  if (obstacle !== undefined) return obstacle;
  const taken = paths.map((path) => path + mark + label).find((path) => disk.info(path) !== undefined);
  if (taken !== undefined) return `${taken} exists already; move it away`;
  for (const path of paths.filter((one) => disk.info(one) !== undefined)) {
    disk.rename(path, path + mark + label);
    await disk.syncDirectory(parentDirectory(path));
  }
  return undefined;
}

const notes = "witnesses|identity|forced-new-cluster|jumped-revision";
/** The names of notes about a start, and of work that gets another name when it is finished. */
const ownName = new RegExp(`/member/(${notes})$|/founding(/backup)?$|/member\\.(restoring|discarded)$|\\.(tmp|part)$`);
/** The files in `member` that hold no data: notes, spare segments, and a log that was never completed. */
const leftover = new RegExp(`^((${notes})(\\.tmp)?|wal/[01]\\.tmp|wal\\.tmp/.*)$`);

/** Removes a note or unfinished work, if it exists. */
export function removeOwn(disk: Disk, path: string): void {
  invariant(ownName.test(path), "a file that may hold data is removed", () => ({ path }));
  if (disk.info(path)?.kind === "directory") disk.removeTree(path);
  else disk.remove(path);
}

/** Gives finished work or a received database its name. This replaces a file, but never a directory with files. */
export function finishOwn(disk: Disk, path: string, name: string): void {
  invariant(ownName.test(path) || path.endsWith(".snap.db"), "a file that may hold data is renamed", () => ({ path }));
  disk.rename(path, name);
}

function filesIn(disk: Disk, path: string): string[] {
  const info = disk.info(path);
  if (info === undefined) return [];
  return info.kind === "directory" ? disk.list(path).flatMap((name) => filesIn(disk, `${path}/${name}`)) : [path];
}

/** One of the first members of a cluster, and its directories. */
export interface MemberTarget extends Pick<StorageOptions, "dataDir" | "walDir"> {
  readonly cluster: NewCluster;
  readonly memberId: MemberId;
}

const hasLog = (disk: Disk, walDir: string): boolean => disk.info(walDir) !== undefined && hasWal(disk, walDir);

/** Tells whether a log belongs to this member, and has nothing but the entries of its bootstrap. */
function isBootstrapLog(disk: Disk, walDir: string, { cluster, memberId: nodeId }: MemberTarget): boolean {
  if (!hasLog(disk, walDir) || listSegments(disk, walDir)[0]?.name !== segmentName(0, 0).name) return false;
  const { metadata, lastIndex } = readWal(disk, walDir, logStart, skipAll);
  const { clusterId, members } = cluster;
  return equalBytes(metadata, encodeMetadata({ nodeId, clusterId })) && lastIndex <= members.length;
}

/**
 * Removes what earlier attempts to bootstrap a member have left.
 *
 * @returns a path that may hold data. Then nothing was removed.
 */
export function removeLeftovers(disk: Disk, member: MemberTarget): string | undefined {
  const { dataDir, walDir } = member;
  const memberDir = `${dataDir}/member`;
  const found = filesIn(disk, memberDir).find((path) => !leftover.test(path.slice(memberDir.length + 1)));
  if (found !== undefined) return found;
  if (walDir !== undefined && hasLog(disk, walDir)) {
    if (!isBootstrapLog(disk, walDir, member)) return walDir;
    disk.removeTree(walDir);
  }
  disk.removeTree(memberDir);
  return undefined;
}

/** Removes the unfinished work of a restore. A complete member stays. @param isNew the restore has created `dataDir`. */
export function removeFailedRestore(disk: Disk, member: MemberTarget, isNew: boolean): void {
  const { dataDir, walDir } = member;
  const unfinished = `${dataDir}/${unfinishedRestore}`;
  if (walDir !== undefined && disk.info(unfinished) !== undefined) {
    removeOwn(disk, `${walDir}.tmp`);
    if (isBootstrapLog(disk, walDir, member)) disk.removeTree(walDir);
  }
  removeOwn(disk, unfinished);
  if (isNew && disk.info(dataDir) !== undefined && disk.list(dataDir).length === 0) disk.removeTree(dataDir);
}

/**
 * Removes the files of a member that hold no write of a client, as the caller has just read from them. A start after a crash
 * in between finds all of them, or at most the log.
 */
export async function discard(disk: Disk, { dataDir, walDir }: StorageOptions): Promise<void> {
  const discarded = `${dataDir}/member.discarded`;
  removeOwn(disk, discarded);
  disk.rename(`${dataDir}/member`, discarded);
  await disk.syncDirectory(dataDir);
  removeOwn(disk, discarded);
  if (walDir === undefined || disk.info(walDir) === undefined) return;
  for (const name of disk.list(walDir)) if (/\.(wal|tmp|broken)$/.test(name)) disk.remove(`${walDir}/${name}`);
  await disk.syncDirectory(walDir);
}
