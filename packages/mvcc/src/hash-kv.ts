import { crc32cUpdate, emptyBytes, utf8Encode } from "@quorate/base";
import type { KeyIndex } from "./key-index.ts";
import { RowReader } from "./key-value.ts";
import { KeyWalk } from "./key-walk.ts";
import type { RowStore } from "./ports.ts";
import { checkRevisionKey, isTombstoneKey, mainOf, revisionBound, revisionKey, subOf } from "./revision.ts";

/** A hash of the data at `revision`. Compare it only with a hash that has the same two revisions. */
export interface KvHash {
  readonly hash: number;
  readonly revision: number;
  /** −1 if the store was never compacted. */
  readonly compactRevision: number;
  /**
   * True if no key is visible. As in etcd, the hash that a compaction stores then differs from the one before the compaction.
   * So members that have not compacted yet can have another hash, although their data are equal.
   */
  readonly hasNoKeys?: boolean;
}

/** A step ends after this number of hashed bytes, because rows can have megabytes. */
const bytesPerStep = 256 * 1024;
const seed: number = crc32cUpdate(0, utf8Encode("key"));

/**
 * Computes HashKV in steps: CRC-32C over the name of the bucket and all rows up to `revision`, with their keys.
 *
 * Of the rows up to `compactRevision`, only those count that are visible at `revision`. So the hash does not depend on
 * how many compacted rows are already deleted. The store may change between steps, but no compaction may start.
 *
 * If no key is visible at `revision`, the rows that are visible at `compactRevision` count, as in etcd.
 */
export class HashJob {
  readonly revision: number;
  readonly compactRevision: number;
  readonly #index: KeyIndex;
  readonly #rows: RowStore;
  readonly #reader: RowReader = new RowReader();
  readonly #to: Uint8Array;
  readonly #onClose: (() => void) | undefined;
  /** Searches for any key that is visible at `revision`. Undefined when the search has ended. */
  #walk: KeyWalk | undefined;
  /** Rows up to the compact revision count if they are visible at this revision. */
  #keepAt: number;
  #isOfCompaction = false;
  #hasNoKeys = false;
  #from: Uint8Array = emptyBytes;
  #hash = seed;
  #result: KvHash | undefined;
  #closed = false;

  /** @param onClose called once, when the job does not need the rows any more. */
  constructor(index: KeyIndex, rows: RowStore, revision: number, compactRevision: number, onClose?: () => void) {
    this.#index = index;
    this.#rows = rows;
    this.revision = revision;
    this.compactRevision = compactRevision;
    this.#to = revisionBound(Math.max(0, revision + 1));
    this.#onClose = onClose;
    this.#keepAt = revision;
    this.#walk = new KeyWalk(index, emptyBytes, undefined, revision);
  }

  /**
   * Returns the job for the hash that a compaction to `revision` stores. A key that this revision has deleted counts as
   * visible for it, because the compaction keeps its tombstone.
   */
  static ofCompaction(index: KeyIndex, rows: RowStore, revision: number, compactRevision: number): HashJob {
    const job = new HashJob(index, rows, revision, compactRevision);
    job.#isOfCompaction = true;
    return job;
  }

  /** Returns a job that already has its result. */
  static completed(hash: KvHash, index: KeyIndex, rows: RowStore): HashJob {
    const job = new HashJob(index, rows, hash.revision, hash.compactRevision);
    job.#result = hash;
    job.#closed = true;
    return job;
  }

  /** Reads about `rowsMax` rows. Returns the hash when it is complete, also in later calls. */
  step(rowsMax: number): KvHash | undefined {
    if (this.#closed) return this.#result;
    if (this.#walk !== undefined) {
      this.#walk.left = rowsMax;
      if (!this.#walk.next()) {
        if (!this.#walk.ended) {
          this.#walk.pause();
          return undefined;
        }
        this.#hasNoKeys = true;
        if (!this.#isOfCompaction || !this.#hasDeletions()) this.#keepAt = this.compactRevision;
      }
      this.#walk = undefined;
    }
    let main = 0;
    let sub = 0;
    let bytes = 0;
    const visited = this.#rows.range(
      this.#from,
      this.#to,
      (key, row) => {
        checkRevisionKey(key);
        main = mainOf(key);
        sub = subOf(key);
        if (this.#counts(main, sub, isTombstoneKey(key), row)) {
          this.#hash = crc32cUpdate(crc32cUpdate(this.#hash, key), row);
        }
        bytes += row.length;
        return bytes < bytesPerStep;
      },
      rowsMax,
      true,
    );
    if (visited >= rowsMax || bytes >= bytesPerStep) {
      this.#from = revisionKey(main, sub + 1, false);
      return undefined;
    }
    const { revision, compactRevision } = this;
    this.#result = { hash: this.#hash, revision, compactRevision, ...(this.#hasNoKeys ? { hasNoKeys: true } : {}) };
    this.close();
    return this.#result;
  }

  /** Releases the rows, also before the hash is complete. Idempotent. */
  close(): void {
    if (this.#closed) return;
    this.#closed = true;
    this.#onClose?.();
  }

  /** Returns whether `revision` deletes keys. It is called only if no key is visible, so any row is a tombstone. */
  #hasDeletions(): boolean {
    return this.#rows.range(revisionKey(this.revision, 0, false), this.#to, () => false, 1) > 0;
  }

  #counts(main: number, sub: number, tombstone: boolean, row: Uint8Array): boolean {
    if (main > this.compactRevision) return true;
    if (tombstone) return false;
    this.#reader.read(row);
    const index = this.#index;
    const slot = index.find(row.subarray(this.#reader.keyStart, this.#reader.keyEnd));
    const visible = slot === 0 ? 0 : index.at(slot, this.#keepAt);
    return visible !== 0 && index.records.main(visible) === main && index.records.sub(visible) === sub;
  }
}

/** The hashes that were computed before the last ten compactions. */
export class HashCache {
  readonly #max = 10;
  readonly #hashes: KvHash[] = [];

  add(hash: KvHash): void {
    this.#hashes.push(hash);
    this.#hashes.sort((a, b) => b.revision - a.revision);
    this.#hashes.length = Math.min(this.#hashes.length, this.#max);
  }

  at(revision: number): KvHash | undefined {
    return this.#hashes.find((hash) => hash.revision === revision);
  }

  /** Newest first. */
  get all(): readonly KvHash[] {
    return this.#hashes;
  }
}
