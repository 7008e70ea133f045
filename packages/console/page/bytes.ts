/** Keys and values are bytes. The page gets them in base64. */

export const fromBase64 = (base64: string): Uint8Array =>
  Uint8Array.from(atob(base64), (character) => character.charCodeAt(0));

export const toBase64 = (bytes: Uint8Array): string =>
  btoa(Array.from(bytes, (byte) => String.fromCharCode(byte)).join(""));

export const encodeText = (text: string): string => toBase64(new TextEncoder().encode(text));

export const joinBase64 = (start: string, rest: string): string => btoa(atob(start) + atob(rest));

/** Returns undefined if the bytes are not UTF-8. */
export function textOf(bytes: Uint8Array): string | undefined {
  try {
    return new TextDecoder("utf-8", { fatal: true, ignoreBOM: true }).decode(bytes);
  } catch {
    return undefined;
  }
}

const hexByte = (byte: number): string => byte.toString(16).padStart(2, "0");

export const hexOf = (bytes: Uint8Array): string =>
  Array.from(bytes, (byte, at) => `${hexByte(byte)}${at % 16 === 15 ? "\n" : " "}`)
    .join("")
    .trimEnd();

/** Returns undefined unless the text has pairs of hexadecimal digits. */
export function parseHex(text: string): Uint8Array | undefined {
  const digits = text.replaceAll(/\s/g, "");
  if (digits.length % 2 === 1 || /[^\da-f]/i.test(digits)) return undefined;
  return Uint8Array.from(digits.match(/../g) ?? [], (pair) => Number.parseInt(pair, 16));
}

const lenientText = (bytes: Uint8Array): string =>
  textOf(bytes) ??
  Array.from(bytes, (byte) => (byte < 0x80 ? String.fromCharCode(byte) : `\\x${hexByte(byte)}`)).join("");

function escapeOf(character: string): string {
  const point = character.codePointAt(0) ?? 0;
  return point < 0x80 ? `\\x${hexByte(point)}` : `\\u{${point.toString(16)}}`;
}

/** Returns a key on one line. Invisible characters, spaces at its ends, and bytes that are no text, are escaped. */
export const shown = (base64: string, skipBytes = 0): string =>
  escaped(lenientText(fromBase64(base64).subarray(skipBytes, skipBytes + 1000))).replaceAll(/^\s+|\s+$/g, (spaces) =>
    spaces.replaceAll(/\s/g, escapeOf),
  );

/** Returns a binary value with the same escapes, but with its line feeds. */
export const escapedBytes = (bytes: Uint8Array): string => lenientText(bytes).replaceAll(/[^\n]+/g, escaped);

/** Makes control characters and other invisible ones visible. */
export function escaped(text: string): string {
  return text.replaceAll(/[\p{Cc}\p{Cf}]/gu, escapeOf);
}
