/**
 * The write-ahead log in etcd's format:
 *
 * ```
 * wal/0000000000000000-0000000000000000.wal   crc 0 | metadata | snapshot {0,0} | records …
 * wal/0000000000000001-000000000000c5e3.wal   crc c | metadata | hard state     | records … | zeros to 64,000,000 bytes
 * wal/0.tmp                                   the next segment, which is being prepared
 * ```
 *
 * A segment is prepared under a temporary name. When the current segment is full, `append` continues in the new one.
 * The next fsync makes the old segment durable, then the new one, and then renames the new one to its final name. Before
 * this fsync has ended, nothing in the new segment is acknowledged, so a crash may lose it. Later, segments are released
 * and purged.
 *
 * The directory is locked while the WAL is open. The last segment at the opening is locked too, because a real etcd
 * locks only segments. Newer segments need no lock: a real etcd first locks the database, and fails there.
 */
import {
  type Disk,
  type DiskFile,
  type FileLock,
  freeSpaceOf,
  invariant,
  type LogIndex,
  type Logger,
  silentLogger,
} from "@quorate/base";
import type { Entry, HardState } from "@quorate/raft";
import { createWalDirectory } from "./create.ts";
import { EntryIndex, readExtent } from "./entry-index.ts";
import type { SkippedEntries, SkipRule } from "./entry-window.ts";
import { asError, WalError } from "./errors.ts";
import { FrameBuffer, RecordType } from "./frame.ts";
import { NextSegment } from "./next-segment.ts";
import { OrderedWrites, type WriteObserver } from "./ordered-writes.ts";
import { openSegments, type WalStart } from "./open.ts";
import { emptyHardState, type ReadObserver, type TornRecord } from "./replay.ts";
import { hex16, listSegments, type SegmentName, segmentName } from "./segment-name.ts";
import { encodeSnapshotRecord, type LogPosition, logStart, type SnapshotRecord } from "./snapshot-record.ts";
import { markClosed } from "./usage-marker.ts";

/** Size of etcd's segments. These are 64 million bytes, not 64 MiB. */
export const segmentBytesDefault = 64_000_000;

export interface WalOptions {
  /** The WAL changes to a new segment after this size. etcd can read any size. */
  readonly segmentBytes?: number;
  /** Skips all fsyncs. Unsafe: a power cut can lose acknowledged entries. */
  readonly noSync?: boolean;
  /** Writes of at least this size run in a thread. */
  readonly threadBytesMin?: number;
  readonly writeObserver?: WriteObserver;
  /** Receives the progress of opening a WAL. */
  readonly onRead?: ReadObserver;
  /** The entries that the opening leaves out. Default: none. */
  readonly skips?: SkipRule;
  readonly logger?: Logger;
}

/** An opened WAL and its content. */
export interface OpenedWal {
  readonly wal: Wal;
  /** `etcdserverpb.Metadata`, which contains the IDs of the member and the cluster. */
  readonly metadata: Uint8Array;
  readonly hardState: HardState;
  /** The entries after the requested position or after `skipped`, without a gap. */
  readonly entries: Entry[];
  readonly skipped: SkippedEntries | undefined;
  /** An incomplete record that was removed. The old segment was copied to `<name>.broken` before. */
  readonly repaired: TornRecord | undefined;
}

/** A segment in use. */
interface Segment extends SegmentName {
  readonly file: DiskFile;
  /** The path before the next fsync renames the segment. */
  readonly temporaryPath: string | undefined;
}

export class Wal {
  readonly #disk: Disk;
  readonly #directory: string;
  readonly #segmentBytes: number;
  readonly #noSync: boolean;
  readonly #logger: Logger;
  readonly #metadata: Uint8Array;
  readonly #frames: FrameBuffer;
  readonly #writes: OrderedWrites;
  readonly #next: NextSegment;
  readonly #lock: FileLock;
  readonly #index: EntryIndex = new EntryIndex();
  /** All open segments. The last one is the tail. */
  #segments: Segment[];
  /** New segments without a final name, in order. */
  #unnamed: Segment[] = [];
  #tail: Segment;
  #position: number;
  #hardState: HardState;
  #lastIndex: LogIndex;
  /** Index of the last snapshot that was recorded with `saveSnapshot`. */
  #snapshotIndex: LogIndex = 0;

  /** Number of writes, and the number of those that are fsynced. */
  #written = 0;
  #synced = 0;
  #syncing: { readonly covers: number; readonly done: Promise<void> } | undefined;
  #nextSync: Promise<void> | undefined;
  #failure: Error | undefined;
  #closing: Promise<void> | undefined;

  private constructor(disk: Disk, directory: string, start: WalStart, options: WalOptions) {
    this.#disk = disk;
    this.#directory = directory;
    this.#segmentBytes = options.segmentBytes ?? segmentBytesDefault;
    this.#noSync = options.noSync === true;
    this.#logger = options.logger ?? silentLogger;
    this.#metadata = start.metadata;
    this.#hardState = start.hardState;
    this.#lastIndex = start.lastIndex;
    this.#frames = new FrameBuffer(start.crc);
    this.#writes = new OrderedWrites((error) => this.#fail(error), options.threadBytesMin, options.writeObserver);
    this.#next = new NextSegment(disk, directory, this.#segmentBytes, (error) => {
      const consequence = "the current segment grows beyond its size until the next attempt succeeds";
      this.#logger.log("warn", "cannot prepare the next WAL segment", { directory, error: String(error), consequence });
    });
    this.#lock = start.lock;
    this.#segments = start.segments.map((segment) => ({ ...segment, temporaryPath: undefined }));
    const tail = this.#segments.at(-1);
    invariant(tail !== undefined, "the WAL has no segment");
    this.#tail = tail;
    this.#position = start.position;
  }

  /**
   * Creates a new WAL in `directory` atomically, and makes it durable.
   *
   * @param metadata must not change afterwards.
   * @throws WalError if there is already a WAL. DiskError.
   */
  static async create(disk: Disk, directory: string, metadata: Uint8Array, options: WalOptions = {}): Promise<Wal> {
    const frames = new FrameBuffer();
    frames.addCrc();
    frames.addData(RecordType.metadata, metadata);
    frames.addData(RecordType.snapshot, encodeSnapshotRecord(logStart));
    const name = segmentName(0, 0);
    const bytes = options.segmentBytes ?? segmentBytesDefault;
    const { file, lock } = await createWalDirectory(disk, directory, name.name, frames.bytes(), bytes);
    const start = {
      lock,
      segments: [{ ...name, file }],
      position: frames.length,
      crc: frames.crc,
      metadata,
      hardState: emptyHardState,
      lastIndex: 0,
    };
    return new Wal(disk, directory, start, options);
  }

  /**
   * Opens a WAL for writing, and reads all entries after `from`. This is the position of the snapshot with which Raft
   * starts, or index 0 and term 0 without a snapshot. Removes an incomplete record at the end.
   *
   * @throws WalCorruptError with file and offset if the WAL is damaged. WalError. DiskError.
   */
  static async open(disk: Disk, directory: string, from: LogPosition, options: WalOptions = {}): Promise<OpenedWal> {
    const bytes = options.segmentBytes ?? segmentBytesDefault;
    const { start, window, repaired } = await openSegments(disk, directory, from, bytes, options);
    const { entries, skipped } = window;
    const logger = options.logger ?? silentLogger;
    if (repaired !== undefined) logger.log("warn", "repaired WAL", { path: repaired.file, ...repaired });
    const wal = new Wal(disk, directory, start, options);
    return { wal, metadata: start.metadata, hardState: start.hardState, entries, skipped, repaired };
  }

  /** Index of the last entry or snapshot. */
  get lastIndex(): LogIndex {
    return this.#lastIndex;
  }

  /** The hard state that was written last. */
  get hardState(): HardState {
    return this.#hardState;
  }

  /**
   * Writes entries and then the hard state to the file, as one write. They are durable after `sync`. A large write may
   * still run when this method returns. The hard state that commits a snapshot is written before the entries.
   *
   * @param entries may replace earlier ones, but must not leave a gap. Encodes them if necessary.
   * @throws DiskError. The WAL can then only be closed.
   */
  append(hardState: HardState | undefined, entries: readonly Entry[]): void {
    this.#check();
    const frames = this.#frames;
    const state = hardState !== undefined && !isEmptyState(hardState) ? hardState : undefined;
    // After a torn write, the WAL must not have entries that follow an uncommitted snapshot.
    const isFirst = state !== undefined && this.#snapshotIndex > this.#hardState.commit;
    if (state !== undefined && isFirst) this.#addState(state);
    for (let i = 0; i < entries.length; i++) this.#addEntry(entries[i] as Entry);
    if (entries.length > 0) this.#lastIndex = (entries[entries.length - 1] as Entry).index;
    if (state !== undefined && !isFirst) this.#addState(state);
    if (frames.length > 0) this.#write();
  }

  #addEntry(entry: Entry): void {
    const frames = this.#frames;
    const { length, crc } = frames;
    frames.addEntry(entry);
    this.#index.add(entry.index, this.#tail.name, this.#position + length, this.#position + frames.length, crc);
  }

  #addState(state: HardState): void {
    invariant(state.term >= this.#hardState.term, "the term is lower than before", () => ({ term: state.term }));
    this.#frames.addState(state);
    this.#hardState = state;
  }

  /**
   * Records that a snapshot is on disk, and fsyncs. Call this before appending the hard state and the entries that
   * follow it.
   *
   * @throws DiskError. The WAL can then only be closed.
   */
  saveSnapshot(record: SnapshotRecord): Promise<void> {
    this.#check();
    invariant(record.index === 0 || record.confState !== undefined, "the snapshot record has no configuration");
    this.#frames.addData(RecordType.snapshot, encodeSnapshotRecord(record));
    if (record.index > this.#lastIndex) this.#lastIndex = record.index;
    this.#snapshotIndex = record.index;
    this.#write();
    return this.sync();
  }

  /**
   * Makes everything durable that was appended before this call. Calls during an fsync share the next one. After a
   * failure, this call and all later ones reject with the same error.
   */
  sync(): Promise<void> {
    if (this.#failure !== undefined) return Promise.reject(this.#failure);
    // The next fsync has not started, so it covers this call. Two fsyncs at the same time would rename the same files.
    if (this.#nextSync !== undefined) return this.#nextSync;
    const syncing = this.#syncing;
    if (syncing === undefined) return this.#written === this.#synced ? Promise.resolve() : this.#startSync();
    if (syncing.covers === this.#written) return syncing.done;
    this.#nextSync = syncing.done.then(() => {
      this.#nextSync = undefined;
      return this.#startSync();
    });
    return this.#nextSync;
  }

  /**
   * Reads the beginning of the entries `[lo, hi)`, which must be durable: at least one, and no more after 256 KiB.
   *
   * @returns undefined if the first one is purged, or was appended before the WAL was opened.
   * @throws WalCorruptError. DiskError.
   */
  async read(lo: LogIndex, hi: LogIndex): Promise<Entry[] | undefined> {
    const extent = this.#index.from(lo);
    if (extent === undefined || extent.first > lo) return undefined;
    return await readExtent(
      this.#disk,
      `${this.#directory}/${extent.segment}`,
      extent,
      lo,
      Math.min(hi, extent.last + 1),
    );
  }

  /** Returns about how many bytes were appended between the opening and the entry at `index`. */
  bytesBefore(index: LogIndex): number {
    return this.#index.bytesBefore(index);
  }

  /** The free space on the disk of the WAL. Infinity if it is unknown. */
  get freeBytes(): number {
    return freeSpaceOf(this.#disk, [this.#directory])[0]?.bytes ?? Number.POSITIVE_INFINITY;
  }

  /**
   * Closes segments that are not needed for a start with a snapshot at `index`. They stay on disk until `purge`.
   */
  release(index: LogIndex): void {
    let keepFrom = 0;
    this.#segments.forEach((segment, i) => {
      // The last segment with a lower first index contains the entry at `index`.
      if (segment.firstIndex < index && !this.#unnamed.includes(segment)) keepFrom = i;
    });
    // A segment is durable if its successor has its final name. Then it can be closed.
    for (const segment of this.#segments.splice(0, keepFrom)) segment.file.close();
  }

  /**
   * Removes the oldest released segments.
   *
   * @param keep minimum number of segments that stay. 0 keeps all.
   * @param removedMax maximum number of segments to remove.
   * @param retained the first entry that `read` must still find.
   * @returns the names removed.
   */
  async purge(
    keep: number,
    removedMax: number = Number.POSITIVE_INFINITY,
    retained: LogIndex = Number.POSITIVE_INFINITY,
  ): Promise<string[]> {
    const removed: string[] = [];
    if (keep === 0) return removed;
    const names = listSegments(this.#disk, this.#directory);
    const open = new Set(this.#segments.map((segment) => segment.name));
    for (const { name } of names.slice(0, Math.max(0, names.length - keep))) {
      if (open.has(name) || name === this.#index.from(retained)?.segment || removed.length >= removedMax) break;
      this.#index.forget(name);
      const path = `${this.#directory}/${name}`;
      await this.#disk.removeLarge(path);
      // Fsync each removal, because a power cut that undoes only the first one would leave a gap.
      await this.#disk.syncDirectory(this.#directory);
      removed.push(name);
      this.#logger.log("info", "purged", { path });
    }
    return removed;
  }

  /** The paths of the open segments that have their final names. */
  get openPaths(): string[] {
    return this.#segments.flatMap((one) => (this.#unnamed.includes(one) ? [] : `${this.#directory}/${one.name}`));
  }

  /** Fsyncs and closes all files. The WAL cannot be used afterwards. Idempotent. Rejects if the fsync fails. */
  close(): Promise<void> {
    if (this.#closing === undefined) this.#closing = this.#close();
    return this.#closing;
  }

  async #close(): Promise<void> {
    let isDurable = false;
    try {
      if (this.#failure === undefined) {
        await this.sync();
        isDurable = true;
      }
    } finally {
      this.#fail(new WalError("closed", `${this.#directory}: the WAL is closed`));
      // Wait for threads. Otherwise they could write to a file descriptor that another file uses meanwhile.
      await this.#writes.running?.catch(() => undefined);
      await this.#next.close();
      for (const segment of this.#segments) segment.file.close();
      if (isDurable) markClosed(this.#disk, this.#directory);
      this.#lock.release();
    }
  }

  #check(): void {
    if (this.#failure !== undefined) throw this.#failure;
  }

  /** Records the error of all later calls. */
  #fail(error: unknown): void {
    if (this.#failure !== undefined) return;
    this.#failure = asError(error);
  }

  /** Writes the encoded frames. Changes to the next segment if this one is full. */
  #write(): void {
    const frames = this.#frames;
    try {
      const { length } = frames;
      this.#writes.write(this.#tail.file, frames, this.#position);
      this.#position += length;
      this.#written += 1;
      // The two temporary names alternate. Do not reuse one that a new segment still has.
      if (this.#position * 2 >= this.#segmentBytes && this.#unnamed.length < 2) this.#next.prepare();
      if (this.#position >= this.#segmentBytes) this.#changeSegment();
    } catch (error) {
      this.#fail(error);
      throw error;
    }
  }

  /** Changes to the next segment if it is ready. Until then, the current one grows beyond its size. */
  #changeSegment(): void {
    const prepared = this.#next.take();
    if (prepared === undefined) return;
    const frames = this.#frames;
    frames.addCrc();
    frames.addData(RecordType.metadata, this.#metadata);
    if (!isEmptyState(this.#hardState)) frames.addState(this.#hardState);
    this.#tail.file.truncate(this.#position);
    const { length } = frames;
    // This write waits for the remaining writes to the old segment.
    this.#writes.write(prepared.file, frames, 0);
    this.#position = length;
    const name = segmentName(this.#tail.sequence + 1, this.#lastIndex + 1);
    this.#tail = { ...name, file: prepared.file, temporaryPath: prepared.path };
    this.#segments.push(this.#tail);
    this.#unnamed.push(this.#tail);
  }

  #startSync(): Promise<void> {
    const covers = this.#written;
    const done = this.#syncFiles().then(
      () => {
        this.#synced = covers;
        this.#syncing = undefined;
      },
      (error: unknown) => {
        this.#syncing = undefined;
        this.#fail(error);
        throw error;
      },
    );
    this.#syncing = { covers, done };
    return done;
  }

  #syncFile(file: DiskFile): Promise<void> {
    return this.#noSync ? Promise.resolve() : file.sync();
  }

  async #syncFiles(): Promise<void> {
    // Later writes and segments belong to the next fsync.
    const renaming = this.#unnamed.slice();
    const tail = this.#tail.file;
    const { running } = this.#writes;
    if (running !== undefined) await running;
    if (renaming.length === 0) return this.#syncFile(tail);
    for (const segment of renaming) {
      const previous = this.#segments[this.#segments.indexOf(segment) - 1];
      invariant(previous !== undefined, "a new segment has no predecessor");
      await this.#syncFile(previous.file);
      await this.#syncFile(segment.file);
      const path = `${this.#directory}/${segment.name}`;
      this.#disk.rename(segment.temporaryPath as string, path);
      await this.#disk.syncDirectory(this.#directory);
      this.#unnamed.shift();
      this.#logger.log("info", "created a new WAL segment", { path, sequence: hex16(segment.sequence) });
    }
  }
}

/** Tells whether all three fields are zero. As in etcd, such a hard state is not written. */
function isEmptyState(state: HardState): boolean {
  return state.term === 0 && state.commit === 0 && state.vote === 0n;
}
