/**
 * Checksums of database pages. The last eight bytes of a page are a mark and a checksum of all bytes before it.
 *
 * bbolt has checksums only for its meta pages. It never reads beyond the last element of a page, so it can read our
 * pages. Pages that bbolt wrote have no checksum. The meta page says whether all pages of its tree have one. If so, a
 * page without a checksum is damaged. When bbolt writes again, it clears this field. The mark depends on the number of
 * the page, so that a copied value does not look like a checksum.
 *
 * ```
 * page   header | elements … | keys and values … | unused | u32 mark ^ id | u32 checksum
 * ```
 */
export const checksumBytes = 8;

/** Number of pages for `size` bytes of content and the checksum. */
export const pagesFor = (size: number, pageSize: number): number => Math.ceil((size + checksumBytes) / pageSize);

export const checksumMark = 0x6c61_6573;

const markAt = (words: Uint32Array, base: number): number => ((words[base >>> 2] as number) ^ checksumMark) >>> 0;

/** Writes the checksum of the page at `base`, which is `length` bytes long. */
export function writeChecksum(words: Uint32Array, base: number, length: number): void {
  const end = (base + length - checksumBytes) >>> 2;
  words[end] = markAt(words, base);
  words[end + 1] = checksum(words, base >>> 2, end);
}

/** Whether a page has a checksum, correct or not. */
export function hasChecksum(words: Uint32Array, base: number, length: number): boolean {
  return words[(base + length - checksumBytes) >>> 2] === markAt(words, base);
}

/** Whether the content of a page differs from its checksum. */
export function isChecksumWrong(words: Uint32Array, base: number, length: number): boolean {
  const end = (base + length - checksumBytes) >>> 2;
  return words[end + 1] !== checksum(words, base >>> 2, end);
}

/**
 * A checksum of 32-bit words, faster in JavaScript than a CRC. It has four independent lanes, so that the processor can
 * multiply in parallel. Each step is invertible, so damage within one word always changes the result.
 */
function checksum(words: Uint32Array, from: number, to: number): number {
  let a = 0x243f6a88;
  let b = 0x85a308d3 | 0;
  let c = 0x13198a2e;
  let d = 0x03707344;
  // With `| 0`, V8 needs no checks for an overflow of the index.
  let at = from | 0;
  for (const last = (to - 3) | 0; at < last; at = (at + 4) | 0) {
    a = mixed(a, words[at] as number);
    b = mixed(b, words[(at + 1) | 0] as number);
    c = mixed(c, words[(at + 2) | 0] as number);
    d = mixed(d, words[(at + 3) | 0] as number);
  }
  for (; at < to; at++) a = mixed(a, words[at] as number);
  return mixed(mixed(mixed(a, b), c), d) >>> 0;
}

function mixed(sum: number, word: number): number {
  const product = Math.imul(sum ^ word, 0x9e3779b1);
  return (product << 13) | (product >>> 19);
}
