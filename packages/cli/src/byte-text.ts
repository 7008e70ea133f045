/**
 * Text that can stand for any bytes, like the strings of Go. Bytes that are not valid UTF-8 are lone surrogates from
 * U+DC80 to U+DCFF, as in Python's "surrogateescape". So keys and values with such bytes survive the command line.
 */
import { concatBytes, symbolsOf } from "@quorate/base";

const strict = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });
const encoder = new TextEncoder();
const escapedBytes = /[\udc80-\udcff]+/gu;

export function bytesToText(bytes: Uint8Array): string {
  try {
    return strict.decode(bytes);
  } catch {
    let text = "";
    for (const symbol of symbolsOf(bytes)) text += typeof symbol === "string" ? symbol : escapeByte(symbol);
    return text;
  }
}

const escapeByte = (byte: number): string => String.fromCharCode(0xdc00 + byte);

/** Whether the text stands for bytes that are not valid UTF-8. Names, unlike keys, cannot contain them. */
export const hasOtherBytes = (text: string): boolean => text.search(escapedBytes) >= 0;

export function textToBytes(text: string): Uint8Array {
  const parts: Uint8Array[] = [];
  let at = 0;
  for (const { 0: escaped, index } of text.matchAll(escapedBytes)) {
    parts.push(
      encoder.encode(text.slice(at, index)),
      Uint8Array.from(escaped, (unit) => unit.charCodeAt(0) - 0xdc00),
    );
    at = index + escaped.length;
  }
  const rest = encoder.encode(text.slice(at));
  return parts.length === 0 ? rest : concatBytes([...parts, rest]);
}
