/** Runs `doctor`. */
import { dirname, resolve } from "node:path";
import { shellCommand } from "@quorate/api";
import { freeSpaceOf, silentLogger, strayCharacters } from "@quorate/base";
import { type ExaminedDirectory, directoryReport, type Hashes, isIntact } from "@quorate/doctor";
import { hashOfFile, inspectDirectory, type OfflinePorts, quarantinedIn } from "@quorate/datadir";
import { NodeClock } from "@quorate/platform";
import { CommandError, Exit } from "../io.ts";
import { reportPrinter } from "../print/report.ts";
import type { UtlContext } from "./context.ts";
import type { doctorOptions } from "./flags.ts";

/** Returns the data directory, even if the user has named its folder `member`, or a path inside that folder. */
function dataDirOf({ disk }: UtlContext, given: string): string {
  const path = resolve(given);
  const above = path.replace(/[/\\]member([/\\](wal|snap|snap[/\\]db))?$/, "");
  const isDirectory = (dir: string): boolean => disk.info(dir)?.kind === "directory";
  try {
    if (above !== path && !(isDirectory(path) && isDirectory(`${path}/member`))) return above;
    if (isDirectory(path)) return path;
  } catch {
    return path; // The inspection names the cause.
  }
  const stray = strayCharacters(given);
  const advice =
    disk.info(path) === undefined
      ? stray && `The name has ${stray}.`
      : "For a backup, run `quorateutl snapshot status FILE`.";
  throw new CommandError(Exit.badArgs, `${given} is not a directory`, advice);
}

/** Refuses a folder of quarantined files. Its findings would advise repairing a cluster that may be healthy. */
function refuseQuarantined({ disk }: UtlContext, path: string, walDir: string): void {
  if (
    !quarantinedIn(disk, dirname(path))
      .map((one) => resolve(one))
      .includes(path)
  )
    return;
  const sources = ["--database", `${path}/snap/db`, "--wal-dir", walDir || `${path}/wal`];
  const advice = `To save its keys as a snapshot, run \`${shellCommand("quorateutl", "salvage", "dropped.db", ...sources)}\`.`;
  throw new CommandError(Exit.badArgs, `${path} holds quarantined files, and is not a data directory`, advice);
}

async function hashesOf(directories: readonly ExaminedDirectory[], ports: OfflinePorts): Promise<Hashes> {
  const whole = directories.filter(isIntact).filter(({ database }) => database.revision > 0);
  const hashes = new Map<ExaminedDirectory, { hash: number; compactRevision: number }>();
  const revision = Math.min(...whole.map(({ database }) => database.revision));
  for (const one of whole.length > 1 ? whole : []) {
    const hash = await hashOfFile(one.databasePath, revision, ports);
    if (typeof hash === "object") hashes.set(one, hash);
  }
  return hashes;
}

export async function runDoctor(c: UtlContext<typeof doctorOptions>): Promise<number> {
  const print = reportPrinter(c.io, c.options.writeOut);
  const walDir = c.options.walDir;
  if (c.args.length === 0)
    throw new CommandError(
      Exit.badArgs,
      "doctor needs a data directory",
      "For a running cluster, use `quoratectl doctor`.",
    );
  if (walDir !== "" && c.args.length > 1)
    throw new CommandError(Exit.badArgs, "--wal-dir belongs to one data directory, but several are given");
  const ports = { disk: c.disk, clock: new NodeClock(), logger: silentLogger, lockWaitMs: 1 };
  const directories: ExaminedDirectory[] = [];
  for (const path of new Set(c.args.map((given) => dataDirOf(c, given)))) {
    refuseQuarantined(c, path, walDir);
    const freeSpace = freeSpaceOf(c.disk, [path, walDir || path]);
    directories.push({
      path,
      freeSpace,
      quarantined: quarantinedIn(c.disk, path),
      ...(await inspectDirectory(path, walDir || `${path}/member/wal`, ports)),
    });
  }
  return print(directoryReport(directories, await hashesOf(directories, ports)));
}
