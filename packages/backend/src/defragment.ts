import {
  budgets,
  type Clock,
  copyBytes,
  type Disk,
  emptyBytes,
  equalBytes,
  parentDirectory,
  TurnBudget,
} from "@quorate/base";
import { Batch, type BatchHost } from "./batch.ts";
import type { BucketRegistry } from "./bucket.ts";
import { pageSizeOf } from "./format.ts";
import type { CopyPosition, Journal, JournalEntry } from "./journal.ts";
import { openLocked } from "./lock.ts";
import { findFreePages } from "./free-pages.ts";
import { PageMemoryPool } from "./memory-pool.ts";
import { createFile, updateBothMetas, readMeta } from "./meta.ts";
import { PageStore } from "./store.ts";
import type { BackendOptions, DatabaseReader } from "./types.ts";

/** Limits for the work in one turn of the event loop. */
const rowsPerTurn = 1000;
const bytesPerTurn = 1024 * 1024;
/** Limits for one transaction of the new file. */
const rowsPerCommit = 10_000;
const bytesPerCommit = 8 * 1024 * 1024;
/** The new file is fsynced in portions of this size. A larger fsync would delay the fsyncs of the write-ahead log. */
const bytesPerSync = 8 * 1024 * 1024;

/** Leaves of the new file may be less full than those of the old one. */
const copyGrowth = 1.15;

/** The disk has no space for a second database file, or the quota has none for a larger one. */
export class NoSpaceError extends Error {
  override readonly name = "NoSpaceError";

  constructor(path: string, reason: string) {
    super(`cannot defragment ${path}: ${reason}, then try again`);
  }
}

/** A reader was so slow that several defragmentations have replaced its file. */
export class FileReplacedError extends Error {
  override readonly name = "FileReplacedError";

  constructor(path: string) {
    super(`${path} was defragmented several times while a client read it; read it again, and faster`);
  }
}

/** Throws if the copy may not fit. A full disk would stop the member at its next write. */
export function checkSpace(disk: Disk, path: string, bytesInUse: number, spareBytes: number): void {
  const freeBytes = disk.freeBytes?.(parentDirectory(path));
  const neededBytes = Math.ceil(bytesInUse * copyGrowth) + spareBytes;
  if (freeBytes === undefined || freeBytes >= neededBytes) return;
  const lack = `the copy needs up to ${neededBytes} bytes, but the disk has ${freeBytes} free`;
  throw new NoSpaceError(path, `${lack}; free disk space or compact old revisions`);
}

/** Throws if the copy would take the file to its quota. The alarm would then stop all writes of the cluster. */
export function checkQuota(path: string, copyBytes: number, fileBytes: number, quotaBytes: number): void {
  if (quotaBytes <= 0 || copyBytes < quotaBytes || copyBytes <= fileBytes) return;
  const growth = `the copy would be larger than the file, and reach the quota of ${quotaBytes} bytes`;
  throw new NoSpaceError(path, `${growth}; compact old revisions or raise --quota-backend-bytes`);
}

/** Writes a new database file that has no readers yet. */
export class FileBuilder {
  readonly store: PageStore;
  readonly #batch: Batch;
  readonly #clock: Clock;
  readonly #check: () => void;
  /** For the pages of the original. The batch uses their rows until its commit. */
  readonly #originals: PageMemoryPool = new PageMemoryPool(0);
  #turn: TurnBudget;
  #turnRows = 0;
  #turnBytes = 0;
  #unsyncedBytes = 0;

  /** @param check called before and after every turn; throws to abort. */
  constructor(store: PageStore, registry: BucketRegistry, clock: Clock, check: () => void) {
    const host: BatchHost = {
      readOnly: false,
      isBulk: true,
      batchLimit: Number.POSITIVE_INFINITY,
      batchBytesMax: Number.POSITIVE_INFINITY,
      changedBytesMax: Number.POSITIVE_INFINITY,
      onPending: () => undefined,
      onReadClosed: () => undefined,
    };
    this.store = store;
    this.#batch = new Batch(store, registry, host);
    this.#clock = clock;
    this.#turn = new TurnBudget(clock, budgets.defragmentation);
    this.#check = check;
  }

  /** Copies all buckets with their content, in order. `from` may change between two turns, and records that in `journal`. */
  async copy(from: Batch, journal: Journal): Promise<void> {
    for (let position = journal.positions.at(-1); position !== undefined; position = journal.positions.at(-1)) {
      const at = position;
      const isTurnOver = from.store.scanInto(this.#originals, () => this.#copySome(from, at, journal));
      position.after = copyBytes(position.after);
      if (!isTurnOver) continue;
      await this.#endTurn();
      await this.#apply(journal.take());
    }
  }

  /** Copies rows until the bucket ends or a nested one begins. Returns true if the turn is over. */
  #copySome(from: DatabaseReader, position: CopyPosition, journal: Journal): boolean {
    const { bucket, after } = position;
    const cursor = from.cursor(bucket, "all");
    let found = cursor.seek(after);
    if (found && equalBytes(cursor.key, after)) found = cursor.next();
    for (; found; found = cursor.next()) {
      const { key, value } = cursor;
      position.after = key;
      if (cursor.isBucket) {
        journal.positions.push({ bucket: this.#batch.createBucket(copyBytes(key), bucket), after: emptyBytes });
        return this.#isTurnOver(key.length);
      }
      this.#batch.put(bucket, key, value);
      journal.onCopied(key, value);
      if (this.#isTurnOver(key.length + value.length)) return true;
    }
    journal.positions.pop();
    return false;
  }

  /** Applies the changes that were made to the original meanwhile, until the journal is empty. */
  async replay(journal: Journal): Promise<void> {
    while (journal.length > 0) await this.#apply(journal.take());
  }

  async #apply(entries: readonly JournalEntry[]): Promise<void> {
    for (const entry of entries) {
      applyEntry(this.#batch, entry);
      if (this.#isTurnOver(entry.key.length + entry.value.length)) await this.#endTurn();
    }
  }

  /** Applies the last changes and makes the file durable. It does not contain later changes. */
  async finish(journal: Journal): Promise<void> {
    for (const entry of journal.take()) applyEntry(this.#batch, entry);
    await this.commit();
    const { file, meta } = this.store;
    await updateBothMetas(file, meta, false);
    await this.sync();
  }

  /** Writes the pending changes. Fsyncs only after a certain amount of data. */
  async commit(): Promise<void> {
    if (this.#batch.pending === 0) return;
    this.#unsyncedBytes += this.#batch.pendingBytes;
    this.#batch.buildTree();
    this.#originals.seal()();
    await this.store.publish(false);
    if (this.#unsyncedBytes >= bytesPerSync) await this.sync();
  }

  /** Makes everything written so far durable. */
  async sync(): Promise<void> {
    this.#unsyncedBytes = 0;
    await this.store.file.sync();
  }

  #isTurnOver(bytes: number): boolean {
    this.#turnRows += 1;
    this.#turnBytes += bytes;
    return this.#turnRows >= rowsPerTurn || this.#turnBytes >= bytesPerTurn || this.#turn.isOver;
  }

  async #endTurn(): Promise<void> {
    this.#turnRows = 0;
    this.#turnBytes = 0;
    this.#check();
    if (this.#batch.pending >= rowsPerCommit || this.#batch.pendingBytes >= bytesPerCommit) await this.commit();
    await new Promise<void>((resolve) => this.#clock.nextTurn(resolve));
    this.#turn = new TurnBudget(this.#clock, budgets.defragmentation);
    this.#check();
  }
}

/** Applies a change to a batch with the same bucket registry. */
export function applyEntry(batch: Batch, entry: JournalEntry): void {
  const { bucket, key, value } = entry;
  switch (entry.kind) {
    case "put":
      batch.put(bucket, key, value);
      return;
    case "delete":
      batch.delete(bucket, key);
      return;
    case "createBucket":
      batch.createBucket(bucket.name, bucket.parent);
      return;
    case "deleteBucket":
      batch.deleteBucket(bucket.name, bucket.parent);
      return;
  }
}

/** Creates an empty database as the target of a copy. Replaces the file of an earlier attempt. */
export async function createStore(disk: Disk, path: string, options: BackendOptions): Promise<PageStore> {
  disk.remove(path);
  await createFile(disk, path, pageSizeOf(options.initialPageSize));
  const { file, lock } = await openLocked(disk, path, options);
  try {
    const store = new PageStore(file, readMeta(file), { pageCacheBytesMax: options.pageCacheBytesMax, growBytes: 0 });
    store.lock = lock;
    await findFreePages(store, options.clock);
    return store;
  } catch (error) {
    lock.release();
    file.close();
    throw error;
  }
}
