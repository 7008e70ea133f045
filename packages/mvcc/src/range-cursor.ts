import { emptyBytes } from "@quorate/base";
import { NumberColumn, WordColumn } from "./columns.ts";
import type { KeyIndex } from "./key-index.ts";
import { encodeKeyValue, noLease, withoutValue } from "./key-value.ts";
import { KeyWalk } from "./key-walk.ts";
import {
  filterOf,
  keySpan,
  passes,
  type RangeQuery,
  type RevisionFilter,
  SortOrder,
  SortTarget,
} from "./range-query.ts";
import type { RowReads } from "./row-reads.ts";
import { RowsByValue } from "./rows-by-value.ts";
import { SortedRuns } from "./sorted-runs.ts";

/** When sorting by value, this number of bytes makes a row count as one more. */
const bytesPerWeight = 64;

/** Approximate memory for a key that is being sorted, without its row. */
const sortedKeyBytes = 24;

/** The result of one step of a cursor. */
export interface RangeSlice {
  readonly kind: "slice";
  readonly rows: readonly Uint8Array[];
  /** Whether this is the last slice. Then `count` and `more` of the cursor are valid. */
  readonly done: boolean;
}

/** The revision of the cursor is compacted. This happens only to a cursor that does not pin it. */
export interface RangeCompacted {
  readonly kind: "compacted";
  readonly compactRevision: number;
}

/** What a cursor needs from its store. */
export interface CursorHost {
  readonly index: KeyIndex;
  readonly reads: RowReads;
  readonly compactRevision: number;
}

/** Keys to sort: columns of numbers, and the rows if they are sorted by value. */
interface SortColumns {
  readonly main: NumberColumn;
  readonly sub: WordColumn;
  readonly target: NumberColumn;
  readonly byValue: RowsByValue | undefined;
  readonly runs: SortedRuns;
}

type Phase = "emit" | "gather" | "sorted" | "count" | "done";

/**
 * Reads a range at one revision in short steps. Between two steps the store may change.
 *
 * - In key order, the cursor reads the rows while it iterates over the index, and stops at the limit.
 * - For any other order, it first collects all matching keys, sorts them, and then reads the rows. Only an order by value
 *   needs the rows earlier, and keeps them.
 * - The index can count the keys at the newest revision. At an old revision, the cursor visits the rest of the range to
 *   count them.
 */
export class RangeCursor {
  /** The revision of the store when the cursor was created, for the response header. */
  readonly revision: number;
  readonly #host: CursorHost;
  readonly #at: number;
  readonly #walk: KeyWalk;
  readonly #filter: RevisionFilter | undefined;
  readonly #limit: number;
  readonly #keysOnly: boolean;
  readonly #gathered: SortColumns | undefined;
  readonly #target: SortTarget;
  #onClose: (() => void) | undefined;
  #phase: Phase;
  #emitted = 0;
  #matched = 0;
  /** The number of existing keys so far, or -1 if the index has counted them. */
  #walked: number;
  #count = 0;
  #more = false;

  /**
   * @param at the revision to read. The caller has checked that it is readable.
   * @param revision the current revision of the store.
   * @param newest whether the index has nothing newer than `at`.
   * @param onClose called once, when the cursor does not need its revision any more.
   */
  constructor(
    host: CursorHost,
    query: RangeQuery,
    at: number,
    revision: number,
    newest: boolean,
    onClose: (() => void) | undefined,
  ) {
    this.#host = host;
    this.#at = at;
    this.revision = revision;
    this.#onClose = onClose;
    const span = keySpan(query.key, query.rangeEnd);
    // The smallest key after K is K with a zero byte.
    const to = span.single ? successor(span.from) : span.to;
    const order = query.sortOrder ?? SortOrder.none;
    this.#target = query.sortTarget ?? SortTarget.key;
    this.#filter = filterOf(query);
    this.#limit = Math.max(0, query.limit ?? 0);
    this.#keysOnly = query.keysOnly ?? false;
    const byKey = this.#target === SortTarget.key;
    const direction = byKey && order === SortOrder.descend ? "descending" : "ascending";
    this.#walk = new KeyWalk(host.index, span.from, to, at, direction);
    this.#walked = newest ? -1 : 0;
    if (newest) this.#count = host.index.countLive(span.from, to);
    if (query.countOnly === true) {
      this.#gathered = undefined;
      this.#phase = newest ? "done" : "count";
    } else {
      this.#gathered = byKey ? undefined : gatherBy(this.#target, order === SortOrder.descend);
      this.#phase = byKey ? "emit" : "gather";
    }
    if (this.#phase === "done") this.close();
  }

  /** The number of keys in the range. Valid when a step has returned `done`. */
  get count(): number {
    return this.#walked >= 0 ? this.#walked : this.#count;
  }

  /** The memory that the cursor needs between two steps, mostly to sort the keys so far. */
  get heldBytes(): number {
    const sorted = this.#gathered === undefined ? 0 : this.#matched * sortedKeyBytes;
    return sorted + (this.#gathered?.byValue?.bytes ?? 0) + this.#walk.pausedBytes;
  }

  /** Whether the range has more rows than the limit. Valid when a step has returned `done`. */
  get more(): boolean {
    return this.#more;
  }

  /**
   * Continues until about `keysMax` keys are visited, or about `bytesMax` bytes are read, or the range is done.
   * A step may return no rows, because collecting, sorting and counting takes steps too.
   */
  step(keysMax: number, bytesMax: number): RangeSlice | RangeCompacted {
    const { compactRevision } = this.#host;
    if (this.#phase !== "done" && this.#at < compactRevision && this.#onClose === undefined) {
      this.#phase = "done";
      return { kind: "compacted", compactRevision };
    }
    const rows: Uint8Array[] = [];
    this.#walk.left = keysMax;
    if (this.#phase === "gather") this.#gather(bytesMax, keysMax === Number.POSITIVE_INFINITY);
    if (this.#phase === "emit") this.#emit(bytesMax, rows);
    if (this.#phase === "sorted") this.#emitSorted(bytesMax, rows);
    if (this.#phase === "count") this.#countRest();
    const done = this.#phase === "done";
    if (done) this.close();
    else this.#walk.pause();
    return { kind: "slice", rows, done };
  }

  /** Releases the revision. Call it if you do not need the rest of the range. Idempotent. */
  close(): void {
    this.#phase = "done";
    const onClose = this.#onClose;
    this.#onClose = undefined;
    onClose?.();
  }

  /** Moves to the next key that passes the filter. Returns false at the end of the range or of the step. */
  #nextMatch(): boolean {
    const { records } = this.#host.index;
    while (this.#walk.next()) {
      if (this.#walked >= 0) this.#walked += 1;
      const { record } = this.#walk;
      if (this.#filter === undefined) return true;
      if (passes(this.#filter, records.createRevision(record), records.main(record))) return true;
    }
    return false;
  }

  #emit(bytesMax: number, rows: Uint8Array[]): void {
    const { records } = this.#host.index;
    const full = this.#limit > 0 ? this.#limit : Number.POSITIVE_INFINITY;
    // Without a filter, the count shows whether more rows follow.
    const counted = this.#filter === undefined && this.#walked < 0;
    let bytes = bytesMax;
    while (bytes > 0) {
      if (this.#emitted === full && counted) {
        this.#more = this.#count > this.#limit;
        this.#phase = "done";
        return;
      }
      if (!this.#nextMatch()) {
        if (this.#walk.ended) this.#phase = "done";
        return;
      }
      if (this.#emitted === full) {
        this.#more = true;
        this.#phase = this.#walked >= 0 ? "count" : "done";
        return;
      }
      const { record } = this.#walk;
      const isInIndex = this.#keysOnly && !records.isLeased(record);
      bytes -= isInIndex ? this.#fromIndex(record, rows) : this.#fetch(records.main(record), records.sub(record), rows);
    }
  }

  /** @param unbounded whether the caller wants the whole range in one step. */
  #gather(bytesMax: number, unbounded: boolean): void {
    const { main, sub, target, byValue, runs } = this.#gathered as SortColumns;
    const { index, reads } = this.#host;
    const { records } = index;
    const lastBytes = reads.bytes + bytesMax;
    while (this.#nextMatch()) {
      this.#matched += 1;
      const { record } = this.#walk;
      const mainRevision = records.main(record);
      main.push(mainRevision);
      sub.push(records.sub(record));
      let weight = 1;
      if (byValue !== undefined) {
        weight += Math.floor(byValue.add(reads.row(mainRevision, records.sub(record))) / bytesPerWeight);
      } else if (this.#target === SortTarget.version) target.push(records.version(record));
      else if (this.#target === SortTarget.create) target.push(records.createRevision(record));
      // Sorting a run is enough work for one step.
      if ((runs.add(weight) || reads.bytes >= lastBytes) && !unbounded) return;
    }
    if (!this.#walk.ended) return;
    this.#more = this.#limit > 0 && this.#matched > this.#limit;
    this.#phase = "sorted";
  }

  #emitSorted(bytesMax: number, rows: Uint8Array[]): void {
    const { main, sub, byValue, runs } = this.#gathered as SortColumns;
    const full = this.#limit > 0 ? this.#limit : Number.POSITIVE_INFINITY;
    let bytes = bytesMax;
    while (this.#walk.left > 0 && bytes > 0) {
      const next = this.#emitted === full ? -1 : runs.next();
      if (next < 0) {
        this.#phase = this.#walked >= 0 ? "count" : "done";
        return;
      }
      bytes -=
        byValue === undefined ? this.#fetch(main.at(next), sub.at(next), rows) : this.#add(byValue.at(next), rows);
      this.#walk.left -= 1;
    }
  }

  #countRest(): void {
    while (this.#walk.next()) this.#walked += 1;
    if (this.#walk.ended) this.#phase = "done";
  }

  /** Adds the row of the current key without its value, and without a read of the database. @returns its size. */
  #fromIndex(record: number, rows: Uint8Array[]): number {
    const { records } = this.#host.index;
    const createRevision = records.createRevision(record);
    const row = encodeKeyValue(
      this.#walk.key,
      createRevision,
      records.main(record),
      records.version(record),
      emptyBytes,
      noLease,
    );
    rows.push(row);
    this.#emitted += 1;
    return row.length;
  }

  /** Adds a row to `rows`. @returns the bytes that were read for it, which can be far more than it has. */
  #fetch(main: number, sub: number, rows: Uint8Array[]): number {
    const { reads } = this.#host;
    const before = reads.bytes;
    this.#add(reads.row(main, sub), rows);
    return reads.bytes - before;
  }

  /** @returns the size of the whole row. */
  #add(row: Uint8Array, rows: Uint8Array[]): number {
    rows.push(this.#keysOnly ? withoutValue(row) : row);
    this.#emitted += 1;
    return row.length;
  }
}

function gatherBy(target: SortTarget, descend: boolean): SortColumns {
  const main = new NumberColumn();
  const sub = new WordColumn();
  const column = target === SortTarget.mod ? main : new NumberColumn();
  const byValue = target === SortTarget.value ? new RowsByValue() : undefined;
  const sign = descend ? -1 : 1;
  const runs = new SortedRuns(
    byValue === undefined ? (a, b) => sign * (column.at(a) - column.at(b)) : (a, b) => sign * byValue.compare(a, b),
  );
  return { main, sub, target: column, byValue, runs };
}

function successor(key: Uint8Array): Uint8Array {
  const next = new Uint8Array(key.length + 1);
  next.set(key);
  return next;
}
