import type { LogFields, Logger, LogLevel } from "@quorate/base";
import { Difference } from "./target.ts";

/** Servers catch unexpected exceptions and only log them. This logger turns them into findings. */
export class InternalErrors implements Logger {
  readonly #lines: string[] = [];

  log(_level: LogLevel, message: string, fields?: LogFields): void {
    if (/internal error|failed to answer/.test(message)) this.#lines.push(`${message}: ${String(fields?.["error"])}`);
  }

  /** @throws Difference if the server has logged such an exception since the last call. */
  expectNone(): void {
    const [first] = this.#lines.splice(0);
    if (first !== undefined) throw new Difference(first);
  }
}
