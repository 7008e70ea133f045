import type { LogIndex } from "@quorate/base";
import type { RawNode } from "@quorate/raft";
import type { MemberOptions } from "../../options.ts";

type Timing = Pick<MemberOptions, "electionMs" | "heartbeatMs">;

/** After this number of election timeouts in one fsync, the disk hangs. Then a slow election is better than none. */
const hungElections = 5;

/** Remembers the newest entry that was not committed within a number of ticks. */
class LateCommits {
  index: LogIndex = 0;
  readonly #ticks: number;
  /** The end of the log at each of these ticks. */
  readonly #ends: LogIndex[] = [];

  constructor(ticks: number) {
    this.#ticks = ticks;
  }

  onTick({ lastIndex, commit }: Pick<RawNode, "lastIndex" | "commit">): void {
    const due = this.#ends.push(lastIndex) > this.#ticks ? (this.#ends.shift() ?? 0) : 0;
    if (commit < due) this.index = due;
    // Another leader may have replaced the late entries.
    this.index = Math.min(this.index, lastIndex);
  }
}

/**
 * Finds out whether this member's disk stalls, and whether the other voters are faster. It counts time in ticks, so that a
 * pause of the process does not look like a slow disk.
 */
export class DiskStall {
  readonly #timing: Timing;
  /** A vote needs an fsync too. Within half an election timeout, the first election succeeds. */
  readonly #late: LateCommits;
  /** A candidate waits for one to two election timeouts. After one and a half, most elections fail. */
  readonly #veryLate: LateCommits;
  #commit: LogIndex = 0;
  #stalledMs = 0;

  constructor(timing: Timing) {
    const electionTicks = timing.electionMs / timing.heartbeatMs;
    this.#timing = timing;
    this.#late = new LateCommits(0.5 * electionTicks);
    this.#veryLate = new LateCommits(1.5 * electionTicks);
  }

  /** Whether the current fsync of the WAL takes longer than an election timeout. */
  get isStalled(): boolean {
    return this.#stalledMs > this.#timing.electionMs;
  }

  /** @param syncingMs duration of the current fsync of the WAL. */
  onTick(syncingMs: number, log: Pick<RawNode, "lastIndex" | "commit">): void {
    this.#stalledMs = Math.min(syncingMs, this.#stalledMs + this.#timing.heartbeatMs);
    this.#commit = log.commit;
    this.#late.onTick(log);
    this.#veryLate.onTick(log);
  }

  /** Tells whether the newest commit was fast enough for an election, although this disk has the log only up to `durable`. */
  isBypassed(durable: LogIndex): boolean {
    const late = this.#stalledMs > hungElections * this.#timing.electionMs ? this.#veryLate : this.#late;
    return this.#commit > Math.max(durable, late.index);
  }
}
