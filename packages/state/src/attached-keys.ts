/** A chunk has 64 keys. */
const shift = 6;
const mask = 63;

/** A lease, for `AttachedKeys`. */
export interface AttachedLease {
  /** The slots of its keys, in no particular order. */
  slots: number[];
}

/** Shared by all leases without keys, to save memory. Never changed. */
export const noSlots: number[] = [];

interface Chunk<Owner> {
  readonly owners: (Owner | undefined)[];
  /** The position of each key in the `slots` of its owner. */
  readonly positions: number[];
  used: number;
}

/**
 * The lease of each attached key. The key index has a slot for each key, and this class stores only these numbers.
 *
 * A `Map` with the keys themselves would need more memory. Besides, clients could make it slow: V8 computes the same hash
 * for all keys of the same length above 16,383 bytes, and a large map takes more than 100 ms when it grows.
 */
export class AttachedKeys<Owner extends AttachedLease> {
  readonly #chunks: (Chunk<Owner> | undefined)[] = [];

  ownerOf(slot: number): Owner | undefined {
    return this.#chunks[slot >>> shift]?.owners[slot & mask];
  }

  /** Attaches a key that has no owner. */
  attach(slot: number, owner: Owner): void {
    const chunk = this.#chunkOf(slot);
    chunk.used += 1;
    chunk.owners[slot & mask] = owner;
    chunk.positions[slot & mask] = owner.slots.length;
    if (owner.slots === noSlots) owner.slots = [slot];
    else owner.slots.push(slot);
  }

  detach(slot: number): void {
    const chunk = this.#chunks[slot >>> shift];
    const owner = chunk?.owners[slot & mask];
    if (chunk === undefined || owner === undefined) return;
    // The last key of the owner takes the position of this one.
    const last = owner.slots.pop() as number;
    const position = chunk.positions[slot & mask] as number;
    if (last !== slot) {
      owner.slots[position] = last;
      this.#chunkOf(last).positions[last & mask] = position;
    }
    chunk.owners[slot & mask] = undefined;
    chunk.used -= 1;
    if (chunk.used === 0) this.#chunks[slot >>> shift] = undefined;
  }

  #chunkOf(slot: number): Chunk<Owner> {
    const at = slot >>> shift;
    while (this.#chunks.length <= at) this.#chunks.push(undefined);
    return (this.#chunks[at] ??= {
      owners: new Array<Owner | undefined>(mask + 1).fill(undefined),
      positions: new Array<number>(mask + 1).fill(0),
      used: 0,
    });
  }
}
