/**
 * The interfaces for clock, random numbers, disk and log. All packages up to `member` use them instead of Node's APIs.
 * `platform` and the simulator implement them, and both pass the same conformance tests.
 */

export interface Timer {
  /** Does nothing if the timer has already fired. */
  cancel(): void;
}

export interface Clock {
  /** The monotonic clock: milliseconds since an arbitrary start, possibly with fractions. It never goes back. */
  nowMs(): number;
  /** The wall clock: milliseconds since 1970-01-01 UTC. It jumps when somebody sets it. */
  wallMs(): number;
  /** Calls `fire` once, after at least `delayMs`, and never during this call. */
  startTimer(delayMs: number, fire: () => void): Timer;
  /** Calls `run` in the next turn of the event loop, after I/O events. */
  nextTurn(run: () => void): void;
  /**
   * Runs the functions of `nextTurn` and the expired timers now. It does nothing during a turn.
   *
   * Node handles many socket events one after the other, and timers wait that long. So a handler of such events calls
   * this first. Undefined if the clock starts a turn for each event.
   */
  turnNow?(): void;
  /** The value of `nowMs` at the start of the current turn. Undefined if the clock does not measure turns. */
  readonly turnStartedMs?: number | undefined;
  /** How long a turn may last, while that is longer than usual. All budgets of a turn grow with it. */
  readonly longTurnMs?: number | undefined;
}

/** A source of random numbers. In a simulation, a seed determines them. */
export interface Random {
  /** Returns an integer in [0, bound). `bound` is at least 1 and at most 2^32. */
  below(bound: number): number;
  /** Returns a random unsigned 64-bit integer. */
  u64(): bigint;
}

export interface FileInfo {
  readonly kind: "file" | "directory" | "other";
  /** Size in bytes. Meaningless for a directory. */
  readonly size: number;
  /** Permission bits, for example 0o600. */
  readonly mode: number;
  /** Milliseconds since 1970-01-01 UTC. */
  readonly modifiedMs: number;
}

/** An exclusive lock. The end of the process releases it too. */
export interface FileLock {
  /** A second call does nothing. */
  release(): void;
}

/**
 * An open file. Reads and writes use the page cache, so most of them are fast. Only `sync` waits for the disk. All
 * failures throw a `DiskError`. Do not use the file after `close`.
 */
export interface DiskFile extends Disposable {
  readonly path: string;
  /** Returns the size in bytes. */
  size(): number;
  /**
   * Fills `target` with the bytes from `position` on.
   *
   * @returns how many bytes were read. Less than `target.length` only at the end of the file.
   */
  readAt(target: Uint8Array, position: number): number;
  /** Tells that so many bytes were read into a new buffer that will soon be garbage. The host may then collect early. */
  onBytesPassed?(bytes: number): void;
  /** Like `readAt`, without blocking the event loop. A disk that never blocks does not need it. */
  readInBackground?(target: Uint8Array, position: number): Promise<number>;
  /** Writes `bytes` at `position`. The caller may reuse `bytes` afterwards. */
  writeAt(bytes: Uint8Array, position: number): void;
  /**
   * Writes all `parts` one after the other from `position` on, without blocking the event loop. Until the promise
   * resolves, do not change `parts`. A read of this range may return old or new bytes.
   */
  writeAllAt(parts: readonly Uint8Array[], position: number): Promise<void>;
  /**
   * Makes all earlier writes and the size of the file durable (`fdatasync`). Never retry it after a failure: the kernel
   * may have dropped the data, and the next fsync would succeed without it.
   */
  sync(): Promise<void>;
  /** Cuts or extends the file to `size` bytes. New bytes are zero. */
  truncate(size: number): void;
  /** Reserves disk blocks for the first `size` bytes. Extends a shorter file with zeros. */
  allocate(size: number): Promise<void>;
  close(): void;
}

/** How `Disk.open` opens a file. */
export type OpenMode =
  /** An existing file, only for reading. */
  | "read"
  /** An existing file, for reading and writing. */
  | "write"
  /** For reading and writing. Creates the file if it is missing. */
  | "create"
  /** For reading and writing. The file must not exist. */
  | "createNew";

/** A write or an fsync that runs in the background. */
export interface DiskOperation {
  readonly name: "write" | "sync";
  readonly path: string;
}

/** Files and directories. Paths use `/`. A relative path starts at the working directory of the process. */
export interface Disk {
  /** @param mode permission bits of a new file, by default 0o600. */
  open(path: string, how: OpenMode, mode?: number): DiskFile;
  /** Returns undefined if the path does not exist. */
  info(path: string): FileInfo | undefined;
  /**
   * Returns a text that stays the same while a file or directory is renamed, written or mounted again, and that its copies
   * do not have. Undefined if it does not exist, or if the file system has no such identities.
   *
   * On Linux, it is `INODE BIRTH_TIME`. A mount can change the inode of a directory on an overlay.
   */
  fileIdentity?(path: string): string | undefined;
  /** Returns the free space of the file system of `path` in bytes. Undefined if it is unknown. */
  freeBytes?(path: string): number | undefined;
  /** Returns the operation that has run the longest. It is the same object for as long as it runs. */
  oldestOperation?(): DiskOperation | undefined;
  /** Returns the total time for which reads and writes have blocked the caller. */
  blockedMs?(): number;
  /** Returns the names in a directory, sorted by code unit. */
  list(path: string): string[];
  /** Creates a directory and its missing parents, by default with mode 0o700. An existing one does not change. */
  makeDirectory(path: string, mode?: number): void;
  /** Replaces `to` if it exists, but on Windows only a file. The change is durable only after `syncDirectory` of the parent. */
  rename(from: string, to: string): void;
  /** Removes a file. A missing file is not an error. */
  remove(path: string): void;
  /** Like `remove`, but releases the blocks of a large file without blocking the event loop. */
  removeLarge(path: string): Promise<void>;
  /** Removes a directory and its content. A missing directory is not an error. */
  removeTree(path: string): void;
  /** Makes creations, renames and removals in a directory durable. */
  syncDirectory(path: string): Promise<void>;
  /**
   * Takes an exclusive advisory lock on an existing file. Where the system has `flock`, it also excludes a real etcd.
   *
   * @returns undefined if the file is already locked.
   */
  lock(file: DiskFile): Promise<FileLock | undefined>;
  /** Like `lock`, for an existing directory. The lock stays when the directory is renamed. */
  lockDirectory(path: string): Promise<FileLock | undefined>;
}

/** A file operation has failed. `code` is the name from the operating system, for example `ENOSPC`. */
export class DiskError extends Error {
  override readonly name = "DiskError";
  readonly code: string;
  readonly path: string;
  readonly operation: string;

  constructor(operation: string, path: string, code: string, options?: { readonly cause?: unknown }) {
    super(`${operation} ${path}: ${code}`, options);
    this.operation = operation;
    this.path = path;
    this.code = code;
  }
}

export type LogLevel = "debug" | "info" | "warn" | "error" | "fatal";

/** The fields of a log line, in their order. */
export type LogFields = Readonly<Record<string, unknown>>;

/** Receives log lines. The implementation in `server` formats them like etcd. */
export interface Logger {
  log(level: LogLevel, message: string, fields?: LogFields): void;
}

/** A logger that ignores all lines. */
export const silentLogger: Logger = { log: () => undefined };

/** The part of `AbortSignal` that the core needs. The core compiles without DOM types. */
export interface Signal {
  readonly aborted: boolean;
  addEventListener(type: "abort", listener: () => void, options?: { readonly once?: boolean }): void;
}

/** Receives the database that another member sends. The caller ends it with `commit`, or with `abort` after a failure. */
export interface DatabaseSink {
  /** Writes the next bytes. The caller may reuse `chunks` when the call or its promise is done. */
  write(...chunks: readonly Uint8Array[]): void | Promise<void>;
  /** Makes the database durable under its final name. */
  commit(): Promise<void>;
  /** Removes the received part. Never throws. */
  abort(): void;
}

/** Limits the memory of large messages while they are received. `GrpcServer.answers` implements it. */
export interface ResponseMemory {
  /**
   * Reserves memory for one message. Always call `close` at the end.
   *
   * @param resume called once, in a later turn, if the message must wait. Then its memory is reserved.
   */
  reserve(bytes: number, resume: () => void): { readonly waits: boolean; close(): void };
}

/** Why a snapshot has not reached another member. */
export interface SnapshotFailure {
  /** `blocked`: the upload has never got going. `disk-full` is about the receiver. */
  readonly kind: "blocked" | "disk-full" | "failing";
  readonly text: string;
}
