/** Functions for small files: to read them at the start, to replace them, and to append log lines. */
import {
  chmodSync,
  chownSync,
  closeSync,
  openSync,
  readFileSync,
  realpathSync,
  renameSync,
  statSync,
  writeFileSync,
  writeSync,
} from "node:fs";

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
 * Writes a file in one step. An existing one keeps its owner, its mode and the links to it, so its readers keep their
 * access.
 *
 * @param keepsMode false gives `mode` to an existing file too.
 * @throws the system's error.
 */
export function replaceFile(
  path: string,
  text: string,
  mode: number,
  { keepsMode = true }: { readonly keepsMode?: boolean } = {},
): void {
  const old = statSync(path, { throwIfNoEntry: false });
  if (old?.isFIFO() === true) throw new Error(`${path} is a pipe, so it cannot be changed; name the file itself`);
  const target = old === undefined ? path : realpathSync(path);
  const draft = `${target}.${process.pid}.new`;
  writeFileSync(draft, text, { mode, flush: true });
  if (old !== undefined) {
    if (keepsMode) chmodSync(draft, old.mode);
    if (process.getuid?.() === 0) chownSync(draft, old.uid, old.gid);
  }
  renameSync(draft, target);
}

/** Appends text to a file or to an open file descriptor. */
export class Appender {
  readonly #descriptor: number;
  readonly #owned: boolean;

  /**
   * @param target a path or a file descriptor. A missing file is created with read permission for all users, because
   * log collectors need it. A descriptor stays open.
   * @throws the system's error.
   */
  constructor(target: string | number) {
    this.#owned = typeof target === "string";
    this.#descriptor = typeof target === "string" ? openSync(target, "a", 0o644) : target;
  }

  /** Writes synchronously. @returns the number of bytes, which is too low if the target is full. @throws the system's error. */
  write(text: string | Uint8Array): number {
    return writeSync(this.#descriptor, typeof text === "string" ? Buffer.from(text) : text);
  }

  close(): void {
    if (this.#owned) closeSync(this.#descriptor);
  }
}
