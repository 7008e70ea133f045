// Derived from etcd-io/raft. Copyright 2015 The etcd Authors, Apache License 2.0. See NOTICE.
import { type LogIndex, type MemberId, unreachable } from "@quorate/base";
import { Inflights } from "./inflights.ts";

/**
 * How the leader sends the log to one member.
 *
 * ```
 *            ack                       needed entries are compacted
 *   probe ─────────▶ replicate          probe, replicate ─────▶ snapshot
 *     ▲                  │                                         │
 *     └──────────────────┘                                         │
 *      reject, unreachable     ◀───────────────────────────────────┘
 *                               snapshot sent or failed, or an ack within the log
 * ```
 *
 * - `probe`: one append at a time, until one is accepted.
 * - `replicate`: several appends at a time, up to the limit of inflight messages.
 * - `snapshot`: no appends until the snapshot was sent or has failed.
 */
export type ProgressState = "probe" | "replicate" | "snapshot";

/** What the leader knows about the log of one member. It has acknowledged `match`. `next` is the next index to send. */
export class Progress {
  readonly id: MemberId;
  readonly inflights: Inflights;
  match: LogIndex = 0;
  next: LogIndex;
  /** The highest commit index that was sent to this member. */
  sentCommit: LogIndex = 0;
  state: ProgressState = "probe";
  /** Index of the sent snapshot in the state `snapshot`. */
  pendingSnapshot: LogIndex = 0;
  /** Whether the member has sent a message since the last quorum check. */
  recentActive = false;
  /** Whether the leader must wait: in `probe` for an answer, in `replicate` because of the limit. */
  flowPaused = false;
  isLearner: boolean;
  /** Number of times that this member has lost acknowledged entries in this term. */
  regressions = 0;

  constructor(id: MemberId, next: LogIndex, isLearner: boolean, inflights: Inflights) {
    this.id = id;
    this.next = next;
    this.isLearner = isLearner;
    this.inflights = inflights;
  }

  /** Resets the progress for a new term. */
  reset(match: LogIndex, next: LogIndex): void {
    this.match = match;
    this.next = next;
    this.sentCommit = 0;
    this.recentActive = false;
    this.regressions = 0;
    this.#enter("probe");
  }

  #enter(state: ProgressState): void {
    this.flowPaused = false;
    this.pendingSnapshot = 0;
    this.state = state;
    this.inflights.reset();
  }

  becomeProbe(): void {
    // After a snapshot, probing starts after its index, even if the acknowledgement has not arrived yet.
    const after = this.state === "snapshot" ? Math.max(this.match, this.pendingSnapshot) : this.match;
    this.#enter("probe");
    this.next = after + 1;
    this.sentCommit = Math.min(this.sentCommit, this.next - 1);
  }

  becomeReplicate(): void {
    this.#enter("replicate");
    this.next = this.match + 1;
  }

  becomeSnapshot(index: LogIndex): void {
    this.#enter("snapshot");
    this.pendingSnapshot = index;
    this.next = index + 1;
    this.sentCommit = index;
  }

  /** Called after an append with `count` entries and `bytes` of data was sent. */
  onSentEntries(count: number, bytes: number): void {
    if (this.state === "replicate") {
      if (count > 0) {
        this.next += count;
        this.inflights.add(this.next - 1, bytes);
      }
      this.flowPaused = this.inflights.isFull();
    } else if (count > 0) {
      this.flowPaused = true;
    }
  }

  /** Tells whether an empty append with this commit index would be new and useful for the member. */
  canBumpCommit(commit: LogIndex): boolean {
    return commit > this.sentCommit && this.sentCommit < this.next - 1;
  }

  /**
   * Handles an acknowledgement of all entries up to `index`.
   *
   * @returns false if it is not new.
   */
  maybeUpdate(index: LogIndex): boolean {
    if (index <= this.match) return false;
    this.match = index;
    this.next = Math.max(this.next, index + 1);
    this.flowPaused = false;
    return true;
  }

  /**
   * Handles a refused append whose previous entry was at `rejected`. Moves `next` back.
   *
   * @param matchHint the last index at which the logs may match.
   * @returns false if the refusal is old.
   */
  maybeDecrTo({ rejected, matchHint }: { readonly rejected: LogIndex; readonly matchHint: LogIndex }): boolean {
    if (this.state === "replicate") {
      if (rejected <= this.match) return false;
      this.next = this.match + 1;
    } else {
      // There is only one probe at a time, so other refusals are old.
      if (this.next - 1 !== rejected) return false;
      // A refusal of an acknowledged entry is old too, or the member has lost the entry. A heartbeat will show this
      // after the entry is committed.
      if (rejected === this.match) return false;
      this.next = Math.max(Math.min(rejected, matchHint + 1), this.match + 1);
      this.flowPaused = false;
    }
    this.sentCommit = Math.min(this.sentCommit, this.next - 1);
    return true;
  }

  /** Called when the member has lost acknowledged entries. Starts to probe after `matchHint`. */
  regressTo(matchHint: LogIndex): void {
    this.regressions += 1;
    this.probeAfter(matchHint);
  }

  /** Forgets all acknowledgements. */
  probeAfter(matchHint: LogIndex): void {
    this.match = 0;
    this.#enter("probe");
    this.next = matchHint + 1;
    this.sentCommit = 0;
  }

  isPaused(): boolean {
    switch (this.state) {
      case "probe":
      case "replicate":
        return this.flowPaused;
      case "snapshot":
        return true;
      default:
        return unreachable(this.state);
    }
  }
}
