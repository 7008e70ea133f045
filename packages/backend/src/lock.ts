import { type Disk, type DiskFile, type FileLock, sleepOn } from "@quorate/base";
import type { BackendOptions } from "./types.ts";

const retryMs = 50;
const warnAfterMs = 10_000;

/** Another process uses the database, perhaps a real etcd. */
export class BackendLockedError extends Error {
  override readonly name = "BackendLockedError";
  readonly path: string;

  constructor(path: string) {
    super(`${path}: the database is in use by another process`);
    this.path = path;
  }
}

/** Opens and locks an existing file. Waits for the lock up to `lockWaitMs`. */
export async function openLocked(
  disk: Disk,
  path: string,
  options: Pick<BackendOptions, "clock" | "logger" | "lockWaitMs" | "readOnly">,
): Promise<{ readonly file: DiskFile; readonly lock: FileLock }> {
  const startMs = options.clock.nowMs();
  let warned = false;
  for (;;) {
    // Open the file again each time, because the process with the lock may have replaced it.
    const file = disk.open(path, options.readOnly === true ? "read" : "write");
    let lock: FileLock | undefined;
    try {
      lock = await disk.lock(file);
    } finally {
      if (lock === undefined) file.close();
    }
    if (lock !== undefined) return { file, lock };
    const waitedMs = options.clock.nowMs() - startMs;
    if (waitedMs >= (options.lockWaitMs ?? 0)) throw new BackendLockedError(path);
    if (waitedMs >= warnAfterMs && !warned) {
      warned = true;
      options.logger.log("warn", "waiting for another process to unlock the database file", { path });
    }
    await sleepOn(options.clock, retryMs);
  }
}
