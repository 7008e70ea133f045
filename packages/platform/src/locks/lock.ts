/** Locks a file or a directory on every system. docs/adr/0008-one-lock-for-the-log.md says what each part keeps out. */
import * as fs from "node:fs";
import { dirname } from "node:path";
import type { FileLock } from "@quorate/base";
import { flock } from "./flock.ts";
import { hasLockSocket, lockInFolder, lockByName } from "./sockets.ts";

/**
 * Takes an exclusive lock that ends with this process.
 *
 * @param descriptor the open `path`. This function or the lock closes it.
 * @param onNoFlock called if the lock cannot keep out a real etcd.
 * @returns undefined if `path` is locked already.
 */
export async function lockPath(path: string, descriptor: number, onNoFlock: () => void): Promise<FileLock | undefined> {
  const parts: FileLock[] = [{ release: () => fs.closeSync(descriptor) }];
  const release = (): void => {
    for (const part of parts.splice(0)) part.release();
  };
  let isLocked = false;
  try {
    isLocked = await takeParts(path, descriptor, parts, onNoFlock);
  } finally {
    if (!isLocked) release();
  }
  // On Windows, an open descriptor is not part of the lock, and it would prevent renames.
  if (isLocked && process.platform === "win32") parts.shift()?.release();
  return isLocked ? { release } : undefined;
}

async function takeParts(path: string, descriptor: number, parts: FileLock[], onNoFlock: () => void): Promise<boolean> {
  const info = fs.fstatSync(descriptor, { bigint: true });
  const folder = info.isDirectory() ? path : dirname(path);
  const locked = flock(path, descriptor);
  if (locked === "busy") return false;
  if (locked !== "unavailable") parts.push(locked);

  // Also together with flock: the next process may be unable to take that lock.
  const named = await lockByName(`${info.dev}-${info.ino}`);
  if (named === undefined) return false;
  parts.push(named);

  if (locked === "unavailable") onNoFlock();
  if (process.platform === "win32") return true;
  // Only without flock, because some programs cannot copy a directory that contains a socket.
  const inFolder = locked === "unavailable" ? await lockInFolder(folder, info.ino) : "unavailable";
  if (inFolder === "unavailable") return !(await hasLockSocket(folder, info.ino));
  if (inFolder !== undefined) parts.push(inFolder);
  return inFolder !== undefined;
}
