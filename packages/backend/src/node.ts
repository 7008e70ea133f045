import { compareBytes } from "@quorate/base";
import { bucketElement, elementSize, pageHeaderSize } from "./format.ts";
import { isLeafComplete } from "./leaf-size.ts";
import type { Page } from "./page.ts";

/** A child of a branch: the number of an unchanged page, or a changed node. */
export type BranchChild = number | TreeNode;

const noChildren: BranchChild[] = [];
const noValues: Uint8Array[] = [];
const noFlags: number[] = [];

interface SplitGoal {
  /** The best size of the lower node. */
  readonly goalBytes: number;
  /** A larger node needs a second page. */
  readonly bytesMax: number;
  /** For each of the two nodes. */
  readonly entriesMin: number;
}

/**
 * Returns the cut that misses the goal by the least, on either side. So two large values share a page if they fit. If no
 * cut fits a page, the lower node is as small as it may be.
 *
 * @param sizes the size of the lower node for each number of entries, from none to all.
 */
function bestCut(sizes: readonly number[], { goalBytes, bytesMax, entriesMin }: SplitGoal): number {
  const misses = sizes
    .slice(entriesMin, -entriesMin)
    .map((size) => (size > bytesMax ? Infinity : Math.abs(size - goalBytes)));
  return entriesMin + misses.indexOf(Math.min(...misses));
}

/**
 * A changed leaf or branch in memory. Only the batch with the same generation may change it. Opening a reader starts a
 * new generation, so the batch then copies each node before it changes it (copy on write).
 */
export class TreeNode {
  readonly leaf: boolean;
  readonly generation: number;
  readonly keys: Uint8Array[];
  /** Only in leaves. */
  readonly values: Uint8Array[];
  /** Only in leaves. 1 if the value is a nested bucket. */
  readonly flags: number[];
  /** Only in branches. */
  readonly children: BranchChild[];
  /** Size of the encoded page, with its header. */
  size: number;

  constructor(
    leaf: boolean,
    generation: number,
    keys: Uint8Array[],
    values: Uint8Array[],
    flags: number[],
    children: BranchChild[],
    size: number,
  ) {
    this.leaf = leaf;
    this.generation = generation;
    this.keys = keys;
    this.values = values;
    this.flags = flags;
    this.children = children;
    this.size = size;
  }

  static emptyLeaf(generation: number): TreeNode {
    return new TreeNode(true, generation, [], [], [], noChildren, pageHeaderSize);
  }

  /** Creates a branch with one child. Valid only after a second child was added. */
  static branchOver(child: TreeNode, generation: number): TreeNode {
    const key = child.keys[0] as Uint8Array;
    const size = pageHeaderSize + elementSize + key.length;
    return new TreeNode(false, generation, [key], noValues, noFlags, [child], size);
  }

  static fromPage(page: Page, generation: number): TreeNode {
    const count = page.count;
    const keys: Uint8Array[] = [];
    let size = pageHeaderSize + count * elementSize;
    if (page.leaf) {
      const values: Uint8Array[] = [];
      const flags: number[] = [];
      for (let i = 0; i < count; i++) {
        const key = page.key(i);
        const value = page.value(i);
        keys.push(key);
        values.push(value);
        flags.push(page.isBucket(i) ? bucketElement : 0);
        size += key.length + value.length;
      }
      return new TreeNode(true, generation, keys, values, flags, noChildren, size);
    }
    const children: BranchChild[] = [];
    for (let i = 0; i < count; i++) {
      const key = page.key(i);
      keys.push(key);
      children.push(page.child(i));
      size += key.length;
    }
    return new TreeNode(false, generation, keys, noValues, noFlags, children, size);
  }

  /** Returns a leaf with the rows of a page, except those at the indexes in `without`. It shares no memory with the page. */
  static copyOfRows(page: Page, without: ReadonlySet<number>, generation: number): TreeNode {
    const leaf = TreeNode.emptyLeaf(generation);
    for (let i = 0; i < page.count; i++) {
      if (!without.has(i))
        leaf.insertEntry(leaf.count, page.key(i), page.value(i), page.isBucket(i) ? bucketElement : 0);
    }
    const memory = new Uint8Array(leaf.size);
    let at = 0;
    for (const parts of [leaf.keys, leaf.values]) {
      for (const [i, part] of parts.entries()) {
        memory.set(part, at);
        parts[i] = memory.subarray(at, (at += part.length));
      }
    }
    return leaf;
  }

  get count(): number {
    return this.keys.length;
  }

  copy(generation: number): TreeNode {
    return this.leaf
      ? new TreeNode(
          true,
          generation,
          this.keys.slice(),
          this.values.slice(),
          this.flags.slice(),
          noChildren,
          this.size,
        )
      : new TreeNode(false, generation, this.keys.slice(), noValues, noFlags, this.children.slice(), this.size);
  }

  /**
   * Finds `key`. Compares the last key first, because most keys arrive in ascending order.
   *
   * @returns the index of the key, or `~i` if `i` is the index of the first greater key.
   */
  search(key: Uint8Array): number {
    const keys = this.keys;
    let high = keys.length - 1;
    if (high < 0) return ~0;
    const last = compareBytes(keys[high] as Uint8Array, key);
    if (last < 0) return ~(high + 1);
    if (last === 0) return high;
    high -= 1;
    let low = 0;
    while (low <= high) {
      const middle = (low + high) >>> 1;
      const order = compareBytes(keys[middle] as Uint8Array, key);
      if (order < 0) low = middle + 1;
      else if (order > 0) high = middle - 1;
      else return middle;
    }
    return ~low;
  }

  key(index: number): Uint8Array {
    return this.keys[index] as Uint8Array;
  }

  value(index: number): Uint8Array {
    return this.values[index] as Uint8Array;
  }

  valueToKeep(index: number): Uint8Array {
    return this.value(index);
  }

  isBucket(index: number): boolean {
    return this.flags[index] === bucketElement;
  }

  child(index: number): BranchChild {
    return this.children[index] as BranchChild;
  }

  hasBuckets(): boolean {
    return this.flags.includes(bucketElement);
  }

  insertEntry(index: number, key: Uint8Array, value: Uint8Array, flags: number): void {
    if (index === this.keys.length) {
      this.keys.push(key);
      this.values.push(value);
      this.flags.push(flags);
    } else {
      this.keys.splice(index, 0, key);
      this.values.splice(index, 0, value);
      this.flags.splice(index, 0, flags);
    }
    this.size += elementSize + key.length + value.length;
  }

  replaceEntry(index: number, value: Uint8Array, flags: number): void {
    this.size += value.length - (this.values[index] as Uint8Array).length;
    this.values[index] = value;
    this.flags[index] = flags;
  }

  insertChild(index: number, key: Uint8Array, child: BranchChild): void {
    this.keys.splice(index, 0, key);
    this.children.splice(index, 0, child);
    this.size += elementSize + key.length;
  }

  /** Changes the lowest key of a child. */
  replaceKey(index: number, key: Uint8Array): void {
    this.size += key.length - (this.keys[index] as Uint8Array).length;
    this.keys[index] = key;
  }

  /** Removes an entry or a child. */
  removeAt(index: number): void {
    this.size -= this.entrySize(index);
    this.keys.splice(index, 1);
    if (this.leaf) {
      this.values.splice(index, 1);
      this.flags.splice(index, 1);
    } else {
      this.children.splice(index, 1);
    }
  }

  /** Returns the number of rows after which this leaf is complete. Undefined if it may keep all of them. */
  completeAfter(pageSize: number): number | undefined {
    let bytes = pageHeaderSize + this.entrySize(0);
    for (let rows = 1; rows < this.keys.length; rows++) {
      const nextBytes = this.entrySize(rows);
      if (isLeafComplete(rows, bytes, nextBytes, pageSize)) return rows;
      bytes += nextBytes;
    }
    return undefined;
  }

  /** Returns the number of entries that the lower node keeps in a split with this goal. */
  cutFor(goal: SplitGoal): number {
    let bytes = pageHeaderSize;
    return bestCut([bytes, ...this.keys.map((_, index) => (bytes += this.entrySize(index)))], goal);
  }

  /** Moves the entries from the index `cut` on to a new node, and returns it. */
  split(cut: number): TreeNode {
    let lower = pageHeaderSize;
    for (let index = 0; index < cut; index++) lower += this.entrySize(index);
    const upper = new TreeNode(
      this.leaf,
      this.generation,
      this.keys.splice(cut),
      this.leaf ? this.values.splice(cut) : noValues,
      this.leaf ? this.flags.splice(cut) : noFlags,
      this.leaf ? noChildren : this.children.splice(cut),
      this.size - lower + pageHeaderSize,
    );
    this.size = lower;
    return upper;
  }

  /** Moves all entries of `right`, the next sibling, into this node. */
  absorb(right: TreeNode): void {
    for (const key of right.keys) this.keys.push(key);
    if (this.leaf) {
      for (const value of right.values) this.values.push(value);
      for (const flags of right.flags) this.flags.push(flags);
    } else {
      for (const child of right.children) this.children.push(child);
    }
    this.size += right.size - pageHeaderSize;
  }

  private entrySize(index: number): number {
    const key = elementSize + (this.keys[index] as Uint8Array).length;
    return this.leaf ? key + (this.values[index] as Uint8Array).length : key;
  }
}
