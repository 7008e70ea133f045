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
  if (shared >= wordsFrom && a[0] === b[0]) return compareViews(dataViewOf(a), 0, a.length, dataViewOf(b), 0, b.length);
  for (let i = 0; i < shared; i++) {
    const difference = (a[i] as number) - (b[i] as number);
    if (difference !== 0) return difference;
  }
  return a.length - b.length;
}

/** Returns a view of the same memory. */
export const dataViewOf = (bytes: Uint8Array): DataView => new DataView(bytes.buffer, bytes.byteOffset, bytes.length);

/**
 * Returns how many of the first `length` bytes from `a[fromA]` and `b[fromB]` on are equal. It skips equal blocks in a sixth
 * of the time that their bytes would take.
 */
export function commonLength(a: DataView, fromA: number, b: DataView, fromB: number, length: number): number {
  let at = 0;
  for (; at + 16 <= length; at += 16) {
    const first = a.getInt32(fromA + at, true) ^ b.getInt32(fromB + at, true);
    const second = a.getInt32(fromA + at + 4, true) ^ b.getInt32(fromB + at + 4, true);
    const third = a.getInt32(fromA + at + 8, true) ^ b.getInt32(fromB + at + 8, true);
    const fourth = a.getInt32(fromA + at + 12, true) ^ b.getInt32(fromB + at + 12, true);
    if ((first | second | third | fourth) !== 0) break;
  }
  while (at < length && a.getUint8(fromA + at) === b.getUint8(fromB + at)) at++;
  return at;
}

/**
 * Like `compareBytes`, for `a[fromA, toA)` and `b[fromB, toB)`. To create a view takes longer than most comparisons, so a
 * sort should keep its views.
 */
export function compareViews(a: DataView, fromA: number, toA: number, b: DataView, fromB: number, toB: number): number {
  const shared = Math.min(toA - fromA, toB - fromB);
  const at = commonLength(a, fromA, b, fromB, shared);
  return at < shared ? a.getUint8(fromA + at) - b.getUint8(fromB + at) : toA - fromA - (toB - fromB);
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

/** Decodes hexadecimal digits. Unlike `Uint8Array.fromHex`, it does not throw for a malformed text. */
export function fromHex(text: string): Uint8Array {
  return Uint8Array.from({ length: text.length >> 1 }, (_, at) => Number.parseInt(text.slice(2 * at, 2 * at + 2), 16));
}

/** Engines limit the number of arguments of a call. */
const charactersPerCall = 4096;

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
