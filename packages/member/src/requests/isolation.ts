import { noMember } from "@quorate/base";
import type { MemberContext } from "../context.ts";
import type { ElectionTracker } from "../elections/election-tracker.ts";
import type { Requests } from "./requests.ts";

export type IsolationState = "connected" | "leaderless" | "catching-up";

/**
 * Judges the duration of a linearizable read, which is the time by which the member lags. If that does not shrink, the
 * member is slow, and the isolation is not the cause any more.
 */
export const hasCaughtUp = (readMs: number, readBeforeMs: number, electionMs: number): boolean =>
  readMs <= electionMs || readMs >= readBeforeMs;

/**
 * Knows whether this member is cut off from the quorum, or has not recovered from that yet.
 *
 * ```
 *   connected ── an election is overdue ──► leaderless ◄──► catching-up (it has a leader)
 *       ▲                                                        │
 *       └───────────────── a linearizable read is prompt ────────┘
 * ```
 */
export class Isolation {
  state: IsolationState = "connected";
  /** How often an election was overdue. */
  count = 0;
  /** The last tick at which this member had a leader. */
  ledMs: number = Number.NEGATIVE_INFINITY;
  /** Called at each tick of an isolation, and at the first one after it. */
  listener: (() => void) | undefined;
  readonly #context: MemberContext;
  readonly #election: Pick<ElectionTracker, "isRunning">;
  readonly #requests: Pick<Requests, "linearizable" | "proposals" | "reads">;
  #probe: "due" | "running" | "passed" = "due";
  #readMs = Number.POSITIVE_INFINITY;

  constructor(
    context: MemberContext,
    election: Pick<ElectionTracker, "isRunning">,
    requests: Pick<Requests, "linearizable" | "proposals" | "reads">,
  ) {
    this.#context = context;
    this.#election = election;
    this.#requests = requests;
  }

  onTick(): void {
    const { clock, lead } = this.#context;
    const before = this.state;
    if (lead !== noMember) {
      this.ledMs = clock.nowMs();
      if (before !== "connected") this.#catchUp();
    } else if (before !== "leaderless" && !this.#election.isRunning && Number.isFinite(this.ledMs)) this.#onOverdue();
    if (this.state === "leaderless") this.#requests.proposals.withdrawQueued();
    if (before !== "connected" || this.state !== "connected") this.listener?.();
  }

  #onOverdue(): void {
    this.state = "leaderless";
    this.count += 1;
    this.#probe = "due";
    this.#readMs = Number.POSITIVE_INFINITY;
    // Their clients still have time for another member.
    this.#requests.reads.failWaiting("noLeader");
  }

  #catchUp(): void {
    const { clock, lead, localId, options } = this.#context;
    this.state = lead === localId || this.#probe === "passed" ? "connected" : "catching-up";
    if (this.state === "connected" || this.#probe === "running") return;
    this.#probe = "running";
    const startedMs = clock.nowMs();
    this.#requests.linearizable({
      ready: () => {
        const readMs = clock.nowMs() - startedMs;
        this.#probe = hasCaughtUp(readMs, this.#readMs, options.electionMs) ? "passed" : "due";
        this.#readMs = readMs;
      },
      fail: () => {
        this.#probe = "due";
      },
    });
  }
}
