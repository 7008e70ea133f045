import type { Clock, Logger } from "@quorate/base";
import type { Bucket } from "./bucket.ts";

/** Options of a backend. */
export interface BackendOptions {
  readonly clock: Clock;
  readonly logger: Logger;
  /** Limit of the page cache. Pages of the open batch and of readers do not count. */
  readonly pageCacheBytesMax: number;
  /** Writers should wait when the changes during a defragmentation need this memory. */
  readonly journalBytesMax?: number;
  /** Time from the first change of a batch to its commit; etcd uses 100. */
  readonly batchIntervalMs: number;
  /** Number of changes after which a batch is committed; etcd uses 10,000. */
  readonly batchLimit: number;
  /** The batch is committed when its keys, its values and the pages that it changes reach this size. Default: 1 MiB. */
  readonly batchBytesMax?: number;
  /** Page size of a new file: a power of two from 1,024 to 65,536. Default: 4,096. */
  readonly initialPageSize?: number;
  /** The file grows in steps of this size. Default: 16 MiB, as in etcd. */
  readonly growBytes?: number;
  /** Skips all fsyncs. Only for files that may be lost after a crash. */
  readonly noSync?: boolean;
  /**
   * Opens an existing file without a search for free pages, and without a lock unless `lockWaitMs` is given. Every write
   * throws.
   */
  readonly readOnly?: boolean;
  /**
   * Accepts only a database like those of etcd: all buckets are at the top level, and have only rows. With `readOnly`,
   * the whole file is checked, too.
   */
  readonly isFlat?: boolean;
  /** Gets the rows of one bucket in their order while the file is checked, so that the caller need not read them again. */
  readonly firstReader?: FirstReader | undefined;
  /** From an earlier opening of this file. If nothing was committed since, its pages are not checked again. */
  readonly checked?: CheckedPages | undefined;
  /** How long to wait for a lock that another process holds. Default: 0, which does not wait. */
  readonly lockWaitMs?: number;
}

export interface FirstReader {
  /** The name of a bucket at the top level. */
  readonly bucket: Uint8Array;
  /** The bytes are overwritten after the call. */
  visit(key: Uint8Array, value: Uint8Array): void;
}

/** The result of a check of all pages of one transaction. */
export interface CheckedPages {
  readonly txid: number;
  /** One bit for each page that is in use. */
  readonly reached: Uint32Array;
  readonly allHaveChecksums: boolean;
}

/** Receives one row. It may keep both byte strings: they never change. Returns false to stop. */
export type RowVisitor = (key: Uint8Array, value: Uint8Array) => boolean | undefined | void;

/**
 * Reads one view of the database.
 *
 * Returned bytes are mostly parts of cached pages, or memory of the caller of `put`. They never change and stay valid
 * after the view is closed. A value from `get` or `range` keeps up to 64 KiB of memory alive, or twice its size. A key, and
 * the value of a cursor, keep their whole leaf. Copy what you keep for long.
 *
 * Every method except `bucket` throws if the bucket does not exist in this view.
 */
export interface DatabaseReader {
  /**
   * The size of the overflow pages that were read from this file so far. A small row can share its leaf with megabytes, so
   * the number and the size of its rows do not limit the work of a step.
   */
  readonly overflowBytesRead: number;
  /** Returns the handle of a bucket, or undefined if the bucket does not exist in this view. */
  bucket(name: Uint8Array, parent?: Bucket): Bucket | undefined;
  /** Returns the value of `key`, or undefined if there is no such row or if it is a nested bucket. */
  get(bucket: Bucket | Uint8Array, key: Uint8Array): Uint8Array | undefined;
  /**
   * Visits the rows with `key` <= row < `end` in order. Skips nested buckets.
   *
   * @param end undefined means the end of the bucket.
   * @param visit must not write to the batch.
   * @param borrows the visitor keeps nothing of a row, and does not read the database. That saves memory for each leaf.
   * @returns the number of visited rows.
   */
  range(
    bucket: Bucket | Uint8Array,
    key: Uint8Array,
    end: Uint8Array | undefined,
    visit: RowVisitor,
    limit?: number,
    borrows?: boolean,
  ): number;
  /** Counts the rows with `from` <= row < `to`, without nested buckets. Reads every page of the range. */
  count(bucket: Bucket | Uint8Array, from?: Uint8Array, to?: Uint8Array): number;
  /**
   * Returns a cursor without a position. A cursor on the batch is invalid after the next write or commit.
   *
   * @param shown by default, the cursor skips nested buckets.
   */
  cursor(bucket: Bucket | Uint8Array, shown?: "rows" | "all"): Cursor;
  /** Visits the buckets in `parent` in the order of their names. Without `parent`, visits the top-level buckets. */
  forEachBucket(visit: (name: Uint8Array, bucket: Bucket) => void, parent?: Bucket): void;
}

/** A position in a bucket. Each move returns whether there is a row. Without a row, `key` and `value` throw. */
export interface Cursor {
  first(): boolean;
  last(): boolean;
  /** Moves to the first row with a key >= `key`. */
  seek(key: Uint8Array): boolean;
  next(): boolean;
  prev(): boolean;
  readonly key: Uint8Array;
  readonly value: Uint8Array;
  /** The key is the name of a nested bucket. */
  readonly isBucket: boolean;
}

/** A view of one moment. Later writes do not change it. */
export interface ReadTx extends DatabaseReader, Disposable {
  /** Releases the pages. The view throws if it is used afterwards. Idempotent. */
  close(): void;
}

/**
 * The only write transaction. Write rows that belong together in one turn of the event loop, because the backend
 * commits only between turns, except when `commit` is called.
 *
 * The backend keeps keys and values without copying them. The caller must not change them afterwards.
 */
export interface BatchTx extends DatabaseReader {
  /** Creates a bucket. Does nothing if it exists. */
  createBucket(name: Uint8Array, parent?: Bucket): Bucket;
  /** Deletes a bucket with its content. Throws if it does not exist. */
  deleteBucket(name: Uint8Array, parent?: Bucket): void;
  /** @param key 1 to 32,768 bytes. */
  put(bucket: Bucket | Uint8Array, key: Uint8Array, value: Uint8Array): void;
  /**
   * Returns zeroed memory for the value of a later `put` with a key of `keyBytes`. `put` accepts other memory too, but
   * a large value in this memory is not copied.
   */
  allocateValue(keyBytes: number, valueBytes: number): Uint8Array;
  /** @returns whether the row existed. */
  delete(bucket: Bucket | Uint8Array, key: Uint8Array): boolean;
  /**
   * Deletes the rows of the first keys. Stops after a limited amount of work, but handles at least one key. Ignores
   * keys without a row.
   *
   * @param keys in ascending order.
   * @returns the number of handled keys.
   */
  deleteSome(bucket: Bucket | Uint8Array, keys: readonly Uint8Array[]): number;
  /** Number of changes since the last commit began. */
  readonly pending: number;
  /** Size of their keys and values. */
  readonly pendingBytes: number;
}
