import { escapeControls } from "@quorate/base";
import type { TerminalSize } from "./io.ts";

const eraseBelow = "\r\x1b[J";
const withoutWrapping = (text: string): string => `\x1b[?7l${text}\x1b[?7h`;

/**
 * Lines at the end of a terminal's output that each update replaces.
 *
 * The cursor waits at the start of the block. A resize may wrap the lines again, so from the end of the block, the way
 * back to its start would be unknown.
 */
export class LiveBlock {
  readonly #write: (text: string) => void;
  readonly #size: () => TerminalSize;
  #isShown = false;

  constructor(write: (text: string) => void, size: () => TerminalSize) {
    this.#write = write;
    this.#size = size;
  }

  /** Replaces the block. Text that does not fit the terminal is truncated. */
  show(lines: readonly string[]): void {
    const { columns, rows } = this.#size();
    // Leave one row free. Some terminals move the screen to their scrollback when it is erased from its first row.
    const shown = lines.slice(0, Math.max(1, rows - 1)).map((line) => escapeControls(line).slice(0, columns));
    const up = shown.length > 1 ? `\x1b[${shown.length - 1}A` : "";
    // A character may take two columns, so a cut line could still wrap.
    this.#write(`${eraseBelow}${withoutWrapping(shown.join("\n"))}\r${up}`);
    this.#isShown = true;
  }

  /** Removes the block. Call this before any other output. */
  clear(): void {
    if (this.#isShown) this.#write(eraseBelow);
    this.#isShown = false;
  }
}
