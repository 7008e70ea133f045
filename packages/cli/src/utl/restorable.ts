/** Finds what would fail at the restore of a file, or right after it. */
import { createHash } from "node:crypto";
import { alarmName, stopsWrites } from "@quorate/api";
import { type Disk, silentLogger } from "@quorate/base";
import { inspectBackup, RestoreError, type RestorePorts, verifyBackup } from "@quorate/datadir";
import { NodeClock } from "@quorate/platform";
import { CommandError, Exit } from "../io.ts";

/** A database consists of whole pages, and so of whole sectors. */
const sectorBytes = 512;

const portsOf = (disk: Disk): RestorePorts => ({
  disk,
  clock: new NodeClock(),
  logger: silentLogger,
  sha256: () => createHash("sha256"),
});

export interface RestoreObstacle {
  /** `error`: no restore works. `warning`: the restore needs a flag, or a further step. */
  readonly level: "warning" | "error";
  readonly text: string;
}

/** Checks the version and the alarms of a database whose pages are intact. */
export async function contentObstacles(disk: Disk, path: string): Promise<RestoreObstacle[]> {
  try {
    const { alarms } = await inspectBackup(path, portsOf(disk));
    return [...new Set(alarms.filter(stopsWrites).map(({ alarm }) => alarmName(alarm)))].map((name) => ({
      level: "warning",
      text: `the database has the alarm ${name}; a cluster that starts with it refuses writes until \`quoratectl alarm disarm\``,
    }));
  } catch (error) {
    if (!(error instanceof RestoreError)) throw error;
    return [{ level: "error", text: error.message }];
  }
}

function checksumObstacles(disk: Disk, path: string): RestoreObstacle[] {
  try {
    verifyBackup(path, portsOf(disk));
    return [];
  } catch (error) {
    if (!(error instanceof RestoreError)) throw error;
    if (error.checksum !== "missing" || (disk.info(path)?.size ?? 0) % sectorBytes !== 0)
      return [
        {
          level: "error",
          text: `${path} does not match its sha256 checksum, so it is damaged or incomplete, and a restore refuses it`,
        },
      ];
    // The database of a member never has a checksum.
    if (/(^|[/\\])snap[/\\]db$/.test(path)) return [];
    return [
      {
        level: "warning",
        text: `${path} has no checksum, so changed values go unnoticed, and a restore needs --skip-hash-check`,
      },
    ];
  }
}

/** Returns the warnings about a file whose pages are intact. @throws CommandError if it cannot be restored. */
export async function checkRestorable(disk: Disk, path: string): Promise<string[]> {
  const obstacles = checksumObstacles(disk, path);
  if (obstacles[0]?.level !== "error") obstacles.push(...(await contentObstacles(disk, path)));
  const fatal = obstacles.find(({ level }) => level === "error");
  if (fatal !== undefined) throw new CommandError(Exit.error, fatal.text);
  return obstacles.map(({ text }) => text);
}
