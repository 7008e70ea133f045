/**
 * Protects the WAL against fsyncs that failed in an earlier process.
 *
 * After a failed fsync, the operating system may treat pages as written that never reached the disk. The next process
 * reads them from the page cache, its own fsyncs succeed, and a power cut still removes them. A process can end before it
 * can note the failure. So the file `in-use.tmp` exists from the opening of the WAL until it is closed without an error,
 * and a start that finds it writes the newest segments again.
 *
 * A power cut may remove or restore the file, because its name is not fsynced. It also clears the page cache. etcd ignores
 * files whose names end in `.tmp`.
 */
import type { Disk, DiskFile } from "@quorate/base";

const markerName = "in-use.tmp";
const chunkBytes = 1024 * 1024;

/** Marks the WAL as being in use. @returns whether the last process closed it. */
export function markInUse(disk: Disk, directory: string): boolean {
  const path = `${directory}/${markerName}`;
  if (disk.info(path) !== undefined) return false;
  disk.open(path, "create", 0o600).close();
  return true;
}

/** Call this when everything in the WAL is durable and the WAL is closed. */
export function markClosed(disk: Disk, directory: string): void {
  try {
    disk.remove(`${directory}/${markerName}`);
  } catch {
    // If the marker stays, the next start writes more than necessary.
  }
}

/** Writes the first `end` bytes of a file again, so that the operating system knows that they must reach the disk. */
export async function writeAgain(file: DiskFile, end: number): Promise<void> {
  const chunk = new Uint8Array(Math.min(chunkBytes, end));
  for (let at = 0; at < end;) {
    const count = file.readAt(chunk.subarray(0, end - at), at);
    if (count === 0) break;
    file.writeAt(chunk.subarray(0, count), at);
    at += count;
  }
  await file.sync();
}
