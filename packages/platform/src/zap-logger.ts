import type { LogFields, Logger, LogLevel } from "@quorate/base";
import { isJournal, withPriority } from "./journal.ts";
import { logDescriptorOf, type LogOutput, openLogOutput, type Rotation } from "./log-output.ts";

/** Which lines are written, and how. */
export interface LogStyle {
  readonly level: LogLevel | "panic" | "fatal";
  readonly format: "json" | "console";
}

const ranks: Readonly<Record<string, number>> = { debug: 0, info: 1, warn: 2, error: 3, panic: 4, fatal: 5 };

/** Writes log lines to all outputs. A line is never split. */
export class LogOutputs {
  readonly #outputs: { readonly output: LogOutput; readonly takesPriority: boolean }[];

  /** @param outputs the value of `--log-outputs`. @throws the system's error for a file that cannot be opened. */
  constructor(outputs: readonly string[], rotation?: Rotation) {
    this.#outputs = outputs.map((name) => {
      const descriptor = logDescriptorOf(name);
      return {
        output: openLogOutput(name, rotation),
        takesPriority: descriptor !== undefined && isJournal(descriptor),
      };
    });
  }

  write(line: string, level: LogLevel): void {
    for (const { output, takesPriority } of this.#outputs) {
      try {
        output.write(takesPriority ? withPriority(line, level) : line);
      } catch {
        // The line is lost. A full pipe or a closed reader must not stop the member.
      }
    }
  }

  close(): void {
    for (const { output } of this.#outputs.splice(0)) output.close();
  }
}

const pad = (value: number, width = 2): string => String(value).padStart(width, "0");

/** Formats a time as zap does: UTC with microseconds. */
export function zapTime(ms: number): string {
  const date = new Date(ms);
  const micros = Math.floor((ms - Math.floor(ms)) * 1000);
  return (
    `${date.getUTCFullYear()}-${pad(date.getUTCMonth() + 1)}-${pad(date.getUTCDate())}T` +
    `${pad(date.getUTCHours())}:${pad(date.getUTCMinutes())}:${pad(date.getUTCSeconds())}.` +
    `${pad(date.getUTCMilliseconds(), 3)}${pad(micros, 3)}Z`
  );
}

function jsonValue(_key: string, value: unknown): unknown {
  if (typeof value === "bigint") return value.toString(16);
  if (value instanceof Error) return value.message;
  return value;
}

/** Writes log lines in the format of etcd's zap logger, as JSON or for the console. */
export class ZapLogger implements Logger {
  readonly #outputs: Pick<LogOutputs, "write" | "close">;
  readonly #rank: number;
  readonly #console: boolean;
  readonly #caller: string;
  readonly #name: string | undefined;

  constructor(
    outputs: Pick<LogOutputs, "write" | "close">,
    config: LogStyle,
    caller = "server/server.ts:1",
    name?: string,
  ) {
    this.#outputs = outputs;
    this.#rank = ranks[config.level] ?? 1;
    this.#console = config.format === "console";
    this.#caller = caller;
    this.#name = name;
  }

  /**
   * Returns a logger for another part of the program with the same outputs. `caller` has the form
   * `folder/file.ts:line`.
   */
  for(caller: string, name?: string): ZapLogger {
    const level = (Object.entries(ranks).find(([, rank]) => rank === this.#rank)?.[0] ?? "info") as LogStyle["level"];
    return new ZapLogger(this.#outputs, { level, format: this.#console ? "console" : "json" }, caller, name);
  }

  log(level: LogLevel, message: string, fields: LogFields = {}): void {
    if ((ranks[level] ?? 1) < this.#rank) return;
    const ts = zapTime(Date.now());
    if (this.#console) {
      const parts = [ts, level, ...(this.#name === undefined ? [] : [this.#name]), this.#caller, message];
      if (Object.keys(fields).length > 0) parts.push(JSON.stringify(fields, jsonValue));
      this.#outputs.write(`${parts.join("\t")}\n`, level);
      return;
    }
    const named = this.#name === undefined ? {} : { logger: this.#name };
    this.#outputs.write(
      `${JSON.stringify({ level, ts, ...named, caller: this.#caller, msg: message, ...fields }, jsonValue)}\n`,
      level,
    );
  }

  close(): void {
    this.#outputs.close();
  }
}
