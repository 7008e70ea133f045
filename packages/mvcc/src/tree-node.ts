import type { KeyArena } from "./key-arena.ts";
import type { RevisionTable } from "./revision-table.ts";

/**
 * The layout of a node of the key tree, and the search in one node:
 *
 * ```
 *  word   0      1       2     3     4 …      68 …     132 …      196 …    260 … and 324 …
 *       count  prefix  next  prev  heads    entries  children   counts   changed, low and high
 *                                  leaf and inner    inner nodes only
 * ```
 *
 * - `prefix` is the length of the common prefix of all keys in the node.
 * - `heads` has the four bytes of each key after this prefix, as numbers. A search compares these first, and reads the
 *   keys themselves only if their heads are equal. This saves most cache misses.
 * - `entries` has the slot of each key. In a leaf, the top bit means that the newest revision is a tombstone. In an inner
 *   node, an entry is the smallest slot below the child.
 * - `next` and `prev` link the leaves.
 * - `counts` has the number of existing keys below each child.
 * - `changed` has a revision for each child, after which no key below it has changed. Both halves of a split keep it, so it
 *   can be higher than needed.
 *
 * Source: prefix truncation and poor man's normalized keys, Graefe, "Modern B-tree techniques", §3.
 */

/** Highest number of entries in a node. */
export const capacity = 64;
export const wordCount = 0;
export const wordPrefix = 1;
export const wordNext = 2;
export const wordPrev = 3;
export const headsAt = 4;
export const entriesAt: number = headsAt + capacity;
export const childrenAt: number = entriesAt + capacity;
export const countsAt: number = childrenAt + capacity;
export const changedLowAt: number = countsAt + capacity;
export const changedHighAt: number = changedLowAt + capacity;
/** The columns of an inner node that move together with a child. */
export const childColumns: readonly number[] = [headsAt, entriesAt, childrenAt, countsAt, changedLowAt, changedHighAt];
/** Size of a leaf in words. */
export const leafWords: number = entriesAt + capacity;
export const innerWords: number = changedHighAt + capacity;

/** Set in the entry of a key whose newest revision is a tombstone. */
export const tombstoneBit = 0x80000000;
export const slotMask = 0x7fffffff;

/** Searches in nodes, and updates their prefix and heads. Leaves and inner nodes are the same here. */
export class NodeKeys {
  readonly records: RevisionTable;
  readonly arena: KeyArena;
  /** Whether the last search has found the key itself. */
  found = false;

  constructor(records: RevisionTable, arena: KeyArena) {
    this.records = records;
    this.arena = arena;
  }

  refOf(node: Uint32Array, base: number, position: number): number {
    return this.records.keyRef((node[base + entriesAt + position] as number) & slotMask);
  }

  /** Compares the key of an entry with `key`. */
  compare(node: Uint32Array, base: number, position: number, key: Uint8Array): number {
    return this.arena.compare(this.refOf(node, base, position), key, 0);
  }

  /** Returns the position of the first entry whose key is not below `key`. The count of the node if there is none. */
  lowerBound(node: Uint32Array, base: number, key: Uint8Array): number {
    const count = node[base + wordCount] as number;
    const prefix = node[base + wordPrefix] as number;
    if (count > 0 && prefix > 0) {
      const ref = this.refOf(node, base, 0);
      if (this.arena.commonPrefixWith(ref, key, prefix) < prefix) {
        this.found = false;
        return this.arena.compare(ref, key, 0) > 0 ? 0 : count;
      }
    }
    return this.lowerBoundUnchecked(node, base, key);
  }

  /** Like `lowerBound`, but does not check the prefix. If `key` has another prefix, result and `found` can be wrong. */
  lowerBoundUnchecked(node: Uint32Array, base: number, key: Uint8Array): number {
    const count = node[base + wordCount] as number;
    const prefix = node[base + wordPrefix] as number;
    const head = headOfKey(key, prefix);
    const heads = base + headsAt;
    let low = 0;
    let high = count;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if ((node[heads + middle] as number) < head) low = middle + 1;
      else high = middle;
    }
    this.found = false;
    if (low === count || node[heads + low] !== head) return low;
    return this.#lowerBoundOfTies(node, base, key, prefix, head, low, count);
  }

  #lowerBoundOfTies(
    node: Uint32Array,
    base: number,
    key: Uint8Array,
    prefix: number,
    head: number,
    first: number,
    count: number,
  ): number {
    let low = first;
    let high = first + 1;
    while (high < count && node[base + headsAt + high] === head) high += 1;
    while (low < high) {
      const middle = (low + high) >>> 1;
      const order = this.arena.compare(this.refOf(node, base, middle), key, prefix);
      if (order === 0) {
        this.found = true;
        return middle;
      }
      if (order < 0) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  /** Whether `key` starts with the prefix of the node. `position` is any entry of the node. */
  hasPrefix(node: Uint32Array, base: number, position: number, key: Uint8Array): boolean {
    const prefix = node[base + wordPrefix] as number;
    return prefix === 0 || this.arena.commonPrefixWith(this.refOf(node, base, position), key, prefix) === prefix;
  }

  /**
   * Call this after a split, for both halves. They still have the prefix and heads of the whole node. This method
   * computes new ones if too many heads are equal. It reads every key, so it does not do this after each split.
   */
  rebuildIfAmbiguous(node: Uint32Array, base: number): void {
    const count = node[base + wordCount] as number;
    let ties = 0;
    for (let i = 1; i < count; i++) if (node[base + headsAt + i] === node[base + headsAt + i - 1]) ties += 1;
    if (ties * 8 > count) this.rebuild(node, base);
  }

  /** Computes the prefix and all heads. */
  rebuild(node: Uint32Array, base: number): void {
    const count = node[base + wordCount] as number;
    if (count === 0) return;
    const prefix = this.arena.commonPrefix(this.refOf(node, base, 0), this.refOf(node, base, count - 1));
    this.#rebuildAt(node, base, prefix);
  }

  /** Updates the head of a new entry, and the prefix if the new key does not have it. */
  refresh(node: Uint32Array, base: number, position: number): void {
    const count = node[base + wordCount] as number;
    const prefix = node[base + wordPrefix] as number;
    const ref = this.refOf(node, base, position);
    // A key between two others has their common prefix.
    if (count === 1 || position === 0 || position === count - 1) {
      const other = this.refOf(node, base, position === 0 ? count - 1 : 0);
      const common = this.arena.commonPrefix(ref, other);
      if (common < prefix || count === 1) {
        this.#rebuildAt(node, base, common);
        return;
      }
    }
    node[base + headsAt + position] = this.arena.head(ref, prefix);
  }

  #rebuildAt(node: Uint32Array, base: number, prefix: number): void {
    const count = node[base + wordCount] as number;
    node[base + wordPrefix] = prefix;
    for (let i = 0; i < count; i++) node[base + headsAt + i] = this.arena.head(this.refOf(node, base, i), prefix);
  }
}

function headOfKey(key: Uint8Array, at: number): number {
  if (at + 4 <= key.length) {
    return (
      (((key[at] as number) << 24) |
        ((key[at + 1] as number) << 16) |
        ((key[at + 2] as number) << 8) |
        (key[at + 3] as number)) >>>
      0
    );
  }
  let head = 0;
  for (let i = at; i < at + 4; i++) head = (head << 8) | (i < key.length ? (key[i] as number) : 0);
  return head >>> 0;
}

/** Makes space for an item at `position` in one column of a node. */
export function openGap(node: Uint32Array, column: number, position: number, count: number): void {
  node.copyWithin(column + position + 1, column + position, column + count);
}

/** Removes the item at `position` from one column of a node. */
export function closeGap(node: Uint32Array, column: number, position: number, count: number): void {
  node.copyWithin(column + position, column + position + 1, column + count);
}
