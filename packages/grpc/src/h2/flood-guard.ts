/**
 * Protects against floods of frames that cost CPU time but do not advance any call: settings, pings, resets,
 * priorities, empty data. Normal peers send only a few of them between two calls.
 */
import type { Clock } from "@quorate/base";

export interface FloodLimits {
  /** Maximum number of frames without progress in one time window. */
  readonly idleFramesMax: number;
  /** Length of the time window. */
  readonly windowMs: number;
  /** Maximum number of streams in one time window that the peer opens and resets in the same chunk. */
  readonly rapidResetsMax: number;
}

/** Maximum number of received frames that a peer may still answer. */
const answersMax = 50_000;
/** A connection that delivers nothing for this long may have stalled. */
const stallMs = 1000;
/** Maximum number of calls that may have timed out during a stall. */
const backlogMax = 50_000;

export const defaultFloodLimits: FloodLimits = { idleFramesMax: 1000, windowMs: 30_000, rapidResetsMax: 64 };

export class FloodGuard {
  readonly #limits: FloodLimits;
  readonly #clock: Clock;
  #idleFrames = 0;
  #idleSinceMs: number;
  #resets = 0;
  #resetsSinceMs: number;
  #receivedMs: number;

  constructor(limits: FloodLimits, clock: Clock) {
    this.#limits = limits;
    this.#clock = clock;
    this.#idleSinceMs = clock.nowMs();
    this.#resetsSinceMs = this.#idleSinceMs;
    this.#receivedMs = this.#idleSinceMs;
  }

  /**
   * Call this when data arrives. If this process was frozen or the network was down, the calls that have timed out
   * meanwhile arrive together with their resets. So a stall permits one more reset for each of its milliseconds.
   */
  onReceived(): void {
    const nowMs = this.#clock.nowMs();
    const silentMs = nowMs - this.#receivedMs;
    this.#receivedMs = nowMs;
    if (silentMs >= stallMs) this.#resets = Math.max(this.#resets - Math.floor(silentMs), -backlogMax);
  }

  /** Call this when a call advances. */
  onProgress(): void {
    if (this.#idleFrames > 0) this.#idleFrames = 0;
  }

  /** Call this when frames were sent. The peer may answer each of them. */
  onSent(frames: number): void {
    this.#idleFrames = Math.max(Math.min(this.#idleFrames, 0) - frames, -answersMax);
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

  /** Counts a reset. Returns true if the limit is exceeded. */
  countRapidReset(): boolean {
    this.#resets += 1;
    if (this.#resets <= this.#limits.rapidResetsMax) return false;
    const nowMs = this.#clock.nowMs();
    if (nowMs - this.#resetsSinceMs <= this.#limits.windowMs) return true;
    this.#resetsSinceMs = nowMs;
    this.#resets = 1;
    return false;
  }
}
