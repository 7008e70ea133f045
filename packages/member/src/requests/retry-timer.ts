import type { Scheduler, Signal } from "@quorate/base";

/** Pause between two attempts. */
const retryMs = 50;

interface Waiting {
  readonly endMs: number;
  readonly signal: Pick<Signal, "aborted"> | undefined;
  readonly resolve: () => void;
}

/**
 * Requests that wait for their next attempt to reach the leader.
 *
 * While there is no leader, thousands of clients may wait. If each of their requests had a timer, the member would have
 * no time left for the election. So all requests share a timer, and continue only if an attempt can succeed.
 */
export class RetryTimer {
  readonly #scheduler: Scheduler;
  readonly #canSucceed: () => boolean;
  #waiting: Waiting[] = [];

  /** @param canSucceed tells whether an attempt can succeed now. */
  constructor(scheduler: Scheduler, canSucceed: () => boolean) {
    this.#scheduler = scheduler;
    this.#canSucceed = canSucceed;
  }

  /** Resolves when the next attempt can succeed, and also when `endMs` has come or the signal has fired. */
  next(endMs: number, signal: Pick<Signal, "aborted"> | undefined): Promise<void> {
    return new Promise((resolve) => {
      if (this.#waiting.push({ endMs, signal, resolve }) === 1) this.#checkLater();
    });
  }

  #checkLater(): void {
    this.#scheduler.clock.startTimer(retryMs, () => {
      const canSucceed = this.#canSucceed();
      const nowMs = this.#scheduler.clock.nowMs();
      const continues = ({ endMs, signal }: Waiting): boolean =>
        canSucceed || endMs <= nowMs || signal?.aborted === true;
      const ready = this.#waiting.filter(continues);
      if (ready.length > 0) this.#waiting = this.#waiting.filter((one) => !continues(one));
      if (this.#waiting.length > 0) this.#checkLater();
      for (const { resolve } of ready) this.#scheduler.waiters.start(resolve);
    });
  }
}
