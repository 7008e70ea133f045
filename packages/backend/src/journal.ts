import { invariant, largestLimits, MemoryBudget } from "@quorate/base";
import type { Bucket } from "./bucket.ts";

/** A change of the database during a defragmentation. */
export interface JournalEntry {
  readonly kind: "put" | "delete" | "createBucket" | "deleteBucket";
  readonly bucket: Bucket;
  readonly key: Uint8Array;
  readonly value: Uint8Array;
}

/** At this limit, or at the one for bytes, writers should wait until the copy has caught up. */
const entriesMax = 500_000;
/** Limit for the changes after the last fsync of the new file. They are applied in one turn. */
const lastEntriesMax = 1000;
/** Estimated memory of an entry in addition to its key and value. */
const entryCost = 100;

const costOf = ({ key, value }: JournalEntry): number => key.length + value.length + entryCost;

/** The changes of a database since a defragmentation started to copy it. */
export class Journal {
  #entries: JournalEntry[] = [];
  readonly memory: MemoryBudget;
  /**
   * `open`: writers continue. `ending`: no change begins until the new file has all earlier ones. `last`: the new file gets
   * its last fsync, and few changes may follow.
   */
  phase: "open" | "ending" | "last" = "open";

  constructor(bytesMax: number = largestLimits.journal) {
    this.memory = new MemoryBudget(bytesMax);
  }

  get length(): number {
    return this.#entries.length;
  }

  get isFull(): boolean {
    if (this.phase === "ending") return true;
    const max = this.phase === "last" ? lastEntriesMax : entriesMax;
    return this.#entries.length >= max || this.memory.bytes >= this.memory.bytesMax;
  }

  add(kind: JournalEntry["kind"], bucket: Bucket, key: Uint8Array, value: Uint8Array): void {
    const entry = { kind, bucket, key, value };
    this.#entries.push(entry);
    this.memory.add(costOf(entry));
  }

  /** Checks the counter against the entries. For tests. @throws InvariantError. */
  verify(): void {
    const actual = this.#entries.reduce((sum, entry) => sum + costOf(entry), 0);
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
