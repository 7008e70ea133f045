import { textOfBytes } from "@quorate/base";

/** Decodes base64 with padding to a byte text. As in Go, line breaks are ignored. Undefined if it is malformed. */
export function decodeGoBase64(given: string): string | undefined {
  const text = given.replace(/[\r\n]/g, "");
  if (text.length % 4 !== 0 || !/^[A-Za-z0-9+/]*={0,2}$/.test(text)) return undefined;
  return textOfBytes(Uint8Array.fromBase64(text));
}
