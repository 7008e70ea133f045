import {
  capacity,
  changedHighAt,
  changedLowAt,
  childColumns,
  countsAt,
  tombstoneBit,
  entriesAt,
  headsAt,
  innerWords,
  leafWords,
  type NodeKeys,
  slotMask,
  wordCount,
  wordNext,
  wordPrefix,
  wordPrev,
} from "./tree-node.ts";
import { WordTable } from "./word-table.ts";

/** Base-2 logarithms of the nodes in a chunk. A chunk of leaves has 136 KB, one of inner nodes 99 KB. */
const leafShift = 8;
const innerShift = 6;
const wordScale = 0x100000000;

/** The nodes of a key tree: allocates, splits and merges them. */
export class TreeNodes {
  readonly #keys: NodeKeys;
  readonly #leaves: WordTable = new WordTable(leafWords, leafShift, wordNext);
  readonly #inners: WordTable = new WordTable(innerWords, innerShift, wordNext);

  constructor(keys: NodeKeys) {
    this.#keys = keys;
  }

  get byteSize(): number {
    return this.#leaves.byteSize + this.#inners.byteSize;
  }

  leaf(id: number): Uint32Array {
    return this.#leaves.chunks[id >>> leafShift] as Uint32Array;
  }

  leafBase(id: number): number {
    return (id & ((1 << leafShift) - 1)) * leafWords;
  }

  inner(id: number): Uint32Array {
    return this.#inners.chunks[id >>> innerShift] as Uint32Array;
  }

  innerBase(id: number): number {
    return (id & ((1 << innerShift) - 1)) * innerWords;
  }

  leafCount(id: number): number {
    return this.leaf(id)[this.leafBase(id) + wordCount] as number;
  }

  innerCount(id: number): number {
    return this.inner(id)[this.innerBase(id) + wordCount] as number;
  }

  /** Returns the slot of the smallest key in a leaf. */
  leafMinimum(id: number): number {
    return (this.leaf(id)[this.leafBase(id) + entriesAt] as number) & slotMask;
  }

  /** Returns the slot of the smallest key below an inner node. */
  innerMinimum(id: number): number {
    return this.inner(id)[this.innerBase(id) + entriesAt] as number;
  }

  /** Returns a revision after which no key below a child of an inner node has changed. */
  changedOf(id: number, child: number): number {
    const words = this.inner(id);
    const at = this.innerBase(id) + child;
    return (words[at + changedHighAt] as number) * wordScale + (words[at + changedLowAt] as number);
  }

  setChanged(id: number, child: number, revision: number): void {
    const words = this.inner(id);
    const at = this.innerBase(id) + child;
    words[at + changedLowAt] = revision;
    words[at + changedHighAt] = Math.floor(revision / wordScale);
  }

  addLeaf(): number {
    const id = this.#leaves.allocate();
    this.leaf(id).fill(0, this.leafBase(id), this.leafBase(id) + headsAt);
    return id;
  }

  addInner(): number {
    const id = this.#inners.allocate();
    this.inner(id).fill(0, this.innerBase(id), this.innerBase(id) + headsAt);
    return id;
  }

  releaseInner(id: number): void {
    this.#inners.release(id);
  }

  /** Removes a leaf from the linked list, and frees it. */
  releaseLeaf(id: number): void {
    const next = this.leaf(id)[this.leafBase(id) + wordNext] as number;
    const prev = this.leaf(id)[this.leafBase(id) + wordPrev] as number;
    if (next !== 0) this.leaf(next)[this.leafBase(next) + wordPrev] = prev;
    if (prev !== 0) this.leaf(prev)[this.leafBase(prev) + wordNext] = next;
    this.#leaves.release(id);
  }

  /** Moves the entries from `cut` on from a full leaf to a new one after it. Returns the ID of the new leaf. */
  splitLeaf(left: number, cut: number): number {
    const right = this.addLeaf();
    const words = this.leaf(left);
    const base = this.leafBase(left);
    const target = this.leaf(right);
    const targetBase = this.leafBase(right);
    const next = words[base + wordNext] as number;
    moveTail(words, base + entriesAt, target, targetBase + entriesAt, cut);
    moveTail(words, base + headsAt, target, targetBase + headsAt, cut);
    target[targetBase + wordPrefix] = words[base + wordPrefix] as number;
    words[base + wordCount] = cut;
    target[targetBase + wordCount] = capacity - cut;
    target[targetBase + wordNext] = next;
    target[targetBase + wordPrev] = left;
    words[base + wordNext] = right;
    if (next !== 0) this.leaf(next)[this.leafBase(next) + wordPrev] = right;
    this.#keys.rebuildIfAmbiguous(words, base);
    this.#keys.rebuildIfAmbiguous(target, targetBase);
    return right;
  }

  /** Moves the children from `cut` on from a full inner node to a new one. Returns the ID of the new node. */
  splitInner(left: number, cut: number): number {
    const right = this.addInner();
    const words = this.inner(left);
    const base = this.innerBase(left);
    const target = this.inner(right);
    const targetBase = this.innerBase(right);
    for (const column of childColumns) {
      moveTail(words, base + column, target, targetBase + column, cut);
    }
    words[base + wordCount] = cut;
    target[targetBase + wordCount] = capacity - cut;
    this.#keys.rebuild(words, base);
    this.#keys.rebuild(target, targetBase);
    return right;
  }

  /** Appends the entries of `right` to its left neighbour, and frees `right`. */
  joinLeaves(left: number, right: number): void {
    const words = this.leaf(left);
    const base = this.leafBase(left);
    const count = this.leafCount(left);
    const added = this.leafCount(right);
    const from = this.leafBase(right) + entriesAt;
    words.set(this.leaf(right).subarray(from, from + added), base + entriesAt + count);
    words[base + wordCount] = count + added;
    this.#keys.rebuild(words, base);
    this.releaseLeaf(right);
  }

  /** Like `joinLeaves`, for inner nodes. */
  joinInners(left: number, right: number): void {
    const words = this.inner(left);
    const base = this.innerBase(left);
    const count = this.innerCount(left);
    const added = this.innerCount(right);
    for (const column of childColumns) {
      const from = this.innerBase(right) + column;
      words.set(this.inner(right).subarray(from, from + added), base + column + count);
    }
    words[base + wordCount] = count + added;
    this.#keys.rebuild(words, base);
    this.releaseInner(right);
  }

  /** Counts the existing keys in the first `end` entries of a leaf. */
  liveInLeaf(id: number, end: number): number {
    const words = this.leaf(id);
    const entries = this.leafBase(id) + entriesAt;
    let live = 0;
    for (let i = 0; i < end; i++) if ((words[entries + i] as number) < tombstoneBit) live += 1;
    return live;
  }

  /** Counts the existing keys below the first `end` children of an inner node. */
  liveInInner(id: number, end: number): number {
    const words = this.inner(id);
    const counts = this.innerBase(id) + countsAt;
    let live = 0;
    for (let i = 0; i < end; i++) live += words[counts + i] as number;
    return live;
  }
}

function moveTail(from: Uint32Array, column: number, to: Uint32Array, target: number, cut: number): void {
  to.set(from.subarray(column + cut, column + capacity), target);
}
