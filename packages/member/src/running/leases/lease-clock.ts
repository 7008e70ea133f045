import type { Clock } from "@quorate/base";

/**
 * The clock by which a leader ends leases. It stops while the process is stopped, because clients cannot renew leases
 * meanwhile.
 *
 * It does not follow the wall clock. But if the machine was suspended, only the wall clock shows it.
 */
export class LeaseClock {
  readonly #clock: Clock;
  /** If the last tick is older than this, the process was stopped or blocked. */
  readonly #stallMs: number;
  #lastMs: number;
  #lastWallMs: number;
  /** Lease time at the last tick. */
  #tickedMs = 0;

  constructor(clock: Clock, stallMs: number) {
    this.#clock = clock;
    this.#stallMs = stallMs;
    this.#lastMs = clock.nowMs();
    this.#lastWallMs = clock.wallMs();
  }

  /** The current lease time in milliseconds. */
  get nowMs(): number {
    return this.#tickedMs + Math.min(this.#clock.nowMs() - this.#lastMs, this.#stallMs);
  }

  /**
   * Whether the process was stopped since the last tick. A change of the wall clock looks the same. Then the leader
   * asks a majority whether it still leads, which is unnecessary but harmless.
   */
  get isStalled(): boolean {
    const wallMs = Math.abs(this.#clock.wallMs() - this.#lastWallMs);
    return Math.max(this.#clock.nowMs() - this.#lastMs, wallMs) > this.#stallMs;
  }

  /** Call this at each heartbeat. @returns false if the process was stopped since the last call. */
  tick(): boolean {
    const { isStalled } = this;
    const nowMs = this.#clock.nowMs();
    const passedMs = nowMs - this.#lastMs;
    this.#lastMs = nowMs;
    this.#lastWallMs = this.#clock.wallMs();
    this.#tickedMs += Math.min(passedMs, this.#stallMs);
    return !isStalled;
  }
}
