import { CorruptError, emptyBytes, type Steps } from "@quorate/base";
import type { KeyIndex } from "./key-index.ts";
import { noLease, RowReader } from "./key-value.ts";
import { storedCompactRevision } from "./meta-keys.ts";
import type { MetaStore, RowStore } from "./ports.ts";
import { checkRevisionKey, isTombstoneKey, mainOf, revisionKey, subOf } from "./revision.ts";
import { type LeasedKey, SlotLeases } from "./slot-leases.ts";

/** A step ends after rows of this size. */
const bytesPerStep = 256 * 1024;

/** A bound after all rows. */
const lastBound: Uint8Array = new Uint8Array(8).fill(0xff);

/** Reads a row with the key `key`. Throws `CorruptError` if one of them is malformed. */
function readRow(reader: RowReader, key: Uint8Array, row: Uint8Array): void {
  checkRevisionKey(key);
  reader.read(row);
  const revision = mainOf(key);
  if (reader.createRevision <= revision) return;
  throw new CorruptError(
    "bucket key",
    `the row of revision ${revision} has the later create revision ${reader.createRevision}`,
  );
}

/** Rows per step of `checkRows`. */
const checkedPerStep = 500;
/** Changes need higher revisions and versions, and these end at 2^53 - 1. */
const counterMax = 2 ** 52;

/**
 * Checks that a store can be restored from these rows, and can be changed afterwards.
 *
 * @returns the revision that the store will have.
 * @throws CorruptError
 */
export function* checkRows(rows: Pick<RowStore, "range">, meta: Pick<MetaStore, "get">): Steps<number> {
  const reader = new RowReader();
  let from: Uint8Array = emptyBytes;
  const compacted = storedCompactRevision(meta);
  let revision = 1;
  let sub = 0;
  let highest = compacted;
  let bytes = 0;
  const visit = (key: Uint8Array, row: Uint8Array): boolean => {
    readRow(reader, key, row);
    revision = mainOf(key);
    sub = subOf(key);
    highest = Math.max(highest, revision, reader.version);
    bytes += row.length;
    return bytes < bytesPerStep;
  };
  for (;;) {
    bytes = 0;
    const visited = rows.range(from, lastBound, visit, checkedPerStep);
    if (highest > counterMax) throw new CorruptError("bucket key", `revision or version ${highest} is too high`);
    if (visited < checkedPerStep && bytes < bytesPerStep) return Math.max(revision, compacted);
    from = revisionKey(revision, sub + 1, false);
    yield;
  }
}

/**
 * Rebuilds the key index from the rows, in steps. The rows are in the order of their revisions, so each row is the newest
 * one of its key so far. The create revision comes from the row, because its own row may be compacted.
 */
export class RestoreJob {
  readonly #index: KeyIndex;
  readonly #rows: RowStore;
  readonly #onRestored: (lastRevision: number) => void;
  readonly #reader: RowReader = new RowReader();
  readonly #leases: SlotLeases = new SlotLeases();
  #from: Uint8Array = revisionKey(1, 0, false);
  #lastMain = 1;
  #lastSub = 0;
  #done = false;

  /** @param onRestored receives the highest revision of all rows, or 1 if there are no rows. */
  constructor(index: KeyIndex, rows: RowStore, onRestored: (lastRevision: number) => void) {
    this.#index = index;
    this.#rows = rows;
    this.#onRestored = onRestored;
  }

  /** The revision of the last row that was read. */
  get revision(): number {
    return this.#lastMain;
  }

  /** Reads up to `rowsMax` rows. Returns true when the store is ready. Throws `CorruptError`. */
  step(rowsMax: number): boolean {
    if (this.#done) return true;
    let bytes = 0;
    const visit = (key: Uint8Array, row: Uint8Array): boolean => {
      this.#addRow(key, row);
      bytes += row.length;
      return bytes < bytesPerStep;
    };
    const visited = this.#rows.range(this.#from, lastBound, visit, rowsMax);
    if (visited >= rowsMax || bytes >= bytesPerStep) {
      this.#from = revisionKey(this.#lastMain, this.#lastSub + 1, false);
      return false;
    }
    this.#done = true;
    this.#onRestored(this.#lastMain);
    return true;
  }

  #addRow(key: Uint8Array, row: Uint8Array): void {
    const reader = this.#reader;
    readRow(reader, key, row);
    const tombstone = isTombstoneKey(key);
    this.#lastMain = mainOf(key);
    this.#lastSub = subOf(key);
    const slot = this.#index.restore(
      row.subarray(reader.keyStart, reader.keyEnd),
      this.#lastMain,
      this.#lastSub,
      reader.createRevision,
      reader.version,
      tombstone,
    );
    if (reader.lease !== noLease && !tombstone) this.#leases.set(slot, reader.lease);
    else this.#leases.delete(slot);
  }

  /** All existing keys with a lease. Call it when the store is ready, and before it changes. */
  leasedKeys(): Generator<LeasedKey, void> {
    return this.#leases.entries();
  }
}
