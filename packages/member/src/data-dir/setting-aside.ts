/** Makes room for a new member in a data directory, and keeps the files of the old one. */
import { type Disk, DiskError } from "@quorate/base";
import type { MemberOptions } from "../options.ts";

const mark = ".aside-";
/** Each one can be as large as the database. */
const asideMax = 2;

/** Returns the paths of the folders that were set aside in a data directory. Empty if it cannot be read. */
export function asideIn(disk: Disk, dataDir: string): string[] {
  try {
    return disk.list(dataDir).flatMap((name) => (name.startsWith(`member${mark}`) ? `${dataDir}/${name}` : []));
  } catch (error) {
    if (error instanceof DiskError) return [];
    throw error;
  }
}

/** Returns why no further folder can be set aside, or undefined. */
export function whyNotAside(disk: Disk, dataDir: string): string | undefined {
  const earlier = asideIn(disk, dataDir).map((path) => path.slice(dataDir.length + 1));
  return earlier.length < asideMax
    ? undefined
    : `${dataDir} holds ${earlier.join(" and ")} already; move one of them away`;
}

/**
 * Renames `member` to `member.aside-LABEL`, and a separate log directory likewise. The member must have stopped. After a
 * crash between the two, a start is refused, because the database has no log.
 *
 * @returns why nothing was renamed, or undefined. @throws DiskError
 */
export async function setAside(
  disk: Disk,
  { dataDir, walDir }: Pick<MemberOptions, "dataDir" | "walDir">,
  label: string,
): Promise<string | undefined> {
  const paths = [...(walDir === undefined ? [] : [walDir]), `${dataDir}/member`];
  const obstacle = whyNotAside(disk, dataDir);
  if (obstacle !== undefined) return obstacle;
  const taken = paths.map((path) => path + mark + label).find((path) => disk.info(path) !== undefined);
  if (taken !== undefined) return `${taken} exists already; move it away`;
  for (const path of paths.filter((one) => disk.info(one) !== undefined)) {
    disk.rename(path, path + mark + label);
    await disk.syncDirectory(path.includes("/") ? path.slice(0, path.lastIndexOf("/")) || "/" : ".");
  }
  return undefined;
}
