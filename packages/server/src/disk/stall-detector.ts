/**
 * Notices that a member makes no progress because its disk hangs. Times are in election timeouts:
 *
 * ```
 *   working ── one operation lasts 1 ──► overdue ── it lasts 3, and no entry was applied for 1 ──► stalled
 *      ▲                                  │                                                          │
 *      └──────────────────────────────────┴─────── no overdue operation for 2 ───────────────────────┘
 * ```
 */
import { dirname, resolve } from "node:path";
import { type DiskOperation, DiskWait, type LogIndex } from "@quorate/base";
import type { MemberOptions } from "@quorate/member";

const stalledAfter = 3;
const workingAfter = 2;

export type DiskState =
  { readonly kind: "working" | "overdue" } | { readonly kind: "stalled"; readonly reason: string };

export interface DiskSample {
  readonly oldest: DiskOperation | undefined;
  readonly applied: LogIndex;
  /** The highest entry that this member has heard of. */
  readonly known: LogIndex;
}

const working: DiskState = { kind: "working" };

export class StallDetector {
  state: DiskState = working;
  readonly #wait: DiskWait;
  readonly #tickMs: number;
  #applied: LogIndex | undefined;
  #stuckMs = 0;
  #healthyMs = 0;

  constructor(timing: Pick<MemberOptions, "electionMs" | "heartbeatMs">) {
    this.#wait = new DiskWait(timing);
    this.#tickMs = timing.heartbeatMs;
  }

  /** Call this at each heartbeat. */
  add({ oldest, applied, known }: DiskSample): void {
    this.#wait.onTick(oldest);
    this.#stuckMs = applied < known && applied === this.#applied ? this.#stuckMs + this.#tickMs : 0;
    this.#healthyMs = this.#wait.isOverdue ? 0 : this.#healthyMs + this.#tickMs;
    this.#applied = applied;
    this.state = this.#next(oldest);
  }

  #next(oldest: DiskOperation | undefined): DiskState {
    const { state } = this;
    const { ms: waitedMs, timeoutMs, isOverdue } = this.#wait;
    if (oldest === undefined || !isOverdue) return this.#healthyMs >= workingAfter * timeoutMs ? working : state;
    if (waitedMs >= stalledAfter * timeoutMs && this.#stuckMs >= timeoutMs) {
      const seconds = Math.round(waitedMs / 1000);
      // An open file keeps the temporary name with which it was created.
      const directory = dirname(resolve(oldest.path)).replace(/\.tmp$/, "");
      return { kind: "stalled", reason: `its disk hangs: a ${oldest.name} in ${directory} has lasted ${seconds} s` };
    }
    return state.kind === "working" ? { kind: "overdue" } : state;
  }
}
