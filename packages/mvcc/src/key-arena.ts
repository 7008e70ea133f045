import { invariant } from "@quorate/base";

/** A reference counts in units of 8 bytes, so that its 32 bits can address 32 GiB of keys. */
const chunkBytes = 1 << 18;
const unitShift = 15;
/** A longer key, with its header, gets its own chunk. */
const sharedMax: number = chunkBytes / 4;
const chunksMax = 2 ** (32 - unitShift);
/** Writers should stop before the arena is full, because committed writes must still have room. */
const chunksReserved = 16_384;
const unitMask = (1 << unitShift) - 1;

/** Is called when the arena has moved a key. */
export interface KeyMoveListener {
  onKeyMoved(slot: number, ref: number): void;
}

/** Each search of a key reads all of it. So a long key counts as several short ones. */
export function keyWork(key: Uint8Array): number {
  return 1 + (key.length >> 10);
}

/**
 * Stores the bytes of all keys in chunks of 256 KiB, without an object for each key:
 *
 * ```
 *  | u32 slot | u32 length | bytes … | padding to 8 |
 * ```
 *
 * Slot 0 marks a freed key. A `ref` is the position of a key.
 *
 * When less than half of a full chunk is still in use, its keys are moved to the current chunk, and it is released. So
 * the arena needs at most about twice the memory of its keys. Refs change only by these moves, and the owner is told.
 */
export class KeyArena {
  readonly #bytes: Uint8Array[] = [];
  readonly #words: Uint32Array[] = [];
  /** Used bytes of each chunk, with headers and padding. */
  readonly #live: number[] = [];
  /** Numbers of released chunks. */
  readonly #vacant: number[] = [];
  readonly #owner: KeyMoveListener;
  #current = -1;
  #end = chunkBytes;

  constructor(owner: KeyMoveListener) {
    this.#owner = owner;
  }

  /** Bytes of all chunks. */
  get byteSize(): number {
    let size = 0;
    for (const chunk of this.#bytes) size += chunk.length;
    return size;
  }

  /** Bytes of the stored keys, with headers and padding. */
  get usedBytes(): number {
    let size = 0;
    for (const live of this.#live) size += live;
    return size;
  }

  /** Whether there is little room for further keys. This needs about 28 GiB of keys, or 110,000 keys above 64 KiB. */
  get isNearlyFull(): boolean {
    return this.#bytes.length - this.#vacant.length > chunksMax - chunksReserved;
  }

  /** Copies `key` into the arena, and returns its ref. */
  store(slot: number, key: Uint8Array): number {
    const ref = this.#reserve(slot, key.length);
    const bytes = this.#bytes[ref >>> unitShift] as Uint8Array;
    const start = ((ref & unitMask) << 3) + 8;
    if (key.length > 24) bytes.set(key, start);
    else for (let i = 0; i < key.length; i++) bytes[start + i] = key[i] as number;
    return ref;
  }

  /** Frees the key at `ref`. This can move other keys, and then calls the owner. */
  release(ref: number): void {
    const chunk = ref >>> unitShift;
    const words = this.#words[chunk] as Uint32Array;
    const at = (ref & unitMask) << 1;
    invariant(words[at] !== 0, "a key was freed twice");
    words[at] = 0;
    const live = (this.#live[chunk] as number) - recordBytes(words[at + 1] as number);
    this.#live[chunk] = live;
    if (chunk === this.#current) return;
    if (live === 0) this.#drop(chunk);
    else if (live < chunkBytes / 2) this.#evacuate(chunk);
  }

  length(ref: number): number {
    return (this.#words[ref >>> unitShift] as Uint32Array)[((ref & unitMask) << 1) + 1] as number;
  }

  /** Returns a copy of the key at `ref`. */
  copy(ref: number): Uint8Array {
    const start = ((ref & unitMask) << 3) + 8;
    return (this.#bytes[ref >>> unitShift] as Uint8Array).slice(start, start + this.length(ref));
  }

  /** Compares the key at `ref` with `key`. Their first `from` bytes must be equal. */
  compare(ref: number, key: Uint8Array, from: number): number {
    const bytes = this.#bytes[ref >>> unitShift] as Uint8Array;
    const start = ((ref & unitMask) << 3) + 8;
    const length = this.length(ref);
    const common = length < key.length ? length : key.length;
    for (let i = from; i < common; i++) {
      const difference = (bytes[start + i] as number) - (key[i] as number);
      if (difference !== 0) return difference;
    }
    return length - key.length;
  }

  /** Returns the length of the common prefix of the key at `ref` and `key`, at most `lengthMax`. */
  commonPrefixWith(ref: number, key: Uint8Array, lengthMax: number): number {
    const bytes = this.#bytes[ref >>> unitShift] as Uint8Array;
    const start = ((ref & unitMask) << 3) + 8;
    const end = Math.min(lengthMax, this.length(ref), key.length);
    let i = 0;
    while (i < end && bytes[start + i] === key[i]) i++;
    return i;
  }

  /** Returns the length of the common prefix of two stored keys. */
  commonPrefix(ref: number, other: number): number {
    const a = this.#bytes[ref >>> unitShift] as Uint8Array;
    const b = this.#bytes[other >>> unitShift] as Uint8Array;
    const startA = ((ref & unitMask) << 3) + 8;
    const startB = ((other & unitMask) << 3) + 8;
    const end = Math.min(this.length(ref), this.length(other));
    let i = 0;
    while (i < end && a[startA + i] === b[startB + i]) i++;
    return i;
  }

  /** Returns the four bytes from `at` on as a big-endian number. Missing bytes count as 0. */
  head(ref: number, at: number): number {
    const length = this.length(ref);
    const bytes = this.#bytes[ref >>> unitShift] as Uint8Array;
    const start = ((ref & unitMask) << 3) + 8;
    let head = 0;
    for (let i = at; i < at + 4; i++) head = (head << 8) | (i < length ? (bytes[start + i] as number) : 0);
    return head >>> 0;
  }

  #reserve(slot: number, length: number): number {
    const size = recordBytes(length);
    if (size > sharedMax) return this.#reserveChunk(slot, length, size);
    if (this.#end + size > chunkBytes) this.#openChunk();
    const chunk = this.#current;
    const unit = this.#end >>> 3;
    this.#end += size;
    this.#live[chunk] = (this.#live[chunk] as number) + size;
    const words = this.#words[chunk] as Uint32Array;
    words[unit << 1] = slot;
    words[(unit << 1) + 1] = length;
    return ((chunk << unitShift) | unit) >>> 0;
  }

  /**
   * Starts a new current chunk. If less than half of the last one is in use, its keys move to the new chunk. After that
   * the new one still has space for any key.
   */
  #openChunk(): void {
    const full = this.#current;
    this.#current = this.#addChunk(chunkBytes);
    this.#end = 0;
    if (full >= 0 && (this.#live[full] as number) < chunkBytes / 2) this.#evacuate(full);
  }

  #reserveChunk(slot: number, length: number, size: number): number {
    const chunk = this.#addChunk(size);
    this.#live[chunk] = size;
    const words = this.#words[chunk] as Uint32Array;
    words[0] = slot;
    words[1] = length;
    return (chunk << unitShift) >>> 0;
  }

  #addChunk(size: number): number {
    const chunk = this.#vacant.pop() ?? this.#bytes.length;
    invariant(chunk < chunksMax, "the key arena is full", () => ({ chunk }));
    const buffer = new ArrayBuffer(size);
    this.#bytes[chunk] = new Uint8Array(buffer);
    this.#words[chunk] = new Uint32Array(buffer);
    this.#live[chunk] = 0;
    return chunk;
  }

  #drop(chunk: number): void {
    this.#bytes[chunk] = new Uint8Array(0);
    this.#words[chunk] = new Uint32Array(0);
    this.#vacant.push(chunk);
  }

  /** Checks the count of used bytes in each chunk. For tests and simulation. */
  verify(): void {
    this.#words.forEach((words, chunk) => {
      let live = 0;
      for (let at = 0; at < words.length;) {
        const bytes = recordBytes(words[at + 1] as number);
        if (words[at] !== 0) live += bytes;
        at += bytes >>> 2;
      }
      invariant(live === this.#live[chunk], "the count of used bytes in a key chunk is wrong", () => ({ chunk, live }));
    });
  }

  /** Moves the remaining keys of a chunk to the current one, and releases the chunk. */
  #evacuate(chunk: number): void {
    const words = this.#words[chunk] as Uint32Array;
    const bytes = this.#bytes[chunk] as Uint8Array;
    let at = 0;
    while (at < chunkBytes) {
      const slot = words[at >>> 2] as number;
      const length = words[(at >>> 2) + 1] as number;
      // The unused end of a chunk is zero. It looks like freed keys of length 0.
      if (slot !== 0) {
        const ref = this.#reserve(slot, length);
        const target = this.#bytes[ref >>> unitShift] as Uint8Array;
        target.set(bytes.subarray(at + 8, at + 8 + length), ((ref & unitMask) << 3) + 8);
        this.#owner.onKeyMoved(slot, ref);
      }
      at += recordBytes(length);
    }
    this.#live[chunk] = 0;
    this.#drop(chunk);
  }
}

export const recordBytes = (length: number): number => 8 + ((length + 7) & ~7);
