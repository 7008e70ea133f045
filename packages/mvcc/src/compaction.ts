import type { HashJob, KvHash } from "./hash-kv.ts";
import type { DroppedRevisions, KeyIndex } from "./key-index.ts";
import type { RowStore } from "./ports.ts";
import { SortedRowKeys } from "./sorted-row-keys.ts";

/**
 * One compaction to `revision`, in steps: [hash →] index → rows → done.
 *
 * The index finds the revisions to delete, so the job reads only their rows. Only the hash reads all rows, as in etcd.
 * The job first removes the revisions from the index, then it deletes their rows.
 *
 * After a restart in between, the index is rebuilt from the rows, and the compaction starts again.
 */
export class CompactionJob {
  readonly revision: number;
  readonly #index: KeyIndex;
  readonly #rows: RowStore;
  readonly #dropped: SortedRowKeys = new SortedRowKeys();
  readonly #onDropped: DroppedRevisions = { drop: (main, sub, tombstone) => this.#dropped.add(main, sub, tombstone) };
  #hashing: HashJob | undefined;
  /** Row keys to delete next. */
  #keys: Uint8Array[] = [];
  #phase: "hash" | "start" | "index" | "rows" | "done";

  /** @param hashing a hash to compute before any row is deleted. */
  constructor(index: KeyIndex, rows: RowStore, revision: number, hashing: HashJob | undefined) {
    this.#index = index;
    this.#rows = rows;
    this.revision = revision;
    this.#hashing = hashing;
    this.#phase = hashing === undefined ? "start" : "hash";
  }

  /** The number of rows to delete. */
  get droppedRows(): number {
    return this.#dropped.count;
  }

  /** The number of rows that are already deleted. */
  removedRows: number = 0;

  /** The hash, when it is complete. */
  hash: KvHash | undefined;

  /** Processes about `rowsMax` rows or index records. Returns true at the end. */
  step(rowsMax: number): boolean {
    switch (this.#phase) {
      case "hash":
        this.hash = this.#hashing?.step(rowsMax);
        if (this.hash !== undefined) {
          this.#hashing = undefined;
          this.#phase = "start";
        }
        return false;
      case "start":
        this.#index.startCompaction();
        this.#phase = "index";
        return this.step(rowsMax);
      case "index":
        if (!this.#index.compactSome(this.revision, rowsMax, this.#onDropped)) return false;
        this.#phase = "rows";
        return this.#dropped.count === 0;
      case "rows":
        return this.#deleteRows(rowsMax);
      case "done":
        return true;
    }
  }

  #deleteRows(rowsMax: number): boolean {
    if (this.#keys.length === 0) {
      for (let key = this.#dropped.next(); key !== undefined; key = this.#dropped.next()) {
        this.#keys.push(key);
        if (this.#keys.length >= rowsMax) break;
      }
    }
    if (this.#keys.length > 0) {
      const removed = this.#rows.deleteSome(this.#keys);
      this.removedRows += removed;
      this.#keys = this.#keys.slice(removed);
    } else this.#phase = "done";
    return this.#phase === "done";
  }
}
