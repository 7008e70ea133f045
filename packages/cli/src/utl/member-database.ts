/** A member commits its database later than its WAL. So after a crash, only the two together have all writes. */
import { createHash } from "node:crypto";
import { resolve } from "node:path";
import { shellCommand } from "@quorate/api";
import { CorruptError, type Disk, DiskError, silentLogger } from "@quorate/base";
import { countLaterWrites, type RestorePorts, salvageBackup } from "@quorate/datadir";
import { NodeClock } from "@quorate/platform";
import { CommandError, Exit, type Io } from "../io.ts";
import { diskText } from "../system-words.ts";
import { toRestoreError } from "./restore-text.ts";

/** A database consists of whole pages, and so of whole sectors. A snapshot has a checksum after them. */
export const hasWholeSectors = (disk: Disk, path: string): boolean => (disk.info(path)?.size ?? 0) % 512 === 0;

export const isMemberDatabase = (path: string): boolean => /[/\\]snap[/\\]db$/.test(resolve(path));

export const restorePortsOf = (disk: Disk): RestorePorts => ({
  disk,
  clock: new NodeClock(),
  logger: silentLogger,
  sha256: () => createHash("sha256"),
});

/** A WAL with writes that the database next to it lacks. */
export interface LaterWrites {
  readonly walDir: string;
  /** Says so, as a sentence without its full stop. */
  readonly text: string;
  /** Says how to get one file with all writes, and how to leave the later ones out. */
  readonly advice: string;
}

const aloneAdvice = "To use only the database, copy it into another folder.";

/**
 * Returns undefined unless `path` is the database of a member, and the WAL next to it has later writes.
 *
 * @throws CommandError if that WAL cannot be read.
 */
export async function findLaterWrites(disk: Disk, path: string): Promise<LaterWrites | undefined> {
  if (!isMemberDatabase(path)) return undefined;
  const walDir = resolve(path, "../../wal");
  try {
    if (disk.info(walDir)?.kind !== "directory" || !hasWholeSectors(disk, path)) return undefined;
    const count = await countLaterWrites(path, walDir, restorePortsOf(disk));
    if (count === 0) return undefined;
    const salvage = shellCommand("quorateutl", "salvage", "whole.db", "--database", path, "--wal-dir", walDir);
    return {
      walDir,
      text: `${path} lacks ${count === 1 ? "1 write" : `${count} writes`} that the WAL next to it has`,
      advice: `To get one file with all writes, run \`${salvage}\`. ${aloneAdvice}`,
    };
  } catch (error) {
    // The command opens the database next, and explains what is wrong with it.
    if (error instanceof CorruptError || (error instanceof DiskError && error.path === path)) return undefined;
    if (!(error instanceof DiskError)) throw error;
    const text = `the WAL next to ${path} may have later writes, but cannot be read: ${diskText(error)}`;
    throw new CommandError(Exit.error, text, aloneAdvice);
  }
}

/** Calls `use` with `path`, or with a temporary backup that also has the later writes of its WAL. */
export async function withLaterWrites<Result>(
  { io, disk }: { readonly io: Io; readonly disk: Disk },
  path: string,
  use: (path: string) => Promise<Result>,
): Promise<Result> {
  const later = await findLaterWrites(disk, path);
  if (later === undefined) return await use(path);
  const { withScratch } = await import("../backup/pipe-copy.ts");
  return await withScratch(async (backupPath) => {
    await salvageBackup({ databasePath: path, walDir: later.walDir, backupPath }, restorePortsOf(disk)).catch(
      (error: unknown) => {
        const known = toRestoreError(error);
        if (!(known instanceof CommandError)) throw known;
        throw new CommandError(Exit.error, `${later.text}, and adding them has failed: ${known.message}`, later.advice);
      },
    );
    io.err(`${later.text}, so these are restored too. Other members need the same data. ${later.advice}\n`);
    return await use(backupPath);
  });
}
