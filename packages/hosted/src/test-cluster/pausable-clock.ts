import type { Timer } from "@quorate/base";
import { NodeClock } from "@quorate/platform";

/** While it is paused, its timers and turns wait, and the time goes on, as for a process after SIGSTOP. */
export class PausableClock extends NodeClock {
  /** Undefined unless the clock is paused. */
  #waiting: Set<() => void> | undefined;

  get isPaused(): boolean {
    return this.#waiting !== undefined;
  }

  pause(): void {
    this.#waiting ??= new Set();
  }

  resume(): void {
    const waiting = this.#waiting ?? [];
    this.#waiting = undefined;
    for (const run of waiting) super.nextTurn(run);
  }

  #unlessPaused(run: () => void): () => void {
    const step = (): void => (this.#waiting === undefined ? run() : void this.#waiting.add(step));
    return step;
  }

  override startTimer(delayMs: number, fire: () => void): Timer {
    let isCancelled = false;
    const timer = super.startTimer(
      delayMs,
      this.#unlessPaused(() => {
        if (!isCancelled) fire();
      }),
    );
    return {
      cancel: () => {
        isCancelled = true;
        timer.cancel();
      },
    };
  }

  override nextTurn(run: () => void): void {
    super.nextTurn(this.#unlessPaused(run));
  }
}
