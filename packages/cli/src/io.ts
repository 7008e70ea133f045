/** Everything that a command uses of its process: streams, environment variables, files and connections. */
import type { Disk } from "@quorate/base";
import type { Connect } from "@quorate/client";

/** How a child process ended. */
export interface ProgramEnd {
  readonly exitCode: number;
  /** The reason for a failure, with Go's text. Undefined after a success. */
  readonly failure: string | undefined;
}

/** Stop a program, and the processes that it has started. */
export interface ProgramStops {
  /** Sends SIGTERM, and SIGKILL after 5 s. */
  readonly terminate: AbortSignal;
  /** Ends these 5 s early. */
  readonly kill: AbortSignal;
}

export interface TerminalSize {
  readonly columns: number;
  readonly rows: number;
}

export interface Io {
  out(text: string | Uint8Array): void;
  /** Resolves when the output was written. Commands wait for it, so that a slow reader does not fill the memory. */
  drained(): Promise<void>;
  err(text: string): void;
  /** Reads standard input to its end. */
  readAll(): Promise<Uint8Array>;
  /**
   * Reads the next line of standard input, without its newline. Undefined at the end, also for text without a newline.
   */
  readLine(): Promise<string | undefined>;
  /** Asks for a password. A terminal does not show it. Without one, this reads a line, which may lack its newline. */
  readSecret(prompt: string): Promise<string>;
  readonly variables: Readonly<Record<string, string | undefined>>;
  /** Throws an error with the operating system's text: `open x: no such file or directory`. */
  readFile(path: string): Uint8Array;
  /** Reads a file, or standard input for `-`. It stops as soon as it has more than `bytesMax`. Throws like `readFile`. */
  readBounded(path: string, bytesMax: number): Promise<Uint8Array>;
  readonly connect: Connect;
  /** Returns the files of this machine, for commands that write. */
  openDisk(): Promise<Disk>;
  /** Whether a person reads standard error as it is written. */
  readonly isTerminal: boolean;
  /** Whether standard output is a terminal. */
  readonly isOutputTerminal: boolean;
  /** Returns the current size of the terminal. */
  readonly terminalSize: () => TerminalSize;
  /** Monotonic milliseconds. */
  nowMs(): number;
  /** Resolves after `ms`, or earlier if the signal fires. */
  sleep(ms: number, signal?: AbortSignal): Promise<void>;
  /**
   * Runs a program until it ends. It inherits standard output and standard error.
   *
   * @param variables environment variables, in addition to those of this process.
   * @param stops with them, the program also stops before this process ends. `variables` must then be unique to it.
   */
  run(command: readonly string[], variables: Io["variables"], stops?: ProgramStops): Promise<ProgramEnd>;
  /**
   * Calls `listener` for SIGINT and SIGTERM. Until the returned function is called, these signals do not end the
   * process.
   */
  onInterrupt(listener: (name: string) => void): () => void;
}

/** Returns the width at which to wrap standard output. A pipe gets whole lines, because scripts search them. */
export const outputColumns = (io: Pick<Io, "isOutputTerminal" | "terminalSize">): number =>
  io.isOutputTerminal ? io.terminalSize().columns : Number.POSITIVE_INFINITY;

/** Exit statuses of etcd's tools. */
export const Exit = {
  success: 0,
  error: 1,
  badConnection: 2,
  invalidInput: 3,
  badFeature: 4,
  interrupted: 5,
  io: 6,
  /** The command has done a part of its job, and has named the rest. */
  incomplete: 7,
  badArgs: 128,
} as const;

/** Ends a command with an exit status. Unless the message is empty, the tool prints `Error: <message>` to stderr. */
export class CommandError extends Error {
  override readonly name = "CommandError";
  readonly exitCode: number;
  /** Printed below the message: the reason, and what to do next. */
  readonly explanation: string | undefined;

  constructor(exitCode: number, message: string, explanation?: string) {
    super(message);
    this.exitCode = exitCode;
    this.explanation = explanation;
  }
}
