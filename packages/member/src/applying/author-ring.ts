/**
 * Ring buffer with the time and the author of the last writes that this member received. It exists only in memory.
 *
 * The ring consists of chunks, which are allocated on demand and evicted oldest first. A record has 10 bytes:
 *
 * ```
 *   offsets   u32   revision minus the first revision of the chunk, ascending
 *   seconds   u32   Unix time
 *   slots     u16   position in the chunk's own list of authors
 * ```
 */
import { invariant } from "@quorate/base";
import type { Author } from "../requests/author.ts";

const recordsMax = 1_000_000;
const recordsPerChunk = 2048;
const chunkBytes = 10 * recordsPerChunk;
const u32Max = 2 ** 32 - 1;

/** An estimate: the object, and its texts twice with two bytes for each character. */
const bytesOf = ({ key }: Author): number => 128 + 4 * key.length;

interface Chunk {
  readonly firstRevision: number;
  readonly offsets: Uint32Array;
  readonly seconds: Uint32Array;
  readonly slots: Uint16Array;
  readonly authors: Author[];
  count: number;
  bytes: number;
}

export interface AuthorRecord {
  readonly author: Author;
  /** Unix time, by the clock of this member. */
  readonly seconds: number;
}

/** Binary search. Returns the last position below `count` whose value is at most `limit`, or -1. */
function lastAtMost(count: number, limit: number, valueAt: (at: number) => number): number {
  let lo = 0;
  let hi = count;
  while (lo < hi) {
    const middle = (lo + hi) >>> 1;
    if (valueAt(middle) <= limit) lo = middle + 1;
    else hi = middle;
  }
  return lo - 1;
}

export class AuthorRing {
  /** The revision of the last record that was added, or 0. */
  newestRevision = 0;
  /** Records up to this revision were evicted. */
  evictedRevision = 0;
  bytes = 0;
  readonly #bytesMax: number;
  readonly #chunks: Chunk[] = [];
  #count = 0;
  /** The slots of the authors in the newest chunk, by their keys. */
  readonly #slots: Map<string, number> = new Map();

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  /** @param revision higher than all earlier ones. */
  add(revision: number, wallMs: number, author: Author): void {
    invariant(revision > this.newestRevision, "a revision gets a second author");
    let chunk = this.#chunks[this.#chunks.length - 1];
    if (chunk === undefined || chunk.count === recordsPerChunk || revision - chunk.firstRevision > u32Max)
      chunk = this.#addChunk(revision);
    let slot = this.#slots.get(author.key);
    if (slot === undefined) {
      slot = chunk.authors.push(author) - 1;
      this.#slots.set(author.key, slot);
      chunk.bytes += bytesOf(author);
      this.bytes += bytesOf(author);
    }
    chunk.offsets[chunk.count] = revision - chunk.firstRevision;
    chunk.seconds[chunk.count] = Math.min(Math.max(wallMs / 1000, 0), u32Max);
    chunk.slots[chunk.count] = slot;
    chunk.count += 1;
    this.#count += 1;
    this.newestRevision = revision;
    while (this.bytes > this.#bytesMax || this.#count >= recordsMax + recordsPerChunk) this.#evictOldest();
  }

  #addChunk(firstRevision: number): Chunk {
    const chunk: Chunk = {
      firstRevision,
      offsets: new Uint32Array(recordsPerChunk),
      seconds: new Uint32Array(recordsPerChunk),
      slots: new Uint16Array(recordsPerChunk),
      authors: [],
      count: 0,
      bytes: chunkBytes,
    };
    this.#chunks.push(chunk);
    this.#slots.clear();
    this.bytes += chunkBytes;
    return chunk;
  }

  #evictOldest(): void {
    const { firstRevision, offsets, count, bytes } = this.#chunks.shift() as Chunk;
    this.evictedRevision = firstRevision + (offsets[count - 1] as number);
    this.#count -= count;
    this.bytes -= bytes;
  }

  clear(): void {
    while (this.#chunks.length > 0) this.#evictOldest();
  }

  find(revision: number): AuthorRecord | undefined {
    const chunks = this.#chunks;
    const chunk = chunks[lastAtMost(chunks.length, revision, (at) => (chunks[at] as Chunk).firstRevision)];
    if (chunk === undefined) return undefined;
    const offset = revision - chunk.firstRevision;
    const found = lastAtMost(chunk.count, offset, (at) => chunk.offsets[at] as number);
    if (chunk.offsets[found] !== offset) return undefined;
    return { author: chunk.authors[chunk.slots[found] as number] as Author, seconds: chunk.seconds[found] as number };
  }
}
