import { compareBytes, emptyBytes, invariant, largestLimits, MemoryBudget } from "@quorate/base";
import type { Bucket } from "./bucket.ts";

/** A change of the database during a defragmentation. */
export interface JournalEntry {
  readonly kind: "put" | "delete" | "createBucket" | "deleteBucket";
  readonly bucket: Bucket;
  readonly key: Uint8Array;
  readonly value: Uint8Array;
}

/** The copy continues in `bucket` with the first row after the key `after`. */
export interface CopyPosition {
  readonly bucket: Bucket;
  after: Uint8Array;
}

/** At this limit, or at the one for bytes, writers should wait until the copy has caught up. */
const entriesMax = 500_000;
/** Limit for the changes after the last fsync of the new file. They are applied in one turn. */
const lastEntriesMax = 1000;
/** Estimated memory of an entry in addition to its key and value. */
const entryCost = 100;
/** Writers get at most this part of the speed of the copy. Otherwise it might never reach the rows that they append. */
const writerShare = 0.5;

const costOf = (key: Uint8Array, value: Uint8Array): number => key.length + value.length + entryCost;

/**
 * The changes of rows that a defragmentation has already passed. The copy reads the newest state of the database, so it
 * finds all other changes by itself. Those include new revisions, which are appended to their bucket.
 */
export class Journal {
  #entries: JournalEntry[] = [];
  /** The size of the changes that the progress of the copy has not made up for. */
  #debtBytes = 0;
  readonly memory: MemoryBudget;
  /** The position of the copy in each open bucket, outermost first. Empty when the copy is complete. */
  readonly positions: CopyPosition[];
  /** Whether a change has filled the journal, so that writers may be waiting. */
  wasFull = false;
  /**
   * `open`: writers continue. `ending`: no change begins until the new file has all earlier ones. `last`: the new file gets
   * its last fsync, and few changes may follow.
   */
  phase: "open" | "ending" | "last" = "open";

  constructor(root: Bucket, bytesMax: number = largestLimits.journal) {
    this.positions = [{ bucket: root, after: emptyBytes }];
    this.memory = new MemoryBudget(bytesMax);
  }

  get length(): number {
    return this.#entries.length;
  }

  get isFull(): boolean {
    if (this.phase === "ending") return true;
    if (this.positions.length > 0 && this.#debtBytes >= this.memory.bytesMax) return true;
    const max = this.phase === "last" ? lastEntriesMax : entriesMax;
    return this.#entries.length >= max || this.memory.bytes >= this.memory.bytesMax;
  }

  /** @param key empty for a change of the bucket itself. */
  add(kind: JournalEntry["kind"], bucket: Bucket, key: Uint8Array, value: Uint8Array): void {
    const cost = costOf(key, value);
    this.#debtBytes += cost;
    if (this.#isPassed(bucket, key)) {
      this.#entries.push({ kind, bucket, key, value });
      this.memory.add(cost);
    }
    if (kind === "deleteBucket") {
      const open = this.positions.findIndex((position) => position.bucket === bucket);
      if (open >= 0) this.positions.length = open;
    }
    this.wasFull ||= this.isFull;
  }

  #isPassed(bucket: Bucket, key: Uint8Array): boolean {
    const open = this.positions.find((position) => position.bucket === bucket);
    if (open !== undefined) return compareBytes(key, open.after) <= 0;
    return bucket.parent === undefined || this.#isPassed(bucket.parent, bucket.name);
  }

  /** Called for each row that the copy has read. */
  onCopied(key: Uint8Array, value: Uint8Array): void {
    this.#debtBytes = Math.max(0, this.#debtBytes - costOf(key, value) * writerShare);
  }

  /** Checks the counter against the entries. For tests. @throws InvariantError. */
  verify(): void {
    const actual = this.#entries.reduce((sum, entry) => sum + costOf(entry.key, entry.value), 0);
    invariant(actual === this.memory.bytes, "the bytes of the journal are miscounted", () => ({
      actual,
      counted: this.memory.bytes,
    }));
  }

  /** Returns all entries, oldest first, and removes them from the journal. */
  take(): readonly JournalEntry[] {
    const entries = this.#entries;
    this.#entries = [];
    this.memory.add(-this.memory.bytes);
    return entries;
  }
}
