import { commonLength, compareViews, dataViewOf } from "@quorate/base";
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
  /** All values so far begin with this number of equal bytes, as documents of one kind often do. Comparisons skip them. */
  #prefixBytes: number = Number.POSITIVE_INFINITY;

  /** @returns the length of the row's value. */
  add(row: Uint8Array): number {
    reader.read(row);
    const { valueStart, valueEnd } = reader;
    const view = dataViewOf(this.#copies.keep(row));
    this.#rows.push(view);
    this.#starts.push(valueStart);
    this.#ends.push(valueEnd);
    this.bytes += row.length;
    const lengthMax = Math.min(this.#prefixBytes, valueEnd - valueStart);
    this.#prefixBytes = commonLength(this.#rows[0] as DataView, this.#starts.at(0), view, valueStart, lengthMax);
    return valueEnd - valueStart;
  }

  at(number: number): Uint8Array {
    const { buffer, byteOffset, byteLength } = this.#rows[number] as DataView;
    return new Uint8Array(buffer, byteOffset, byteLength);
  }

  /** Compares the values of two rows. */
  compare(a: number, b: number): number {
    const rows = this.#rows;
    const ends = this.#ends;
    const fromA = this.#starts.at(a) + this.#prefixBytes;
    const fromB = this.#starts.at(b) + this.#prefixBytes;
    return compareViews(rows[a] as DataView, fromA, ends.at(a), rows[b] as DataView, fromB, ends.at(b));
  }
}
