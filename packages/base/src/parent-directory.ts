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
