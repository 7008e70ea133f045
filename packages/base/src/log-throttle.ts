/** Limit for different lines in one interval, because unknown clients could cause any number of them. */
const linesMax = 256;

/** Limits log lines that another program can cause many times a second. Each line passes once in an interval. */
export class LogThrottle {
  readonly #nowMs: () => number;
  readonly #intervalMs: number;
  /** When each line has passed last, the oldest first. */
  readonly #passedMs: Map<string, number> = new Map();

  /** @param nowMs a clock that never goes back. */
  constructor(nowMs: () => number, intervalMs = 60_000) {
    this.#nowMs = nowMs;
    this.#intervalMs = intervalMs;
  }

  /** Returns whether a line may be logged now. `key` identifies the line. */
  passes(key: string): boolean {
    const nowMs = this.#nowMs();
    for (const [old, passedMs] of this.#passedMs) {
      if (nowMs - passedMs < this.#intervalMs) break;
      this.#passedMs.delete(old);
    }
    if (this.#passedMs.has(key) || this.#passedMs.size >= linesMax) return false;
    this.#passedMs.set(key, nowMs);
    return true;
  }

  /** Tells whether the line has passed within the interval. This saves the work for a line that `passes` would refuse. */
  hasPassed(key: string): boolean {
    const passedMs = this.#passedMs.get(key);
    return passedMs !== undefined && this.#nowMs() - passedMs < this.#intervalMs;
  }

  /** Lets each line pass again at once. */
  clear(): void {
    this.#passedMs.clear();
  }
}
