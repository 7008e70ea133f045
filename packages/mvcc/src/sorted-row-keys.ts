import { NumberColumn, WordColumn } from "./columns.ts";
import { revisionKey } from "./revision.ts";
import { SortedRuns } from "./sorted-runs.ts";

const tombstoneBit = 0x80000000;

/** Sorts the keys of many rows in short steps, because neighbouring rows share database pages. */
export class SortedRowKeys {
  readonly #main: NumberColumn = new NumberColumn();
  readonly #sub: WordColumn = new WordColumn();
  readonly #runs: SortedRuns = new SortedRuns(
    (a, b) =>
      this.#main.at(a) - this.#main.at(b) || (this.#sub.at(a) & ~tombstoneBit) - (this.#sub.at(b) & ~tombstoneBit),
  );

  add(main: number, sub: number, tombstone: boolean): void {
    this.#main.push(main);
    this.#sub.push(tombstone ? (sub | tombstoneBit) >>> 0 : sub);
    this.#runs.add();
  }

  get count(): number {
    return this.#main.length;
  }

  /** Returns the row key of the next revision, or undefined at the end. */
  next(): Uint8Array | undefined {
    const id = this.#runs.next();
    if (id < 0) return undefined;
    const sub = this.#sub.at(id);
    return revisionKey(this.#main.at(id), (sub & ~tombstoneBit) >>> 0, sub >= tombstoneBit);
  }
}
