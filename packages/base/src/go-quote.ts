/** Quotes keys and values as etcdctl prints and reads them. */
import { symbolsOf } from "./utf8-symbols.ts";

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

/** Quotes the value of a server's flag. Like `%q`, but all characters outside ASCII stay as they were typed. */
export const quoteSetting = (text: string): string =>
  `"${Array.from(text, (symbol) => quotedAscii[symbol.charCodeAt(0)] ?? symbol).join("")}"`;

/** Quotes the start of a user's text for an explanation, in which back quotes mark commands. */
export const quoteExcerpt = (text: string): string => JSON.stringify(text.slice(0, 100)).replaceAll("`", "\\u0060");
