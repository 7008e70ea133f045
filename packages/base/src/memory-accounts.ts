/** Counts the memory for one purpose. Its user refuses further work when it is full. */
export class MemoryAccount {
  readonly bytesMax: number;
  #bytes = 0;

  constructor(bytesMax: number) {
    this.bytesMax = bytesMax;
  }

  get bytes(): number {
    return this.#bytes;
  }

  /** An empty account has room for anything, so that a small limit cannot stop all work. */
  hasRoom(bytes: number): boolean {
    return this.#bytes === 0 || this.#bytes + bytes <= this.bytesMax;
  }

  /** Counts the bytes if there is room for them. */
  tryAdd(bytes: number): boolean {
    const hasRoom = this.hasRoom(bytes);
    if (hasRoom) this.#bytes += bytes;
    return hasRoom;
  }

  /** @param bytes negative if they were freed. */
  add(bytes: number): void {
    this.#bytes += bytes;
  }
}

/** `older` is the oldest holder too, but spares the one that has just grown. */
export type EvictionOrder = "oldest" | "older" | "largest";

/** Counts the memory of several holders. Above its limit it evicts some, so that those that stall cannot keep others out. */
export class EvictingAccount<Holder> {
  readonly #bytesMax: number;
  readonly #order: EvictionOrder;
  readonly #evict: (holder: Holder) => void;
  /** The oldest first. */
  readonly #holders: Map<Holder, number> = new Map();
  #bytes = 0;

  /** @param evict must free the memory of a holder. It no longer counts. */
  constructor(bytesMax: number, order: EvictionOrder, evict: (holder: Holder) => void) {
    this.#bytesMax = bytesMax;
    this.#order = order;
    this.#evict = evict;
  }

  get bytes(): number {
    return this.#bytes;
  }

  add(holder: Holder, bytes: number): void {
    this.set(holder, (this.#holders.get(holder) ?? 0) + bytes);
  }

  set(holder: Holder, bytes: number): void {
    if (bytes === 0) return this.release(holder);
    this.#bytes += bytes - (this.#holders.get(holder) ?? 0);
    this.#holders.set(holder, bytes);
    while (this.#bytes > this.#bytesMax) {
      const victim = this.#victim();
      if (victim === holder && this.#order === "older") return;
      this.release(victim);
      this.#evict(victim);
    }
  }

  release(holder: Holder): void {
    this.#bytes -= this.#holders.get(holder) ?? 0;
    this.#holders.delete(holder);
  }

  #victim(): Holder {
    if (this.#order !== "largest") return this.#holders.keys().next().value as Holder;
    return [...this.#holders].reduce((largest, other) => (other[1] > largest[1] ? other : largest))[0];
  }
}
