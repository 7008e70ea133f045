import type { Clock, Timer } from "@quorate/base";
import type { PeerLimits } from "../limits.ts";

type PaceLimits = Pick<
  PeerLimits,
  "snapshotAnswerTimeoutMs" | "snapshotBytesMin" | "snapshotCheckMs" | "writeTimeoutMs"
>;

/** A connection can accept this much although nothing arrives. */
const bufferedBytesMax = 1024 * 1024;

/**
 * Ends the upload of a snapshot if its receiver is too slow. During the upload, the pages of the snapshot cannot be used
 * again, so the database grows with each write. The timeout of the socket is not enough, because a single byte starts it
 * again.
 */
export class UploadPace {
  readonly #clock: Clock;
  readonly #limits: PaceLimits;
  readonly #startedMs: number;
  #end: (cause: Error) => void = () => undefined;
  #sentBytes = 0;
  #timer: Timer | undefined;

  constructor(clock: Clock, limits: PaceLimits) {
    this.#clock = clock;
    this.#limits = limits;
    this.#startedMs = clock.nowMs();
  }

  /** @param end aborts the upload. */
  start(end: (cause: Error) => void): void {
    this.#end = end;
    this.#timer = this.#checkLater();
  }

  /** Whether the upload has stood still from its beginning, for so long that either side may give up. */
  get isBlocked(): boolean {
    return (
      this.#sentBytes <= bufferedBytesMax && this.#clock.nowMs() - this.#startedMs >= this.#limits.writeTimeoutMs / 2
    );
  }

  /** Called when the connection has accepted `bytes`. */
  onSent(bytes: number): void {
    this.#sentBytes += bytes;
  }

  /** Called when everything is sent. From now on, the receiver has time to check the database and to respond. */
  onComplete(): void {
    this.#timer?.cancel();
    const tooLate = (): void => this.#end(new Error("the receiver of the snapshot did not respond in time"));
    this.#timer = this.#clock.startTimer(this.#limits.snapshotAnswerTimeoutMs, tooLate);
  }

  stop(): void {
    this.#timer?.cancel();
  }

  #checkLater(): Timer {
    const before = this.#sentBytes;
    return this.#clock.startTimer(this.#limits.snapshotCheckMs, () => {
      if (this.#sentBytes - before < this.#limits.snapshotBytesMin) {
        this.#end(new Error("the receiver of the snapshot is too slow"));
      } else this.#timer = this.#checkLater();
    });
  }
}
