/** Keys and values as text for people and for shells. No control character is left in it. */
import { isUtf8 } from "node:buffer";
import { shellWord } from "@quorate/api";
import { goQuoteBytes } from "@quorate/base";

export const valueBytesShown = 40;

export const toBuffer = (bytes: Uint8Array): Buffer => Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);

/** Returns undefined unless the bytes are text that a terminal shows as it is. */
export function printableText(bytes: Uint8Array): string | undefined {
  const text = toBuffer(bytes).toString();
  return isUtf8(bytes) && !/[^\p{L}\p{M}\p{N}\p{P}\p{S} ]/u.test(text) ? text : undefined;
}

/** Returns a key as it is, or in Go's quotes if it could be misread. */
export function keyText(key: Uint8Array): string {
  const text = printableText(key);
  return text === undefined || /^[" ]| $/.test(text) ? goQuoteBytes(key) : text;
}

/** Like `JSON.stringify`, but it also escapes the controls above ASCII, and those that change the direction of text. */
export const jsonText = (value: unknown): string =>
  JSON.stringify(value).replace(
    /[\x7f-\x9f\u2028-\u202e\u2066-\u2069\ufeff]/g,
    (control) => `\\u${control.charCodeAt(0).toString(16).padStart(4, "0")}`,
  );

/** Returns a key for a message. */
export const shortKeyText = (key: Uint8Array): string => goQuoteBytes(key.subarray(0, 200));

/** Returns a key as a word for a shell. Other bytes than text need the quotes of bash and zsh. */
export function keyWord(key: Uint8Array): string {
  const text = printableText(key);
  return text === undefined ? `$'${key.toHex().replace(/../g, "\\x$&")}'` : shellWord(text);
}

/** Moves an offset back to the start of its UTF-8 character. */
function characterStart(bytes: Uint8Array, offset: number): number {
  let at = offset;
  while (at > 0 && at > offset - 3 && ((bytes[at] ?? 0) & 0xc0) === 0x80) at -= 1;
  return at;
}

export const isBinary = (value: Uint8Array): boolean => !isUtf8(value) || value.includes(0);

/** Quotes a value, or the start of a long one. */
export function valueText(value: Uint8Array): string {
  if (value.length <= valueBytesShown) return goQuoteBytes(value);
  return `${goQuoteBytes(value.subarray(0, characterStart(value, valueBytesShown)))}... (${value.length} bytes)`;
}
