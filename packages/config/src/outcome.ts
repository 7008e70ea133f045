/** Results of reading a command line. */
import type { LogFields, LogLevel } from "@quorate/base";
import type { ServerConfig } from "./config.ts";

/** A line for the log. It is written when the log is open. */
export interface Notice {
  readonly level: LogLevel;
  readonly message: string;
  readonly fields: LogFields;
  /** The line names a setting that does not exist. A start goes on, but `quorate check` fails. */
  readonly isMisspelt?: true;
}

/**
 * Why the server does not start.
 *
 * - `usage`: the command line is invalid. The server prints the message and the usage, and exits with 2.
 * - `verify`: the values are invalid or contradict each other. It logs "failed to verify flags" and exits with 1.
 * - `start`: a problem that etcd finds during the start. It logs a fatal line and exits with 1.
 */
export interface FlagProblem {
  readonly stage: "usage" | "verify" | "start";
  /** The flag to change, as `--name`. For an invalid configuration file, the file. */
  readonly flag: string;
  /** One line. The text is etcd's if etcd has the same check. */
  readonly message: string;
}

export type ServerCommand =
  | { readonly kind: "serve"; readonly config: ServerConfig; readonly notices: readonly Notice[] }
  /** Print `stdout`, exit 0. */
  | { readonly kind: "help"; readonly stdout: string }
  /** Print `versionText`, exit 0. */
  | { readonly kind: "version" }
  | {
      readonly kind: "refused";
      /** At least one problem. The first one is the one that etcd reports. */
      readonly problems: readonly FlagProblem[];
      readonly notices: readonly Notice[];
      readonly exitCode: 1 | 2;
    };

/** Ends the reading of a command line. `loadServerConfig` catches it. */
export class FlagFailure extends Error {
  override readonly name = "FlagFailure";
  readonly problem: FlagProblem;

  constructor(problem: FlagProblem) {
    super(problem.message);
    this.problem = problem;
  }
}
