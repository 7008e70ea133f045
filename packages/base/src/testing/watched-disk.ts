import { type DiskStep, MemoryDisk } from "../memory-disk.ts";
import type { Clock, DiskFile, OpenMode } from "../ports.ts";

/** A disk in memory that a test can observe, slow down, fill and break while it is in use. */
export class WatchedDisk extends MemoryDisk {
  /** Is called before each operation that changes or fsyncs the disk. If it throws, the operation fails. */
  onStep: (step: DiskStep) => void = () => undefined;
  /** The duration of an fsync or of a write in the background. More than 0 needs a clock. */
  syncMs = 0;
  /** Only this path is slow. Undefined means all paths. */
  slowPath: string | undefined;
  /** The result of `freeBytes`. It does not limit writes. */
  free: number | undefined;
  /** The files that were opened and not closed. */
  readonly openFiles: Set<DiskFile> = new Set();
  readonly #clock: Clock | undefined;
  #lastPath = "";

  constructor(clock?: Clock) {
    super();
    this.#clock = clock;
  }

  override step(operation: string, path: string, crashes: number): void {
    super.step(operation, path, crashes);
    this.#lastPath = path;
    this.onStep({ operation, path });
  }

  override delay(): Promise<void> {
    if (this.syncMs === 0 || (this.slowPath ?? this.#lastPath) !== this.#lastPath) return Promise.resolve();
    const clock = this.#clock;
    if (clock === undefined) throw new Error("a disk with slow fsyncs needs a clock");
    return new Promise((resolve) => clock.startTimer(this.syncMs, resolve));
  }

  override open(path: string, how: OpenMode, mode?: number): DiskFile {
    const file = super.open(path, how, mode);
    const close = file.close.bind(file);
    file.close = () => {
      this.openFiles.delete(file);
      close();
    };
    this.openFiles.add(file);
    return file;
  }

  freeBytes(): number | undefined {
    return this.free;
  }
}
