import { shellCommand } from "@quorate/api";
import type { Disk, Logger } from "@quorate/base";

/** Logs a warning if other users can open the data directory. */
export function warnOfMode(dataDir: string, disk: Disk, logger: Logger): void {
  if (process.platform === "win32") return; // Windows has access lists instead, and Node reports the same mode for all.
  const info = disk.info(dataDir);
  if (info?.kind !== "directory" || (info.mode & 0o077) === 0) return;
  const mode = info.mode.toString(8).padStart(4, "0");
  const error = `other users can open --data-dir ${dataDir} (mode ${mode}); run \`${shellCommand("chmod", "700", dataDir)}\``;
  logger.log("warn", "check file permission", { error });
}

export function warnOfNoFlock(logger: Logger): void {
  const advice = "the lock keeps out a second Quorate, but not etcd; do not start etcd with this --data-dir meanwhile";
  logger.log("warn", "locked the data directory without flock", { advice });
}
