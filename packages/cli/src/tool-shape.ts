import type { Option } from "./option.ts";

/** A command, as the help describes it. */
export interface CommandShape {
  /** The words of the command, for example `member add`. */
  readonly path: readonly string[];
  /** Alternative to the last word. */
  readonly alias?: string;
  /** Arguments for the usage line. */
  readonly usage: string;
  /** The tool refuses further words. Without this, the command must use or refuse each word itself. */
  readonly argumentsMax?: number;
  /** The second argument is the optional end of a range, so a stray word there would widen the command. */
  readonly hasRangeEnd?: true;
  readonly help: string;
  readonly options: readonly Option[];
}

/** A tool, as the help describes it. */
export interface ToolShape<T extends CommandShape> {
  readonly name: string;
  readonly summary: string;
  /** The last lines of the general help. */
  readonly note: string;
  readonly commands: readonly T[];
  /** Options of all commands. */
  readonly options: readonly Option[];
}
