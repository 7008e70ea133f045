/** Compares `/etc/fstab` with the mounts of this process, to find a volume that should hold a directory. */
import { readFileSync, readlinkSync } from "node:fs";
import { basename, dirname, join, relative, resolve } from "node:path";

/** A line of `/etc/fstab` whose volume is not mounted. */
export interface UnmountedVolume {
  readonly lineNumber: number;
  /** The line without its options, which can have a password. */
  readonly entry: string;
  readonly mountPoint: string;
}

interface Mount {
  readonly id: string;
  readonly parentId: string;
  readonly device: string;
  /** The folder of the file system that appears at `point`. */
  readonly root: string;
  readonly point: string;
}

/** Linux follows at most this many links in one path. */
const linksMax = 40;

/** Both tables write a space as `\040`. */
const unescaped = (field: string): string =>
  field.replaceAll(/\\([0-7]{3})/g, (_, octal: string) => String.fromCharCode(Number.parseInt(octal, 8)));

const isAtOrAbove = (folder: string, path: string): boolean => join(path, "/").startsWith(join(folder, "/"));

const mountsIn = (mountinfo: string): Mount[] =>
  mountinfo.split("\n").flatMap((line): Mount[] => {
    const [id = "", parentId = "", device = "", root = "", point] = line.split(" ").map(unescaped);
    return point === undefined ? [] : [{ id, parentId, device, root, point }];
  });

/** systemd binds a folder to itself for `ReadWritePaths=`. Such a mount brings no volume. */
function isBoundToItself({ id, parentId, device, root, point }: Mount, mounts: readonly Mount[]): boolean {
  const parent = mounts.find((one) => one.id === parentId && one.id !== id);
  return parent?.device === device && root === join(parent.root, relative(parent.point, point));
}

/**
 * Returns the first line whose volume would hide `directory` if it were mounted now.
 *
 * @param follow returns the absolute path without links.
 */
export function findUnmounted(
  directory: string,
  tables: { readonly fstab: string; readonly mountinfo: string },
  follow: (path: string) => string,
): UnmountedVolume | undefined {
  const path = follow(directory);
  const mounts = mountsIn(tables.mountinfo);
  const above = mounts.filter(({ point }) => isAtOrAbove(point, path));
  for (const [at, line] of tables.fstab.split("\n").entries()) {
    const fields = line.trim().split(/\s+/).slice(0, 3);
    const [source = "", target = "", type] = fields.map(unescaped);
    if (source.startsWith("#") || !target.startsWith("/") || type === "swap") continue;
    // A look at a mounted volume can hang, as with a dead NFS server.
    const mountPoint = mounts.some(({ point }) => point === target) ? target : follow(target);
    if (mountPoint === "/" || !isAtOrAbove(mountPoint, path)) continue;
    // A subvolume of Btrfs can look like a folder that is bound to itself.
    const isVolume = (one: Mount): boolean => source === target || type === "btrfs" || !isBoundToItself(one, mounts);
    // A volume that is mounted further down holds the directory too.
    if (!above.some((one) => isAtOrAbove(mountPoint, one.point) && isVolume(one)))
      return { lineNumber: at + 1, entry: fields.join(" "), mountPoint };
  }
  return undefined;
}

/** Unlike `realpath`, this also follows a link into a volume that is not mounted. */
function withoutLinks(typed: string, links: number = 0): string {
  const path = resolve(typed);
  if (dirname(path) === path) return path;
  const here = join(withoutLinks(dirname(path), links), basename(path));
  try {
    return links < linksMax ? withoutLinks(resolve(dirname(here), readlinkSync(here)), links + 1) : here;
  } catch {
    return here; // It is no link, or does not exist.
  }
}

/** Like `findUnmounted`, for this machine. Undefined on a system without the two tables. */
export function unmountedVolumeOf(directory: string): UnmountedVolume | undefined {
  try {
    const tables = {
      fstab: readFileSync("/etc/fstab", "utf8"),
      mountinfo: readFileSync("/proc/self/mountinfo", "utf8"),
    };
    return findUnmounted(directory, tables, withoutLinks);
  } catch {
    return undefined;
  }
}
