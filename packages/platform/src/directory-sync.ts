/** The fsync of a directory, which makes the names in it durable. */
import { closeSync, constants, fsync, openSync } from "node:fs";
import { promisify } from "node:util";
import { syncParent } from "@quorate/base";
import { diskError } from "./disk-error.ts";
import { cannotSyncDirectory } from "./windows-files.ts";

/** @throws DiskError */
export async function fsyncDirectory(path: string): Promise<void> {
  const isWindows = process.platform === "win32";
  let descriptor: number | undefined;
  try {
    descriptor = openSync(path, isWindows ? constants.O_RDWR : constants.O_RDONLY);
    await promisify(fsync)(descriptor);
  } catch (error) {
    if (!isWindows || !cannotSyncDirectory(error)) throw diskError("syncDirectory", path, error);
  } finally {
    if (descriptor !== undefined) closeSync(descriptor);
  }
}

/** `syncParent` on the real disk. */
export const syncName = (path: string): Promise<void> => syncParent({ syncDirectory: fsyncDirectory }, path);
