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

/** Reads a file. @throws the system's error. */
export function readBytes(path: string): Buffer {
  return readFileSync(path);
}

/** Returns the time of the last change in milliseconds since 1970. @throws the system's error. */
export function modifiedAtMs(path: string): number {
  return statSync(path).mtimeMs;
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

  /** Writes the text before it returns. @throws the system's error. */
  write(text: string): void {
    writeSync(this.#descriptor, text);
  }

  close(): void {
    if (this.#owned) closeSync(this.#descriptor);
  }
}
