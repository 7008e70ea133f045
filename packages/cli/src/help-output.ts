/** Prints help and the errors of a command line. A terminal gets what fits its screen, and a pipe the whole text. */
import { wrapWords } from "@quorate/base";
import type { Io } from "./io.ts";

/** The streams that help needs. */
export type HelpIo = Pick<Io, "out" | "err" | "isTerminal" | "isOutputTerminal" | "terminalSize">;

/** The names of a table get at most this share of the width, so that their descriptions stay readable. */
const nameShareMax = 0.4;

const indented = (text: string, indent: number, columns: number): string[] =>
  wrapWords(text, columns - indent).map((line) => " ".repeat(indent) + line);

function fitLine(line: string, columns: number): string[] {
  const [, name, description] = /^( +\S.*? {2,})(\S.*)$/.exec(line) ?? [];
  const indent = Math.min(name?.length ?? line.search(/\S|$/), Math.floor(columns * nameShareMax));
  if (name === undefined || description === undefined)
    return line.length <= columns ? [line] : indented(line, indent, columns);
  const [first = "", ...rest] = indented(description, indent, columns);
  const shown = name.trimEnd();
  return shown.length + 2 <= indent
    ? [shown + first.slice(shown.length), ...rest]
    : [...fitLine(shown, columns), first, ...rest];
}

/**
 * Wraps a page of help. Neighbouring lines without an indent are one paragraph. An indented line with a gap of two
 * spaces is the row of a table, whose description keeps its column.
 */
export function fitHelp(text: string, columns: number): string {
  const lines = text.replaceAll(/^(\S.*)\n(?=\S)/gm, "$1 ").split("\n");
  return lines.flatMap((line) => fitLine(line, columns)).join("\n");
}

/** @param inTerminal the same help, with the most useful part last, where it stays on the screen. */
export function printHelp(io: HelpIo, text: string, inTerminal: string = text): void {
  io.out(io.isOutputTerminal ? fitHelp(`${inTerminal.trimEnd()}\n`, io.terminalSize().columns) : text);
}

/** Returns the hint that etcd's tools print. It replaces the full help, which would scroll the error away. */
export const helpHint = (command: string): string => `Run '${command} --help' for usage.\n`;

/** @param error whole lines. @param usage follows the error, unless a person reads it in a terminal. */
export function printUsageError(io: HelpIo, command: string, error: string, usage: string): void {
  io.err(error + (io.isTerminal ? helpHint(command) : usage));
}
