import type { RowStore } from "./ports.ts";
import { revisionBytes } from "./revision.ts";

/** Size of a slab. The row store allocates the memory for rows above a quarter of it. */
const slabBytes = 64 * 1024;

/**
 * Allocates memory for encoded rows from slabs, because a separate buffer for each row would cost more than encoding it.
 * A slab stays in memory as long as one of its rows is used. So copy a row if you need it after its commit.
 */
export class RowSlab {
  #slab: Uint8Array = new Uint8Array(0);
  #used = 0;
  readonly #rows: Pick<RowStore, "room">;

  constructor(rows: Pick<RowStore, "room">) {
    this.#rows = rows;
  }

  /** Returns `size` zeroed bytes. */
  take(size: number): Uint8Array {
    if (size > slabBytes / 4) return this.#rows.room(revisionBytes, size);
    if (this.#used + size > this.#slab.length) {
      this.#slab = new Uint8Array(slabBytes);
      this.#used = 0;
    }
    const start = this.#used;
    this.#used += size;
    return this.#slab.subarray(start, start + size);
  }
}

/** Most holders have only a few rows, and drop them at once. */
const uncopiedMax = 16;

/**
 * Gives rows that are kept for many steps memory of their own, so that their length is what they need. A row from the
 * store keeps its page alive, or the slab of that page.
 */
export class RowCopies {
  #slab: RowSlab | undefined;
  #count = 0;

  /** Returns the same bytes. */
  keep(row: Uint8Array): Uint8Array {
    if (++this.#count <= uncopiedMax) return row;
    if (row.length > slabBytes / 4 && row.buffer.byteLength <= row.length * (9 / 8)) return row;
    this.#slab ??= new RowSlab({ room: (_keyBytes, size) => new Uint8Array(size) });
    const copy = this.#slab.take(row.length);
    copy.set(row);
    return copy;
  }
}
