import { createReadStream, createWriteStream, readdirSync, renameSync, rmSync, statSync } from "node:fs";
import { basename, dirname, extname, join } from "node:path";
import { pipeline } from "node:stream/promises";
import { syncName } from "./directory-sync.ts";
import { Appender, hideFromOthers } from "./small-files.ts";

export interface Rotation {
  /** The file is renamed before it would grow above this size. */
  readonly bytesMax: number;
  /** Limits for the renamed files. 0 means none. */
  readonly ageMsMax: number;
  readonly backupsMax: number;
  /** Their names have the local time instead of UTC. */
  readonly isLocalTime: boolean;
  readonly compresses: boolean;
}

const stampPattern = /^(\d{4}-\d\d-\d\dT\d\d)-(\d\d)-(\d\d\.\d{3})$/;

/** A log file that is renamed when it is full, as in etcd: `a.log` becomes `a-2026-01-31T23-59-59.999.log`. */
export class RotatingFile {
  /** Resolves when the renamed files have been deleted or compressed. */
  tidied: Promise<void> = Promise.resolve();
  readonly #path: string;
  readonly #rotation: Rotation;
  readonly #wallMs: () => number;
  #file: Appender;
  #bytes: number;
  #renamedMs = 0;

  /** @throws the system's error. */
  constructor(path: string, rotation: Rotation, wallMs: () => number = Date.now) {
    this.#path = path;
    this.#rotation = rotation;
    this.#wallMs = wallMs;
    this.#file = new Appender(path);
    const info = statSync(path);
    if (!info.isFile()) throw new Error("only a regular file can be rotated");
    this.#bytes = info.size;
    this.#tidyLater();
  }

  write(text: string | Uint8Array): number {
    const bytes = Buffer.byteLength(text);
    if (this.#bytes > 0 && this.#bytes + bytes > this.#rotation.bytesMax) this.#rotate();
    const written = this.#file.write(text);
    this.#bytes += written;
    return written;
  }

  close(): void {
    this.#file.close();
  }

  /** The parts of a name before and after the time. */
  get #around(): [string, string] {
    const ending = extname(this.#path);
    return [`${basename(this.#path, ending)}-`, ending];
  }

  #rotate(): void {
    // Each name is used once, even if the clock goes back.
    this.#renamedMs = Math.max(this.#renamedMs + 1, this.#wallMs());
    const offsetMs = this.#rotation.isLocalTime ? new Date(this.#renamedMs).getTimezoneOffset() * 60_000 : 0;
    const stamp = new Date(this.#renamedMs - offsetMs).toISOString().slice(0, -1).replaceAll(":", "-");
    this.#bytes = 0;
    try {
      if (statSync(this.#path, { throwIfNoEntry: false }))
        renameSync(this.#path, join(dirname(this.#path), this.#around.join(stamp)));
      const full = this.#file;
      this.#file = new Appender(this.#path);
      full.close();
      this.#tidyLater();
    } catch {
      // The open file keeps the lines until the next attempt.
    }
  }

  #tidyLater(): void {
    // After a failure, the next rotation tries again.
    this.tidied = this.tidied.then(() => this.#tidy()).catch(() => undefined);
  }

  async #tidy(): Promise<void> {
    const { ageMsMax, backupsMax, isLocalTime, compresses } = this.#rotation;
    const [start, ending] = this.#around;
    const folder = dirname(this.#path);
    const names = new Set(readdirSync(folder));
    const backups = [...new Set([...names].map((name) => (name.endsWith(`${ending}.gz`) ? name.slice(0, -3) : name)))]
      .filter((name) => name.startsWith(start) && name.endsWith(ending))
      .map((name) => ({ name, stamp: name.slice(start.length, name.length - ending.length) }))
      .filter(({ stamp }) => stampPattern.test(stamp))
      .sort((a, b) => (a.stamp < b.stamp ? 1 : -1));
    for (const [newer, { name, stamp }] of backups.entries()) {
      const ageMs = this.#wallMs() - Date.parse(stamp.replace(stampPattern, `$1:$2:$3${isLocalTime ? "" : "Z"}`));
      const path = join(folder, name);
      const forms = [path, `${path}.gz`];
      for (const old of forms) hideFromOthers(old);
      if ((backupsMax > 0 && newer >= backupsMax) || (ageMsMax > 0 && ageMs > ageMsMax)) {
        for (const old of forms) rmSync(old, { force: true });
      } else if (compresses && names.has(name)) {
        const { createGzip } = await import("node:zlib");
        await pipeline(
          createReadStream(path),
          createGzip(),
          createWriteStream(`${path}.gz`, { mode: statSync(path).mode, flush: true }),
        );
        await syncName(path);
        rmSync(path);
      }
    }
  }
}
