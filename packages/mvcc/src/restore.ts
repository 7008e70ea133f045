import { compareBytes, CorruptRowError, invariant } from "@quorate/base";
import { KeyIndex } from "./key-index.ts";
import { noLease, RowReader } from "./key-value.ts";
import { storedCompactRevision } from "./meta-keys.ts";
import type { MetaStore, RowStore } from "./ports.ts";
import { checkRevisionKey, isTombstoneKey, mainOf, revisionKey, subOf } from "./revision.ts";
import { type LeasedSlot, SlotLeases } from "./slot-leases.ts";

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
  throw new CorruptRowError(
    "key",
    `the row of revision ${revision} has the later create revision ${reader.createRevision}`,
  );
}

/** Changes need higher revisions and versions, and these end at 2^53 - 1. */
const counterMax = 2 ** 52;

/**
 * Builds the key index from the rows. They come in the order of their revisions, so each row is the newest one of its key
 * so far. The create revision comes from the row, because its own row may be compacted.
 */
export class IndexBuilder {
  readonly index: KeyIndex = new KeyIndex();
  readonly #reader: RowReader = new RowReader();
  #leases: SlotLeases = new SlotLeases();
  #lastMain = 1;
  #lastSub = -1;
  #versionMax = 0;

  /** The revision of the last row, or 1 without rows. */
  get revision(): number {
    return this.#lastMain;
  }

  /** The rows from this key on are not in the index yet. */
  get nextKey(): Uint8Array {
    return revisionKey(this.#lastMain, this.#lastSub + 1, false);
  }

  /** Adds the next row, and keeps none of its memory. Throws `CorruptError`. */
  add(key: Uint8Array, row: Uint8Array): void {
    if (compareBytes(key, lastBound) >= 0) return;
    const reader = this.#reader;
    readRow(reader, key, row);
    const main = mainOf(key);
    if (main < 1) return;
    const tombstone = isTombstoneKey(key);
    this.#lastMain = main;
    this.#lastSub = subOf(key);
    this.#versionMax = Math.max(this.#versionMax, reader.version);
    const slot = this.index.restore(
      row.subarray(reader.keyStart, reader.keyEnd),
      main,
      this.#lastSub,
      reader.createRevision,
      reader.version,
      tombstone,
    );
    if (reader.lease === noLease || tombstone) return this.#leases.delete(slot);
    this.#leases.set(slot, reader.lease);
    this.index.records.markLeased(slot);
  }

  /**
   * Checks that a store with these rows can be changed.
   *
   * @returns the revision that the store will have.
   * @throws CorruptError
   */
  checkedRevision(meta: Pick<MetaStore, "get">): number {
    const revision = Math.max(this.#lastMain, storedCompactRevision(meta));
    const highest = Math.max(revision, this.#versionMax);
    if (highest > counterMax) throw new CorruptRowError("key", `revision or version ${highest} is too high`);
    return revision;
  }

  /** Returns the leases of the keys, and frees their memory here. */
  takeLeases(): SlotLeases {
    const leases = this.#leases;
    this.#leases = new SlotLeases();
    return leases;
  }
}

/** Reads the rows that a builder lacks, in steps. */
export class RestoreJob {
  readonly #builder: IndexBuilder;
  readonly #rows: Pick<RowStore, "range">;
  readonly #onRestored: (lastRevision: number) => void;
  /** Set when the store is ready. */
  #leases: SlotLeases | undefined;

  /** @param onRestored receives the highest revision of all rows, or 1 if there are no rows. */
  constructor(builder: IndexBuilder, rows: Pick<RowStore, "range">, onRestored: (lastRevision: number) => void) {
    this.#builder = builder;
    this.#rows = rows;
    this.#onRestored = onRestored;
  }

  /** The revision of the last row that was read. */
  get revision(): number {
    return this.#builder.revision;
  }

  /** Reads up to `rowsMax` rows. Returns true when the store is ready. Throws `CorruptError`. */
  step(rowsMax: number): boolean {
    if (this.#leases !== undefined) return true;
    let bytes = 0;
    const visit = (key: Uint8Array, row: Uint8Array): boolean => {
      this.#builder.add(key, row);
      bytes += row.length;
      return bytes < bytesPerStep;
    };
    const visited = this.#rows.range(this.#builder.nextKey, lastBound, visit, rowsMax, true);
    if (visited >= rowsMax || bytes >= bytesPerStep) return false;
    this.#leases = this.#builder.takeLeases();
    this.#onRestored(this.revision);
    return true;
  }

  /** All existing keys with a lease. Call it when the store is ready, and before it changes. */
  leasedKeys(): Generator<LeasedSlot, void> {
    invariant(this.#leases !== undefined, "the store is not ready");
    return this.#leases.entries();
  }
}
