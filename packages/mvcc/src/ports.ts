/**
 * The interfaces to the database below the store: an ordered map from revision keys to encoded rows, and a few named
 * values. Both write into the current batch of the database. So rows, compaction revisions and the caller's consistent
 * index become durable together. The tests in `conformance` define the exact behaviour.
 */

/**
 * Receives one row of a scan.
 *
 * @param key valid only during the call, because the store may reuse its memory.
 * @param value never changes afterwards. The visitor may keep it.
 * @returns false to end the scan after this row.
 */
export type BorrowedRowVisitor = (key: Uint8Array, value: Uint8Array) => boolean;

/** The rows of the bucket `key`, ordered by unsigned bytes. Reads see all earlier writes, also uncommitted ones. */
export interface RowStore {
  /** Grows by the size of each large leaf that is read from the disk. Even the read of a small row can need one. */
  readonly overflowBytesRead: number;
  /** Sets a row. The store keeps both arrays, so the caller must not change them any more. */
  put(key: Uint8Array, value: Uint8Array): void;
  /**
   * Returns zeroed memory for the value of a row whose key has `keyBytes` bytes. `put` also accepts other memory, but may
   * have to copy large values from it.
   */
  room(keyBytes: number, valueBytes: number): Uint8Array;
  /** Deletes a row. A missing row is not an error. */
  delete(key: Uint8Array): void;
  /**
   * Deletes the rows of the first keys in `keys`: as many as fit into a short step, but at least one.
   *
   * @param keys in ascending order. A missing row is not an error.
   * @returns how many keys are done.
   */
  deleteSome(keys: readonly Uint8Array[]): number;
  /**
   * @param key the store does not keep this array.
   * @returns bytes that never change afterwards, possibly a view of a page. Undefined if the row is missing.
   */
  get(key: Uint8Array): Uint8Array | undefined;
  /**
   * Visits the rows with `from <= key < to` in order, at most `limit`. The visitor must not change the store.
   *
   * @param borrows the visitor keeps no value either, and does not use the store. That saves memory for each row.
   * @returns the number of visited rows.
   */
  range(from: Uint8Array, to: Uint8Array, visit: BorrowedRowVisitor, limit: number, borrows?: boolean): number;
}

/** Named values in the bucket `meta`. Batches and the ownership of arrays are as in `RowStore`. */
export interface MetaStore {
  get(name: Uint8Array): Uint8Array | undefined;
  put(name: Uint8Array, value: Uint8Array): void;
}
