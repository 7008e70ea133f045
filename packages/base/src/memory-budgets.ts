import type { CallPeer } from "./calls.ts";

/** Counts the memory for one purpose. Its user refuses further work when it is full. */
export class MemoryBudget {
  readonly #bytesMax: () => number;
  #bytes = 0;

  /** @param bytesMax a function if the limit changes. */
  constructor(bytesMax: number | (() => number)) {
    this.#bytesMax = typeof bytesMax === "number" ? () => bytesMax : bytesMax;
  }

  get bytesMax(): number {
    return this.#bytesMax();
  }

  get bytes(): number {
    return this.#bytes;
  }

  /** An empty budget has room for anything, so that a small limit cannot stop all work. */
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

/**
 * Tells whether a connection that has `held` of a memory budget may take more (dynamic thresholds, as in the buffers of
 * switches). Up to seven eighths of the budget, each may. Then the threshold falls with the square of the free part. So
 * the largest holder is refused first, and many leaks, one after the other, still leave room for small holders.
 */
export function isWithinShare(held: number, used: number, max: number): boolean {
  return held / max <= (8 * Math.max(0, 1 - used / max)) ** 2;
}

export interface ConnectionMemory {
  readonly peer: CallPeer;
  readonly bytes: number;
}

/** A memory budget that clients share. Memory without a `peer` is the server's own, and has only the limit of the budget. */
export class SharedMemoryBudget extends MemoryBudget {
  /** Called by `reportFull`, for the log. */
  onFull: (() => void) | undefined;
  /** Each connection may hold less than this, even if the budget is full. */
  ownBytes = 0;
  /** Frees a little memory of another budget, so that the limit of this one can rise. Returns false if it cannot. */
  reclaim: () => boolean = () => false;
  readonly #tellOwner: (() => void) | undefined;
  readonly #held: Map<CallPeer, number> = new Map();

  /** @param tellOwner also called by `reportFull`. */
  constructor(bytesMax: number | (() => number), tellOwner?: () => void) {
    super(bytesMax);
    this.#tellOwner = tellOwner;
  }

  /** Call this whenever a client is refused, or must wait. */
  reportFull(): void {
    this.#tellOwner?.();
    this.onFull?.();
  }

  heldBy(peer: CallPeer | undefined): number {
    return peer === undefined ? 0 : (this.#held.get(peer) ?? 0);
  }

  /** Visits all connections that hold memory. */
  largest(): ConnectionMemory | undefined {
    let found: ConnectionMemory | undefined;
    for (const [peer, bytes] of this.#held) if (bytes > (found?.bytes ?? 0)) found = { peer, bytes };
    return found;
  }

  override hasRoom(bytes: number, peer?: CallPeer): boolean {
    const held = this.heldBy(peer);
    return held + bytes < this.ownBytes || (super.hasRoom(bytes) && isWithinShare(held, this.bytes, this.bytesMax));
  }

  /** Like `hasRoom`, but reclaims memory first if that is necessary. */
  makeRoom(bytes: number, peer?: CallPeer): boolean {
    while (!this.hasRoom(bytes, peer)) if (!this.reclaim()) return false;
    return true;
  }

  override tryAdd(bytes: number, peer?: CallPeer): boolean {
    const hasRoom = this.makeRoom(bytes, peer);
    if (hasRoom) this.add(bytes, peer);
    else this.reportFull();
    return hasRoom;
  }

  override add(bytes: number, peer?: CallPeer): void {
    super.add(bytes);
    if (peer === undefined) return;
    const held = this.heldBy(peer) + bytes;
    if (held === 0) this.#held.delete(peer);
    else this.#held.set(peer, held);
  }
}

/** `older` is the oldest holder too, but spares the one that has just grown. */
export type EvictionOrder = "oldest" | "older" | "largest";

/**
 * Counts the memory of several holders. Above its limit it evicts some, so that those that stall cannot keep others out.
 * A connection that has more than half of the memory loses its holders first.
 */
export class EvictingMemoryBudget<Holder> {
  /** The same memory by connection. Only this class adds to it. */
  readonly shares: SharedMemoryBudget;
  /** Tells whether the loss of a holder is costly. */
  isCostly: (holder: Holder) => boolean = () => false;
  /** Costly holders get this much on top of the limit, and are spared while they have no more together. */
  sparedBytes = 0;
  readonly #order: EvictionOrder;
  readonly #evict: (holder: Holder) => void;
  /** The oldest first. */
  readonly #holders: Map<Holder, { bytes: number; readonly peer: CallPeer | undefined }> = new Map();
  #costlyBytes = 0;

  /**
   * @param budget or its limit.
   * @param evict must free the memory of a holder. It no longer counts.
   */
  constructor(budget: SharedMemoryBudget | number, order: EvictionOrder, evict: (holder: Holder) => void) {
    this.shares = typeof budget === "number" ? new SharedMemoryBudget(budget) : budget;
    this.#order = order;
    this.#evict = evict;
  }

  get bytes(): number {
    return this.shares.bytes;
  }

  add(holder: Holder, bytes: number, peer?: CallPeer): void {
    this.set(holder, (this.#holders.get(holder)?.bytes ?? 0) + bytes, peer);
  }

  set(holder: Holder, bytes: number, peer?: CallPeer): void {
    if (bytes === 0) return this.release(holder);
    const held = this.#holders.get(holder) ?? { bytes: 0, peer };
    this.#count(holder, bytes - held.bytes, held.peer);
    held.bytes = bytes;
    this.#holders.set(holder, held);
    this.shares.makeRoom(0);
    this.shrink(this.shares.bytesMax, holder);
  }

  /** Evicts holders until the others have at most `bytesMax`. @param grown the holder that has just grown. */
  shrink(bytesMax: number, grown?: Holder): void {
    while (this.bytes - Math.min(this.#costlyBytes, this.sparedBytes) > bytesMax) {
      const sparesCostly = this.#costlyBytes <= this.sparedBytes;
      const mayGo = (holder: Holder): boolean => !(sparesCostly && this.isCostly(holder));
      const victim = this.#ofLargestConnection((holder) => holder !== grown && mayGo(holder)) ?? this.#victim(mayGo);
      if (victim === grown && this.#order === "older") return;
      this.shares.reportFull();
      this.release(victim);
      this.#evict(victim);
    }
  }

  release(holder: Holder): void {
    const held = this.#holders.get(holder);
    if (held !== undefined) this.#count(holder, -held.bytes, held.peer);
    this.#holders.delete(holder);
  }

  #count(holder: Holder, change: number, peer: CallPeer | undefined): void {
    this.shares.add(change, peer);
    if (this.isCostly(holder)) this.#costlyBytes += change;
  }

  #ofLargestConnection(mayGo: (holder: Holder) => boolean): Holder | undefined {
    const largest = this.shares.largest();
    if (largest === undefined || 2 * largest.bytes <= this.bytes) return undefined;
    for (const [holder, { peer }] of this.#holders) if (peer === largest.peer && mayGo(holder)) return holder;
    return undefined;
  }

  #victim(mayGo: (holder: Holder) => boolean): Holder {
    if (this.#order !== "largest") for (const holder of this.#holders.keys()) if (mayGo(holder)) return holder;
    return [...this.#holders].reduce((largest, other) => (other[1].bytes > largest[1].bytes ? other : largest))[0];
  }
}
