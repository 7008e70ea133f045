/** Finds what would fail at the restore of a file, or right after it. */
import { alarmName, type Setting, stopsWrites } from "@quorate/api";
import type { Disk } from "@quorate/base";
import { inspectBackup, listSettings, RestoreError, verifyBackup } from "@quorate/datadir";
import { CommandError, Exit } from "../io.ts";
import { findLaterWrites, hasWholeSectors, isMemberDatabase, restorePortsOf } from "./member-database.ts";

export interface RestoreObstacle {
  /** `error`: no restore works. `warning`: the restore needs a flag, or a further step. */
  readonly level: "warning" | "error";
  readonly text: string;
}

/** Checks the version and the alarms of a database whose pages are intact, and reads its settings. */
export async function inspectContent(
  disk: Disk,
  path: string,
): Promise<{ readonly obstacles: RestoreObstacle[]; readonly settings: Setting[] }> {
  try {
    const { alarms, settingRows } = await inspectBackup(path, restorePortsOf(disk));
    const names = new Set(alarms.filter(stopsWrites).map(({ alarm }) => alarmName(alarm)));
    return {
      obstacles: [...names].map((name) => ({
        level: "warning",
        text: `the database has the alarm ${name}; a cluster that starts with it refuses writes until \`quoratectl alarm disarm\``,
      })),
      settings: listSettings({ get: (name) => settingRows.find(({ key }) => key === name)?.value || undefined }),
    };
  } catch (error) {
    if (!(error instanceof RestoreError)) throw error;
    return { obstacles: [{ level: "error", text: error.message }], settings: [] };
  }
}

function checksumObstacles(disk: Disk, path: string): RestoreObstacle[] {
  try {
    verifyBackup(path, restorePortsOf(disk));
    return [];
  } catch (error) {
    if (!(error instanceof RestoreError)) throw error;
    if (error.checksum !== "missing" || !hasWholeSectors(disk, path))
      return [
        {
          level: "error",
          text: `${path} does not match its sha256 checksum, so it is damaged or incomplete, and a restore refuses it`,
        },
      ];
    // The database of a member never has a checksum.
    if (isMemberDatabase(path)) return [];
    return [
      {
        level: "warning",
        text: `${path} has no checksum, so changed values go unnoticed, and a restore needs --skip-hash-check`,
      },
    ];
  }
}

async function walWarnings(disk: Disk, path: string): Promise<string[]> {
  try {
    const later = await findLaterWrites(disk, path);
    return later === undefined ? [] : [`${later.text}; a restore from this path adds them`];
  } catch (error) {
    if (!(error instanceof CommandError)) throw error;
    return [error.message];
  }
}

/** Returns the warnings about a file whose pages are intact. @throws CommandError if it cannot be restored. */
export async function checkRestorable(disk: Disk, path: string): Promise<string[]> {
  const obstacles = checksumObstacles(disk, path);
  if (obstacles[0]?.level !== "error") obstacles.push(...(await inspectContent(disk, path)).obstacles);
  const fatal = obstacles.find(({ level }) => level === "error");
  if (fatal !== undefined) throw new CommandError(Exit.error, fatal.text);
  return [...obstacles.map(({ text }) => text), ...(await walWarnings(disk, path))];
}
