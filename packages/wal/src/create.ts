/** Creates the directory of a new WAL atomically. */
import { type Disk, type DiskFile, type FileLock, parentDirectory } from "@quorate/base";
import { WalError } from "./errors.ts";
import { prepareSegment } from "./next-segment.ts";
import { hasWal } from "./segment-name.ts";
import { markInUse } from "./usage-marker.ts";

/**
 * Creates `directory` with one segment that begins with `content`. Builds and fsyncs it as `<directory>.tmp`, and then
 * renames it and fsyncs the name.
 *
 * @returns the open segment and the lock of the directory.
 * @throws WalError if there is already a WAL. DiskError.
 */
export async function createWalDirectory(
  disk: Disk,
  directory: string,
  name: string,
  content: Uint8Array,
  segmentBytes: number,
): Promise<{ readonly file: DiskFile; readonly lock: FileLock }> {
  checkReplaceable(disk, directory);
  const temporary = `${directory}.tmp`;
  const parents = missingParents(disk, directory);
  disk.makeDirectory(temporary, 0o700);
  // Two processes may start at the same moment. Only the one with the lock may change anything.
  const lock = await lockWal(disk, temporary);
  try {
    checkReplaceable(disk, directory);
    // Remove the rest of an earlier attempt.
    for (const rest of disk.list(temporary)) disk.removeTree(`${temporary}/${rest}`);
    const first = await prepareSegment(disk, `${temporary}/${name}`, segmentBytes);
    try {
      first.writeAt(content, 0);
      await first.sync();
    } finally {
      // Windows cannot rename a directory that contains an open file.
      first.close();
    }
    await disk.syncDirectory(temporary);
    disk.removeTree(directory);
    disk.rename(temporary, directory);
    await disk.syncDirectory(parentDirectory(directory));
    for (const parent of parents) await disk.syncDirectory(parentDirectory(parent));
    markInUse(disk, directory);
    return { file: disk.open(`${directory}/${name}`, "write"), lock };
  } catch (error) {
    lock.release();
    throw error;
  }
}

/** Locks the directory of a WAL against other Quorate processes. */
export async function lockWal(disk: Disk, directory: string): Promise<FileLock> {
  const lock = await disk.lockDirectory(directory);
  if (lock === undefined) throw new WalError("locked", `${directory}: another process has locked the directory`);
  return lock;
}

/** Checks that `directory` can be replaced: it must not contain a WAL or unknown files. */
function checkReplaceable(disk: Disk, directory: string): void {
  if (disk.info(directory) === undefined) return;
  if (hasWal(disk, directory)) throw new WalError("exists", `${directory}: there is already a WAL`);
  const foreign = disk.list(directory).find((name) => !/^[01]\.tmp$/.test(name));
  if (foreign !== undefined) {
    throw new WalError("exists", `${directory}: cannot create a WAL, because the directory contains ${foreign}`);
  }
}

/** Returns the missing directories above `path`, the lowest first. */
function missingParents(disk: Disk, path: string): string[] {
  const missing: string[] = [];
  for (let parent = parentDirectory(path); disk.info(parent) === undefined; parent = parentDirectory(parent))
    missing.push(parent);
  return missing;
}
