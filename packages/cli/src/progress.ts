import type { Io } from "./io.ts";
import { humanBytes } from "./print/go-text.ts";

/** Minimum time between two updates of the line. */
const intervalMs = 200;

/** Shows on a terminal how far long work is. Where standard error is no terminal, it prints nothing. */
export class Progress {
  readonly #io: Io;
  readonly #what: string;
  readonly #format: (amount: number) => string;
  #shownAtMs = Number.NEGATIVE_INFINITY;
  #isShown = false;

  /** @param what is being done, for example "Receiving". */
  constructor(io: Io, what: string, format: (amount: number) => string = humanBytes) {
    this.#format = format;
    this.#io = io;
    this.#what = what;
  }

  /** Updates the line. */
  show(done: number, all: number): void {
    const nowMs = this.#io.nowMs();
    if (!this.#io.isTerminal || nowMs - this.#shownAtMs < intervalMs) return;
    this.#shownAtMs = nowMs;
    this.#isShown = true;
    const percent = all === 0 ? 100 : Math.floor((100 * done) / all);
    this.#io.err(`\r\x1b[K${this.#what} ${this.#format(done)} of ${this.#format(all)} (${percent} %)`);
  }

  /** Removes the line. */
  end(): void {
    if (this.#isShown) this.#io.err("\r\x1b[K");
    this.#isShown = false;
  }
}
