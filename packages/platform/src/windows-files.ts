/**
 * Renames and fsync on Windows. It can rename a file that Node has open, but cannot replace one.
 *
 * So a rename onto an open file has three steps, and a crash can come between them:
 *
 *     db, new    →    db.replaced, new    →    db.replaced, db    →    db
 *
 * `finishReplacing` returns from the second state to the first, and continues from the third to the last.
 */
import { randomBytes } from "node:crypto";
import * as fs from "node:fs";

/** Virus scanners open new files for a moment. A rename is repeated for at most one second. */
const attemptsMax = 20;
const pauseMs = 50;

const codeOf = (error: unknown): string => (error as NodeJS.ErrnoException).code ?? "";
const isInUse = (error: unknown): boolean => ["EPERM", "EACCES", "EBUSY"].includes(codeOf(error));
const replacedPathOf = (path: string): string => `${path}.replaced`;

/** Tells whether a name belongs to a replaced file. Windows may list it until its last reader has closed it. */
export const isReplacedName = (name: string): boolean => /\.replaced(-[0-9a-f]{8})?$/.test(name);

function renamePatiently(from: string, to: string): void {
  for (let attempt = 1; ; attempt++) {
    try {
      return fs.renameSync(from, to);
    } catch (error) {
      if (!isInUse(error) || attempt === attemptsMax) throw error;
    }
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, pauseMs);
  }
}

/** Renames a file or a directory. Replaces a file `to`, even if it is open. */
export function renameOnWindows(from: string, to: string): void {
  finishReplacing(to);
  try {
    return fs.renameSync(from, to);
  } catch (error) {
    if (!isInUse(error)) throw error;
  }
  if (fs.statSync(to, { throwIfNoEntry: false })?.isFile() !== true) return renamePatiently(from, to);
  renamePatiently(to, replacedPathOf(to));
  try {
    renamePatiently(from, to);
  } finally {
    finishReplacing(to);
  }
}

/** Completes or undoes an interrupted replacement of `path`. Call it before each use of a path. */
export function finishReplacing(path: string): void {
  const replaced = replacedPathOf(path);
  if (!fs.existsSync(replaced)) return;
  if (!fs.existsSync(path)) return renamePatiently(replaced, path);
  // A removed file keeps its name while it is open, and the next replacement needs this name.
  const removed = `${replaced}-${randomBytes(4).toString("hex")}`;
  try {
    fs.renameSync(replaced, removed);
    fs.unlinkSync(removed);
  } catch {
    // The new file has its name, so the rename has succeeded. The old file only takes space.
  }
}

/**
 * Tells whether an error means that this directory cannot be synced. Windows syncs only a directory that is open for
 * writing, and not on all file systems. NTFS writes changes of names to its journal in order, so the next fsync of a
 * file makes them durable too.
 */
export const cannotSyncDirectory = (error: unknown): boolean =>
  ["EPERM", "EACCES", "EISDIR", "EINVAL", "ENOTSUP"].includes(codeOf(error));
