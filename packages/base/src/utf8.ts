// Every runtime has these two classes, but this package compiles without the types of any.
declare const TextEncoder: new () => { encode(text: string): Uint8Array };
declare const TextDecoder: new (
  encoding: "utf-8",
  options: { readonly ignoreBOM: true; readonly fatal?: true },
) => { decode(bytes: Uint8Array): string };

const encoder = new TextEncoder();
const decoder = new TextDecoder("utf-8", { ignoreBOM: true });
const strictDecoder = new TextDecoder("utf-8", { ignoreBOM: true, fatal: true });

/** Encodes `text` as UTF-8. A lone surrogate becomes U+FFFD. */
export const utf8Encode = (text: string): Uint8Array => encoder.encode(text);

/** Decodes UTF-8, and keeps a byte order mark. A malformed sequence becomes U+FFFD. */
export const utf8Decode = (bytes: Uint8Array): string => decoder.decode(bytes);

/** Like `utf8Decode`, but returns undefined for a malformed sequence. */
export function utf8DecodeStrictly(bytes: Uint8Array): string | undefined {
  try {
    return strictDecoder.decode(bytes);
  } catch {
    return undefined;
  }
}
