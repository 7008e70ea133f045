import type { Io } from "./io.ts";
import { LiveBlock } from "./live-block.ts";
import { humanBytes } from "./print/go-text.ts";

/** Minimum time between two updates of the line. */
const intervalMs = 200;

/** Shows the progress of long work. It prints nothing unless standard error is a terminal. */
export class ProgressBar {
  readonly #io: Io;
  readonly #block: LiveBlock;
  readonly #what: string;
  readonly #format: (amount: number) => string;
  #shownAtMs = Number.NEGATIVE_INFINITY;

  /** @param what the name of the work, for example "Receiving". */
  constructor(io: Io, what: string, format: (amount: number) => string = humanBytes) {
    this.#format = format;
    this.#io = io;
    this.#block = new LiveBlock((text) => io.err(text), io.terminalSize);
    this.#what = what;
  }

  /** Updates the line. */
  show(done: number, all: number): void {
    const nowMs = this.#io.nowMs();
    if (!this.#io.isTerminal || nowMs - this.#shownAtMs < intervalMs) return;
    this.#shownAtMs = nowMs;
    const percent = all === 0 ? 100 : Math.floor((100 * done) / all);
    this.#block.show([`${this.#what} ${this.#format(done)} of ${this.#format(all)} (${percent} %)`]);
  }

  /** Removes the line. */
  end(): void {
    this.#block.clear();
  }

  [Symbol.dispose](): void {
    this.end();
  }
}
