import { EvictingMemoryBudget, textOfBytes } from "@quorate/base";
import { type EncodedRange, RangeSet } from "../key-range.ts";

/** A write of a range is compared with all of these. */
const keysMax = 10_000;
/** The part of the memory for the keys that are paused. */
const pausesShare = 1 / 16;
/** The approximate memory of a pause without its key. */
const pauseBytes = 100;

/** A key that nobody else can change, because this proxy owns its leasing key. */
export interface LeasedKey {
  readonly key: Uint8Array;
  /** The key as text. */
  readonly name: string;
  /** The credentials with which the key was read. */
  readonly user: string;
  /** Create revision of the leasing key. 0 while the proxy waits for it. */
  leasingRevision: number;
  /** The encoded key-value pair. Undefined while the proxy waits for it. */
  pair: Uint8Array | undefined;
  /** A revision at which the pair was current. */
  revision: number;
  /** Number of writes through this proxy that have no response yet. Meanwhile, the pair may be outdated. */
  writes: number;
  isUsed: boolean;
}

/** The memory of a key counts when its pair has arrived. */
const bytesOf = ({ key, pair }: LeasedKey): number => (pair === undefined ? 0 : 2 * key.length + pair.length);

/** The keys whose values this proxy may return without asking the cluster. */
export class LeasedKeys {
  readonly #nowMs: () => number;
  readonly #pauseMs: number;
  /** In the order in which `update` looks at them for CLOCK eviction. */
  readonly #keys: Map<string, LeasedKey> = new Map();
  /** The time until which a key is not taken. */
  readonly #pauses: Map<string, number> = new Map();
  readonly #pauseMemory: EvictingMemoryBudget<string>;
  readonly #bytesMax: number;
  #bytes = 0;

  /** @param pauseMs after others have written a key, the proxy does not take it again for this time. */
  constructor(nowMs: () => number, pauseMs: number, bytesMax: number) {
    this.#nowMs = nowMs;
    this.#pauseMs = pauseMs;
    this.#bytesMax = bytesMax * (1 - pausesShare);
    this.#pauseMemory = new EvictingMemoryBudget(bytesMax * pausesShare, "oldest", (name) => this.#pauses.delete(name));
  }

  /** Returns the current pair of a key. Undefined if only the cluster knows it. */
  read(key: Uint8Array, user: string): Uint8Array | undefined {
    const name = textOfBytes(key);
    const known = this.#keys.get(name);
    if (known === undefined || known.writes > 0 || known.user !== user) return undefined;
    known.isUsed = true;
    return known.pair;
  }

  owns(known: LeasedKey): boolean {
    return this.#keys.get(known.name) === known;
  }

  // Taking keys

  /** Remembers a key while its leasing key is requested. Returns undefined if it should not be requested now. */
  startAcquiring(key: Uint8Array, user: string): LeasedKey | undefined {
    const name = textOfBytes(key);
    if (this.#keys.has(name) || (this.#pauses.get(name) ?? 0) > this.#nowMs()) return undefined;
    const known: LeasedKey = {
      key: key.slice(),
      name,
      user,
      leasingRevision: 0,
      pair: undefined,
      revision: 0,
      writes: 0,
      isUsed: false,
    };
    this.#keys.set(name, known);
    return known;
  }

  /**
   * Sets the pair, unless a newer one is known.
   *
   * @returns the keys that must be evicted, because the limits are exceeded.
   */
  update(known: LeasedKey, pair: Uint8Array, revision: number): LeasedKey[] {
    if (!this.owns(known) || revision < known.revision) return [];
    this.#bytes -= bytesOf(known);
    // A copy, because the pair may be a small part of a large chunk of memory.
    known.pair = pair.slice();
    this.#bytes += bytesOf(known);
    known.revision = revision;
    const excess: LeasedKey[] = [];
    for (const oldest of this.#keys.values()) {
      if (this.#keys.size <= keysMax && this.#bytes <= this.#bytesMax) break;
      if (oldest.isUsed) {
        oldest.isUsed = false;
        this.#keys.delete(oldest.name);
        this.#keys.set(oldest.name, oldest);
      } else {
        this.forget(oldest);
        excess.push(oldest);
      }
    }
    return excess;
  }

  /** Forgets a key, and does not take it again for some time. */
  forget(known: LeasedKey): void {
    if (!this.owns(known)) return;
    this.#keys.delete(known.name);
    this.#bytes -= bytesOf(known);
    this.#pauses.set(known.name, this.#nowMs() + this.#pauseMs);
    // It becomes the newest pause.
    this.#pauseMemory.release(known.name);
    this.#pauseMemory.set(known.name, known.name.length + pauseBytes);
  }

  find(key: Uint8Array): LeasedKey | undefined {
    return this.#keys.get(textOfBytes(key));
  }

  clear(): void {
    this.#keys.clear();
    this.#bytes = 0;
  }

  // Writes through this proxy

  /** Call this before a write. Returns the keys that it may change. Their pairs are not used until `endWrite`. */
  startWrite(writes: readonly EncodedRange[]): LeasedKey[] {
    const touched = new Set<LeasedKey>();
    for (const range of writes) {
      const single = range.rangeEnd.length === 0 ? this.find(range.key) : undefined;
      if (single !== undefined) touched.add(single);
    }
    const ranges = new RangeSet(writes);
    if (!ranges.isEmpty) for (const known of this.#keys.values()) if (ranges.has(known.key)) touched.add(known);
    for (const known of touched) {
      known.writes += 1;
      // Its pair is on the way, and may be older than the write.
      if (known.pair === undefined) this.forget(known);
    }
    return [...touched];
  }

  endWrite(touched: readonly LeasedKey[]): void {
    for (const known of touched) known.writes -= 1;
  }
}
