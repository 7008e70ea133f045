/** Formats text like Go's formatting verbs. */
import { concatBytes } from "@quorate/base";
import { symbolsOf, textToBytes } from "../byte-text.ts";

const named: ReadonlyMap<number, string> = new Map([
  [7, "\\a"],
  [8, "\\b"],
  [9, "\\t"],
  [10, "\\n"],
  [11, "\\v"],
  [12, "\\f"],
  [13, "\\r"],
  [34, '\\"'],
  [92, "\\\\"],
]);

const hex = (value: number, digits: number): string => value.toString(16).padStart(digits, "0");

function quoteSymbol(symbol: string): string {
  const point = symbol.codePointAt(0) as number;
  const short = named.get(point);
  if (short !== undefined) return short;
  if (point < 0x20 || point === 0x7f) return `\\x${hex(point, 2)}`;
  if (point < 0x7f || /[\p{L}\p{M}\p{N}\p{P}\p{S}]/u.test(symbol)) return symbol;
  return point < 0x10000 ? `\\u${hex(point, 4)}` : `\\U${hex(point, 8)}`;
}

/** ASCII symbols as `%q` shows them, by their codes. */
const quotedAscii: readonly string[] = Array.from({ length: 128 }, (_, code) => quoteSymbol(String.fromCharCode(code)));

/** Quotes bytes like `%q`. Invalid UTF-8 becomes `\xNN`. */
export function goQuoteBytes(bytes: Uint8Array): string {
  let quoted = "";
  for (const symbol of symbolsOf(bytes)) {
    if (typeof symbol === "number") quoted += `\\x${symbol.toString(16)}`;
    else quoted += quotedAscii[symbol.charCodeAt(0)] ?? quoteSymbol(symbol);
  }
  return `"${quoted}"`;
}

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

/** Formats a lease ID like `%016x`. Lease IDs are signed. */
export function leaseHex(id: bigint): string {
  return id < 0n ? `-${(-id).toString(16).padStart(15, "0")}` : id.toString(16).padStart(16, "0");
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
