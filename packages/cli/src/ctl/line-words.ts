/**
 * Reads the words in a line of `txn` or `watch --interactive`. The first character of a word decides its form:
 *
 * ```
 * "a b\n"   up to the closing quote, with Go's escapes
 * 'a b'     up to the closing quote, without escapes
 * a"b       up to the next space; quotes are ordinary characters
 * ```
 *
 * As in etcdctl, a closing quote needs no space after it, and an opening quote without a partner counts as a space.
 */
import { bytesToText } from "../byte-text.ts";
import { CommandError, Exit } from "../io.ts";
import { goUnquotePrefix } from "../print/go-text.ts";

/** Other white space, such as U+00A0, can be a part of a key. */
const spaces: ReadonlySet<string> = new Set(" \t\n\f\r");
/** A backslash cannot escape these. */
const lineBreaks: ReadonlySet<string> = new Set("\n\r\u2028\u2029");

/** Returns the word that begins at `start`, and the position after it. Undefined if no word begins there. */
type WordReader = (line: string, start: number) => { readonly text: string; readonly end: number } | undefined;

const readBare: WordReader = (line, start) => {
  let end = start;
  while (end < line.length && !spaces.has(line.charAt(end))) end += 1;
  return end === start ? undefined : { text: line.slice(start, end), end };
};

const readVerbatim: WordReader = (line, start) => {
  const closing = line.indexOf("'", start + 1);
  return closing < 0 ? undefined : { text: line.slice(start + 1, closing), end: closing + 1 };
};

const readEscaped: WordReader = (line, start) => {
  let closing = start + 1;
  while (line[closing] !== '"') {
    const isEscape = line[closing] === "\\";
    if (closing >= line.length || (isEscape && lineBreaks.has(line.charAt(closing + 1)))) return undefined;
    closing += isEscape ? 2 : 1;
  }
  const literal = goUnquotePrefix(line.slice(start, closing + 1));
  if (literal === undefined) throw new CommandError(Exit.invalidInput, "invalid syntax");
  return { text: bytesToText(literal.value), end: closing + 1 };
};

const quotedReaders: Readonly<Record<string, WordReader>> = { '"': readEscaped, "'": readVerbatim };

/**
 * Returns the words of a line, without their quotes.
 *
 * @throws CommandError for an invalid escape.
 */
export function splitWords(line: string): string[] {
  const words: string[] = [];
  let at = 0;
  while (at < line.length) {
    const word = (quotedReaders[line.charAt(at)] ?? readBare)(line, at);
    if (word !== undefined) words.push(word.text);
    at = word?.end ?? at + 1;
  }
  return words;
}
