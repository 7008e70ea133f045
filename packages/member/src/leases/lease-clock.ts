import type { Clock } from "@quorate/base";

/**
 * The clock by which a leader ends leases. It stops while the process is stopped, because clients cannot renew leases
 * meanwhile.
 */
export class LeaseClock {
  readonly #clock: Clock;
  /** If the last tick is older than this, the process was stopped or blocked. */
  readonly #stallMs: number;
  #lastMs: number;
  /** Lease time at the last tick. */
  #tickedMs = 0;

  constructor(clock: Clock, stallMs: number) {
    this.#clock = clock;
    this.#stallMs = stallMs;
    this.#lastMs = clock.nowMs();
  }

  /** The current lease time in milliseconds. */
  get nowMs(): number {
    return this.#tickedMs + Math.min(this.#clock.nowMs() - this.#lastMs, this.#stallMs);
  }

  /** Call this at each heartbeat. */
  tick(): void {
    const nowMs = this.#clock.nowMs();
    this.#tickedMs += Math.min(nowMs - this.#lastMs, this.#stallMs);
    this.#lastMs = nowMs;
  }
}
