/**
 * The snapshot directory. It contains Raft snapshots and received databases:
 *
 * ```
 * snap/%016x-%016x.snap    term, index: a Raft snapshot, valid only if the WAL has a record of it
 * snap/%016x.snap.db       index: a database that was received from a leader
 * snap/tmp*                a file that is being written
 * snap/<name>.snap.broken  a damaged snapshot
 * ```
 *
 * etcd writes `.snap` files directly under their final names, and does not fsync the directory. Quorate renames each
 * file after it is complete and durable, and then fsyncs the name.
 */
import {
  type DatabaseSink,
  CorruptError,
  type Disk,
  DiskError,
  type DiskFile,
  invariant,
  type LogIndex,
  type Logger,
  silentLogger,
} from "@quorate/base";
import type { Snapshot } from "@quorate/raft";
import { hex16 } from "./segment-name.ts";
import { decodeSnapshotFile, encodeSnapshotFile, parseSnapshotFileName, snapshotFileName } from "./snap-file.ts";
import type { LogPosition } from "./snapshot-record.ts";

/** Returns the name of the database that belongs to a Raft snapshot. */
export const snapshotDbName = (index: LogIndex): string => `${hex16(index)}.snap.db`;

/** Returns undefined for names of other files. */
export function parseSnapshotDbName(name: string): LogIndex | undefined {
  const match = /^([0-9a-f]{16})\.snap\.db$/.exec(name);
  if (match === null) return undefined;
  const index = Number.parseInt(match[1] as string, 16);
  return Number.isSafeInteger(index) ? index : undefined;
}

/** Receives the duration of each fsync of a snapshot or received database. */
export interface SnapshotObserver {
  nowMs(): number;
  onSync(what: "snapshot" | "database", ms: number): void;
}

async function syncObserved(
  file: DiskFile,
  what: "snapshot" | "database",
  observer: SnapshotObserver | undefined,
): Promise<void> {
  const startedMs = observer?.nowMs() ?? 0;
  await file.sync();
  observer?.onSync(what, observer.nowMs() - startedMs);
}

/** Reads, writes and removes the files of the snapshot directory. */
export class Snapshotter {
  readonly directory: string;
  readonly #disk: Disk;
  readonly #logger: Logger;
  #received = 0;

  readonly #observer: SnapshotObserver | undefined;

  constructor(disk: Disk, directory: string, logger: Logger = silentLogger, observer?: SnapshotObserver) {
    this.#observer = observer;
    this.#disk = disk;
    this.directory = directory;
    this.#logger = logger;
  }

  /**
   * Writes a snapshot file and makes it durable. Commit the database before, and write the record in the WAL
   * afterwards.
   *
   * @throws DiskError. The directory is then unchanged.
   */
  async save(snapshot: Snapshot): Promise<void> {
    const { index, term } = snapshot.metadata;
    invariant(index > 0, "the snapshot has no index");
    const path = `${this.directory}/tmp-${hex16(term)}-${hex16(index)}`;
    const file = this.#disk.open(path, "create", 0o644);
    try {
      try {
        file.truncate(0);
        await file.writeAllAt([encodeSnapshotFile(snapshot)], 0);
        await syncObserved(file, "snapshot", this.#observer);
      } finally {
        file.close();
      }
      this.#disk.rename(path, `${this.directory}/${snapshotFileName(snapshot.metadata)}`);
    } catch (error) {
      this.#disk.remove(path);
      throw error;
    }
    await this.#disk.syncDirectory(this.directory);
  }

  /**
   * Returns the newest readable snapshot with a record in the WAL, or undefined if there is none. Adds `.broken` to the
   * names of damaged files.
   *
   * @param valid the result of `validSnapshots`.
   */
  load(valid: readonly LogPosition[]): Snapshot | undefined {
    for (const { name } of this.#snapshotFiles().reverse()) {
      const snapshot = this.#read(name);
      if (snapshot === undefined) continue;
      const { index, term } = snapshot.metadata;
      if (valid.some((record) => record.index === index && record.term === term)) return snapshot;
    }
    return undefined;
  }

  /** Tells whether `load` could use the snapshot at this position. Unlike `load`, it renames no damaged file. */
  hasWhole(at: LogPosition): boolean {
    const path = `${this.directory}/${snapshotFileName(at)}`;
    if (this.#disk.info(path) === undefined) return false;
    try {
      decodeSnapshotFile(readAll(this.#disk, path), path);
      return true;
    } catch (error) {
      if (error instanceof CorruptError) return false;
      throw error;
    }
  }

  /** Returns the newest readable snapshot, whether the WAL names it or not. It renames no damaged file. */
  newestWhole(): Snapshot | undefined {
    const file = this.#snapshotFiles().findLast(({ at }) => this.hasWhole(at));
    return file && this.#read(file.name);
  }

  /** Reads one file. Returns undefined if it is damaged. */
  #read(name: string): Snapshot | undefined {
    const path = `${this.directory}/${name}`;
    try {
      return decodeSnapshotFile(readAll(this.#disk, path), path);
    } catch (error) {
      if (!(error instanceof CorruptError)) throw error;
      this.#disk.rename(path, `${path}.broken`);
      const fields = { path, "broken-path": `${path}.broken`, error: error.message };
      this.#logger.log("warn", "renamed to a broken snap file", fields);
      return undefined;
    }
  }

  /** Returns the `.snap` files, sorted by term and index. */
  #snapshotFiles(): { readonly name: string; readonly at: LogPosition }[] {
    const files: { name: string; at: LogPosition }[] = [];
    for (const name of this.#names()) {
      const at = parseSnapshotFileName(name);
      if (at !== undefined) files.push({ name, at });
      else if (!isKnownName(name)) {
        this.#logger.log("warn", "found unexpected non-snap file; skipping", { path: name });
      }
    }
    return files;
  }

  #names(): string[] {
    return this.#disk.info(this.directory) === undefined ? [] : this.#disk.list(this.directory);
  }

  /** Returns the path of the database that was received for the Raft snapshot at `index`, or undefined. */
  findDb(index: LogIndex): string | undefined {
    const path = `${this.directory}/${snapshotDbName(index)}`;
    return this.#disk.info(path)?.kind === "file" ? path : undefined;
  }

  /** Removes the database that was received for the Raft snapshot at `index`. */
  async removeDb(index: LogIndex): Promise<void> {
    const path = this.findDb(index);
    if (path === undefined) return;
    // From now on, another database can get the name, although the removal takes a while.
    this.#received += 1;
    const temporary = `${this.directory}/tmp-${hex16(index)}-${this.#received}`;
    this.#disk.rename(path, temporary);
    await this.#removeAll([temporary.slice(this.directory.length + 1)]);
  }

  /**
   * Starts to receive the database of the Raft snapshot at `index`.
   *
   * @param check called with the path of the complete file. If it rejects, the file is removed.
   * @param onNamed called when the file has its final name. Not called if there was one with this name already.
   */
  receiveDb(index: LogIndex, check?: (path: string) => Promise<void>, onNamed?: () => void): DbReceiver {
    this.#received += 1;
    const path = `${this.directory}/tmp-${hex16(index)}-${this.#received}`;
    this.#disk.remove(path);
    const name = snapshotDbName(index);
    return new DbReceiver({
      disk: this.#disk,
      directory: this.directory,
      path,
      name,
      check,
      onNamed,
      observer: this.#observer,
    });
  }

  /**
   * Removes incomplete files: `tmp*`, and `db.tmp*` of defragmentations. Call this only at the start.
   *
   * @returns the names removed.
   */
  removeTemporary(): Promise<string[]> {
    return this.#removeAll(this.#names().filter((name) => name.startsWith("tmp") || name.startsWith("db.tmp")));
  }

  /**
   * Removes snapshots and received databases that are newer than the snapshot at `index`, from which the member has
   * started. Otherwise a later start could find a Raft snapshot without its database, or a database without its Raft
   * snapshot.
   *
   * @returns the names removed.
   */
  async removeNewer(index: LogIndex): Promise<string[]> {
    const names = this.#names();
    const snapshots = names.filter((name) => (parseSnapshotFileName(name)?.index ?? 0) > index);
    const dbs = names.filter((name) => (parseSnapshotDbName(name) ?? 0) > index);
    await this.#removeAll(snapshots);
    // After a power failure, a snapshot without its database would prevent the start.
    if (dbs.length > 0) await this.#disk.syncDirectory(this.directory);
    await this.#removeAll(dbs);
    return [...snapshots, ...dbs];
  }

  /** Removes received databases that are older than the snapshot at `index`. */
  releaseDbs(index: LogIndex): Promise<string[]> {
    return this.#removeAll(this.#names().filter((name) => (parseSnapshotDbName(name) ?? index) < index));
  }

  /**
   * Removes the oldest `.snap` files and received databases, so that the given numbers remain. 0 keeps all.
   *
   * @param named index of the last snapshot that the WAL names. A newer file does not count, because a start ignores it.
   * @returns the names removed.
   */
  purge(keepSnapshots: number, keepDbs: number, named: LogIndex): Promise<string[]> {
    const snapshots = this.#names().filter((name) => (parseSnapshotFileName(name)?.index ?? named + 1) <= named);
    const dbs = this.#names().filter((name) => parseSnapshotDbName(name) !== undefined);
    return this.#removeAll([...oldest(snapshots, keepSnapshots), ...oldest(dbs, keepDbs)]);
  }

  async #removeAll(names: string[]): Promise<string[]> {
    for (const name of names) {
      const path = `${this.directory}/${name}`;
      await this.#disk.removeLarge(path);
      this.#logger.log("info", "removed file", { path });
    }
    return names;
  }
}

/** A received database leaves this space for the next segment of the WAL. */
const freeBytesMin = 64 * 1024 * 1024;
/** The disk stores a received database in portions of this size while the rest arrives. */
const bytesPerSync = 32 * 1024 * 1024;

interface ReceiverParts {
  readonly disk: Disk;
  readonly directory: string;
  /** The path until the database is complete. */
  readonly path: string;
  /** The final name. */
  readonly name: string;
  readonly check: ((path: string) => Promise<void>) | undefined;
  readonly onNamed: (() => void) | undefined;
  readonly observer: SnapshotObserver | undefined;
}

/** A database that is being received. Always call `commit` or `abort` at the end. */
export class DbReceiver implements DatabaseSink {
  readonly #parts: ReceiverParts;
  readonly #file: DiskFile;
  #size = 0;
  #open = true;
  /** The last write. It may run in a thread. */
  #writing: Promise<void> = Promise.resolve();
  /** The last fsync, which runs next to writes and to the check. After a failed one, all later ones fail too. */
  #syncing: Promise<void> = Promise.resolve();
  #unsyncedBytes = 0;

  constructor(parts: ReceiverParts) {
    this.#parts = parts;
    this.#file = parts.disk.open(parts.path, "createNew", 0o600);
  }

  /** Number of received bytes. */
  get size(): number {
    return this.#size;
  }

  /** Path of the file before `commit`. */
  get path(): string {
    return this.#parts.path;
  }

  /**
   * Appends data without blocking the event loop. The caller can reuse `chunks` when the promise resolves. It should not
   * write more before, so that the sender waits for a slow disk.
   */
  write(...chunks: readonly Uint8Array[]): Promise<void> {
    const position = this.#size;
    const bytes = chunks.reduce((sum, { length }) => sum + length, 0);
    this.#size += bytes;
    this.#writing = this.#writing.then(async () => {
      this.#checkSpace(bytes);
      await this.#file.writeAllAt(chunks, position);
      this.#unsyncedBytes += bytes;
      if (this.#unsyncedBytes >= bytesPerSync && this.#open) this.#syncLater(() => this.#file.sync());
    });
    this.#writing.catch(() => undefined); // `commit` reports a failure that the caller does not await.
    return this.#writing;
  }

  #syncLater(sync: () => Promise<void>): void {
    this.#unsyncedBytes = 0;
    this.#syncing = this.#syncing.then(sync);
    this.#syncing.catch(() => undefined); // `commit` reports it.
  }

  /** The sender may never stop. Without free space for the WAL, the member would stop. */
  #checkSpace(bytes: number): void {
    const { disk, directory, path } = this.#parts;
    const freeBytes = disk.freeBytes?.(directory);
    if (freeBytes !== undefined && freeBytes < bytes + freeBytesMin) throw new DiskError("write", path, "ENOSPC");
  }

  /**
   * Makes the received database durable, and renames it to its final name. As in etcd, an existing file with this name
   * stays.
   *
   * @throws DiskError, or the error of the check. The received data is then removed.
   */
  async commit(): Promise<void> {
    invariant(this.#open, "the received database is already committed or aborted");
    const { disk, directory, name, check, onNamed, observer } = this.#parts;
    const path = `${directory}/${name}`;
    try {
      await this.#writing;
      this.#syncLater(() => syncObserved(this.#file, "database", observer));
      await check?.(this.path);
      await this.#syncing;
      this.#open = false;
      this.#file.close();
      if (disk.info(path) === undefined) {
        disk.rename(this.path, path);
        onNamed?.();
      } else disk.remove(this.path);
    } catch (error) {
      this.abort();
      throw error;
    }
    await disk.syncDirectory(directory);
  }

  /** Removes the received data. Does nothing after `commit`. */
  abort(): void {
    if (!this.#open) return;
    this.#open = false;
    this.#parts.disk.remove(this.path);
    // While a thread writes or fsyncs, the descriptor must stay open. Otherwise, another file could get its number.
    const close = (): void => this.#file.close();
    Promise.allSettled([this.#writing, this.#syncing]).then(close, close);
  }
}

function isKnownName(name: string): boolean {
  if (name === "db" || name.startsWith("tmp") || name.startsWith("db.tmp")) return true;
  return name.endsWith(".snap.db") || name.endsWith(".broken");
}

function oldest(names: readonly string[], keep: number): readonly string[] {
  return keep === 0 ? [] : names.slice(0, Math.max(0, names.length - keep));
}

function readAll(disk: Disk, path: string): Uint8Array {
  using file = disk.open(path, "read");
  const bytes = new Uint8Array(file.size());
  const count = file.readAt(bytes, 0);
  return bytes.subarray(0, count);
}
