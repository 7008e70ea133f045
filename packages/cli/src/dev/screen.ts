import type { TerminalSize } from "../io.ts";
import { LiveBlock } from "../live-block.ts";

/** On a terminal, keeps a block of text up to date below all messages. Otherwise prints a line after each change. */
export class Screen {
  readonly #write: (text: string) => void;
  readonly #block: LiveBlock | undefined;
  #lastLine = "";

  /** @param size undefined without a terminal. */
  constructor(write: (text: string) => void, size: (() => TerminalSize) | undefined) {
    this.#write = write;
    this.#block = size && new LiveBlock(write, size);
  }

  /** Prints a message above the block. */
  say(text: string): void {
    this.#block?.clear();
    this.#write(text);
  }

  /**
   * Shows the current status.
   *
   * @param block for terminals. Replaces the previous block.
   * @param line for other outputs. Printed only if it differs from the previous one.
   */
  show(block: string, line: string): void {
    if (this.#block !== undefined) {
      this.#block.show(block.trimEnd().split("\n"));
    } else if (line !== this.#lastLine) {
      this.#lastLine = line;
      this.#write(`${line}\n`);
    }
  }
}
