// `humanBytes` is derived from go-humanize. Copyright Dustin Sallings, MIT License. See NOTICE.
/** Formats text like Go's formatting verbs. */
import { concatBytes, goQuoteBytes } from "@quorate/base";
import { textToBytes } from "../byte-text.ts";

/** Quotes text like `%q`. */
export function goQuote(text: string): string {
  return goQuoteBytes(textToBytes(text));
}

const escapes: Readonly<Record<string, string>> = {
  n: "\n",
  t: "\t",
  r: "\r",
  a: "\x07",
  b: "\b",
  f: "\f",
  v: "\v",
  "\\": "\\",
  '"': '"',
};

/**
 * Parses a Go string literal at the start of `text`, in double quotes or back quotes.
 *
 * @returns the value and the text after the literal. Undefined if there is no valid literal.
 */
export function goUnquotePrefix(text: string): { readonly value: Uint8Array; readonly rest: string } | undefined {
  const raw = /^`([^`]*)`/.exec(text);
  if (raw !== null) return { value: textToBytes(raw[1] as string), rest: text.slice(raw[0].length) };
  const match = /^"([^"\\\n]*(?:\\.[^"\\\n]*)*)"/su.exec(text);
  if (match === null) return undefined;
  const parts: Uint8Array[] = [];
  const body = match[1] as string;
  const piece = /\\x([0-9a-fA-F]{2})|\\([0-7]{3})|\\u([0-9a-fA-F]{4})|\\U([0-9a-fA-F]{8})|\\(.)|([^\\]+)/suy;
  while (piece.lastIndex < body.length) {
    const found = piece.exec(body);
    if (found === null) return undefined;
    const [, byte, octal, short, long, letter, plain] = found;
    const number = byte ?? octal;
    if (number !== undefined) {
      const value = Number.parseInt(number, octal === undefined ? 16 : 8);
      if (value > 255) return undefined;
      parts.push(Uint8Array.of(value));
      continue;
    }
    const point = short ?? long;
    const symbol = letter === undefined ? plain : escapes[letter];
    const value = point === undefined ? symbol : codePoint(point);
    if (value === undefined) return undefined;
    parts.push(textToBytes(value));
  }
  return { value: concatBytes(parts), rest: text.slice(match[0].length) };
}

function codePoint(hexDigits: string): string | undefined {
  const point = Number.parseInt(hexDigits, 16);
  return point > 0x10ffff || (point >= 0xd800 && point < 0xe000) ? undefined : String.fromCodePoint(point);
}

const units = ["B", "kB", "MB", "GB", "TB", "PB", "EB"];

/** Formats a size in decimal units, with one decimal place below ten. */
export function humanBytes(bytes: number): string {
  if (bytes < 10) return `${bytes} B`;
  const unit = Math.min(Math.floor(Math.log10(bytes) / 3 + 1e-12), units.length - 1);
  const value = Math.floor((bytes / 1000 ** unit) * 10 + 0.5) / 10;
  return `${value < 10 ? value.toFixed(1) : roundHalfEven(value)} ${units[unit]}`;
}

/** Rounds to the nearest integer, and .5 to the even one. */
function roundHalfEven(value: number): number {
  const below = Math.floor(value);
  if (value - below !== 0.5) return Math.round(value);
  return below % 2 === 0 ? below : below + 1;
}
