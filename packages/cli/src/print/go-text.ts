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

/**
 * Formats a whole number of bytes as etcdctl prints it: in decimal units, with one decimal place below ten.
 *
 * The number of digits chooses the unit, so 999,999 is `1000 kB`. Two digits after the point decide the rounding.
 */
export function humanBytes(bytes: number): string {
  if (bytes < 1000) return `${bytes} B`;
  const digits = bytes.toFixed(0);
  const point = digits.length % 3 || 3;
  const unit = units[(digits.length - point) / 3];
  const hundredths = Number(digits.slice(0, point + 2));
  if (hundredths < 995) return `${(Math.round(hundredths / 10) / 10).toFixed(1)} ${unit}`;
  const whole = Number(digits.slice(0, point));
  // In etcdctl's output, everything from .45 to .54 goes to the even neighbour.
  const roundsUpFrom = whole % 2 === 0 ? 55 : 45;
  return `${hundredths % 100 < roundsUpFrom ? whole : whole + 1} ${unit}`;
}
