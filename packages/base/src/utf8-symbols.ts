/** Splits any bytes into the symbols of UTF-8, as a `range` over a string does in Go. */

/** Returns the length of the UTF-8 sequence that starts with this byte. 0 if none does. */
function sequenceLength(lead: number): number {
  if (lead < 0x80) return 1;
  if (lead < 0xc2 || lead > 0xf4) return 0;
  return lead >= 0xf0 ? 4 : lead >= 0xe0 ? 3 : 2;
}

/** The lowest code points of sequences with 0 to 4 bytes. */
const lowest = [0, 0, 0x80, 0x800, 0x10000] as const;

/**
 * Returns the code point at this place, or undefined if the bytes are not valid UTF-8. `TextDecoder` would throw an
 * exception for each such byte, which takes seconds for a large binary value.
 */
function codePointAt(bytes: Uint8Array, at: number, length: number): number | undefined {
  const lead = bytes[at] as number;
  if (length < 2) return length === 1 ? lead : undefined;
  let point = lead & (0x7f >> length);
  for (let i = at + 1; i < at + length; i++) {
    const next = bytes[i] ?? 0;
    if ((next & 0xc0) !== 0x80) return undefined;
    point = (point << 6) | (next & 0x3f);
  }
  const isSurrogate = point >= 0xd800 && point < 0xe000;
  return isSurrogate || point < (lowest[length] as number) || point > 0x10ffff ? undefined : point;
}

/** Splits bytes into symbols. A byte outside valid UTF-8 is a number. */
export function* symbolsOf(bytes: Uint8Array): Generator<string | number> {
  for (let at = 0; at < bytes.length;) {
    const lead = bytes[at] as number;
    const length = sequenceLength(lead);
    const point = codePointAt(bytes, at, length);
    yield point === undefined ? lead : String.fromCodePoint(point);
    at += point === undefined ? 1 : length;
  }
}
