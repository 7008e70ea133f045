import { dirname, resolve } from "node:path";
import { type Disk, DiskError } from "@quorate/base";

/** Notices that the paths of a running member no longer lead to its open files. A restart would lose their content. */
export class MissingFiles {
  readonly #disk: Disk;
  readonly #openPaths: () => readonly string[];
  /** The member replaces files, but never their folders. */
  readonly #folders: ReadonlyMap<string, string | undefined>;

  constructor(disk: Disk, openPaths: () => readonly string[]) {
    this.#disk = disk;
    this.#openPaths = openPaths;
    this.#folders = new Map(openPaths().map((path) => [dirname(path), disk.fileIdentity?.(dirname(path))]));
  }

  /** Returns the absolute paths of the folders that have lost a file, or were replaced. */
  folders(): string[] {
    return [...new Set(this.#openPaths().flatMap((path) => (this.#isMissing(path) ? resolve(dirname(path)) : [])))];
  }

  #isMissing(path: string): boolean {
    try {
      const folder = dirname(path);
      return this.#disk.info(path) === undefined || this.#disk.fileIdentity?.(folder) !== this.#folders.get(folder);
    } catch (error) {
      // A start would fail in the same way.
      if (error instanceof DiskError) return true;
      throw error;
    }
  }
}
