/**
 * Notices that a member makes no progress because its disk hangs. Times are in election timeouts:
 *
 * ```
 *   working ── one operation lasts 1 ──► slow ── it lasts 3, and no entry was applied for 1 ──► stalled
 *      ▲                                  │                                                       │
 *      └──────────────────────────────────┴─────── no slow operation for 2 ───────────────────────┘
 * ```
 */
import { dirname, resolve } from "node:path";
import type { DiskOperation, LogIndex } from "@quorate/base";
import type { MemberOptions } from "@quorate/member";

const stalledAfter = 3;
const workingAfter = 2;
/** Healthy disks have pauses too, so a shorter election timeout counts as this one. */
const timeoutMsMin = 500;
/** After a longer pause of the process, the end of an operation may only wait for its turn. */
const heartbeatsPerSampleMax = 3;

export type DiskState = { readonly kind: "working" | "slow" } | { readonly kind: "stalled"; readonly reason: string };

export interface DiskSample {
  readonly atMs: number;
  readonly oldest: DiskOperation | undefined;
  readonly applied: LogIndex;
  /** The highest entry that this member has heard of. */
  readonly known: LogIndex;
}

const working: DiskState = { kind: "working" };

export class StallDetector {
  state: DiskState = working;
  /** How long the oldest running operation has lasted. */
  waitedMs = 0;
  readonly timeoutMs: number;
  readonly #sampleMsMax: number;
  #last: DiskSample | undefined;
  #stuckMs = 0;
  #healthyMs = 0;

  constructor({ electionMs, heartbeatMs }: Pick<MemberOptions, "electionMs" | "heartbeatMs">) {
    this.timeoutMs = Math.max(timeoutMsMin, electionMs);
    this.#sampleMsMax = heartbeatsPerSampleMax * heartbeatMs;
  }

  /** Call this at each heartbeat. */
  add(sample: DiskSample): void {
    const { atMs, oldest, applied, known } = sample;
    const last = this.#last ?? sample;
    const passedMs = Math.min(atMs - last.atMs, this.#sampleMsMax);
    this.#last = sample;
    this.waitedMs = oldest !== undefined && oldest === last.oldest ? this.waitedMs + passedMs : 0;
    this.#stuckMs = applied < known && applied === last.applied ? this.#stuckMs + passedMs : 0;
    this.#healthyMs = this.waitedMs < this.timeoutMs ? this.#healthyMs + passedMs : 0;
    this.state = this.#next(oldest);
  }

  #next(oldest: DiskOperation | undefined): DiskState {
    const { state, timeoutMs, waitedMs } = this;
    if (oldest === undefined || waitedMs < timeoutMs)
      return this.#healthyMs >= workingAfter * timeoutMs ? working : state;
    if (waitedMs >= stalledAfter * timeoutMs && this.#stuckMs >= timeoutMs) {
      const seconds = Math.round(waitedMs / 1000);
      // An open file keeps the temporary name with which it was created.
      const directory = dirname(resolve(oldest.path)).replace(/\.tmp$/, "");
      return { kind: "stalled", reason: `its disk hangs: a ${oldest.name} in ${directory} has lasted ${seconds} s` };
    }
    return state.kind === "working" ? { kind: "slow" } : state;
  }
}
