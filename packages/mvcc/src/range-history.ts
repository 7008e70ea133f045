import { type ChangeVisitor, type HistoryReader, HistoryScan } from "./history-reader.ts";
import type { MvccStore } from "./mvcc-store.ts";
import { listedRevisionsMax, listedRowsMax, RowList, type WantedChanges } from "./row-list.ts";

/** About so many rows of all keys are in the first window. */
const firstWindowRows = 1024;
/** Costs in the unit of `RowList.work`: one row of a scan, and one row that is read by its key. */
const scannedRowWork = 16;
const listedRowWork = 64;

type Window =
  | { readonly phase: "listing"; readonly to: number; readonly list: RowList }
  | { readonly phase: "reading"; readonly to: number; readonly reader: HistoryReader };

/**
 * Reads the changes of one key range, at a cost that depends on that range and not on the other keys.
 *
 * It divides the history into windows of revisions. For each, the key index lists the wanted rows. As soon as that costs
 * more than a scan of the window, the window is scanned, and the visitor gets the changes of other keys too.
 *
 * Each window is twice as long as the last one, while its list fits into memory. So a quiet range needs few searches, and
 * a reader that stops early has wasted little.
 */
export class RangeHistory implements HistoryReader {
  readonly #store: () => MvccStore;
  readonly #wanted: WantedChanges;
  /** The first revision of the window. */
  #from: number;
  /** The length of the next window. */
  #revisions: number;
  #window: Window | undefined;

  /** @param store returns the current store. */
  constructor(store: () => MvccStore, revision: number, wanted: WantedChanges) {
    this.#store = store;
    this.#wanted = wanted;
    this.#from = revision;
    this.#revisions = Math.ceil(firstWindowRows / store().rowsPerRevision);
  }

  step(changesMax: number, visit: ChangeVisitor): boolean {
    const { revision } = this.#store();
    if (this.#from > revision) return true;
    this.#window ??= this.#open();
    if (this.#window.phase === "listing") this.#window = this.#continueList(this.#window.list, this.#window.to);
    if (this.#window.phase === "listing" || !this.#window.reader.step(changesMax, visit)) return false;
    this.#from = this.#window.to;
    this.#window = undefined;
    return this.#from > revision;
  }

  #open(): Window {
    const to = Math.min(this.#from + this.#revisions, this.#store().revision + 1);
    return { phase: "listing", to, list: new RowList(this.#store, this.#wanted, this.#from, to) };
  }

  #continueList(list: RowList, to: number): Window {
    const progress = list.collect();
    const revisions = to - this.#from;
    if (progress === "full" && revisions > 1) {
      this.#revisions = Math.ceil(revisions / 2);
      return this.#open();
    }
    const listWork = list.work + list.length * listedRowWork;
    const scanWork = revisions * this.#store().rowsPerRevision * scannedRowWork;
    const scans = progress === "full" || listWork > scanWork;
    if (!scans && progress === "working") return { phase: "listing", to, list };
    if (list.length < listedRowsMax / 2) this.#revisions = Math.min(this.#revisions * 2, listedRevisionsMax);
    return { phase: "reading", to, reader: scans ? new HistoryScan(() => this.#store().rows, this.#from, to) : list };
  }
}
