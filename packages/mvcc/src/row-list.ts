import { invariant } from "@quorate/base";
import type { ChangeVisitor, HistoryReader } from "./history-reader.ts";
import type { KeyEnd, KeyIndex } from "./key-index.ts";
import { KeyWalk } from "./key-walk.ts";
import type { MvccStore } from "./mvcc-store.ts";
import { revisionKey } from "./revision.ts";

/** The changes of the keys in `[from, to)`. */
export interface WantedChanges {
  readonly from: Uint8Array;
  readonly to: KeyEnd;
  readonly onlyDeletions: boolean;
}

/** A list of this length needs 128 KiB, and is sorted in about a millisecond. */
export const listedRowsMax = 16_384;
/** A row is listed as one safe integer: 22 bits for its revision in the list, 30 for its sub revision, 1 for a tombstone. */
export const listedRevisionsMax: number = 2 ** 22;
const revisionScale = 2 ** 31;

/** The unit of work is a visit of an entry of the index. These find an old revision of a key, and read a row by its key. */
const searchWork = 4;
export const listedRowWork = 64;
const workPerStep = 2048;
const bytesPerStep = 256 * 1024;

/** The wanted rows of the revisions `[from, to)`. `collect` finds them in the key index, and then `step` reads them. */
export class RowList implements HistoryReader {
  readonly #store: () => MvccStore;
  /** If a snapshot replaces the store, this index still has the same changes below `to`. */
  readonly #index: KeyIndex;
  readonly #walk: KeyWalk;
  readonly #onlyDeletions: boolean;
  readonly #from: number;
  readonly #to: number;
  readonly #found: number[] = [];
  #sorted: Float64Array | undefined;
  #next = 0;
  /** The visited entries and records of the index. */
  #work = 0;

  constructor(store: () => MvccStore, wanted: WantedChanges, from: number, to: number) {
    invariant(to - from <= listedRevisionsMax, "a list of rows has too many revisions");
    this.#store = store;
    this.#index = store().index;
    this.#walk = new KeyWalk(this.#index, wanted.from, wanted.to, from - 1, "changed");
    this.#onlyDeletions = wanted.onlyDeletions;
    this.#from = from;
    this.#to = to;
  }

  get length(): number {
    return this.#found.length;
  }

  /**
   * Searches a part of the index. The list cannot be used after `full`, which means too many rows, or after `costly`.
   *
   * @param workMax for the whole search together with the reading of its rows.
   */
  collect(workMax: number): "working" | "complete" | "full" | "costly" {
    const walk = this.#walk;
    walk.left = workPerStep;
    while (walk.next()) {
      walk.left -= this.#collectKey(walk.record);
      if (this.length > listedRowsMax) return "full";
      if (this.length * listedRowWork > workMax) return "costly";
    }
    this.#work += workPerStep - walk.left;
    if (walk.ended) return "complete";
    walk.pause();
    return this.#work + this.length * listedRowWork > workMax ? "costly" : "working";
  }

  /** Lists the rows of one key, newest first. Returns the work. */
  #collectKey(slot: number): number {
    const index = this.#index;
    const { records } = index;
    let work = searchWork;
    let record = index.at(slot, this.#to - 1);
    for (; record !== 0 && this.length <= listedRowsMax; work++) {
      const main = records.main(record);
      if (main < this.#from) break;
      const isTombstone = records.isTombstone(record);
      if (isTombstone || !this.#onlyDeletions) {
        this.#found.push((main - this.#from) * revisionScale + records.sub(record) * 2 + Number(isTombstone));
        record = records.older(record);
      } else {
        // The key was not deleted after its creation.
        const created = records.createRevision(record);
        record = created < this.#from ? 0 : index.at(records.older(record), created);
      }
    }
    return work;
  }

  step(changesMax: number, visit: ChangeVisitor): boolean {
    this.#sorted ??= Float64Array.from(this.#found).sort();
    const { reads, compactRevision } = this.#store();
    const lastBytes = reads.bytes + bytesPerStep;
    for (const end = Math.min(this.#next + changesMax, this.length); this.#next < end; this.#next++) {
      if (reads.bytes >= lastBytes) return false;
      const listed = this.#sorted[this.#next] as number;
      const main = this.#from + Math.floor(listed / revisionScale);
      const isTombstone = listed % 2 === 1;
      const row = reads.get(revisionKey(main, (listed % revisionScale) >>> 1, isTombstone));
      // If a revision changes a key twice, a compaction to exactly this revision removes the first row.
      if (row === undefined && main <= compactRevision) continue;
      invariant(row !== undefined, "a change is in the key index, but its row is missing", () => ({ main }));
      if (!visit(row, main, isTombstone)) return false;
    }
    return this.#next === this.length;
  }
}
