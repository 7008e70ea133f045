import { DiskError } from "@quorate/base";
import type { RandomStream } from "../time/random-stream.ts";
import { Directory, Inode, DirectoryTree, overwritten } from "./directory-tree.ts";
import { EventKind, type EventScheduler, type SimProcess } from "../time/scheduler.ts";

/** A process used its disk after it had ended. The error stops the rest of its code. */
export class DeadProcessError extends Error {
  override readonly name = "DeadProcessError";
}

/** A process that uses a disk. */
export interface DiskUser {
  readonly disk: SimDisk;
  readonly process: SimProcess;
  wallMs(): number;
}

export type SyncOutcome = "done" | "failed" | "lost";

/** Faults of a disk. All of them can change at any time. */
export interface DiskFaults {
  /** Each sync takes this much longer. */
  slowUs: number;
  /** No sync ends before this time. */
  stalledUntilUs: number;
  /**
   * No sync of the database ends before this time, as if it were on a slow disk of its own. The member then stops
   * applying entries.
   */
  databaseStalledUntilUs: number;
  /** Number of syncs that will fail. */
  syncFailures: number;
  /** Syncs of files succeed without writing anything. */
  dropsSyncs: boolean;
  /** Only syncs of files with this path prefix are dropped. */
  dropsSyncsUnder: string;
  /** Number of reads that will fail. */
  readFailures: number;
  /** All reads fail for files whose path contains this text; empty for none. */
  unreadable: string;
  /** Bytes by which files can still grow; Infinity when there is room. */
  room: number;
  /** Number of operations until `onStep` is called; 0 for never. */
  stepsLeft: number;
  /**
   * The same, but only the ends of syncs count: once before the data is durable, and once before the process learns of
   * it.
   */
  syncStepsLeft: number;
}

export const noDiskFaults = (): DiskFaults => ({
  slowUs: 0,
  stalledUntilUs: 0,
  databaseStalledUntilUs: 0,
  syncFailures: 0,
  dropsSyncs: false,
  dropsSyncsUnder: "/",
  readFailures: 0,
  unreadable: "",
  room: Number.POSITIVE_INFINITY,
  stepsLeft: 0,
  syncStepsLeft: 0,
});

/** Speed of a disk without faults. */
export interface DiskSpeed {
  readonly syncUs: number;
  readonly syncJitterUs: number;
}

/** Receives all writes that change a file, and learns what becomes durable. */
export interface DiskWatcher {
  onWrite(path: string, inode: Inode, bytes: Uint8Array): void;
  /** A sync starts. The returned function is called when the data is durable. */
  onSyncStart(inode: Inode): (() => void) | undefined;
  /** Names have become durable. */
  onNames(): void;
  /** A directory was renamed. */
  onMoved?(from: string, directory: Directory): void;
}

/** What a power cut keeps of the data that is not durable. */
export type CrashMode = "oldest" | "newest" | "sectors" | "mixed";

/**
 * How a copy returns to a disk. `files` have new identities, and `blocks` have those of the copy. `contents` are written
 * into the present files, which keep their identities.
 */
export type CopyKind = "files" | "blocks" | "contents";

/** Duration of a write that a thread does. */
const writeUs = 50;

/**
 * A disk: files with a page cache above durable sectors. It outlives the processes that use it. Each process has its
 * own port, which stops working when the process ends.
 */
export class SimDisk {
  readonly names: DirectoryTree = new DirectoryTree();
  readonly faults: DiskFaults = noDiskFaults();
  readonly scheduler: EventScheduler;
  readonly random: RandomStream;
  watcher: DiskWatcher | undefined;
  /** Called before the operation at which `stepsLeft` reaches 0. */
  onStep: (() => void) | undefined;
  /** Number of dropped syncs since the last power cut. */
  droppedSyncs = 0;
  steps = 0;
  readonly #speed: DiskSpeed;
  #inodes = 0;
  /** A check reads, not the member. */
  #ignoresReadFaults = false;
  #slowSyncsEndUs = 0;

  constructor(scheduler: EventScheduler, random: RandomStream, speed: DiskSpeed) {
    this.scheduler = scheduler;
    this.random = random;
    this.#speed = speed;
  }

  newInode(mode: number, modifiedMs: number): Inode {
    this.#inodes += 1;
    return new Inode(this.#inodes, mode, modifiedMs);
  }

  /** Counts an operation, after a planned crash has had its chance. */
  step(process: SimProcess, operation: string, path: string): void {
    if (!process.alive) throw new DeadProcessError(`${operation} ${path} after the end`);
    this.steps += 1;
    if (this.faults.stepsLeft === 0) return;
    this.faults.stepsLeft -= 1;
    if (this.faults.stepsLeft === 0) this.#crash(process, `${operation} ${path}`);
  }

  #crash(process: SimProcess, what: string): void {
    this.onStep?.();
    if (!process.alive) throw new DeadProcessError(`${what} at a crash`);
  }

  /** A sync is about to make data durable, or to report that. */
  #stepOfSync(process: SimProcess): void {
    if (this.faults.syncStepsLeft === 0) return;
    this.faults.syncStepsLeft -= 1;
    if (this.faults.syncStepsLeft === 0) this.#crash(process, "the end of a sync");
  }

  /** Runs a check that reads from the disk, without the planned read failures of the member. */
  withoutReadFaults(look: () => void): void {
    this.#ignoresReadFaults = true;
    try {
      look();
    } finally {
      this.#ignoresReadFaults = false;
    }
  }

  /** Throws when a planned read failure is due. */
  beforeRead(path: string): void {
    if (this.#ignoresReadFaults) return;
    const { unreadable } = this.faults;
    if (unreadable !== "" && path.includes(unreadable)) throw new DiskError("read", path, "EIO");
    if (this.faults.readFailures === 0) return;
    this.faults.readFailures -= 1;
    throw new DiskError("read", path, "EIO");
  }

  /** Time at which syncs work normally again: no stall is left, and no sync that started slowly is running. */
  get syncsResumeUs(): number {
    return Math.max(this.faults.stalledUntilUs, this.#slowSyncsEndUs);
  }

  /** Throws ENOSPC when a file grows by more than there is room for. */
  takeRoom(bytes: number, operation: string, path: string): void {
    if (bytes <= 0 || this.faults.room === Number.POSITIVE_INFINITY) return;
    if (bytes > this.faults.room) throw new DiskError(operation, path, "ENOSPC");
    this.faults.room -= bytes;
  }

  /** @param path of the file; undefined for a directory, whose syncs are never dropped. */
  syncOutcome(path: string | undefined): SyncOutcome {
    if (this.faults.syncFailures > 0) {
      this.faults.syncFailures -= 1;
      return "failed";
    }
    return this.faults.dropsSyncs && path?.startsWith(this.faults.dropsSyncsUnder) === true ? "lost" : "done";
  }

  #stalledUntilUs(path: string): number {
    const { stalledUntilUs, databaseStalledUntilUs } = this.faults;
    return path.endsWith("/db") ? Math.max(stalledUntilUs, databaseStalledUntilUs) : stalledUntilUs;
  }

  /** Resolves when a sync of `path` that starts now ends. Never resolves for a process that has ended. */
  whenSynced(process: SimProcess, path: string, end: () => void): Promise<void> {
    const jitterUs = this.#speed.syncJitterUs === 0 ? 0 : this.random.below(this.#speed.syncJitterUs + 1);
    const endUs = this.scheduler.nowUs + this.#speed.syncUs + jitterUs + this.faults.slowUs;
    if (this.faults.slowUs > 0) this.#slowSyncsEndUs = Math.max(this.#slowSyncsEndUs, endUs);
    return new Promise((resolve, reject) => {
      const finish = (): void => {
        const stalledUntilUs = this.#stalledUntilUs(path);
        if (stalledUntilUs > this.scheduler.nowUs) {
          this.scheduler.at(stalledUntilUs, EventKind.disk, process, finish);
          return;
        }
        this.#stepOfSync(process);
        try {
          end();
          this.#stepOfSync(process);
          resolve();
        } catch (error) {
          reject(error instanceof Error ? error : new Error(String(error)));
        }
      };
      this.scheduler.at(Math.max(endUs, this.#stalledUntilUs(path)), EventKind.disk, process, finish);
    });
  }

  /** Resolves when a thread has done the write. Never resolves for a process that has ended. */
  whenWritten(process: SimProcess, write: () => void): Promise<void> {
    return new Promise((resolve, reject) => {
      this.scheduler.at(this.scheduler.nowUs + writeUs, EventKind.disk, process, () => {
        try {
          write();
          resolve();
        } catch (error) {
          reject(error instanceof Error ? error : new Error(String(error)));
        }
      });
    });
  }

  /** Ends all faults except for stalls and dropped syncs, which have their own ends. */
  clearFaults(): void {
    const { stalledUntilUs, dropsSyncs, dropsSyncsUnder } = this.faults;
    Object.assign(this.faults, noDiskFaults(), { stalledUntilUs, dropsSyncs, dropsSyncsUnder });
  }

  /** Whether a power cut could lose data. */
  get dirty(): boolean {
    return this.names.dirty || this.names.files().some(({ inode }) => inode.pages.dirty);
  }

  /** Releases the locks of a process that ended. Its writes stay in the page cache. */
  releaseLocks(): void {
    this.names.releaseLocks();
  }

  crash(mode: CrashMode): void {
    const { random } = this;
    const files = this.names.files();
    this.names.releaseLocks();
    // Like a journal, the disk keeps changes of names in order up to some point.
    let keeps = mode !== "oldest";
    this.names.crash(() => {
      if (mode === "sectors" || mode === "mixed") keeps = keeps && !random.chance(300);
      return keeps;
    });
    for (const { inode } of files) {
      const { pages } = inode;
      if (!pages.dirty) continue;
      const fileMode = mode === "mixed" ? random.pick(["oldest", "newest", "sectors"] as const) : mode;
      if (fileMode === "oldest") pages.crash(() => 0, false);
      else if (fileMode === "newest") pages.crash((newest) => newest, true);
      else pages.crash((newest) => random.below(newest + 1), random.chance(500));
    }
    this.droppedSyncs = 0;
  }

  /** Writes one changed page of some file from the cache to the disk. */
  writeBack(): void {
    const dirty = this.names.files().filter(({ inode }) => inode.pages.dirty);
    this.random.pickAny(dirty)?.inode.pages.writeBack((bound) => this.random.below(bound));
  }

  /** Makes everything durable when any sync was dropped. */
  writeDroppedSyncs(): void {
    if (this.droppedSyncs === 0) return;
    for (const { inode } of this.names.files()) inode.pages.settle();
    this.droppedSyncs = 0;
  }

  /** Copies the whole disk, to restore it later. */
  image(): Directory {
    return this.names.copyRoot();
  }

  restore(image: Directory, kind: CopyKind = "blocks"): void {
    const holder = new DirectoryTree();
    holder.replaceRoot(image);
    const numberOf = ({ number }: Inode): number => {
      this.#inodes = Math.max(this.#inodes, number) + 1;
      return kind === "blocks" ? number : this.#inodes;
    };
    const copy = holder.copyRoot(numberOf);
    this.names.replaceRoot(kind === "contents" ? overwritten(this.image(), copy) : copy);
    this.droppedSyncs = 0;
  }

  wipe(): void {
    this.names.replaceRoot(new Directory(0o755, 0));
    this.droppedSyncs = 0;
  }
}
