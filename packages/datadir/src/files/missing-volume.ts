/** Detects a volume that is not mounted yet. With `--wal-dir`, a member has two, and either may be late. */
import type { Disk } from "@quorate/base";
import { hasWal } from "@quorate/wal";
import type { StorageOptions } from "../options.ts";
import { readRemovalMarker } from "./removal-marker.ts";
import { misplacedLog, pathsOf } from "./opening.ts";
import { unfinishedRestore } from "./removing.ts";

/** Returns a text for the operator if only one of the two directories has files. That is no proof of damage. */
export function missingVolume(directories: Pick<StorageOptions, "dataDir" | "walDir">, disk: Disk): string | undefined {
  const { dataDir } = directories;
  const { walDir, snapDir } = pathsOf(directories);
  const exists = (path: string): boolean => disk.info(path) !== undefined;
  if (directories.walDir === undefined || exists(`${dataDir}/${unfinishedRestore}`)) return undefined;
  if (exists(walDir) && hasWal(disk, walDir)) {
    if (exists(`${dataDir}/member`)) return undefined;
    return `${walDir} has a log, but ${dataDir} has no member; mount its volume, or move --wal-dir away and keep it if the data directory is lost`;
  }
  if (!exists(snapDir) || disk.list(snapDir).length === 0 || readRemovalMarker(disk, dataDir) !== undefined)
    return undefined;
  return (
    misplacedLog(directories, disk) ??
    `${snapDir} has files, but ${walDir} has no log; mount its volume, or move --data-dir away if the log is lost`
  );
}
