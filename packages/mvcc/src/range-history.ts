import { compareBytes } from "@quorate/base";
import { type ChangeVisitor, type HistoryReader, HistoryScan } from "./history-reader.ts";
import { RowReader } from "./key-value.ts";
import type { MvccStore } from "./mvcc-store.ts";
import { listedRevisionsMax, listedRowsMax, listedRowWork, RowList, type WantedChanges } from "./row-list.ts";

/** About so many rows of all keys are in the first window. */
const firstWindowRows = 256;
/** The work for one row of a scan, in the unit of `listedRowWork`. */
const scannedRowWork = 16;

/** A scan that notices whether a list of the wanted rows would have been cheaper. */
class MeteredScan extends HistoryScan {
  readonly #wanted: WantedChanges;
  readonly #row: RowReader = new RowReader();
  savedWork = 0;

  constructor(store: () => MvccStore, wanted: WantedChanges, from: number, to: number) {
    super(() => store().rows, from, to);
    this.#wanted = wanted;
  }

  override step(changesMax: number, visit: ChangeVisitor): boolean {
    return super.step(changesMax, (row, revision, isTombstone) => {
      if (!visit(row, revision, isTombstone)) return false;
      this.savedWork += (this.#isWanted(row, isTombstone) ? listedRowWork : 0) - scannedRowWork;
      return true;
    });
  }

  #isWanted(row: Uint8Array, isTombstone: boolean): boolean {
    const { from, to, onlyDeletions } = this.#wanted;
    if (onlyDeletions && !isTombstone) return false;
    this.#row.read(row);
    const key = row.subarray(this.#row.keyStart, this.#row.keyEnd);
    return compareBytes(key, from) >= 0 && (to === undefined || compareBytes(key, to) < 0);
  }
}

type Window =
  | { readonly phase: "listing"; readonly to: number; readonly list: RowList }
  | { readonly phase: "reading"; readonly to: number; readonly reader: HistoryReader };

/**
 * Reads the changes of one key range, at a cost that depends on that range and not on the other keys.
 *
 * It divides the history into windows of revisions. For each, the key index lists the wanted rows. As soon as that costs
 * more than a scan of the window, the window is scanned, and the visitor gets the changes of other keys too. The next
 * windows are scanned without a search, as long as many of their rows are wanted.
 *
 * Each search covers twice as many revisions as the last one, while its list fits into memory. So a quiet range needs
 * few searches, and a reader that stops early has wasted little.
 */
export class RangeHistory implements HistoryReader {
  readonly #store: () => MvccStore;
  readonly #wanted: WantedChanges;
  /** The first revision of the window. */
  #from: number;
  /** The length of the next window. */
  #revisions: number;
  #window: Window | undefined;
  /** Whether the last window was scanned, and that has paid. */
  #isDense = false;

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
    const { to, reader } = this.#window;
    this.#isDense = reader instanceof MeteredScan && reader.savedWork > 0;
    this.#from = to;
    this.#window = undefined;
    return this.#from > revision;
  }

  #open(): Window {
    const to = Math.min(this.#from + this.#revisions, this.#store().revision + 1);
    if (this.#isDense) return this.#scan(to);
    return { phase: "listing", to, list: new RowList(this.#store, this.#wanted, this.#from, to) };
  }

  #scan(to: number): Window {
    return { phase: "reading", to, reader: new MeteredScan(this.#store, this.#wanted, this.#from, to) };
  }

  #continueList(list: RowList, to: number): Window {
    const revisions = to - this.#from;
    const progress = list.collect(revisions * this.#store().rowsPerRevision * scannedRowWork);
    if (progress === "working") return { phase: "listing", to, list };
    if (progress === "full" && revisions > 1) {
      this.#revisions = Math.ceil(revisions / 2);
      return this.#open();
    }
    if (list.length < listedRowsMax / 2) this.#revisions = Math.min(this.#revisions * 2, listedRevisionsMax);
    return progress === "complete" ? { phase: "reading", to, reader: list } : this.#scan(to);
  }
}
