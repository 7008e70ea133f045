const smallestBits = 6;
/** 2^32 divided by the golden ratio. It spreads keys that follow each other over the table. */
const spread = 0x9e3779b1;

/**
 * A map from integers of 0 or more to objects, for entries that come and go quickly.
 *
 * V8's `Map` replaces its table when many entries were deleted, and each old table refers to the next one. As soon as
 * one of them is in the old generation, all later tables and their entries survive until the next full collection. With
 * thousands of short-lived entries per second, most of the time of the garbage collector goes into copying them.
 *
 * This map is a hash table with linear probing. To delete an entry, it moves the following ones. So it replaces its
 * table only if the number of entries changes much, and then it clears the old one.
 */
export class IntegerMap<V extends object> {
  /** The capacity is two to the power of this. */
  #bits = smallestBits;
  #keys: number[] = new Array<number>(1 << smallestBits).fill(-1);
  #values: (V | undefined)[] = new Array<V | undefined>(1 << smallestBits).fill(undefined);
  #size = 0;
  readonly #secret: number;

  /**
   * @param secret a random integer below 2^31. Required if strangers choose the keys: otherwise they could choose many
   *   that belong to the same slot, and make the map slow.
   */
  constructor(secret = 0) {
    this.#secret = secret;
  }

  get size(): number {
    return this.#size;
  }

  /** Returns the first slot for a key. If it is in use, the key belongs to one of the next slots. */
  #firstSlot(key: number): number {
    return Math.imul(key ^ this.#secret, spread) >>> (32 - this.#bits);
  }

  /** Returns the slot of a key, or the free slot where it belongs. */
  #slotOf(key: number): number {
    const keys = this.#keys;
    const mask = keys.length - 1;
    let slot = this.#firstSlot(key);
    while (keys[slot] !== key && keys[slot] !== -1) slot = (slot + 1) & mask;
    return slot;
  }

  get(key: number): V | undefined {
    return this.#values[this.#slotOf(key)];
  }

  has(key: number): boolean {
    return this.#values[this.#slotOf(key)] !== undefined;
  }

  set(key: number, value: V): void {
    const slot = this.#slotOf(key);
    const isNew = this.#values[slot] === undefined;
    this.#keys[slot] = key;
    this.#values[slot] = value;
    if (!isNew) return;
    this.#size += 1;
    if (this.#size * 2 > this.#keys.length) this.#resize(this.#bits + 1);
  }

  delete(key: number): boolean {
    const keys = this.#keys;
    const values = this.#values;
    const mask = keys.length - 1;
    let free = this.#slotOf(key);
    if (values[free] === undefined) return false;
    this.#size -= 1;
    // An entry may move to the free slot unless this is before its first slot.
    for (let slot = (free + 1) & mask; keys[slot] !== -1; slot = (slot + 1) & mask) {
      const first = this.#firstSlot(keys[slot] as number);
      if (((slot - first) & mask) < ((slot - free) & mask)) continue;
      keys[free] = keys[slot] as number;
      values[free] = values[slot];
      free = slot;
    }
    keys[free] = -1;
    values[free] = undefined;
    if (this.#size * 8 < keys.length && this.#bits > smallestBits) this.#resize(this.#bits - 1);
    return true;
  }

  #resize(bits: number): void {
    const keys = this.#keys;
    const values = this.#values;
    this.#bits = bits;
    // Not `2 ** bits`: the result is a floating-point number, for which V8 creates a slow array.
    this.#keys = new Array<number>(1 << bits).fill(-1);
    this.#values = new Array<V | undefined>(1 << bits).fill(undefined);
    for (let i = 0; i < keys.length; i++) {
      const value = values[i];
      if (value === undefined) continue;
      const slot = this.#slotOf(keys[i] as number);
      this.#keys[slot] = keys[i] as number;
      this.#values[slot] = value;
    }
    // The old table may be in the old generation. Then it would keep its entries alive until the next full collection.
    values.fill(undefined);
  }

  /** Returns all values in any order. The map may change afterwards. */
  values(): V[] {
    return this.#values.filter((value) => value !== undefined);
  }
}
