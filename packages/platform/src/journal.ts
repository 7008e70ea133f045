/** systemd's journal takes the priority of a line from a prefix such as `<4>`, and removes that prefix. */
import { fstatSync } from "node:fs";
import type { LogLevel } from "@quorate/base";

/** The priorities of syslog. */
const priorities: Readonly<Record<LogLevel, number>> = { debug: 7, info: 6, warn: 4, error: 3, fatal: 2 };

/** Tells whether a descriptor leads to the journal. A program in between passes the variable on, so it proves nothing alone. */
export function isJournal(descriptor: number): boolean {
  const { JOURNAL_STREAM: stream } = process.env;
  if (stream === undefined) return false;
  const { dev, ino } = fstatSync(descriptor, { bigint: true });
  return stream === `${dev}:${ino}`;
}

/** @param text whole lines. */
export const withPriority = (text: string, level: LogLevel): string =>
  text.replaceAll(/[^\n]+/g, `<${priorities[level]}>$&`);
