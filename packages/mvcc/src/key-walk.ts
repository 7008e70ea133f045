import type { KeyEnd, KeyIndex } from "./key-index.ts";
import type { KeyTree } from "./key-tree.ts";
import { tombstoneBit, slotMask } from "./tree-node.ts";
import type { LeafFilter } from "./tree-path.ts";

/** If a key has many revisions, the search for an old one takes longer than a visit. So it counts as several of them. */
const searchCost = 4;

/**
 * `ascending` and `descending` find the keys that exist at the revision, and `record` is their visible revision. `changed`
 * finds the keys that have changed after the revision, in ascending order, and `record` is their slot.
 */
type WalkKind = "ascending" | "descending" | "changed";

/**
 * Iterates over the keys of a range. It skips subtrees that cannot have a wanted key: if all their keys are deleted, and
 * none has changed after the revision, then all were deleted at the revision too.
 *
 * Call `pause` before the index changes. Then the next call of `next` continues after the last key.
 */
export class KeyWalk {
  readonly #index: KeyIndex;
  readonly #tree: KeyTree;
  readonly #from: Uint8Array;
  readonly #to: KeyEnd;
  readonly #revision: number;
  readonly #kind: WalkKind;
  readonly #filter: LeafFilter;
  /** The index has nothing newer than the revision. Then the tree alone shows which keys exist. */
  #newest = false;
  #changes = -1;
  #leaf = 0;
  #leafNumber = 0;
  #position = 0;
  #endLeafNumber = 0;
  #endPosition = 0;
  /** The slot that was visited last, and its key after a pause. */
  #last = 0;
  #lastKey: Uint8Array | undefined;

  /** The record of the current key. Valid until the index changes. */
  record = 0;
  /** About how many more entries `next` may visit. Deleted keys in the visited leaves count too. */
  left: number = Number.POSITIVE_INFINITY;
  /** Whether `next` has returned false at the end of the range, and not because `left` was 0. */
  ended = false;

  constructor(index: KeyIndex, from: Uint8Array, to: KeyEnd, revision: number, kind: WalkKind = "ascending") {
    this.#index = index;
    this.#tree = index.tree;
    this.#from = from;
    this.#to = to;
    this.#revision = revision;
    this.#kind = kind;
    this.#filter = { changedAfter: revision, orLive: kind !== "changed" };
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

  /** Moves to the next wanted key. Returns false at the end of the range, or when `left` is 0. */
  next(): boolean {
    if (this.#changes !== this.#tree.changes) this.#seek();
    return this.#kind === "descending" ? this.#stepBackward() : this.#stepForward();
  }

  #stepForward(): boolean {
    const tree = this.#tree;
    for (;;) {
      if (this.#leafNumber === this.#endLeafNumber && this.#position >= this.#endPosition) return this.#end();
      if (this.#position >= tree.countOf(this.#leaf)) {
        this.#leafNumber = tree.skipLeaves(this.#leafNumber, 1, this.#filter);
        if (this.#leafNumber > this.#endLeafNumber) return this.#end();
        this.#leaf = tree.leaf;
        this.#position = 0;
        continue;
      }
      if (this.left <= 0) return false;
      const entry = tree.entryAt(this.#leaf, this.#position);
      this.#position += 1;
      if (this.#isWanted(entry)) return true;
    }
  }

  #stepBackward(): boolean {
    const tree = this.#tree;
    for (;;) {
      if (this.#leafNumber === this.#endLeafNumber && this.#position <= this.#endPosition) return this.#end();
      if (this.#position === 0) {
        this.#leafNumber = tree.skipLeaves(this.#leafNumber, -1, this.#filter);
        if (this.#leafNumber < this.#endLeafNumber) return this.#end();
        this.#leaf = tree.leaf;
        this.#position = tree.countOf(this.#leaf);
        continue;
      }
      if (this.left <= 0) return false;
      this.#position -= 1;
      if (this.#isWanted(tree.entryAt(this.#leaf, this.#position))) return true;
    }
  }

  #end(): boolean {
    this.ended = true;
    this.#leafNumber = this.#endLeafNumber;
    this.#position = this.#endPosition;
    return false;
  }

  #isWanted(entry: number): boolean {
    this.left -= 1;
    const slot = entry & slotMask;
    this.#last = slot;
    if (this.#kind === "changed") {
      this.record = slot;
      return this.#index.records.main(slot) > this.#revision;
    }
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
    if (this.#kind === "descending") {
      tree.search(this.#from);
      this.#endLeafNumber = tree.leafNumberHere();
      this.#endPosition = tree.position;
      const start = last ?? this.#to;
      if (start === undefined) tree.searchEnd();
      else tree.search(start);
      this.#leaf = tree.leaf;
      this.#leafNumber = tree.leafNumberHere();
      this.#position = tree.position;
      return;
    }
    if (this.#to === undefined) tree.searchEnd();
    else tree.search(this.#to);
    this.#endLeafNumber = tree.leafNumberHere();
    this.#endPosition = tree.position;
    tree.search(last ?? this.#from);
    this.#leaf = tree.leaf;
    this.#leafNumber = tree.leafNumberHere();
    this.#position = tree.position + (last !== undefined && tree.found ? 1 : 0);
  }
}
