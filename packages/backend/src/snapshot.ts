import { CorruptError, invariant } from "@quorate/base";
import { encodeMeta } from "./format.ts";
import type { Pin, PageStore } from "./store.ts";

/** A consistent copy of the durable state, as a complete database file. Reading may take any time. */
export interface BackendSnapshot {
  /** Size of the copy. */
  readonly size: number;
  /** The transaction that the copy shows. */
  readonly txid: number;
  /** The end of the last chunk that was read. */
  readonly position: number;
  /**
   * Reads the copy from its beginning. Each chunk is read when the caller requests it. `for await` reads in the
   * background. A member needs this, because one read of a busy disk can last longer than an election timeout.
   *
   * @param maxBytes limit for a chunk. A chunk has whole pages, and at least one.
   */
  chunks(maxBytes: number): Iterable<Uint8Array> & AsyncIterable<Uint8Array>;
  /** Releases the pages. Idempotent. */
  close(): void;
}

/** The owner of the database has taken the pages of a snapshot back. */
export class SnapshotAbortedError extends Error {
  override readonly name = "SnapshotAbortedError";
}

/** Copies the durable tree like bbolt: both meta pages for the same transaction, then all pages as they are. */
export class StoreSnapshot implements BackendSnapshot {
  readonly size: number;
  readonly txid: number;
  position = 0;
  readonly #store: PageStore;
  readonly #head: Uint8Array;
  readonly #onClose: (store: PageStore) => void;
  #pin: Pin | undefined;
  #aborted: SnapshotAbortedError | undefined;

  constructor(store: PageStore, onClose: (store: PageStore) => void) {
    const meta = store.durable;
    this.#store = store;
    this.#onClose = onClose;
    this.#pin = store.pin(meta.txid);
    this.size = meta.highWaterMark * meta.pageSize;
    this.txid = meta.txid;
    // In a copy, the first meta page always has the higher transaction ID, even if it is odd.
    this.#head = new Uint8Array(2 * meta.pageSize);
    this.#head.set(encodeMeta(meta, 0));
    this.#head.set(encodeMeta({ ...meta, txid: Math.max(0, meta.txid - 1) }, 1), meta.pageSize);
  }

  chunks(maxBytes: number): Iterable<Uint8Array> & AsyncIterable<Uint8Array> {
    return {
      [Symbol.iterator]: () => this.#read(maxBytes),
      [Symbol.asyncIterator]: () => this.#readInBackground(maxBytes),
    };
  }

  *#read(maxBytes: number): Generator<Uint8Array, void, undefined> {
    for (const [chunk, at] of this.#emptyChunks(maxBytes))
      yield this.#complete(chunk, at, this.#store.readAt(chunk, at));
  }

  async *#readInBackground(maxBytes: number): AsyncGenerator<Uint8Array, void, undefined> {
    try {
      for (const [chunk, at] of this.#emptyChunks(maxBytes))
        yield this.#complete(chunk, at, await this.#store.readInBackground(chunk, at));
    } catch (error) {
      // An abort closes a replaced file, also during a read.
      throw this.#aborted ?? error;
    }
  }

  *#emptyChunks(maxBytes: number): Generator<[chunk: Uint8Array, at: number], void, undefined> {
    const { pageSize } = this.#store;
    const piece = Math.max(1, Math.floor(maxBytes / pageSize)) * pageSize;
    for (let at = 0; at < this.size; at += piece) {
      if (this.#aborted !== undefined) throw this.#aborted;
      invariant(this.#pin !== undefined, "the snapshot is closed");
      yield [new Uint8Array(Math.min(piece, this.size - at)), at];
    }
  }

  #complete(chunk: Uint8Array, at: number, bytesRead: number): Uint8Array {
    // After an abort, the pages may have been reused during the read.
    if (this.#aborted !== undefined) throw this.#aborted;
    if (bytesRead < chunk.length) throw new CorruptError(this.#store.path, `the file ends at ${at + bytesRead}`);
    if (at < this.#head.length) chunk.set(this.#head.subarray(at, at + chunk.length));
    this.position = at + chunk.length;
    return chunk;
  }

  abort(reason: string): void {
    this.#aborted = new SnapshotAbortedError(reason);
    this.close();
  }

  close(): void {
    if (this.#pin === undefined) return;
    this.#store.unpin(this.#pin);
    this.#pin = undefined;
    this.#onClose(this.#store);
  }
}
