/** The default clock. Its timers do not keep the process alive, and fire after `timerMsMax` at the latest. */
import { type Clock, type Timer, timerMsMax } from "@quorate/base";
import { realTimers } from "./real-timers.ts";

class SystemTimer implements Timer {
  readonly #handle: NodeJS.Timeout;

  constructor(delayMs: number, fire: () => void) {
    this.#handle = realTimers.setTimeout(fire, Math.min(delayMs, timerMsMax));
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
