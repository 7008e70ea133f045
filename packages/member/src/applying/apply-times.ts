import type { CallPeer, Clock } from "@quorate/base";
import { type RaftRequest, RequestKind } from "@quorate/state";
import type { MemberObserver } from "@quorate/datadir";

/** Number of puts that share one clock reading. */
const putsPerReading = 16;

/**
 * Measures how long requests take to apply.
 *
 * Reading the clock takes about a hundredth of the time of a put. So several puts share one reading, and each counts
 * with their average. All other requests have their own reading.
 */
export class ApplyTimes {
  readonly #clock: Clock;
  readonly #onApplied: NonNullable<MemberObserver["onApplied"]>;
  #sinceMs = 0;
  #puts = 0;
  #lastPut: RaftRequest | undefined;
  #lastPeer: CallPeer | undefined;

  constructor(clock: Clock, onApplied: NonNullable<MemberObserver["onApplied"]>) {
    this.#clock = clock;
    this.#onApplied = onApplied;
  }

  /** Starts a series of requests. The time before this call counts for none of them. */
  begin(): void {
    this.#sinceMs = this.#clock.nowMs();
  }

  /** Ends the series. */
  end(): void {
    this.#endPuts();
  }

  /** Called before a request is applied. */
  before(kind: number): void {
    if (kind !== RequestKind.put) this.#endPuts();
  }

  /** Called after a request was applied. */
  after(kind: number, succeeded: boolean, request?: RaftRequest, peer?: CallPeer): void {
    if (kind === RequestKind.put && succeeded) {
      this.#puts += 1;
      this.#lastPut = request;
      this.#lastPeer = peer;
      if (this.#puts === putsPerReading) this.#endPuts();
      return;
    }
    this.#endPuts();
    this.#onApplied(kind, succeeded, this.#read(), 1, request, peer);
  }

  #endPuts(): void {
    const puts = this.#puts;
    if (puts === 0) return;
    this.#puts = 0;
    this.#onApplied(RequestKind.put, true, this.#read() / puts, puts, this.#lastPut, this.#lastPeer);
    this.#lastPut = undefined;
    this.#lastPeer = undefined;
  }

  /** Reads the clock, and returns the milliseconds since the last reading. */
  #read(): number {
    const nowMs = this.#clock.nowMs();
    const ms = nowMs - this.#sinceMs;
    this.#sinceMs = nowMs;
    return ms;
  }
}
