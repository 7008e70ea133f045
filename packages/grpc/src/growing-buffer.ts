/** Size of the first buffer. Thousands of calls can begin a message and never continue it. */
const firstBytes = 1024;
/** After this many bytes, the buffer grows faster. */
const trustedBytes = 128 * 1024;
/**
 * After this many bytes, the buffer gets its full size. The system provides the memory only when it is written, and
 * growing step by step would copy up to hundreds of megabytes in one turn.
 */
const copiedBytesMax = 2 * 1024 * 1024;

/**
 * From this size, glibc maps a block separately, and returns it to the system when it is freed. A smaller one leaves a hole
 * that stays resident. Small blocks soon divide that hole, so the next large message needs new memory.
 */
const mappedBytes = 32 * 1024 * 1024;

const allocate = (bytes: number): Buffer =>
  bytes > mappedBytes / 4 && bytes < mappedBytes
    ? Buffer.allocUnsafeSlow(mappedBytes).subarray(0, bytes)
    : Buffer.allocUnsafeSlow(bytes);

const noBytes: Buffer = Buffer.alloc(0);

/**
 * Joins pieces of any size in a buffer that grows with them. A list of pieces would need a hundred times as much memory
 * if each piece has only one byte.
 */
export class GrowingBuffer {
  #bytes: Buffer = noBytes;
  #length = 0;

  get length(): number {
    return this.#length;
  }

  /** The bytes to count in a budget. A buffer that has grown faster can be mostly empty, so it counts as a whole. */
  get heldBytes(): number {
    return this.#length > trustedBytes ? this.#bytes.length : this.#length;
  }

  /** Appends `bytes[start, end)`. @param lengthMax maximum length of all pieces together. */
  append(bytes: Buffer, start: number, end: number, lengthMax: number): void {
    const length = this.#length + end - start;
    if (this.#bytes.length < length) this.#grow(length, lengthMax);
    bytes.copy(this.#bytes, this.#length, start, end);
    this.#length = length;
  }

  #grow(length: number, lengthMax: number): void {
    let size = this.#bytes.length === 0 ? firstBytes : this.#bytes.length;
    while (size < length) size *= size < trustedBytes ? 2 : 16;
    if (size > copiedBytesMax) size = lengthMax;
    const larger = allocate(Math.max(length, Math.min(size, lengthMax)));
    this.#bytes.copy(larger, 0, 0, this.#length);
    this.#bytes = larger;
  }

  /** Returns all pieces, and forgets them. */
  take(): Buffer {
    const bytes = this.#bytes.subarray(0, this.#length);
    this.drop();
    return bytes;
  }

  drop(): void {
    this.#bytes = noBytes;
    this.#length = 0;
  }
}
