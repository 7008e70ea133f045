import { type Disk, DiskError } from "./ports.ts";

/** The start of a path of Windows: a drive, a share, `.\` or `..\`. In other paths, a backslash may be part of a name. */
const windowsRoot = /^(?:[a-z]:[\\/]|\\\\[^\\/]+[\\/][^\\/]+[\\/]?|\.\.?\\)/i;

/**
 * Returns the directory of `path`. The layers that use it cannot import `node:path`.
 *
 * @returns `.` for a root, so that a walk upwards ends even if the drive is missing.
 */
export function parentDirectory(path: string): string {
  const root = windowsRoot.exec(path)?.[0] ?? "";
  const plain = (root === "" ? path : path.replaceAll("\\", "/")).replace(/\/+$/, "");
  const slash = plain.lastIndexOf("/");
  return slash < 0 || plain.length <= root.length ? "." : path.slice(0, Math.max(slash, root.length, 1));
}

const cannotSync: readonly string[] = ["EACCES", "EPERM", "EINVAL", "ENOTSUP", "EROFS"];

/**
 * Makes the name `path` durable, in a directory that is not our own. We may lack the permission to read that directory,
 * or its file system cannot fsync one, such as squashfs. Neither is an error.
 */
export async function syncParent(disk: Pick<Disk, "syncDirectory">, path: string): Promise<void> {
  try {
    await disk.syncDirectory(parentDirectory(path));
  } catch (error) {
    if (!(error instanceof DiskError) || !cannotSync.includes(error.code)) throw error;
  }
}
