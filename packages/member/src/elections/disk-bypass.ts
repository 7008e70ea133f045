/**
 * Tells a leader with a slow disk whether the other voters could elect a leader without that disk.
 *
 * A leader whose fsync is overdue should transfer its leadership. But a vote needs an fsync too. Suppose that the
 * election timeout is 1 s, and an fsync takes 2.2 s on the leader m1 and 1.2 s on m3. Only m2 is fast. Writes are slow,
 * but they commit. After a transfer, m2 would need the vote of m1 or m3. Elections could time out before that vote
 * arrives, and the cluster would have no leader.
 *
 * So m1 transfers only if its disk is *bypassed*: the newest committed entry is not on that disk yet, and its commit
 * took at most half an election timeout. This shows that a fast quorum exists without m1. After five election timeouts
 * in one fsync, the limit rises to one and a half timeouts.
 *
 * The price is that m1 stays the leader in this case, and writes stay slow.
 */
import type { DiskWait, LogIndex } from "@quorate/base";
import type { RawNode } from "@quorate/raft";
import type { MemberOptions } from "../options.ts";

type Timing = Pick<MemberOptions, "electionMs" | "heartbeatMs">;

/** After this number of election timeouts in one fsync, a slow election is better than none. */
const timeoutElections = 5;

/** Remembers the newest entry that was not committed within a number of ticks. */
class LateCommits {
  index: LogIndex = 0;
  readonly #ticks: number;
  /** The last index of the log at each of the recent ticks, oldest first. */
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

export class DiskBypass {
  /** Commits that took over half an election timeout. With faster disks, the first election succeeds. */
  readonly #late: LateCommits;
  /** Commits that took over 1.5 election timeouts. A candidate waits one to two, so most elections would fail. */
  readonly #veryLate: LateCommits;
  #commit: LogIndex = 0;

  constructor(timing: Timing) {
    const electionTicks = timing.electionMs / timing.heartbeatMs;
    this.#late = new LateCommits(0.5 * electionTicks);
    this.#veryLate = new LateCommits(1.5 * electionTicks);
  }

  onTick(log: Pick<RawNode, "lastIndex" | "commit">): void {
    this.#commit = log.commit;
    this.#late.onTick(log);
    this.#veryLate.onTick(log);
  }

  /** Tells whether the newest commit was fast enough for an election, although this disk has the log only up to `durable`. */
  isBypassed(durable: LogIndex, { ms, timeoutMs }: Pick<DiskWait, "ms" | "timeoutMs">): boolean {
    const late = ms >= timeoutElections * timeoutMs ? this.#veryLate : this.#late;
    return this.#commit > Math.max(durable, late.index);
  }
}
