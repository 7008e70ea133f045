/** Wraps advice for a terminal. Each command stays fit to paste. */
import { wrapWords } from "@quorate/base";

/** In a narrower terminal, wrapping would leave one word in each line. */
const columnsMin = 40;

/** Breaks a command between its words, with a backslash at the end of each line but the last. */
export function fitCommand(command: string, indent: string, columns: number): string[] {
  const words = command.match(/(?:'[^']*'|"(?:\\.|[^"\\])*"|\\.|[^\s'"\\])+/g) ?? [];
  const limit = Math.max(columns, columnsMin);
  // A comment would swallow the backslash.
  if (indent.length + command.length <= limit || words.join(" ") !== command || words.some((word) => word[0] === "#"))
    return [indent + command];
  const lines: string[] = [];
  for (const word of words) {
    const last = lines.at(-1);
    if (last !== undefined && `${last} ${word} \\`.length <= limit) lines[lines.length - 1] = `${last} ${word}`;
    else lines.push(`${indent}${last === undefined ? "" : "  "}${word}`);
  }
  return lines.map((line, at) => (at < lines.length - 1 ? `${line} \\` : line));
}

/**
 * Wraps one line of text. A command in backticks that is too long for a line gets lines of its own, without the
 * backticks and the punctuation after them.
 *
 * @param indent of the further lines. By default, that of the first one.
 */
export function fitAdvice(line: string, columns: number, indent: string = /^ */.exec(line)?.[0] ?? ""): string[] {
  if (line.length <= columns) return [line];
  const width = Math.max(columns, columnsMin) - indent.length;
  // Text and long commands alternate.
  const parts = line
    .split(/(`[^`]*`[.,;:]?)/)
    .reduce<string[]>(
      (all, part, at) => (at % 2 === 1 && part.length > width ? [...all, part, ""] : all.with(-1, all.at(-1) + part)),
      [""],
    );
  const lines = parts.flatMap((part, at) =>
    at % 2 === 1
      ? fitCommand(part.slice(1, part.lastIndexOf("`")), `${indent}  `, columns)
      : wrapWords(part, width).map((text) => indent + text),
  );
  const lead = /^ */.exec(line)?.[0] ?? "";
  return parts[0]?.trim() === "" ? lines : lines.with(0, lead + (lines[0] ?? "").trimStart());
}

/** Wraps each line of a text. */
export const fitLines = (text: string, columns: number): string =>
  text
    .split("\n")
    .flatMap((line) => fitAdvice(line, columns))
    .join("\n");
