/** Functions for small files: to read them at the start, to write them durably, and to append log lines. */
import {
  accessSync,
  chmodSync,
  closeSync,
  constants,
  existsSync,
  fchmodSync,
  fchownSync,
  fsyncSync,
  mkdirSync,
  openSync,
  readFileSync,
  realpathSync,
  renameSync,
  statfsSync,
  statSync,
  writeFileSync,
  writeSync,
} from "node:fs";
import { dirname } from "node:path";
import { syncName } from "./directory-sync.ts";

export { syncName };

/** A second read of a pipe would be empty, or would wait for ever. */
const pipes: Map<string, Buffer> = new Map();

/** Reads a file. A pipe is read once, and then gives the same bytes. @throws the system's error. */
export function readBytes(path: string): Buffer {
  const bytes = pipes.get(path) ?? readFileSync(path);
  if (isPipe(path)) pipes.set(path, bytes);
  return bytes;
}

/** False also if the path cannot be examined. */
export function isPipe(path: string): boolean {
  try {
    return statSync(path).isFIFO();
  } catch {
    return false;
  }
}

/** Returns the absolute path without symbolic links. @throws the system's error. */
export function realPath(path: string): string {
  return realpathSync(path);
}

/**
 * Checks that this process may change `path`, or create it. Changes nothing.
 *
 * @param createsParents the caller would create the missing folders too. @throws the system's error.
 */
export function checkWritable(path: string, createsParents: boolean): void {
  try {
    accessSync(path, constants.R_OK | constants.W_OK);
  } catch (error) {
    const parent = dirname(path);
    if ((error as NodeJS.ErrnoException).code !== "ENOENT" || parent === path) throw error;
    if (createsParents && !existsSync(parent)) checkWritable(parent, true);
    else accessSync(parent, constants.W_OK | constants.X_OK);
  }
}

/** Tells whether the file system of a path can take another file. Some count no inodes. @throws the system's error. */
export function hasFreeInodes(path: string): boolean {
  const { files, ffree } = statfsSync(path);
  return files === 0 || ffree > 0;
}

/** Creates a directory with its parents. Node's own recursive option never returns below /proc. This function throws. */
export function makeDirectories(path: string, mode: number, onMade?: (path: string) => void): void {
  try {
    mkdirSync(path, { mode });
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    if (code === "EEXIST" && statSync(path).isDirectory()) return;
    const parent = dirname(path);
    if (code !== "ENOENT" || parent === path || existsSync(parent)) throw error;
    makeDirectories(parent, mode, onMade);
    return makeDirectories(path, mode, onMade);
  }
  onMade?.(path);
}

/** Creates a private folder with its parents, so that they survive a power cut. @throws the system's error. */
export async function makeDurableFolder(path: string): Promise<void> {
  const made: string[] = [];
  makeDirectories(path, 0o700, (one) => made.push(one));
  for (const one of made) await syncName(one);
}

/** @param prepare runs before the fsync. */
function writeSynced(path: string, flag: string, text: string, mode: number, prepare?: (open: number) => void): void {
  const descriptor = openSync(path, flag, mode);
  try {
    writeFileSync(descriptor, text);
    prepare?.(descriptor);
    fsyncSync(descriptor);
  } finally {
    closeSync(descriptor);
  }
}

/** Writes a new file durably. @throws the system's error, with the code EEXIST if the file exists. */
export async function writeNewFile(path: string, text: string, mode: number): Promise<void> {
  writeSynced(path, "wx", text, mode);
  await syncName(path);
}

/**
 * Writes a file durably and in one step. An existing one keeps its owner, its mode and the links to it, so its readers
 * keep their access.
 *
 * @param keepsMode false gives `mode` to an existing file too.
 * @throws the system's error.
 */
export async function replaceFile(
  path: string,
  text: string,
  mode: number,
  { keepsMode = true }: { readonly keepsMode?: boolean } = {},
): Promise<void> {
  const old = statSync(path, { throwIfNoEntry: false });
  if (old?.isFIFO() === true) throw new Error(`${path} is a pipe, so it cannot be changed; name the file itself`);
  const target = old === undefined ? path : realpathSync(path);
  const draft = `${target}.${process.pid}.new`;
  writeSynced(draft, "w", text, mode, (descriptor) => {
    if (old === undefined) return;
    if (keepsMode) fchmodSync(descriptor, old.mode);
    if (process.getuid?.() === 0) fchownSync(descriptor, old.uid, old.gid);
  });
  renameSync(draft, target);
  await syncName(target);
}

/** Takes the rights of other users from a regular file. A file of another owner keeps the mode that this owner chose. */
export function hideFromOthers(path: string): void {
  try {
    const info = statSync(path);
    if (info.isFile() && (info.mode & 0o007) !== 0) chmodSync(path, info.mode & 0o7770);
  } catch {
    // The file is gone, or this user cannot change its mode.
  }
}

/**
 * Opens a log for appending. Logs name keys and users, so only the owner and the group can read the file.
 *
 * @throws the system's error.
 */
export function openLogFile(path: string): number {
  const descriptor = openSync(path, "a", 0o640);
  hideFromOthers(path);
  return descriptor;
}

/** Appends text to a file or to an open file descriptor. */
export class Appender {
  readonly #descriptor: number;
  readonly #owned: boolean;

  /** @param target the path of a log, or a file descriptor, which stays open. @throws the system's error. */
  constructor(target: string | number) {
    this.#owned = typeof target === "string";
    this.#descriptor = typeof target === "string" ? openLogFile(target) : target;
  }

  /** Writes synchronously. @returns the number of bytes, which is too low if the target is full. @throws the system's error. */
  write(text: string | Uint8Array): number {
    return writeSync(this.#descriptor, typeof text === "string" ? Buffer.from(text) : text);
  }

  close(): void {
    if (this.#owned) closeSync(this.#descriptor);
  }
}
