import type { RowStore } from "./ports.ts";
import { isTombstoneKey, mainOf, revisionBound, revisionKey, subOf } from "./revision.ts";

/** A bound after all rows. */
const lastBound: Uint8Array = new Uint8Array(8).fill(0xff);

/**
 * Receives one change of the history.
 *
 * @param row the encoded `KeyValue`. A tombstone has only the key. The bytes never change afterwards.
 * @returns false to end the step before this change. The next step starts with it.
 */
export type ChangeVisitor = (row: Uint8Array, revision: number, isTombstone: boolean) => boolean;

/**
 * Reads changes from one revision on, in order and in steps. Between two steps the store may change, compact, or be
 * replaced by a newer one. Before each step, the caller must check that the next revision is not compacted.
 */
export interface HistoryReader {
  /**
   * Visits the next changes, at most `changesMax`.
   *
   * @returns true if no change is left.
   */
  step(changesMax: number, visit: ChangeVisitor): boolean;
}

/** Reads every row of some revisions. */
export class HistoryScan implements HistoryReader {
  readonly #rows: () => RowStore;
  #from: Uint8Array;
  readonly #to: Uint8Array;

  /**
   * @param rows returns the rows of the current store.
   * @param to the scan ends before this revision. By default, it reads all that the store has.
   */
  constructor(rows: () => RowStore, from: number, to?: number) {
    this.#rows = rows;
    this.#from = revisionBound(from);
    this.#to = to === undefined ? lastBound : revisionBound(to);
  }

  step(changesMax: number, visit: ChangeVisitor): boolean {
    let taken = 0;
    let lastMain = 0;
    let lastSub = 0;
    const onRow = (key: Uint8Array, row: Uint8Array): boolean => {
      const main = mainOf(key);
      if (!visit(row, main, isTombstoneKey(key))) return false;
      lastMain = main;
      lastSub = subOf(key);
      taken += 1;
      return true;
    };
    const visited = this.#rows().range(this.#from, this.#to, onRow, changesMax);
    if (taken > 0) this.#from = revisionKey(lastMain, lastSub + 1, false);
    return taken === visited && visited < changesMax;
  }
}
