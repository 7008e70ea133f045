/** Operations on byte strings. They do not keep references to their arguments. */

/** The empty byte string. */
export const emptyBytes: Uint8Array = new Uint8Array(0);

/**
 * V8 computes the hash of a longer string only from its length. So a map with many such keys is slow, because it compares
 * each of them with all others of the same length.
 */
export const hashedTextMax = 16_383;

/** From this length on, comparing words is faster than comparing bytes. */
const wordsFrom = 256;

/** Compares byte strings as unsigned bytes. A prefix comes before the longer string. */
export function compareBytes(a: Uint8Array, b: Uint8Array): number {
  const shared = a.length < b.length ? a.length : b.length;
  for (let i = shared < wordsFrom ? 0 : equalWordBytes(a, b, shared); i < shared; i++) {
    const difference = (a[i] as number) - (b[i] as number);
    if (difference !== 0) return difference;
  }
  return a.length - b.length;
}

/** Returns the length of the equal blocks at the start. This takes a sixth of the time that comparing bytes takes. */
function equalWordBytes(a: Uint8Array, b: Uint8Array, shared: number): number {
  if (a[0] !== b[0]) return 0;
  const wordsOfA = new DataView(a.buffer, a.byteOffset, shared);
  const wordsOfB = new DataView(b.buffer, b.byteOffset, shared);
  let at = 0;
  for (; at + 16 <= shared; at += 16) {
    const first = wordsOfA.getInt32(at, true) ^ wordsOfB.getInt32(at, true);
    const second = wordsOfA.getInt32(at + 4, true) ^ wordsOfB.getInt32(at + 4, true);
    const third = wordsOfA.getInt32(at + 8, true) ^ wordsOfB.getInt32(at + 8, true);
    const fourth = wordsOfA.getInt32(at + 12, true) ^ wordsOfB.getInt32(at + 12, true);
    if ((first | second | third | fourth) !== 0) break;
  }
  return at;
}

/** Returns whether both have the same bytes. */
export function equalBytes(a: Uint8Array, b: Uint8Array): boolean {
  if (a === b) return true;
  if (a.length !== b.length) return false;
  for (let i = 0; i < a.length; i++) if (a[i] !== b[i]) return false;
  return true;
}

/** Joins `parts` to a new byte string. */
export function concatBytes(parts: readonly Uint8Array[]): Uint8Array {
  let length = 0;
  for (const part of parts) length += part.length;
  const whole = new Uint8Array(length);
  let at = 0;
  for (const part of parts) {
    whole.set(part, at);
    at += part.length;
  }
  return whole;
}

/** Returns a copy in its own memory. */
export function copyBytes(bytes: Uint8Array): Uint8Array {
  const copy = new Uint8Array(bytes.length);
  copy.set(bytes);
  return copy;
}

/** Encodes `text` as UTF-8. A lone surrogate becomes U+FFFD. */
export function utf8Encode(text: string): Uint8Array {
  const ascii = new Uint8Array(text.length);
  for (let i = 0; i < text.length; i++) {
    const unit = text.charCodeAt(i);
    if (unit > 0x7f) return utf8EncodeSlow(text);
    ascii[i] = unit;
  }
  return ascii;
}

function utf8EncodeSlow(text: string): Uint8Array {
  const out = new Uint8Array(text.length * 3);
  let at = 0;
  for (const symbol of text) {
    let point = symbol.codePointAt(0) as number;
    if (point >= 0xd800 && point <= 0xdfff) point = 0xfffd;
    if (point < 0x80) {
      out[at++] = point;
    } else if (point < 0x800) {
      out[at++] = 0xc0 | (point >> 6);
      out[at++] = 0x80 | (point & 0x3f);
    } else if (point < 0x10000) {
      out[at++] = 0xe0 | (point >> 12);
      out[at++] = 0x80 | ((point >> 6) & 0x3f);
      out[at++] = 0x80 | (point & 0x3f);
    } else {
      out[at++] = 0xf0 | (point >> 18);
      out[at++] = 0x80 | ((point >> 12) & 0x3f);
      out[at++] = 0x80 | ((point >> 6) & 0x3f);
      out[at++] = 0x80 | (point & 0x3f);
    }
  }
  return out.slice(0, at);
}

/** Engines limit the number of arguments of a call. */
const charactersPerCall = 4096;
/** Characters of the text that `utf8Decode` returns. Adding them to the text one by one takes several times as long. */
const units = new Uint16Array(charactersPerCall);

/** Decodes UTF-8. Each byte outside a valid sequence becomes U+FFFD. */
export function utf8Decode(bytes: Uint8Array): string {
  let text = "";
  let used = 0;
  let at = 0;
  while (at < bytes.length) {
    if (used > units.length - 2) {
      text += textOfUnits(used);
      used = 0;
    }
    const lead = bytes[at] as number;
    if (lead < 0x80) {
      units[used++] = lead;
      at += 1;
      continue;
    }
    const point = sequenceAt(bytes, at, lead);
    if (point < 0) units[used++] = 0xfffd;
    else if (point < 0x10000) units[used++] = point;
    else {
      units[used++] = 0xd800 + ((point - 0x10000) >> 10);
      units[used++] = 0xdc00 + (point & 0x3ff);
    }
    at += point < 0 ? 1 : point < 0x800 ? 2 : point < 0x10000 ? 3 : 4;
  }
  return text + textOfUnits(used);
}

const textOfUnits = (count: number): string =>
  String.fromCharCode.apply(undefined, units.subarray(0, count) as unknown as number[]);

/** Returns whether `bytes` is well-formed UTF-8, which proto3 requires for strings. */
export function isUtf8(bytes: Uint8Array): boolean {
  let at = 0;
  while (at < bytes.length) {
    const lead = bytes[at] as number;
    if (lead < 0x80) {
      at += 1;
      continue;
    }
    const point = sequenceAt(bytes, at, lead);
    if (point < 0) return false;
    at += point < 0x800 ? 2 : point < 0x10000 ? 3 : 4;
  }
  return true;
}

/** Returns the code point of the multi-byte sequence at `at`, or -1 if it is malformed. */
function sequenceAt(bytes: Uint8Array, at: number, lead: number): number {
  const size = lead >= 0xf0 ? 4 : lead >= 0xe0 ? 3 : 2;
  if (lead < 0xc2 || lead > 0xf4 || at + size > bytes.length) return -1;
  let point = lead & (0x7f >> size);
  for (let i = 1; i < size; i++) {
    const next = bytes[at + i] as number;
    if ((next & 0xc0) !== 0x80) return -1;
    point = (point << 6) | (next & 0x3f);
  }
  const least = size === 2 ? 0x80 : size === 3 ? 0x800 : 0x10000;
  if (point < least || point > 0x10ffff) return -1;
  return point >= 0xd800 && point <= 0xdfff ? -1 : point;
}

/** Formats bytes as lower-case hexadecimal. */
export function toHex(bytes: Uint8Array): string {
  let text = "";
  for (const byte of bytes) text += byte.toString(16).padStart(2, "0");
  return text;
}

/** Decodes the result of `toHex`. */
export function fromHex(text: string): Uint8Array {
  return Uint8Array.from({ length: text.length >> 1 }, (_, at) => Number.parseInt(text.slice(2 * at, 2 * at + 2), 16));
}

/**
 * Returns a string with one character for each byte. Such strings have the same order as the bytes, can be keys of a
 * `Map`, and need much less memory than a `Uint8Array`.
 */
export function textOfBytes(bytes: Uint8Array): string {
  if (bytes.length <= charactersPerCall) return String.fromCharCode.apply(undefined, bytes as unknown as number[]);
  let text = "";
  for (let at = 0; at < bytes.length; at += charactersPerCall) {
    text += textOfBytes(bytes.subarray(at, at + charactersPerCall));
  }
  return text;
}

/** The reverse of `textOfBytes`. */
export function bytesOfText(text: string): Uint8Array {
  const bytes = new Uint8Array(text.length);
  for (let at = 0; at < text.length; at++) bytes[at] = text.charCodeAt(at);
  return bytes;
}
