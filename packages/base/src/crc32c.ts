/**
 * CRC-32C (Castagnoli) with the slicing-by-16 algorithm. It works like Go's `hash/crc32`: `crc32cUpdate(0, bytes)` is the
 * checksum of `bytes`, and further calls extend it.
 *
 * A native module would save only 0.1 µs for 300 bytes (ADR 1).
 */

const polynomial = 0x82f63b78;

function makeTables(): Int32Array {
  const tables = new Int32Array(16 * 256);
  for (let n = 0; n < 256; n++) {
    let crc = n;
    for (let bit = 0; bit < 8; bit++) crc = crc & 1 ? (crc >>> 1) ^ polynomial : crc >>> 1;
    tables[n] = crc;
  }
  for (let n = 0; n < 256; n++) {
    let crc = tables[n] as number;
    for (let slice = 1; slice < 16; slice++) {
      crc = (tables[crc & 0xff] as number) ^ (crc >>> 8);
      tables[slice * 256 + n] = crc;
    }
  }
  return tables;
}

const slices: Int32Array = makeTables();

/** From this size on, reading whole words saves more than their view costs. */
const viewBytesMin = 512;

/** Looks up the four bytes of a word in the four tables from `base` on. */
function ofWord(t: Int32Array, base: number, word: number): number {
  return (
    (t[base + 768 + (word & 0xff)] as number) ^
    (t[base + 512 + ((word >>> 8) & 0xff)] as number) ^
    (t[base + 256 + ((word >>> 16) & 0xff)] as number) ^
    (t[base + (word >>> 24)] as number)
  );
}

/** @param blocks a multiple of 16 bytes. */
function overBlocks(t: Int32Array, state: number, blocks: DataView): number {
  let c = state;
  for (let i = 0, end = blocks.byteLength; i < end; i += 16) {
    const rest =
      ofWord(t, 2048, blocks.getInt32(i + 4, true)) ^
      ofWord(t, 1024, blocks.getInt32(i + 8, true)) ^
      ofWord(t, 0, blocks.getInt32(i + 12, true));
    c = ofWord(t, 3072, c ^ blocks.getInt32(i, true)) ^ rest;
  }
  return c;
}

/**
 * Extends the checksum `crc` over `bytes[from, to)`.
 *
 * @param crc the checksum so far, unsigned 32 bits. 0 for a new checksum.
 * @returns the new checksum, unsigned 32 bits.
 */
export function crc32cUpdate(crc: number, bytes: Uint8Array, from = 0, to: number = bytes.length): number {
  let c = ~crc;
  let i = from;
  const t = slices;
  if (to - from >= viewBytesMin) {
    i = to - ((to - from) % 16);
    c = overBlocks(t, c, new DataView(bytes.buffer, bytes.byteOffset + from, i - from));
  }
  const sliced = to - 7;
  while (i < sliced) {
    c ^=
      (bytes[i] as number) |
      ((bytes[i + 1] as number) << 8) |
      ((bytes[i + 2] as number) << 16) |
      ((bytes[i + 3] as number) << 24);
    c =
      (t[1792 + (c & 0xff)] as number) ^
      (t[1536 + ((c >>> 8) & 0xff)] as number) ^
      (t[1280 + ((c >>> 16) & 0xff)] as number) ^
      (t[1024 + (c >>> 24)] as number) ^
      (t[768 + (bytes[i + 4] as number)] as number) ^
      (t[512 + (bytes[i + 5] as number)] as number) ^
      (t[256 + (bytes[i + 6] as number)] as number) ^
      (t[bytes[i + 7] as number] as number);
    i += 8;
  }
  while (i < to) {
    c = (t[(c ^ (bytes[i] as number)) & 0xff] as number) ^ (c >>> 8);
    i += 1;
  }
  return ~c >>> 0;
}
