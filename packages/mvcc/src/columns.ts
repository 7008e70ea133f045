/** Growing lists of numbers, stored in chunks. They need no object for each number, and copy only their first chunk. */

const shift = 12;
const mask: number = (1 << shift) - 1;
/** The first chunk begins with this length and grows by this factor, because a lock sorts only a few keys in each call. */
const firstLength = 8;

/** Returns the chunk for the item at `index`, which follows the last one. */
function chunkFor<T extends Float64Array | Uint32Array>(
  chunks: T[],
  index: number,
  Chunk: new (length: number) => T,
): T {
  const chunk = chunks[index >>> shift];
  if (chunk !== undefined && (index & mask) < chunk.length) return chunk;
  const grown = new Chunk(Math.min(Math.max(1, index) * firstLength, 1 << shift));
  if (chunk !== undefined) grown.set(chunk);
  chunks[index >>> shift] = grown;
  return grown;
}

/** A list of safe integers. */
export class NumberColumn {
  readonly #chunks: Float64Array[] = [];
  length = 0;

  push(value: number): void {
    chunkFor(this.#chunks, this.length, Float64Array)[this.length & mask] = value;
    this.length += 1;
  }

  at(index: number): number {
    return (this.#chunks[index >>> shift] as Float64Array)[index & mask] as number;
  }
}

/** A list of unsigned 32-bit integers. */
export class WordColumn {
  readonly #chunks: Uint32Array[] = [];
  length = 0;

  push(value: number): void {
    chunkFor(this.#chunks, this.length, Uint32Array)[this.length & mask] = value;
    this.length += 1;
  }

  at(index: number): number {
    return (this.#chunks[index >>> shift] as Uint32Array)[index & mask] as number;
  }

  set(index: number, value: number): void {
    (this.#chunks[index >>> shift] as Uint32Array)[index & mask] = value;
  }

  /** Removes all items from index `length` on, and releases their memory. */
  truncate(length: number): void {
    this.length = length;
    this.#chunks.length = Math.min(this.#chunks.length, (length + mask) >>> shift);
  }
}
