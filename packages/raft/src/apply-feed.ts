import { invariant, type LogIndex } from "@quorate/base";
import { entrySize } from "./codec/index.ts";
import type { EntryLog } from "./log.ts";
import { type Entry, isConfChange } from "./types.ts";

/** Feeds the state machine with entries that are committed and durable here (rule 2), within a budget of bytes. */
export class ApplyFeed {
  readonly #log: EntryLog;
  readonly #bytesMax: number;
  #applied: LogIndex;
  #taken: LogIndex;
  /** The size of the entries in `(applied, taken]`. */
  #bytes = 0;
  #awaitedSnapshot: LogIndex = 0;

  constructor(log: EntryLog, applied: LogIndex, bytesMax: number) {
    this.#log = log;
    this.#applied = this.#taken = applied;
    this.#bytesMax = bytesMax;
  }

  get applied(): LogIndex {
    return this.#applied;
  }

  /** The index of the newest accepted snapshot until it is installed, and otherwise 0. */
  get awaitedSnapshot(): LogIndex {
    return this.#awaitedSnapshot;
  }

  get hasNext(): boolean {
    const log = this.#log;
    if (this.#awaitedSnapshot > 0 || this.#taken >= Math.min(log.commit, log.durable)) return false;
    return this.#bytes === 0 || this.#bytes + entrySize(log.at(this.#taken + 1)) <= this.#bytesMax;
  }

  /** Tells whether a committed membership change waits. No snapshot may be awaited. */
  hasUnappliedChange(): boolean {
    return this.#log.between(this.#applied, this.#log.commit).some(isConfChange);
  }

  take(): readonly Entry[] {
    const after = this.#taken;
    while (this.hasNext) this.#bytes += entrySize(this.#log.at(++this.#taken));
    return this.#log.between(after, this.#taken);
  }

  onApplied(index: LogIndex): void {
    invariant(index <= this.#taken, "an entry was applied before it was handed out");
    // A snapshot may have replaced the entries, and has then freed their budget.
    for (let i = Math.max(this.#applied + 1, this.#log.firstIndex); i <= index; i++) {
      this.#bytes -= entrySize(this.#log.at(i));
    }
    this.#applied = Math.max(this.#applied, index);
  }

  awaitSnapshot(index: LogIndex): void {
    this.#awaitedSnapshot = this.#taken = index;
    this.#bytes = 0;
  }

  onInstalled(index: LogIndex): void {
    this.onApplied(index);
    if (index === this.#awaitedSnapshot) this.#awaitedSnapshot = 0;
  }
}
