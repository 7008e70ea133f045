import type { Clock, LogFields, Logger, LogLevel } from "./ports.ts";
import { RateLimit } from "./rate-limit.ts";

/** An election needs about ten lines for each member. */
const burst = 1000;
const linesPerSecond = 10;

/**
 * Limits log lines that other programs can cause with each message. After a burst, only some lines per second pass. The
 * next one that passes says how many are missing.
 */
export class LogLimit implements Logger {
  readonly #logger: Logger;
  readonly #rate: RateLimit;
  #dropped = 0;

  constructor(logger: Logger, clock: Clock) {
    this.#logger = logger;
    this.#rate = new RateLimit(clock, burst, linesPerSecond);
  }

  /** @param fields a function is called only if the line passes. */
  log(level: LogLevel, message: string, fields?: LogFields | (() => LogFields)): void {
    if (level === "debug" || this.#passes())
      this.#logger.log(level, message, typeof fields === "function" ? fields() : fields);
  }

  #passes(): boolean {
    if (!this.#rate.passes()) {
      this.#dropped += 1;
      return false;
    }
    if (this.#dropped > 0) {
      this.#logger.log("warn", "dropped log lines, because there were too many", { lines: this.#dropped });
      this.#dropped = 0;
    }
    return true;
  }
}
