import type { Clock } from "./ports.ts";

/** All work of one turn together should not take much longer than this. */
const turnMs = 8;
/** The limit for a member that lacks CPU. A request needs several turns, so longer ones would mainly delay it. */
const longTurnMsMax = 100;

/**
 * Returns the factor for all budgets. They also count the time in which the thread waits for a core. Without the factor,
 * a member that lacks CPU would batch least when it needs that most.
 */
export const budgetFactor = ({ longTurnMs = turnMs }: Pick<Clock, "longTurnMs">): number =>
  Math.max(1, Math.min(longTurnMs, longTurnMsMax) / turnMs);

export interface Budget {
  /** The most time in one turn. */
  readonly ms: number;
  /** The part of it that the work gets even if other work has already used up the turn. By default, it can get none. */
  readonly leastMs?: number;
}

/** The budget of a lane of the `Scheduler`, for all its work together. Absent values have no limit. */
export interface LaneBudget extends Partial<Budget> {
  /** The number of callers that continue in one turn. Time cannot limit work that runs after a promise has resolved. */
  readonly startsMax?: number;
  /** The number of jobs that have begun at a time. They keep their intermediate results, which can be megabytes. */
  readonly jobsMax?: number;
}

/** All budgets for the time of a turn. */
export const budgets = {
  /** One job or one caller in a lane, so that the others get time too. */
  slice: { ms: 2 },
  /** Messages of one stream that have waited, and writes that have waited for their turn. */
  delivery: { ms: 2, leastMs: 2 },
  progressNotifications: { ms: 1 },
  apply: { ms: 4 },
  reads: { ms: 5 },
  watchers: { ms: 2 },
  compaction: { ms: 2 },
  /** The search for the revision of an automatic compaction. */
  compactionSearch: { ms: 2, leastMs: 2 },
  defragmentation: { ms: 2 },
  restore: { ms: 4 },
  peerStream: { ms: 2 },
  socketReads: { ms: 3, leastMs: 1 },
  socketWrites: { ms: 5 },
  /** Writes while no unary response waits. Between such short turns, the member reads new requests. */
  streamWrites: { ms: 1 },
  lanes: {
    /** Long work for clients, such as large responses in JSON, and the end of thousands of calls. */
    clients: { ms: 4, leastMs: 1, jobsMax: 16 },
    /** The first slices of ranges. Most need no other, so they do not wait for the slices of large ones. */
    ranges: { ms: 4, leastMs: 1 },
    /** Their further slices. A small call of another client needs several turns, so these stay short. */
    largeRanges: { ms: 0.25, leastMs: 0.25 },
    /** Thousands of requests of watch streams can arrive in one turn. */
    watchRequests: { ms: 4 },
    /** Counting the watches for `quoratectl top`. Clients cannot use up its time. */
    samples: { ms: 2, leastMs: 2 },
    renewals: { startsMax: 128 },
    /** The parts of large posted messages. */
    posts: { startsMax: 1 },
    /** What other members send: large frames, databases and lists of members. Clients cannot use up its time. */
    peers: { ms: 4 },
    /** Opening a database. */
    restore: { ms: 4 },
    /** Callers that have waited together for one result. There can be thousands. */
    waiters: { startsMax: 64 },
    /** Large transactions and their responses. They get time in each turn, because finished responses free memory. */
    transactions: { ms: 2, leastMs: 1 },
    /** Checks of large Raft messages, in their order. Forged messages can fill only the lane of the posted ones. */
    postedChecks: { ms: 2, jobsMax: 1 },
    streamedChecks: { ms: 2, jobsMax: 1 },
    snapshotChecks: { ms: 2, jobsMax: 1 },
  },
} as const;

/**
 * The time that one kind of work may use in a turn of the event loop. It is shorter if other work of the turn has already
 * used much time. Do at least one step before you check `isOver`, so that all kinds of work make progress.
 */
export class TurnBudget {
  readonly #clock: Clock;
  readonly #endMs: number;

  constructor(clock: Clock, { ms, leastMs = Number.NEGATIVE_INFINITY }: Budget) {
    this.#clock = clock;
    const nowMs = clock.nowMs();
    const factor = budgetFactor(clock);
    const turnEndMs = (clock.turnStartedMs ?? nowMs) + factor * turnMs;
    this.#endMs = Math.max(nowMs + factor * leastMs, Math.min(nowMs + factor * ms, turnEndMs));
  }

  /** Whether the rest of the work must wait for another turn. */
  get isOver(): boolean {
    return this.#clock.nowMs() > this.#endMs;
  }
}
