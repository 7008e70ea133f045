import type { Clock, Logger, Timer } from "./ports.ts";

/** The first line comes after this time too, so a short step logs nothing. */
const linesEveryMs = 1000;

/**
 * Logs the progress of a step that may take long, such as reading the WAL at a start. It writes a line every second.
 *
 * A timer writes the line while the step waits for the disk. `progress` writes it while the step blocks the event loop.
 */
export class ProgressLog {
  readonly #clock: Clock;
  readonly #logger: Logger;
  readonly #what: string;
  readonly #unit: string;
  readonly #startedMs: number;
  #nextMs: number;
  #done = 0;
  #total = 0;
  #timer: Timer | undefined;

  /**
   * @param what describes the step after the word "still", for example "reading the log".
   * @param unit what `progress` counts, for example "bytes".
   */
  constructor(clock: Clock, logger: Logger, what: string, unit: string) {
    this.#clock = clock;
    this.#logger = logger;
    this.#what = what;
    this.#unit = unit;
    this.#startedMs = clock.nowMs();
    this.#nextMs = this.#startedMs + linesEveryMs;
    this.#startTimer();
  }

  /** Reports how much is done. @param total 0 if it is unknown. */
  progress(done: number, total: number): void {
    this.#done = done;
    this.#total = total;
    if (this.#clock.nowMs() >= this.#nextMs) this.#log();
  }

  /** Stops the logging. Call it after a failure too. */
  end(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
  }

  [Symbol.dispose](): void {
    this.end();
  }

  #startTimer(): void {
    this.#timer = this.#clock.startTimer(Math.max(0, this.#nextMs - this.#clock.nowMs()), () => {
      if (this.#clock.nowMs() >= this.#nextMs) this.#log();
      this.#startTimer();
    });
  }

  #log(): void {
    const nowMs = this.#clock.nowMs();
    this.#nextMs = nowMs + linesEveryMs;
    const done = this.#done;
    const total = this.#total;
    this.#logger.log("info", `still ${this.#what}`, {
      [`${this.#unit}-done`]: done,
      ...(total === 0
        ? {}
        : { [`${this.#unit}-total`]: total, progress: `${Math.floor((100 * Math.min(done, total)) / total)}%` }),
      took: `${((nowMs - this.#startedMs) / 1000).toFixed(1)}s`,
    });
  }
}
