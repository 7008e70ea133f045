import { compareViews, dataViewOf } from "@quorate/base";
import { WordColumn } from "./columns.ts";
import { RowReader } from "./key-value.ts";
import { RowCopies } from "./row-slab.ts";

const reader: RowReader = new RowReader();

/** The rows of a range that is sorted by value. They have the numbers 0, 1, 2, … in the order of `add`. */
export class RowsByValue {
  /** The size of all rows. */
  bytes = 0;
  readonly #copies: RowCopies = new RowCopies();
  readonly #rows: DataView[] = [];
  /** Where the value is in each row. */
  readonly #starts: WordColumn = new WordColumn();
  readonly #ends: WordColumn = new WordColumn();

  /** @returns the length of the row's value. */
  add(row: Uint8Array): number {
    reader.read(row);
    this.#rows.push(dataViewOf(this.#copies.keep(row)));
    this.#starts.push(reader.valueStart);
    this.#ends.push(reader.valueEnd);
    this.bytes += row.length;
    return reader.valueEnd - reader.valueStart;
  }

  at(number: number): Uint8Array {
    const { buffer, byteOffset, byteLength } = this.#rows[number] as DataView;
    return new Uint8Array(buffer, byteOffset, byteLength);
  }

  /** Compares the values of two rows. */
  compare(a: number, b: number): number {
    const rows = this.#rows;
    const starts = this.#starts;
    const ends = this.#ends;
    return compareViews(rows[a] as DataView, starts.at(a), ends.at(a), rows[b] as DataView, starts.at(b), ends.at(b));
  }
}
