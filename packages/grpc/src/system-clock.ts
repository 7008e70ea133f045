/** The default clock. Its timers do not keep the process alive. */
import type { Clock, Timer } from "@quorate/base";
import { realTimers } from "./real-timers.ts";

/** The longest delay of `setTimeout`, about 25 days. Longer timers of this clock fire then. */
const delayMsMax = 2 ** 31 - 1;

class SystemTimer implements Timer {
  readonly #handle: NodeJS.Timeout;

  constructor(delayMs: number, fire: () => void) {
    this.#handle = realTimers.setTimeout(fire, Math.min(delayMs, delayMsMax));
    this.#handle.unref();
  }

  cancel(): void {
    realTimers.clearTimeout(this.#handle);
  }
}

export const systemClock: Clock = {
  nowMs: () => realTimers.performance.now(),
  wallMs: () => Date.now(),
  startTimer: (delayMs, fire) => new SystemTimer(delayMs, fire),
  nextTurn: (run) => {
    realTimers.setImmediate(run);
  },
};
