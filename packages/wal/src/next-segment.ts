/** Prepares the next segment in the background, so that the WAL can change to it without waiting. */
import { type Disk, DiskError, type DiskFile, freeSpaceOf, parentDirectory } from "@quorate/base";

/** An empty file with a temporary name. */
export interface PreparedSegment {
  readonly path: string;
  readonly file: DiskFile;
}

/** After a failure, this number of calls of `prepare` pass before the next attempt. */
const callsBetweenAttempts = 100;

/**
 * Prepares one file at a time. As in etcd, the names alternate between `0.tmp` and `1.tmp`. After a failure, for example
 * because the process has no file descriptors left, it tries again later.
 */
export class NextSegment {
  readonly #disk: Disk;
  readonly #directory: string;
  readonly #bytes: number;
  #turn = 0;
  #running: Promise<void> | undefined;
  #ready: PreparedSegment | undefined;
  readonly #onFailure: (error: unknown) => void;
  #isFailing = false;
  #callsToSkip = 0;
  /** An error that is not the disk's. The next write of the WAL throws it, which stops the member. */
  #bug: { readonly error: unknown } | undefined;

  /** @param onFailure called for the first failure after a success. */
  constructor(disk: Disk, directory: string, bytes: number, onFailure: (error: unknown) => void) {
    this.#onFailure = onFailure;
    this.#disk = disk;
    this.#directory = directory;
    this.#bytes = bytes;
  }

  /** Starts to prepare a file, unless one is ready or being prepared. */
  prepare(): void {
    if (this.#bug !== undefined) throw this.#bug.error;
    if (this.#running !== undefined || this.#ready !== undefined) return;
    if (this.#callsToSkip > 0) {
      this.#callsToSkip -= 1;
      return;
    }
    const path = `${this.#directory}/${this.#turn % 2}.tmp`;
    this.#running = prepareSegment(this.#disk, path, this.#bytes).then(
      (file) => {
        // Not after a failure: the WAL may still write to the file with the other name.
        this.#turn += 1;
        this.#ready = { path, file };
        this.#isFailing = false;
        this.#running = undefined;
      },
      (error: unknown) => {
        this.#running = undefined;
        this.#callsToSkip = callsBetweenAttempts;
        if (!(error instanceof DiskError)) this.#bug = { error };
        if (!this.#isFailing) this.#onFailure(error);
        this.#isFailing = true;
      },
    );
  }

  /** Returns the prepared file, or undefined if it is not ready. */
  take(): PreparedSegment | undefined {
    const ready = this.#ready;
    this.#ready = undefined;
    return ready;
  }

  /** Removes the prepared file. */
  async close(): Promise<void> {
    await this.#running;
    const ready = this.#ready;
    this.#ready = undefined;
    if (ready === undefined) return;
    ready.file.close();
    try {
      this.#disk.remove(ready.path);
    } catch (error) {
      // The WAL must still release its locks. The next start replaces the file.
      if (!(error instanceof DiskError)) throw error;
    }
  }
}

/**
 * Allocates the space of a segment, unless that would leave less than half as much free. The database cannot use that
 * space, and even an allocation that fails fills the disk for a moment, so a commit would stop the member. Without it, the
 * segment grows with its records, and the WAL still changes and purges its segments.
 */
export async function reserveSegment(disk: Disk, path: string, file: DiskFile, bytes: number): Promise<void> {
  const [free] = freeSpaceOf(disk, [parentDirectory(path)]);
  if (free === undefined || free.bytes >= 1.5 * bytes - file.size()) await file.allocate(bytes);
}

/** Creates an empty segment of `bytes` zeros, if they fit. Replaces an existing file. */
export async function prepareSegment(disk: Disk, path: string, bytes: number): Promise<DiskFile> {
  disk.remove(path);
  const file = disk.open(path, "createNew", 0o600);
  try {
    await reserveSegment(disk, path, file, bytes);
  } catch (error) {
    file.close();
    // On a full disk, even a part of the file takes space that the WAL needs.
    disk.remove(path);
    throw error;
  }
  return file;
}
