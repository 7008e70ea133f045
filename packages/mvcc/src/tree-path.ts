import {
  capacity,
  childrenAt,
  countsAt,
  entriesAt,
  type NodeKeys,
  wordCount,
  wordNext,
  wordPrev,
} from "./tree-node.ts";
import { TreeNodes } from "./tree-nodes.ts";

/** The number of a leaf has six bits for each level, and must be a safe integer. */
export const depthMax: number = 9;

/** How many leaf numbers a child of a node at each level has. */
const childWidths: readonly number[] = Array.from({ length: depthMax }, (_, level) => capacity ** (level - 1));

/** Selects the leaves that a walk visits. */
export interface LeafFilter {
  /** Leaves with a change after this revision pass. */
  readonly changedAfter: number;
  /** Whether leaves with an existing key pass too. */
  readonly orLive: boolean;
}

/**
 * Searches in a key tree. After a search, `leaf`, `position` and `found` are its result. `pathNode` and `pathChild` are the
 * path from the root to the leaf.
 */
export class TreePath {
  protected readonly keys: NodeKeys;
  protected readonly nodes: TreeNodes;
  protected root: number;
  /** Number of levels above the leaves. */
  protected height: number = 0;
  /** The inner node of the path at each level, and its child. Level 1 is just above the leaves. */
  protected readonly pathNode: Int32Array = new Int32Array(depthMax);
  protected readonly pathChild: Int32Array = new Int32Array(depthMax);

  leaf: number = 0;
  position: number = 0;
  found: boolean = false;

  constructor(keys: NodeKeys) {
    this.keys = keys;
    this.nodes = new TreeNodes(keys);
    this.root = this.nodes.addLeaf();
  }

  get byteSize(): number {
    return this.nodes.byteSize;
  }

  /**
   * Finds the first entry whose key is not below `key`. The position may be just after the last entry of a leaf.
   *
   * The first descent does not check the prefixes of the nodes, so that it reads almost no keys. If `key` is not in the
   * tree, this can lead to a wrong leaf. A comparison with the neighbours shows it. Then a second descent checks every
   * prefix.
   */
  search(key: Uint8Array): void {
    this.#descend(key, false);
    const words = this.nodes.leaf(this.leaf);
    const base = this.nodes.leafBase(this.leaf);
    const isRight = this.found ? this.keys.hasPrefix(words, base, this.position, key) : this.#fits(words, base, key);
    if (!isRight) this.#descend(key, true);
  }

  #descend(key: Uint8Array, checksPrefixes: boolean): void {
    const nodes = this.nodes;
    const keys = this.keys;
    let node = this.root;
    for (let level = this.height; level > 0; level--) {
      const words = nodes.inner(node);
      const base = nodes.innerBase(node);
      const bound = checksPrefixes ? keys.lowerBound(words, base, key) : keys.lowerBoundUnchecked(words, base, key);
      const child = keys.found || bound === 0 ? bound : bound - 1;
      this.pathNode[level] = node;
      this.pathChild[level] = child;
      node = words[base + childrenAt + child] as number;
    }
    const words = this.nodes.leaf(node);
    const base = this.nodes.leafBase(node);
    this.leaf = node;
    this.position = checksPrefixes ? keys.lowerBound(words, base, key) : keys.lowerBoundUnchecked(words, base, key);
    this.found = keys.found;
  }

  /** Whether `key`, which was not found, belongs between the two neighbours of the current position. */
  #fits(words: Uint32Array, base: number, key: Uint8Array): boolean {
    const keys = this.keys;
    const count = words[base + wordCount] as number;
    if (count === 0) return true;
    // If `key` has the prefix, the comparison of the heads in this leaf was right.
    if (!keys.hasPrefix(words, base, this.position < count ? this.position : count - 1, key)) return false;
    if (this.position === 0 && words[base + wordPrev] !== 0) return false;
    if (this.position < count) return true;
    const next = words[base + wordNext] as number;
    return next === 0 || keys.compare(this.nodes.leaf(next), this.nodes.leafBase(next), 0, key) > 0;
  }

  /** Moves to the position after the last entry. */
  searchEnd(): void {
    let node = this.root;
    for (let level = this.height; level > 0; level--) {
      const words = this.nodes.inner(node);
      const base = this.nodes.innerBase(node);
      const child = (words[base + wordCount] as number) - 1;
      this.pathNode[level] = node;
      this.pathChild[level] = child;
      node = words[base + childrenAt + child] as number;
    }
    this.leaf = node;
    this.position = this.nodes.leafCount(node);
    this.found = false;
  }

  /** Returns the entry that the last search has found. */
  entryHere(): number {
    return this.nodes.leaf(this.leaf)[this.nodes.leafBase(this.leaf) + entriesAt + this.position] as number;
  }

  /** Counts the existing keys before the position of the last search. */
  rankHere(): number {
    const nodes = this.nodes;
    let rank = nodes.liveInLeaf(this.leaf, this.position);
    for (let level = this.height; level > 0; level--) {
      rank += nodes.liveInInner(this.pathNode[level] as number, this.pathChild[level] as number);
    }
    return rank;
  }

  // `KeyWalk` iterates with the following methods.

  /**
   * The path of the last search as a number, with one digit for each level. Leaf numbers rise with the keys, have gaps,
   * and are valid until the structure changes.
   */
  leafNumberHere(): number {
    let number = 0;
    for (let level = this.height; level > 0; level--) number = number * capacity + (this.pathChild[level] as number);
    return number;
  }

  /**
   * Sets `leaf` to the nearest leaf after or before the leaf number `from` that passes the filter. The path of the last
   * search becomes invalid.
   *
   * @returns its number. If there is none, infinity with the sign of `direction`.
   */
  skipLeaves(from: number, direction: 1 | -1, filter: LeafFilter): number {
    const found = this.height === 0 ? -1 : this.#findLeaf(this.root, this.height, from + direction, direction, filter);
    return found < 0 ? direction * Number.POSITIVE_INFINITY : found;
  }

  /** Both `first` and the result count from the first leaf number below `node`. Returns -1 if no leaf passes. */
  #findLeaf(node: number, level: number, first: number, direction: 1 | -1, filter: LeafFilter): number {
    const words = this.nodes.inner(node);
    const base = this.nodes.innerBase(node);
    const count = words[base + wordCount] as number;
    const width = childWidths[level] as number;
    const nearest = Math.floor(first / width);
    let child = direction > 0 ? Math.max(nearest, 0) : Math.min(nearest, count - 1);
    for (; child >= 0 && child < count; child += direction) {
      const isLive = filter.orLive && words[base + countsAt + child] !== 0;
      if (!isLive && this.nodes.changedOf(node, child) <= filter.changedAfter) continue;
      const below = words[base + childrenAt + child] as number;
      if (level === 1) {
        this.leaf = below;
        return child;
      }
      const found = this.#findLeaf(below, level - 1, first - child * width, direction, filter);
      if (found >= 0) return child * width + found;
    }
    return -1;
  }

  countOf(leaf: number): number {
    return this.nodes.leafCount(leaf);
  }

  /** Counts the existing keys among the first `end` entries of a leaf. */
  liveIn(leaf: number, end: number): number {
    return this.nodes.liveInLeaf(leaf, end);
  }

  entryAt(leaf: number, position: number): number {
    return this.nodes.leaf(leaf)[this.nodes.leafBase(leaf) + entriesAt + position] as number;
  }

  /** Returns the next leaf, or 0 at the end. */
  nextOf(leaf: number): number {
    return this.nodes.leaf(leaf)[this.nodes.leafBase(leaf) + wordNext] as number;
  }
}
