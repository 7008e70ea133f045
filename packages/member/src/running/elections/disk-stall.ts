import type { LogIndex } from "@quorate/base";
import type { RawNode } from "@quorate/raft";
import type { MemberOptions } from "../../options.ts";

type Timing = Pick<MemberOptions, "electionMs" | "heartbeatMs">;

/**
 * Finds out whether this member's disk stalls, and whether the other voters are faster. It counts time in ticks, so that a
 * pause of the process does not look like a slow disk.
 */
export class DiskStall {
  readonly #timing: Timing;
  /** The end of the log at each tick of the last half election timeout. */
  readonly #ends: LogIndex[] = [];
  /** The newest entry that was not committed within that time. */
  #late: LogIndex = 0;
  #commit: LogIndex = 0;
  #stalledMs = 0;

  constructor(timing: Timing) {
    this.#timing = timing;
  }

  /** Whether the current fsync of the WAL takes longer than an election timeout. */
  get isStalled(): boolean {
    return this.#stalledMs > this.#timing.electionMs;
  }

  /** @param syncingMs duration of the current fsync of the WAL. */
  onTick(syncingMs: number, { lastIndex, commit }: Pick<RawNode, "lastIndex" | "commit">): void {
    const { electionMs, heartbeatMs } = this.#timing;
    this.#stalledMs = Math.min(syncingMs, this.#stalledMs + heartbeatMs);
    this.#commit = commit;
    const due = this.#ends.push(lastIndex) * heartbeatMs > electionMs / 2 ? (this.#ends.shift() ?? 0) : 0;
    if (commit < due) this.#late = due;
    // Another leader may have replaced the late entries.
    this.#late = Math.min(this.#late, lastIndex);
  }

  /** Tells whether the newest commit was prompt, although this disk has the log only up to `durable`. */
  isBypassed(durable: LogIndex): boolean {
    return this.#commit > Math.max(durable, this.#late);
  }
}
