/** What the JSON parser and the YAML parser make of a file. Each scalar is the text that the file spells. */
import { KeysError } from "../errors.ts";

export const fileBytesMax: number = 256 * 1024 * 1024;
export const fileKeysMax = 500_000;

/** How many lists and objects a format has inside each other, and the advice for a deeper file. */
export interface Nesting {
  readonly depthMax: number;
  readonly advice: string;
}

/** `line` starts with 1. */
export type FileNode = { readonly line: number } & (
  | { readonly kind: "text"; readonly bytes: Buffer }
  | { readonly kind: "null" }
  | { readonly kind: "list"; readonly items: FileNode[] }
  | { readonly kind: "object"; readonly fields: FileField[] }
);

export interface FileField {
  readonly name: string;
  readonly line: number;
  readonly value: FileNode;
}

/** A file cannot be imported. */
export class KeyFileError extends KeysError {
  constructor(line: number | undefined, problem: string, advice?: string) {
    super(line === undefined ? problem : `line ${line}: ${problem}`, advice);
  }
}

/** Returns the error for broken syntax. It names the traces of a copy from a web page, which parsers do not know. */
export function syntaxError(text: string, offset: number, line: number, problem: string): KeyFileError {
  const [row = ""] = text.slice(text.lastIndexOf("\n", offset - 1) + 1).split("\n", 1);
  if (row.includes("```")) return new KeyFileError(line, problem, "Remove the lines with ``` of Markdown.");
  return new KeyFileError(
    line,
    problem,
    row.includes("\u00a0") ? "The line has a no-break space (U+00A0)." : undefined,
  );
}

export const smallerFilesAdvice = "Export and import narrower prefixes, one file each.";
export const nestingAdvice =
  'Write one name for each key, such as "flags/beta". If the structure is one value, write it as a string.';

/** Converts text to UTF-8, which has no bytes for half of a surrogate pair. */
export function utf8Of(text: string, line: number): Buffer {
  if (/\p{Cs}/u.test(text))
    throw new KeyFileError(line, "the text has half of a surrogate pair", 'Write a binary value as {"base64": "…"}.');
  return Buffer.from(text);
}

export const textNode = (text: string, line: number): FileNode => ({ kind: "text", line, bytes: utf8Of(text, line) });

/** @param depth the number of lists and objects around the one that begins. */
export function checkDepth({ depthMax, advice }: Nesting, depth: number, line: number): void {
  if (depth >= depthMax) throw new KeyFileError(line, "the file has nested objects or lists", advice);
}

export function checkCount(count: number, line: number): void {
  if (count > fileKeysMax)
    throw new KeyFileError(line, `the file has more than ${fileKeysMax} keys`, smallerFilesAdvice);
}
