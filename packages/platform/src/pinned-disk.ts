/**
 * A disk that stays with its directories. After a mount, the open files of a member are hidden, and their paths lead to the
 * files of another one. This disk then refuses to open, create, rename and remove.
 */
import { statSync } from "node:fs";
import { dirname, resolve } from "node:path";
import { DiskError, type DiskFile, type OpenMode } from "@quorate/base";
import { NodeDisk } from "./node-disk.ts";

function identityOf(path: string): string | undefined {
  try {
    const found = statSync(path, { bigint: true, throwIfNoEntry: false });
    return found && `${found.dev} ${found.ino}`;
  } catch {
    // The operation itself reports why the path cannot be used.
    return undefined;
  }
}

const withParents = (path: string): string[] => [path, ...(dirname(path) === path ? [] : withParents(dirname(path)))];

export class PinnedDisk extends NodeDisk {
  readonly #chains: readonly (readonly string[])[];
  readonly #pins: Map<string, string | undefined> = new Map();
  #replaced: string | undefined;

  /** @param directories need not exist yet. */
  constructor(directories: readonly string[]) {
    super();
    this.#chains = directories.map((path) => withParents(resolve(path)));
    this.#pin();
  }

  /**
   * Returns a path that leads to another directory than before, and does so from then on. A directory that is only missing,
   * or was deleted and created again, does not count, because the open files may be the last copy of the data.
   */
  replacedPath(): string | undefined {
    const path = this.#changedPath();
    return path === undefined || this.holdsOnlyDeletedFiles() ? undefined : path;
  }

  #changedPath(): string | undefined {
    for (const chain of this.#chains) this.#replaced ??= this.#replacedIn(chain);
    return this.#replaced;
  }

  #replacedIn(chain: readonly string[]): string | undefined {
    for (const path of chain) {
      const identity = identityOf(path);
      if (identity !== undefined) return identity === this.#pins.get(path) ? undefined : path;
    }
    return undefined;
  }

  #pin(): void {
    for (const path of new Set(this.#chains.flat())) this.#pins.set(path, identityOf(path));
  }

  #check(operation: string, path: string): void {
    if (this.#changedPath() !== undefined) throw new DiskError(operation, path, "ESTALE");
  }

  override open(path: string, how: OpenMode, mode?: number): DiskFile {
    this.#check("open", path);
    return super.open(path, how, mode);
  }

  override makeDirectory(path: string, mode?: number): void {
    this.#check("makeDirectory", path);
    try {
      super.makeDirectory(path, mode);
    } finally {
      this.#pin();
    }
  }

  override rename(from: string, to: string): void {
    this.#check("rename", from);
    super.rename(from, to);
    if (super.info(to)?.kind === "directory") this.#pin();
  }

  override remove(path: string): void {
    this.#check("remove", path);
    super.remove(path);
  }

  override async removeLarge(path: string): Promise<void> {
    this.#check("remove", path);
    await super.removeLarge(path);
  }

  override removeTree(path: string): void {
    this.#check("removeTree", path);
    super.removeTree(path);
  }
}
