import { ElectionMethods, WatchMethods } from "@quorate/api";
import type { Call, CallPeer, Clock } from "@quorate/base";
import { isEtcdGoClient } from "@quorate/calls";

/** A watch that opens within this time after a move on its connection counts as the moved one. */
const returnMs = 2000;

/**
 * Tells whether a stream reports changes, and may end because its member learns of none.
 *
 * Go's client 3.4 logs in over a new connection before it resumes a watch. Without a quorum, that login times out, and
 * the watch ends for good. So its watches stay if they have a token.
 */
export function isMovableWatch({ path, metadata }: Call): boolean {
  if (path !== WatchMethods.watch && path !== ElectionMethods.observe) return false;
  return metadata.get("client-api-version") !== "3.4" || metadata.get("token") === undefined;
}

/**
 * Recognizes moved watches of Go's client that come back at once.
 *
 * That client takes its endpoints in turn, and its other calls can leave the turn at this member each time. If the member
 * refuses the watch, the next attempt goes to another one. Each move allows one refusal, so that a client with one endpoint
 * does not spin.
 */
export class ReturningWatches {
  readonly #clock: Clock;
  readonly #moved: WeakMap<CallPeer, { count: number; readonly untilMs: number }> = new WeakMap();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  onMoved(stream: Call): void {
    if (!isEtcdGoClient(stream)) return;
    this.#moved.set(stream.peer, { count: this.#countOf(stream) + 1, untilMs: this.#clock.nowMs() + returnMs });
  }

  /** Tells whether a new watch must be refused, and counts that refusal. */
  turnsAway(stream: Call): boolean {
    const moved = this.#moved.get(stream.peer);
    if (moved === undefined || this.#countOf(stream) === 0) return false;
    moved.count -= 1;
    return true;
  }

  #countOf({ peer }: Call): number {
    const moved = this.#moved.get(peer);
    return moved !== undefined && this.#clock.nowMs() < moved.untilMs ? moved.count : 0;
  }
}
