/**
 * Names the temporary file in which a large file grows until it is complete:
 *
 * ```
 * backup.db.<random>-<hash of the host name>-<process ID>.part
 * ```
 *
 * The name is unique, because two commands may save to one path at the same time. A killed command leaves its file, so
 * the next one removes it. A lock cannot show that a file is in use, because on SMB it would block its writer.
 */
import { createHash, randomBytes } from "node:crypto";
import { readdir, rm, stat } from "node:fs/promises";
import { hostname } from "node:os";
import { basename, dirname, join } from "node:path";

/** The process of another machine or container cannot be seen. Its file counts as left over after this time without a write. */
const idleMsMax = 600_000;

/** Tells whether no process has this ID. */
export function isProcessGone(pid: number): boolean {
  try {
    return !process.kill(pid, 0);
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === "ESRCH";
  }
}

/** Removes the temporary files that killed commands have left for `path`, and returns a new name. Never rejects. */
export async function newPartPath(path: string): Promise<string> {
  const ownHost = createHash("sha256").update(hostname()).digest("hex").slice(0, 6);
  const start = `${basename(path)}.`;
  for (const name of await readdir(dirname(path)).catch(() => [])) {
    const [found, host, pid] = /^[\da-f]{8}-([\da-f]{6})-(\d+)\.part$/.exec(name.slice(start.length)) ?? [];
    if (!name.startsWith(start) || found === undefined) continue;
    const part = join(dirname(path), name);
    const isIdle = await stat(part).then(
      ({ mtimeMs }) => Date.now() - mtimeMs > idleMsMax,
      () => false,
    );
    if (isIdle || (host === ownHost && isProcessGone(Number(pid)))) await rm(part).catch(() => undefined);
  }
  return `${path}.${randomBytes(4).toString("hex")}-${ownHost}-${process.pid}.part`;
}
