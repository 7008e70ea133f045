import { randomBytes } from "node:crypto";
import { createReadStream, existsSync, statSync } from "node:fs";
import { mkdir, opendir, rename, rm, rmdir, stat, writeFile } from "node:fs/promises";
import { dirname, join, resolve } from "node:path";
import { DiskError } from "@quorate/base";
import { syncName, unmountedVolumeOf } from "@quorate/platform";
import { StoreError } from "../errors.ts";
import type { Chunks, ObjectStore } from "./store.ts";

const pageNames = 1000;
const refusals: readonly string[] = ["EACCES", "EPERM", "EROFS", "ENOTDIR", "EEXIST", "EISDIR", "ENAMETOOLONG"];

async function makeFolders(path: string): Promise<void> {
  const parent = dirname(path);
  if (parent !== path) await stat(parent).catch(() => makeFolders(parent));
  await mkdir(path, { recursive: true, mode: 0o700 });
  await syncName(path);
}

/** Gives a file its name only after `write` has made it complete and durable under a temporary one. */
export async function publishFile<Result>(
  path: string,
  write: (part: string) => Promise<Result>,
  part: string = `${path}.${randomBytes(4).toString("hex")}.part`,
): Promise<Result> {
  try {
    const result = await write(part);
    await rename(part, path);
    await syncName(path);
    return result;
  } catch (error) {
    await rm(part, { force: true }).catch(() => undefined);
    throw error;
  }
}

export class FolderStore implements ObjectStore {
  readonly name: string;
  /** After a mount over the working directory, a relative path would still lead into the hidden one. */
  readonly #path: string;

  constructor(folder: string) {
    this.name = folder;
    this.#path = resolve(folder);
  }

  readonly #fail = (error: unknown): never => {
    const { code = "", syscall, message } = error as NodeJS.ErrnoException;
    if (syscall === undefined && !(error instanceof DiskError)) throw error;
    const failure = code === "ENOENT" ? "missing" : refusals.includes(code) ? "refused" : "away";
    if (code === "ENOTDIR" && existsSync(this.name) && statSync(this.name).isFile())
      throw new StoreError(
        failure,
        `${this.name} is a file, and not the folder of a continuous backup`,
        "Name the target of `quoratectl backup run`. A snapshot file has no history, and serves only for a restore.",
      );
    throw new StoreError(failure, `cannot use the folder ${this.name}: ${message}`);
  };

  async *pages(folder: string): AsyncGenerator<string[], void> {
    const page: string[] = [];
    try {
      for await (const { name } of await opendir(join(this.#path, folder), { bufferSize: pageNames }))
        if (page.push(name) === pageNames) yield page.splice(0);
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== "ENOENT") this.#fail(error);
    }
    yield page;
  }

  async *read(path: string): AsyncGenerator<Uint8Array, void> {
    try {
      yield* createReadStream(join(this.#path, path), { highWaterMark: 1024 * 1024 });
    } catch (error) {
      this.#fail(error);
    }
  }

  identityOf(folder: string): Promise<string> {
    return stat(join(this.#path, folder), { bigint: true }).then(
      ({ dev, ino }) => `${dev} ${ino}`,
      () => "",
    );
  }

  findUnmounted(): StoreError | undefined {
    const volume = unmountedVolumeOf(this.#path);
    if (volume === undefined) return undefined;
    return new StoreError(
      "away",
      `the volume for ${this.name} is not mounted: line ${volume.lineNumber} of /etc/fstab is "${volume.entry}"`,
      `Mount ${volume.mountPoint}. If that volume is gone for good, delete the line, and the agent begins a new backup.`,
    );
  }

  makeFolder(folder: string): Promise<void> {
    return makeFolders(join(this.#path, folder)).catch(this.#fail);
  }

  /** Creates no folder, so that it does not fill the mount point of a disk that is away. */
  write(path: string, content: Chunks): Promise<void> {
    const options = { flag: "wx", mode: 0o600, flush: true };
    return publishFile(join(this.#path, path), (part) => writeFile(part, content, options)).catch(this.#fail);
  }

  async remove(path: string): Promise<void> {
    await rm(join(this.#path, path), { force: true }).catch(this.#fail);
    if (path.includes("/")) await rmdir(join(this.#path, dirname(path))).catch(() => undefined);
  }
}
