import type { LeaseId } from "@quorate/base";
import { noLease } from "./key-value.ts";

/** An existing key that is attached to a lease. */
export interface LeasedSlot {
  /** See `KeyIndex`. */
  readonly slot: number;
  readonly lease: LeaseId;
}

const slotsPerChunk = 4096;

/** Leases of keys, by slot. A `Map` can have only 16 million entries, and takes longer and longer to grow. */
export class SlotLeases {
  /** An empty chunk stays, because the history of a lock attaches and removes a lease millions of times. */
  readonly #chunks: (BigInt64Array | undefined)[] = [];

  set(slot: number, lease: LeaseId): void {
    const at = Math.floor(slot / slotsPerChunk);
    while (this.#chunks.length <= at) this.#chunks.push(undefined);
    const chunk = (this.#chunks[at] ??= new BigInt64Array(slotsPerChunk));
    chunk[slot % slotsPerChunk] = lease;
  }

  delete(slot: number): void {
    const chunk = this.#chunks[Math.floor(slot / slotsPerChunk)];
    if (chunk !== undefined) chunk[slot % slotsPerChunk] = noLease;
  }

  *entries(): Generator<LeasedSlot, void> {
    for (const [at, chunk] of this.#chunks.entries()) {
      if (chunk === undefined) continue;
      for (let i = 0; i < slotsPerChunk; i++) {
        const lease = chunk[i] as LeaseId;
        if (lease !== noLease) yield { slot: at * slotsPerChunk + i, lease };
      }
    }
  }
}
