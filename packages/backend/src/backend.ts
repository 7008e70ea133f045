import {
  AbortError,
  type Disk,
  invariant,
  InvariantError,
  ProgressLog,
  type MemorySizes,
  parentDirectory,
  type Signal,
} from "@quorate/base";
import { Batch, type BatchHost } from "./batch.ts";
import { type Bucket, BucketRegistry } from "./bucket.ts";
import { CommitPipeline } from "./commit-pipeline.ts";
import { applyEntry, checkQuota, checkSpace, createStore, FileBuilder, FileReplacedError } from "./defragment.ts";
import { pageSizeOf } from "./format.ts";
import { Journal } from "./journal.ts";
import { openLocked } from "./lock.ts";
import { findFreePages } from "./free-pages.ts";
import { type BackendSnapshot, StoreSnapshot } from "./snapshot.ts";
import { createFile, updateBothMetas, readMeta } from "./meta.ts";
import { PageStore } from "./store.ts";
import type { BackendOptions, BatchTx, CheckedPages, ReadTx } from "./types.ts";

const mebibyte = 1024 * 1024;
const agingIntervalMs = 2_000;
/**
 * A batch is committed when the pages that it changes reach this size. Encoding them blocks the event loop for some
 * milliseconds.
 */
const changedBytesMax = mebibyte;
/**
 * Maximum number of files that defragmentations have replaced, but that still have readers. They need disk space. With one
 * more, the oldest is closed.
 */
const replacedMax = 2;
/** A defragmentation is aborted when this number of changes waits to be applied to the new file. */
const journalEntriesMax = 1_000_000;

/**
 * etcd's database: one file in bbolt's format, with one open batch of writes and any number of readers.
 *
 * Commits are pipelined: while one commit is written and fsynced, the next batch grows in memory. Only one commit runs
 * at a time. After a failed commit the content of the file is unknown, so the backend refuses all further work.
 */
export class Backend {
  /** Called before each commit. What it writes becomes part of the same transaction. */
  onBeforeCommit: ((tx: BatchTx) => void) | undefined;
  /** While this returns true, the owner is in the middle of a change, and commits wait. */
  isBusy: (() => boolean) | undefined;
  /** Asked after each batch interval. If it returns true, a batch that is not full waits for another one. */
  mayWait: ((ageMs: number) => boolean) | undefined;
  /** Called after each durable commit, with the duration of writing and fsyncing. */
  onCommitted: ((ms: number) => void) | undefined;
  /** Called when `isOverfull` may have become false because a defragmentation has caught up. */
  onWritable: (() => void) | undefined;
  /** Called once, when the first commit fails. */
  onFailure: ((error: unknown) => void) | undefined;
  readonly batch: BatchTx;
  readonly path: string;
  /** For the next opening of this file. Undefined if this one has not checked the pages. */
  readonly checked: CheckedPages | undefined;
  readonly #batch: Batch;
  readonly #disk: Disk;
  readonly #options: BackendOptions;
  readonly #registry: BucketRegistry = new BucketRegistry();
  readonly #commits: CommitPipeline;
  readonly #growBytes: number;
  #store: PageStore;
  #closed: Promise<void> | undefined;
  #isFileClosed = false;
  #nextAgingMs = 0;
  #defragmenting: Promise<void> | undefined;
  /** Files that a defragmentation has replaced, but that still have readers. */
  readonly #replacedStores: PageStore[] = [];
  readonly #snapshots: Set<StoreSnapshot> = new Set();

  private constructor(disk: Disk, path: string, options: BackendOptions, store: PageStore, checked?: CheckedPages) {
    this.path = path;
    this.checked = checked;
    this.#disk = disk;
    this.#options = options;
    this.#growBytes = options.growBytes ?? 16 * mebibyte;
    this.#store = store;
    this.#batch = new Batch(store, this.#registry, this.#makeHost());
    this.batch = this.#batch;
    this.#commits = new CommitPipeline(this, this.#batch, options);
  }

  /**
   * Opens and locks the database, and finds its free pages. Creates the file if it is missing or empty.
   *
   * @throws CorruptError if both meta pages are invalid, or if a page is damaged.
   * @throws BackendLockedError if another process uses the file.
   */
  static async open(disk: Disk, path: string, options: BackendOptions): Promise<Backend> {
    const readOnly = options.readOnly === true;
    const info = disk.info(path);
    const isNew = !readOnly && (info === undefined || (info.kind === "file" && info.size === 0));
    if (isNew) {
      await createFile(disk, path, pageSizeOf(options.initialPageSize));
    }
    const { file, lock } =
      readOnly && options.lockWaitMs === undefined
        ? { file: disk.open(path, "read"), lock: undefined }
        : await openLocked(disk, path, options);
    using step = new ProgressLog(options.clock, options.logger, "opening the database", "pages");
    try {
      // A killed process may have written or renamed the file without an fsync. Make that durable before using it.
      if (!readOnly && !isNew && options.noSync !== true) {
        await Promise.all([file.sync(), disk.syncDirectory(parentDirectory(path))]);
      }
      const store = new PageStore(file, readMeta(file), {
        pageCacheBytesMax: options.pageCacheBytesMax,
        growBytes: options.growBytes ?? 16 * mebibyte,
      });
      store.lock = lock;
      const checks = !readOnly || options.isFlat === true;
      const checked = checks ? await findFreePages(store, options.clock, { ...options, step }) : undefined;
      if (!readOnly) await updateBothMetas(file, store.meta, options.noSync !== true);
      return new Backend(disk, path, options, store, checked);
    } catch (error) {
      lock?.release();
      file.close();
      throw error;
    }
  }

  /** Returns the handle of a bucket. The bucket need not exist. */
  bucket(name: Uint8Array, parent?: Bucket): Bucket {
    return this.#registry.handle(name, parent);
  }

  /**
   * Returns a view of all writes so far, including those that are not committed. Close it.
   *
   * @throws the error of the failed commit, if one has failed. So do `snapshot` and `defragment`.
   */
  read(): ReadTx {
    this.#checkOpen();
    return this.#batch.read();
  }

  /**
   * Commits all pending changes.
   *
   * @returns a promise that resolves when all writes before this call are durable.
   */
  commit(): Promise<void> {
    if (this.#isFileClosed && this.#commits.failure === undefined) {
      return Promise.reject(new InvariantError("the backend is closed"));
    }
    return this.#commits.commit();
  }

  /** Ends a wait that `mayWait` has allowed. Unless a commit is running, the sizes then include the batch at once. */
  commitPostponed(): void {
    this.#commits.commitPostponed();
  }

  /**
   * Whether a commit waits until the owner has completed its change. If so, the owner must call `onFree` after this change,
   * and begin the next one in a later turn.
   */
  get isAwaited(): boolean {
    return this.#commits.isAwaited;
  }

  onFree(): void {
    this.#commits.onFree();
  }

  /**
   * Whether the batch has reached a limit. Work that can wait should wait for the commit, because a larger batch takes
   * longer to commit.
   */
  get isFull(): boolean {
    return this.#batch.isFull;
  }

  /**
   * Whether the batch has reached twice a limit, or a defragmentation must catch up. Callers should not write before
   * `onCommitted` or `onWritable` is called.
   */
  get isOverfull(): boolean {
    return this.#batch.isOverfull;
  }

  /**
   * Whether a change that takes several turns must wait too, until `onWritable` is called. The rest of a defragmentation
   * would otherwise take too long.
   */
  get isHeld(): boolean {
    const { journal } = this.#batch;
    return journal?.phase === "last" && journal.isFull;
  }

  memoryUsed(): Partial<MemorySizes> {
    return { pageCache: this.#batch.store.cacheBytes, journal: this.#batch.journal?.memory.bytes ?? 0 };
  }

  /** Frees cached pages that are no longer used. Call this at least once a second. */
  onTick(): void {
    const nowMs = this.#options.clock.nowMs();
    if (nowMs < this.#nextAgingMs) return;
    this.#nextAgingMs = nowMs + agingIntervalMs;
    this.#batch.store.ageCache();
  }

  /** Size of the used part of the file, including free pages. Status responses use this number. */
  size(): number {
    return this.#store.meta.highWaterMark * this.#store.pageSize;
  }

  /** Size of the pages that the newest tree or an open reader needs. */
  sizeInUse(): number {
    return this.size() - this.#store.unusedPages() * this.#store.pageSize;
  }

  /** Size of the pages that the newest tree needs. */
  sizeOfTree(): number {
    const { freelist, pageSize } = this.#store;
    return this.size() - (freelist.freePages + freelist.pendingPages) * pageSize;
  }

  /** The size without the growth that readers have caused, until the tree itself needs those pages. */
  sizeForQuota(): number {
    return Math.max(this.sizeOfTree(), this.size() - this.#store.exemptPages * this.#store.pageSize);
  }

  /** Leaves the pages that are free now out of `sizeForQuota`, as if a reader had held them. */
  exemptFreePages(): void {
    this.#store.exemptPages = this.#store.freelist.freePages;
  }

  /** Disk space that only readers need: their pages, and their files that a defragmentation has replaced. 0 without a snapshot. */
  sizeHeldBySnapshots(): number {
    if (this.#snapshots.size === 0) return 0;
    const replaced = this.#replacedStores.reduce((sum, store) => sum + store.highWaterMark * store.pageSize, 0);
    return replaced + this.sizeInUse() - this.sizeOfTree();
  }

  /** Closes all open snapshots. Their readers get a `SnapshotAbortedError` with this reason. */
  abortSnapshots(reason: string): void {
    for (const snapshot of this.#snapshots) snapshot.abort(reason);
  }

  /** Number of open read transactions and snapshots. */
  openReads(): number {
    let open = this.#store.pinned;
    for (const store of this.#replacedStores) open += store.pinned;
    return open;
  }

  /** Opens a copy of the durable state. Call `commit` first to include all writes. Close it. */
  snapshot(): BackendSnapshot {
    this.#checkOpen();
    const snapshot = new StoreSnapshot(this.#store, (store) => {
      this.#snapshots.delete(snapshot);
      this.#onReadClosed(store);
    });
    this.#snapshots.add(snapshot);
    return snapshot;
  }

  /**
   * Rewrites the database to a new file without free pages, and replaces the old file. Reads and writes continue
   * meanwhile. Commits wait only for the last step. Open read transactions keep the old file until they close, or until
   * two later files were replaced too.
   *
   * After any failure, the old file stays in use.
   *
   * @throws AbortError if the signal fires, or if the backend is closed or stops writing.
   * @throws NoSpaceError if the disk has no space for a second file, or if the file would grow to `quotaBytes`.
   * @throws Error if more than a million changes wait to be applied to the new file.
   */
  defragment(options: { readonly signal?: Signal; readonly quotaBytes?: number } = {}): Promise<void> {
    this.#checkOpen();
    invariant(this.#defragmenting === undefined, "a defragmentation is already running");
    if (this.#commits.ended) return Promise.reject(new AbortError("the database is being closed or replaced"));
    const done = this.#defragment(options.signal, options.quotaBytes ?? 0).finally(() => {
      this.#defragmenting = undefined;
    });
    this.#defragmenting = done;
    return done;
  }

  async #defragment(signal: Signal | undefined, quotaBytes: number): Promise<void> {
    checkSpace(this.#disk, this.path, this.sizeOfTree(), this.#growBytes);
    const temporary = `${this.path}.tmp.defragment`;
    const journal = new Journal(this.#registry.root, this.#options.journalBytesMax);
    this.#batch.journal = journal;
    let store: PageStore | undefined;
    try {
      store = await createStore(this.#disk, temporary, this.#options);
      const target = store;
      const onTurn = (): void => this.#onCopyTurn(target, journal, signal);
      const builder = new FileBuilder(store, this.#registry, this.#options.clock, onTurn);
      await builder.copy(this.#batch, journal);
      await builder.replay(journal);
      // Commits wait during the last fsync. This fsync makes it short.
      await builder.sync();
      await builder.replay(journal);
      // From here on, nothing may become durable only in the old file.
      await this.#commits.pause();
      journal.phase = "ending";
      await this.#commits.whenFree();
      // The owner may have completed a long change meanwhile.
      await builder.replay(journal);
      await this.#commits.whenFree();
      journal.phase = "last";
      this.onWritable?.();
      this.#onCopyTurn(target, journal, signal);
      this.onBeforeCommit?.(this.#batch);
      await builder.finish(journal);
      checkQuota(this.path, target.highWaterMark * target.pageSize, this.size(), quotaBytes);
      this.#disk.rename(temporary, this.path);
    } catch (error) {
      this.#batch.journal = undefined;
      store?.close();
      this.#disk.remove(temporary);
      throw error;
    } finally {
      if (this.#batch.journal === undefined) {
        this.#commits.resume();
        this.onWritable?.();
      }
    }
    try {
      await this.#disk.syncDirectory(parentDirectory(this.path));
    } catch (error) {
      // After a crash, the name could refer to either file.
      throw this.#commits.fail(error);
    } finally {
      this.#switchTo(store, journal);
      this.#commits.resume();
      this.onWritable?.();
    }
  }

  /** Lets waiting writers continue. Throws if the defragmentation must end. */
  #onCopyTurn(target: PageStore, journal: Journal, signal: Signal | undefined): void {
    // After a failed fsync, the copy may have read other pages than were written.
    if (this.#commits.failure !== undefined) throw this.#commits.failure.error;
    if (this.#closed !== undefined || this.#commits.ended || signal?.aborted === true) {
      throw new AbortError("the defragmentation was aborted");
    }
    if (journal.length > journalEntriesMax) {
      throw new Error(`${this.path}: defragmentation aborted after too many writes; try again later`);
    }
    // New rows need space in both files.
    const leftBytes = Math.max(0, this.sizeOfTree() - target.highWaterMark * target.pageSize);
    if (journal.positions.length > 0) checkSpace(this.#disk, this.path, leftBytes, this.#growBytes);
    if (!journal.wasFull || journal.isFull) return;
    journal.wasFull = false;
    this.onWritable?.();
  }

  /** Replaces the current file with `store`, which has all changes except those in `journal`. */
  #switchTo(store: PageStore, journal: Journal): void {
    this.#commits.cancelTimer();
    const old = this.#store;
    store.path = this.path;
    store.growBytes = this.#growBytes;
    this.#store = store;
    this.#batch.journal = undefined;
    this.#batch.adopt(store);
    for (const entry of journal.take()) applyEntry(this.#batch, entry);
    this.#replacedStores.push(old);
    this.#onReadClosed(old);
    if (this.#replacedStores.length > replacedMax)
      this.#replacedStores.shift()?.close(new FileReplacedError(this.path));
  }

  #onReadClosed(store: PageStore): void {
    if (store === this.#store || store.pinned > 0) return;
    const at = this.#replacedStores.indexOf(store);
    if (at < 0) return;
    this.#replacedStores.splice(at, 1);
    store.close();
  }

  /**
   * Stops all writes because another file will replace this one. Drops changes whose commit has not started, and aborts
   * a defragmentation. Reads continue until `close`.
   *
   * @returns a promise that resolves when the last write to the file has ended.
   */
  async endWrites(): Promise<void> {
    this.#commits.end();
    await this.#defragmenting?.catch(() => undefined);
    await this.#commits.waitUntilIdle();
  }

  /**
   * Commits all pending changes and closes the file. Idempotent.
   *
   * @param reason the error of later reads that need a page from the file.
   */
  close(reason?: Error): Promise<void> {
    this.#closed ??= this.#close(reason);
    return this.#closed;
  }

  /**
   * For a read-only backend. Close a writable one in `finally`: its last commit can fail after another error, and `await
   * using` would wrap both in a `SuppressedError`, which no caller recognizes as a fault of the disk.
   */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  async #close(reason: Error | undefined): Promise<void> {
    this.#commits.disableAutoCommit();
    await this.#defragmenting?.catch(() => undefined);
    const commits = this.#commits.failure === undefined && !this.#commits.ended && this.#options.readOnly !== true;
    try {
      if (commits) await this.commit();
      else await this.#commits.waitUntilIdle();
    } finally {
      this.#commits.cancelTimer();
      this.#isFileClosed = true;
      this.#store.close(reason);
      for (const store of this.#replacedStores) store.close(reason);
    }
  }

  /** Checks counters against the data in memory. For tests and the simulation. */
  verify(): void {
    this.#store.verify();
    this.#batch.journal?.verify();
    for (const store of this.#replacedStores) {
      invariant(store.pinned > 0, "a replaced file is open without readers", () => ({ path: this.path }));
      store.verify();
    }
  }

  #checkOpen(): void {
    // After a failed fsync, the file may differ from what was written.
    if (this.#commits.failure !== undefined) throw this.#commits.failure.error;
    invariant(this.#closed === undefined, "the backend is closed");
  }

  #makeHost(): BatchHost {
    return {
      readOnly: this.#options.readOnly === true,
      batchLimit: this.#options.batchLimit,
      batchBytesMax: this.#options.batchBytesMax ?? mebibyte,
      changedBytesMax: Math.min(changedBytesMax, this.#options.batchBytesMax ?? changedBytesMax),
      onPending: (full) => this.#commits.onPending(full),
      onReadClosed: (store) => this.#onReadClosed(store),
    };
  }
}
