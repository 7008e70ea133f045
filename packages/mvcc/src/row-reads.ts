import { invariant } from "@quorate/base";
import type { RowStore } from "./ports.ts";
import { revisionBytes, writeRevision } from "./revision.ts";

/** Reads rows by their revision, without a new key array for each read. */
export class RowReads {
  readonly #rows: RowStore;
  readonly #key: Uint8Array = new Uint8Array(revisionBytes);
  /** The work of all reads so far: for each, the size of its row, or of the pages from the disk if that is more. */
  bytes = 0;

  constructor(rows: RowStore) {
    this.#rows = rows;
  }

  /** Returns the row of a put. The index has this put, so its row must exist. */
  row(main: number, sub: number): Uint8Array {
    writeRevision(this.#key, main, sub);
    const row = this.get(this.#key);
    invariant(row !== undefined, "a put is in the key index, but its row is missing", () => ({ main, sub }));
    return row;
  }

  /** Like `RowStore.get`. */
  get(key: Uint8Array): Uint8Array | undefined {
    const before = this.#rows.overflowBytesRead;
    const row = this.#rows.get(key);
    this.bytes += Math.max(row?.length ?? 0, this.#rows.overflowBytesRead - before);
    return row;
  }
}
