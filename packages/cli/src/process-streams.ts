/** The output of this process, for commands that need no complete `Io`. */
import { isatty } from "node:tty";
import type { HelpIo } from "./help-output.ts";
import type { TerminalSize } from "./io.ts";

/** Returns the size of a terminal, or 80 × 24 instead of the 0 that a serial line or a new container may report. */
export const sizeOf = ({ columns, rows }: TerminalSize): TerminalSize => ({ columns: columns || 80, rows: rows || 24 });

export const processStreams: HelpIo = {
  out: (text) => void process.stdout.write(text),
  err: (text) => void process.stderr.write(text),
  isTerminal: isatty(2),
  isOutputTerminal: isatty(1),
  terminalSize: () => sizeOf(isatty(2) ? process.stderr : process.stdout),
};
