/** Counters for millions of keys, in fixed memory. */
import { invariant } from "@quorate/base";

const loadMax = 0.8;

/** Adds a byte to a multiplicative hash of 32 bits. */
export function hashWith(hash: number, byte: number, factor = 0x9e3779b1): number {
  const mixed = Math.imul(hash + byte + 1, factor);
  return mixed ^ (mixed >>> 15);
}

export function keyHashOf(key: Uint8Array, factor?: number): number {
  let hash = key.length;
  for (let at = 0; at < key.length; at++) hash = hashWith(hash, key[at] as number, factor);
  return hashWith(hash, 0, factor) >>> 0;
}

/** A hash table with linear probing. It keeps a hash of 64 bits in place of each key, so a slot takes 24 bytes. */
export class KeyTable {
  readonly revisions: Uint32Array;
  /** Of all revisions. */
  readonly bytes: Float64Array;
  /** 0 for a deleted key. */
  readonly liveBytes: Uint32Array;
  readonly #hashes: Uint32Array;
  #size = 0;

  /** @param keys the expected number. The table has room for random deviations. */
  constructor(keys: number) {
    const slots = Math.ceil(keys / loadMax) + 1000;
    this.revisions = new Uint32Array(slots);
    this.bytes = new Float64Array(slots);
    this.liveBytes = new Uint32Array(slots);
    this.#hashes = new Uint32Array(2 * slots);
  }

  /** Counts one revision, and returns the slot of its key. @param hash is `hashOf(key)`. */
  add(key: Uint8Array, hash: number, bytes: number): number {
    const { revisions } = this;
    const hashes = this.#hashes;
    const second = keyHashOf(key, 0x85ebca6b);
    let slot = second % revisions.length;
    while (revisions[slot] !== 0 && (hashes[2 * slot] !== hash || hashes[2 * slot + 1] !== second))
      slot = (slot + 1) % revisions.length;
    if (revisions[slot] === 0) {
      invariant(++this.#size < revisions.length, "the table of keys is full");
      hashes[2 * slot] = hash;
      hashes[2 * slot + 1] = second;
    }
    (revisions[slot] as number) += 1;
    (this.bytes[slot] as number) += bytes;
    return slot;
  }

  clear(): void {
    for (const column of [this.revisions, this.bytes, this.liveBytes]) column.fill(0);
    this.#size = 0;
  }
}
