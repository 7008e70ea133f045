import type { KeyEnd, KeyIndex } from "./key-index.ts";
import type { KeyTree } from "./key-tree.ts";
import { tombstoneBit, slotMask } from "./tree-node.ts";

/** If a key has many revisions, the search for an old one takes longer than a visit. So it counts as several of them. */
const searchCost = 4;

/**
 * Iterates over the keys of a range that exist at one revision, in ascending or descending order. After `next` has
 * returned true, `record` is the visible revision of the key.
 *
 * Call `pause` before the index changes. Then the next call of `next` continues after the last key.
 */
export class KeyWalk {
  readonly #index: KeyIndex;
  readonly #tree: KeyTree;
  readonly #from: Uint8Array;
  readonly #to: KeyEnd;
  readonly #revision: number;
  readonly #backward: boolean;
  /** The index has nothing newer than the revision. Then the tree alone shows which keys exist. */
  #newest = false;
  #changes = -1;
  #leaf = 0;
  #position = 0;
  #endLeaf = 0;
  #endPosition = 0;
  /** The slot that was visited last, and its key after a pause. */
  #last = 0;
  #lastKey: Uint8Array | undefined;

  /** The record of the current key. Valid until the index changes. */
  record = 0;
  /** About how many more entries `next` may visit. Deleted keys count too. */
  left: number = Number.POSITIVE_INFINITY;
  /** Whether `next` has returned false at the end of the range, and not because `left` was 0. */
  ended = false;

  constructor(index: KeyIndex, from: Uint8Array, to: KeyEnd, revision: number, backward = false) {
    this.#index = index;
    this.#tree = index.tree;
    this.#from = from;
    this.#to = to;
    this.#revision = revision;
    this.#backward = backward;
  }

  /** A copy of the current key. Valid until `pause`. */
  get key(): Uint8Array {
    return this.#index.keyOf(this.#last);
  }

  /** The memory of the key that `pause` has stored. */
  get pausedBytes(): number {
    return this.#lastKey?.length ?? 0;
  }

  /** Stores the last key, so that `next` can continue after the index has changed. */
  pause(): void {
    if (this.#last !== 0) this.#lastKey = this.#index.keyOf(this.#last);
    this.#last = 0;
    this.#changes = -1;
  }

  /** Moves to the next existing key. Returns false at the end of the range, or when `left` is 0. */
  next(): boolean {
    if (this.#changes !== this.#tree.changes) this.#seek();
    return this.#backward ? this.#stepBackward() : this.#stepForward();
  }

  #stepForward(): boolean {
    const tree = this.#tree;
    for (;;) {
      if (this.#leaf === this.#endLeaf && this.#position >= this.#endPosition) return this.#end();
      if (this.#position >= tree.countOf(this.#leaf)) {
        this.#leaf = tree.nextOf(this.#leaf);
        if (this.#leaf === 0) return this.#end();
        this.#position = 0;
        continue;
      }
      if (this.left <= 0) return false;
      const entry = tree.entryAt(this.#leaf, this.#position);
      this.#position += 1;
      if (this.#isLive(entry)) return true;
    }
  }

  #stepBackward(): boolean {
    const tree = this.#tree;
    for (;;) {
      if (this.#leaf === this.#endLeaf && this.#position <= this.#endPosition) return this.#end();
      if (this.#position === 0) {
        this.#leaf = tree.prevOf(this.#leaf);
        if (this.#leaf === 0) return this.#end();
        this.#position = tree.countOf(this.#leaf);
        continue;
      }
      if (this.left <= 0) return false;
      this.#position -= 1;
      if (this.#isLive(tree.entryAt(this.#leaf, this.#position))) return true;
    }
  }

  #end(): boolean {
    this.ended = true;
    this.#leaf = this.#endLeaf;
    this.#position = this.#endPosition;
    return false;
  }

  #isLive(entry: number): boolean {
    this.left -= 1;
    const slot = entry & slotMask;
    this.#last = slot;
    if (this.#newest) {
      this.record = slot;
      return entry < tombstoneBit;
    }
    this.left -= searchCost - 1;
    const record = this.#index.at(slot, this.#revision);
    this.record = record;
    return record !== 0 && !this.#index.records.isTombstone(record);
  }

  /** Searches the positions of the next entry and of the end. */
  #seek(): void {
    const tree = this.#tree;
    const last = this.#lastKey;
    this.#newest = this.#revision >= this.#index.newestMain;
    this.#changes = tree.changes;
    if (this.#backward) {
      tree.search(this.#from);
      this.#endLeaf = tree.leaf;
      this.#endPosition = tree.position;
      const start = last ?? this.#to;
      if (start === undefined) tree.searchEnd();
      else tree.search(start);
      this.#leaf = tree.leaf;
      this.#position = tree.position;
      return;
    }
    if (this.#to === undefined) tree.searchEnd();
    else tree.search(this.#to);
    this.#endLeaf = tree.leaf;
    this.#endPosition = tree.position;
    tree.search(last ?? this.#from);
    this.#leaf = tree.leaf;
    this.#position = tree.position + (last !== undefined && tree.found ? 1 : 0);
  }
}
