import type { Clock, Logger } from "@quorate/base";

/** A smaller change of the wall clock counts as a correction. */
const jumpMsMin = 2000;
/** If the wall clock does not jump back within this time, the agent accepts the new time. */
const settleMs = 60_000;

/** The time is one of the two. They are equal unless the wall clock has just jumped. */
export interface ClockReading {
  readonly earliestMs: number;
  readonly latestMs: number;
}

export const isInDoubt = ({ earliestMs, latestMs }: ClockReading): boolean => earliestMs !== latestMs;

/** The wall clock, checked against the monotonic one. A jump can be a mistake, a repair, or the end of a suspension. */
export class AgentClock {
  readonly #clock: Pick<Clock, "nowMs" | "wallMs">;
  readonly #logger: Logger;
  /** The wall time minus the monotonic time. */
  #offsetMs: number;
  #jump: { readonly offsetMs: number; readonly atMs: number } | undefined;

  constructor(clock: Pick<Clock, "nowMs" | "wallMs">, logger: Logger) {
    this.#clock = clock;
    this.#logger = logger;
    this.#offsetMs = clock.wallMs() - clock.nowMs();
  }

  /** The monotonic clock. */
  nowMs(): number {
    return this.#clock.nowMs();
  }

  read(): ClockReading {
    const nowMs = this.#clock.nowMs();
    const wallMs = Math.floor(this.#clock.wallMs());
    const offsetMs = wallMs - nowMs;
    const isNear = (otherMs: number): boolean => Math.abs(offsetMs - otherMs) < jumpMsMin;
    if (!isNear(this.#offsetMs)) {
      if (this.#jump === undefined || !isNear(this.#jump.offsetMs)) {
        this.#jump = { offsetMs, atMs: nowMs };
        this.#logger.log("warn", "the clock has jumped", { seconds: Math.round((offsetMs - this.#offsetMs) / 1000) });
      }
      const expectedMs = Math.floor(nowMs + this.#offsetMs);
      if (nowMs - this.#jump.atMs < settleMs)
        return { earliestMs: Math.min(wallMs, expectedMs), latestMs: Math.max(wallMs, expectedMs) };
    }
    this.#offsetMs = offsetMs;
    this.#jump = undefined;
    return { earliestMs: wallMs, latestMs: wallMs };
  }
}
