import { invariant } from "@quorate/base";
import {
  capacity,
  childColumns,
  childrenAt,
  closeGap,
  countsAt,
  tombstoneBit,
  entriesAt,
  headsAt,
  openGap,
  slotMask,
  wordCount,
  wordPrefix,
} from "./tree-node.ts";
import { depthMax, TreePath } from "./tree-path.ts";

/** A node with fewer entries than `sparse` is merged with a neighbour if both have at most `joinedMax` entries. */
const sparse: number = capacity / 4;
const joinedMax: number = (capacity * 3) / 4;

/**
 * A B+tree with the slots of all keys, in key order. Its nodes are in typed arrays (`tree-node.ts`, `tree-nodes.ts`).
 * Inner nodes count the existing keys below each child, so that the rank of a key needs only one search. They also
 * know when a key below each child has last changed, so that walks can skip subtrees.
 *
 * `TreePath` searches. The methods with `Here` in their name use the position of the last search, which is valid until
 * the tree changes. `changes` counts the changes of the structure, which make stored positions invalid.
 */
export class KeyTree extends TreePath {
  #live = 0;
  #size = 0;
  changes = 0;
  /** The revision of the last change of any key. */
  changedRevision = 0;

  /** The number of keys without tombstone. */
  get live(): number {
    return this.#live;
  }

  /** The number of all keys. */
  get size(): number {
    return this.#size;
  }

  /** Records that the found or inserted entry has changed at `revision`, which is the newest one. */
  touchHere(revision: number): void {
    this.changedRevision = revision;
    for (let level = this.height; level > 0; level--) {
      this.nodes.setChanged(this.pathNode[level] as number, this.pathChild[level] as number, revision);
    }
  }

  /** Marks the found entry as deleted or existing. */
  markHere(deleted: boolean): void {
    const words = this.nodes.leaf(this.leaf);
    const at = this.nodes.leafBase(this.leaf) + entriesAt + this.position;
    const slot = (words[at] as number) & slotMask;
    words[at] = deleted ? (slot | tombstoneBit) >>> 0 : slot;
    this.#addToCounts(deleted ? -1 : 1);
  }

  /** Inserts an entry for the key of the last search. */
  insertHere(entry: number): void {
    this.changes += 1;
    this.#size += 1;
    if (this.nodes.leaf(this.leaf)[this.nodes.leafBase(this.leaf) + wordCount] === capacity) this.#splitLeaf();
    const words = this.nodes.leaf(this.leaf);
    const base = this.nodes.leafBase(this.leaf);
    const count = words[base + wordCount] as number;
    openGap(words, base + entriesAt, this.position, count);
    openGap(words, base + headsAt, this.position, count);
    words[base + entriesAt + this.position] = entry;
    words[base + wordCount] = count + 1;
    this.keys.refresh(words, base, this.position);
    if (this.position === 0) this.#minimumChanged(entry & slotMask);
    if (entry < tombstoneBit) this.#addToCounts(1);
  }

  /** Removes the found entry. */
  removeHere(): void {
    this.changes += 1;
    this.#size -= 1;
    const words = this.nodes.leaf(this.leaf);
    const base = this.nodes.leafBase(this.leaf);
    const count = words[base + wordCount] as number;
    const entry = words[base + entriesAt + this.position] as number;
    if (entry < tombstoneBit) this.#addToCounts(-1);
    closeGap(words, base + entriesAt, this.position, count);
    closeGap(words, base + headsAt, this.position, count);
    words[base + wordCount] = count - 1;
    if (count === 1) {
      // An empty leaf has no common prefix. Its next entry sets a new one.
      words[base + wordPrefix] = 0;
      if (this.height > 0) this.#dropLeaf();
      return;
    }
    if (this.position === 0) this.#minimumChanged((words[base + entriesAt] as number) & slotMask);
    if (count - 1 < sparse && this.height > 0) this.#joinLeaf();
  }

  #addToCounts(difference: number): void {
    this.#live += difference;
    for (let level = this.height; level > 0; level--) {
      const node = this.pathNode[level] as number;
      const at = this.nodes.innerBase(node) + countsAt + (this.pathChild[level] as number);
      const words = this.nodes.inner(node);
      words[at] = (words[at] as number) + difference;
    }
  }

  /** Updates the smallest slot in the parents after the first entry of the leaf has changed. */
  #minimumChanged(slot: number): void {
    for (let level = 1; level <= this.height; level++) {
      const node = this.pathNode[level] as number;
      const child = this.pathChild[level] as number;
      const words = this.nodes.inner(node);
      const base = this.nodes.innerBase(node);
      words[base + entriesAt + child] = slot;
      this.keys.refresh(words, base, child);
      if (child !== 0) return;
    }
  }

  #splitLeaf(): void {
    const nodes = this.nodes;
    // When keys arrive in ascending order, the left leaf stays full.
    const cut = this.nextOf(this.leaf) === 0 && this.position === capacity ? capacity - 1 : capacity / 2;
    const right = nodes.splitLeaf(this.leaf, cut);
    this.#insertChild(1, right, nodes.leafMinimum(right), nodes.liveInLeaf(right, capacity - cut));
    if (this.position > cut || (this.position === cut && cut !== capacity / 2)) {
      this.leaf = right;
      this.position -= cut;
      this.#followRight(1);
    }
  }

  /** Moves the path at `level` to the next child. */
  #followRight(level: number): void {
    const node = this.pathNode[level] as number;
    const child = (this.pathChild[level] as number) + 1;
    invariant(child < this.nodes.innerCount(node), "the path left its node");
    this.pathChild[level] = child;
  }

  /**
   * Inserts the child `right` after the child of the path at `level`, which was split. The path still leads to the left
   * child, and both are in the same node.
   *
   * @param moved how many existing keys `right` has taken from the left child.
   */
  #insertChild(level: number, right: number, separator: number, moved: number): void {
    if (level > this.height) {
      this.#growRoot(level, right, separator, moved);
      return;
    }
    if (this.nodes.innerCount(this.pathNode[level] as number) === capacity) this.#splitInner(level);
    const node = this.pathNode[level] as number;
    const child = this.pathChild[level] as number;
    const words = this.nodes.inner(node);
    const base = this.nodes.innerBase(node);
    const count = words[base + wordCount] as number;
    for (const column of childColumns) openGap(words, base + column, child + 1, count);
    words[base + entriesAt + child + 1] = separator;
    words[base + childrenAt + child + 1] = right;
    words[base + countsAt + child + 1] = moved;
    words[base + countsAt + child] = (words[base + countsAt + child] as number) - moved;
    this.nodes.setChanged(node, child + 1, this.nodes.changedOf(node, child));
    words[base + wordCount] = count + 1;
    this.keys.refresh(words, base, child + 1);
  }

  #growRoot(level: number, right: number, separator: number, moved: number): void {
    invariant(level < depthMax, "the key tree is too deep");
    const nodes = this.nodes;
    const left = this.root;
    const root = nodes.addInner();
    const words = nodes.inner(root);
    const base = nodes.innerBase(root);
    const leftSlot = level === 1 ? nodes.leafMinimum(left) : nodes.innerMinimum(left);
    words[base + wordCount] = 2;
    words[base + entriesAt] = leftSlot;
    words[base + entriesAt + 1] = separator;
    words[base + childrenAt] = left;
    words[base + childrenAt + 1] = right;
    words[base + countsAt] = this.#live - moved;
    words[base + countsAt + 1] = moved;
    nodes.setChanged(root, 0, this.changedRevision);
    nodes.setChanged(root, 1, this.changedRevision);
    this.keys.rebuild(words, base);
    this.root = root;
    this.height = level;
    this.pathNode[level] = root;
    this.pathChild[level] = 0;
  }

  #splitInner(level: number): void {
    const nodes = this.nodes;
    const child = this.pathChild[level] as number;
    const cut = child === capacity - 1 ? capacity - 1 : capacity / 2;
    const right = nodes.splitInner(this.pathNode[level] as number, cut);
    this.#insertChild(level + 1, right, nodes.innerMinimum(right), nodes.liveInInner(right, capacity - cut));
    if (child >= cut) {
      this.pathNode[level] = right;
      this.pathChild[level] = child - cut;
      this.#followRight(level + 1);
    }
  }

  /** Removes the empty leaf of the path. */
  #dropLeaf(): void {
    this.nodes.releaseLeaf(this.leaf);
    this.#removeChild(1, this.pathChild[1] as number);
  }

  /** Removes the child number `child` from the path's node at `level`. */
  #removeChild(level: number, child: number): void {
    const node = this.pathNode[level] as number;
    const words = this.nodes.inner(node);
    const base = this.nodes.innerBase(node);
    const count = words[base + wordCount] as number;
    for (const column of childColumns) closeGap(words, base + column, child, count);
    words[base + wordCount] = count - 1;
    if (count === 1) {
      this.nodes.releaseInner(node);
      this.#removeChild(level + 1, this.pathChild[level + 1] as number);
      return;
    }
    if (level === this.height) {
      this.#shrinkRoot();
      return;
    }
    if (child === 0) this.#carryMinimum(level, words[base + entriesAt] as number);
    if (count - 1 < sparse) this.#joinInner(level);
  }

  #carryMinimum(level: number, slot: number): void {
    for (let above = level + 1; above <= this.height; above++) {
      const node = this.pathNode[above] as number;
      const child = this.pathChild[above] as number;
      this.nodes.inner(node)[this.nodes.innerBase(node) + entriesAt + child] = slot;
      this.keys.refresh(this.nodes.inner(node), this.nodes.innerBase(node), child);
      if (child !== 0) return;
    }
  }

  /** Replaces a root that has only one child with this child. */
  #shrinkRoot(): void {
    while (this.height > 0) {
      const words = this.nodes.inner(this.root);
      const base = this.nodes.innerBase(this.root);
      if (words[base + wordCount] !== 1) return;
      const child = words[base + childrenAt] as number;
      this.nodes.releaseInner(this.root);
      this.root = child;
      this.height -= 1;
    }
  }

  /** Merges the leaf of the path with a neighbour under the same parent, if both are small enough. */
  #joinLeaf(): void {
    const pair = this.#leftOfPair(1);
    if (pair < 0) return;
    const left = this.#childOf(1, pair);
    const right = this.#childOf(1, pair + 1);
    if (this.nodes.leafCount(left) + this.nodes.leafCount(right) > joinedMax) return;
    this.nodes.joinLeaves(left, right);
    this.#removeJoined(1, pair);
  }

  #joinInner(level: number): void {
    const pair = this.#leftOfPair(level + 1);
    if (pair < 0) return;
    const left = this.#childOf(level + 1, pair);
    const right = this.#childOf(level + 1, pair + 1);
    if (this.nodes.innerCount(left) + this.nodes.innerCount(right) > joinedMax) return;
    this.nodes.joinInners(left, right);
    this.#removeJoined(level + 1, pair);
  }

  #childOf(level: number, child: number): number {
    const node = this.pathNode[level] as number;
    return this.nodes.inner(node)[this.nodes.innerBase(node) + childrenAt + child] as number;
  }

  /** Removes the child after child number `pair`, which has taken over its entries. */
  #removeJoined(level: number, pair: number): void {
    const node = this.pathNode[level] as number;
    const words = this.nodes.inner(node);
    const at = this.nodes.innerBase(node) + countsAt + pair;
    words[at] = (words[at] as number) + (words[at + 1] as number);
    const changed = Math.max(this.nodes.changedOf(node, pair), this.nodes.changedOf(node, pair + 1));
    this.nodes.setChanged(node, pair, changed);
    this.#removeChild(level, pair + 1);
  }

  /** Pairs the path's child at `level` with a neighbour. Returns the left one, or -1 if the node has one child. */
  #leftOfPair(level: number): number {
    const node = this.pathNode[level] as number;
    const child = this.pathChild[level] as number;
    const count = this.nodes.inner(node)[this.nodes.innerBase(node) + wordCount] as number;
    if (count < 2) return -1;
    return child + 1 < count ? child : child - 1;
  }
}
