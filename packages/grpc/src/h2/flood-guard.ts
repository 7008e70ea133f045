/**
 * Protects against floods of frames that cost CPU time but do not advance any call: settings, pings, priorities, empty
 * data, and errors in the protocol. Normal peers send only a few of them between two calls.
 *
 * A peer may cancel any number of calls, because the budget for open calls limits the work that they leave behind.
 */
import type { Clock } from "@quorate/base";

export interface FloodLimits {
  /** Maximum number of frames without progress in one time window. */
  readonly idleFramesMax: number;
  /** Length of the time window. */
  readonly windowMs: number;
  /** Maximum number of streams in one time window on which the peer breaks the protocol. */
  readonly faultsMax: number;
}

export const defaultFloodLimits: FloodLimits = { idleFramesMax: 1000, windowMs: 30_000, faultsMax: 64 };

export class FloodGuard {
  readonly #limits: FloodLimits;
  readonly #clock: Clock;
  #idleFrames = 0;
  #idleSinceMs: number;
  #faults = 0;
  #faultsSinceMs: number;

  constructor(limits: FloodLimits, clock: Clock) {
    this.#limits = limits;
    this.#clock = clock;
    this.#idleSinceMs = clock.nowMs();
    this.#faultsSinceMs = this.#idleSinceMs;
  }

  /** Call this when a call advances. */
  onProgress(): void {
    if (this.#idleFrames > 0) this.#idleFrames = 0;
  }

  /** Permits more frames without progress, because they may answer or cross what this side has sent. */
  expect(frames: number): void {
    this.#idleFrames = Math.min(this.#idleFrames, 0) - frames;
  }

  /** Counts a frame without progress. Returns true if the limit is exceeded. */
  countIdleFrame(): boolean {
    this.#idleFrames += 1;
    if (this.#idleFrames <= this.#limits.idleFramesMax) return false;
    const nowMs = this.#clock.nowMs();
    if (nowMs - this.#idleSinceMs <= this.#limits.windowMs) return true;
    this.#idleSinceMs = nowMs;
    this.#idleFrames = 1;
    return false;
  }

  /** Counts a stream that is reset for an error of the peer. Returns true if the limit is exceeded. */
  countFault(): boolean {
    this.#faults += 1;
    if (this.#faults <= this.#limits.faultsMax) return false;
    const nowMs = this.#clock.nowMs();
    if (nowMs - this.#faultsSinceMs <= this.#limits.windowMs) return true;
    this.#faultsSinceMs = nowMs;
    this.#faults = 1;
    return false;
  }
}
