import { type Clock, backoffMs } from "@quorate/base";

/** The longest pause, as a multiple of the shortest. */
const growthMax = 20;

/** Spaces the attempts to reach a peer that fails. Each costs about a millisecond of CPU time, even if it is refused. */
export class Redial {
  readonly #clock: Clock;
  readonly #leastMs: number;
  #attemptMs = Number.NEGATIVE_INFINITY;
  #firstMs: number | undefined;

  constructor(clock: Clock, leastMs: number) {
    this.#clock = clock;
    this.#leastMs = leastMs;
  }

  /** The time until the next attempt is due. */
  get waitMs(): number {
    const failingMs = this.#firstMs === undefined ? 0 : this.#attemptMs - this.#firstMs;
    const pauseMs = backoffMs(failingMs, this.#leastMs, growthMax * this.#leastMs);
    return Math.max(0, this.#attemptMs + pauseMs - this.#clock.nowMs());
  }

  /** Whether there was an attempt since the last `reset`. */
  get isFailing(): boolean {
    return this.#firstMs !== undefined;
  }

  onAttempt(): void {
    this.#attemptMs = this.#clock.nowMs();
    this.#firstMs ??= this.#attemptMs;
  }

  /** Returns to the shortest pause. */
  reset(): void {
    this.#firstMs = undefined;
  }
}
