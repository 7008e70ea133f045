import { compareBytes, copyBytes, invariant } from "@quorate/base";
import { elementSize } from "./format.ts";
import { isLeafComplete } from "./leaf-size.ts";
import { TreeNode } from "./node.ts";
import { Page } from "./page.ts";
import { canEncodeEarly, writeNode } from "./spill.ts";
import type { PageStore } from "./store.ts";

/** After a split, the lower page is filled to about this share: a branch with ascending keys, and any other order. */
const sequentialFill = 0.9;
const randomFill = 0.5;

const entriesMin = (node: TreeNode): number => (node.leaf ? 1 : 2);

/** The result of `removeRun`. */
export interface Removal {
  /** The new root. A page number if it is an unchanged page. */
  readonly root: number | TreeNode;
  /** Index of the first key that was not handled. */
  readonly next: number;
  /** Number of removed rows. */
  readonly removed: number;
  /** Size of the visited page. */
  readonly bytes: number;
}

/**
 * Changes trees by copy on write: pages become nodes, and nodes of older generations are copied.
 *
 * Trees are valid after each change. A leaf may have several pages (`leaf-size.ts`). A branch is larger than a page only
 * if it has up to three children. Branches have at least two children. All leaves have the same depth.
 */
export class TreeWriter {
  store: PageStore;
  /** Only nodes of this generation can be changed in place. */
  generation = 1;
  /** Size of the pages that became nodes. The commit must write them again. */
  ownedBytes = 0;
  /** Whether complete leaves are bulk pages (`PageMemoryPool`). Those of `removeRun` always are. */
  #isBulk: boolean;
  /** State of the running `removeRun`. */
  #run: { readonly keys: readonly Uint8Array[]; next: number; removed: number; bytes: number } = {
    keys: [],
    next: 0,
    removed: 0,
    bytes: 0,
  };

  constructor(store: PageStore, isBulk = false) {
    this.store = store;
    this.#isBulk = isBulk;
  }

  /** Returns a node with the content of `root` that can be changed. */
  own(root: number | TreeNode | Page): TreeNode {
    if (root instanceof TreeNode) return root.generation === this.generation ? root : root.copy(this.generation);
    if (root instanceof Page) return TreeNode.fromPage(root, this.generation);
    // The page is freed here, so do not add it to the cache.
    const page = this.store.pageForScan(root);
    this.store.freePage(page);
    this.ownedBytes += page.length;
    return TreeNode.fromPage(page, this.generation);
  }

  /**
   * Inserts or replaces an entry.
   *
   * @param root must be owned.
   * @returns the new root.
   */
  insert(root: TreeNode, key: Uint8Array, value: Uint8Array, flags: number): TreeNode {
    const appended = this.#insertBelow(root, key, value, flags);
    if (!this.#oversize(root)) return root;
    const grown = TreeNode.branchOver(root, this.generation);
    this.#splitChild(grown, 0, appended);
    return grown;
  }

  /** @returns whether a new row became the last one below `node`. */
  #insertBelow(node: TreeNode, key: Uint8Array, value: Uint8Array, flags: number): boolean {
    const found = node.search(key);
    if (node.leaf) {
      if (found >= 0) {
        invariant(node.flags[found] === flags, "a row and a nested bucket cannot have one key");
        node.replaceEntry(found, value, flags);
        return false;
      }
      node.insertEntry(~found, key, value, flags);
      return ~found === node.keys.length - 1;
    }
    let index = found >= 0 ? found : ~found - 1;
    if (index < 0) {
      index = 0;
      node.replaceKey(0, key);
    }
    const last = index === node.keys.length - 1;
    if (last && this.#startLeaf(node, index, key, value, flags)) return true;
    const child = this.#ownChild(node, index);
    const appended = this.#insertBelow(child, key, value, flags) && last;
    if (this.#oversize(child)) this.#splitChild(node, index, appended || (child.leaf && isLastKey(child, key)));
    return appended;
  }

  /**
   * Puts a new last row into its own leaf if the last leaf is complete. So that leaf stays unchanged, and is not
   * written again.
   */
  #startLeaf(parent: TreeNode, index: number, key: Uint8Array, value: Uint8Array, flags: number): boolean {
    const id = parent.children[index] as number | TreeNode;
    if (typeof id !== "number") return false;
    const page = this.store.peek(id);
    if (!page.leaf || page.search(key) !== ~page.count) return false;
    const rowBytes = elementSize + key.length + value.length;
    if (!isLeafComplete(page.count, page.usedBytes(), rowBytes, this.store.pageSize)) return false;
    const leaf = TreeNode.emptyLeaf(this.generation);
    leaf.insertEntry(0, key, value, flags);
    parent.insertChild(index + 1, key, leaf);
    return true;
  }

  #oversize(node: TreeNode): boolean {
    if (node.size <= this.store.contentBytesMax) return false;
    return node.leaf ? node.completeAfter(this.store.pageSize) !== undefined : node.keys.length >= 2 * entriesMin(node);
  }

  /** @param isAscending the lower parts will probably not change again. */
  #splitChild(parent: TreeNode, at: number, isAscending: boolean): void {
    const { pageSize, contentBytesMax: bytesMax } = this.store;
    const goalBytes = pageSize * (isAscending ? sequentialFill : randomFill);
    let child = parent.children[at] as TreeNode;
    for (let index = at; this.#oversize(child); index++) {
      const complete = isAscending && child.leaf ? child.completeAfter(pageSize) : undefined;
      const upper = child.split(complete ?? child.cutFor({ goalBytes, bytesMax, entriesMin: entriesMin(child) }));
      // Without the copy, the key would keep the memory of its whole page until the commit.
      parent.insertChild(index + 1, copyBytes(upper.keys[0] as Uint8Array), upper);
      if (isAscending) this.#encodeEarly(parent, index, child);
      child = upper;
    }
  }

  /** Encodes a leaf that will probably not change again, so that the commit has less work. */
  #encodeEarly(parent: TreeNode, index: number, child: TreeNode): void {
    if (canEncodeEarly(child)) parent.children[index] = writeNode(this.store, child, this.#isBulk);
  }

  #ownChild(parent: TreeNode, index: number): TreeNode {
    const child = parent.children[index] as number | TreeNode;
    if (typeof child !== "number" && child.generation === this.generation) return child;
    const owned = this.own(child);
    parent.children[index] = owned;
    return owned;
  }

  /**
   * Removes an existing key.
   *
   * @param root must be owned.
   * @returns the new root. A page number if it is an unchanged page.
   */
  remove(root: TreeNode, key: Uint8Array): number | TreeNode {
    this.#removeBelow(root, key);
    return this.#shrinkRoot(root);
  }

  /** Returns the new root after a removal below `root`. Removes levels with only one child. */
  #shrinkRoot(root: TreeNode): number | TreeNode {
    let top: number | TreeNode = root;
    while (typeof top !== "number" && !top.leaf && top.keys.length <= 1) {
      top = top.keys.length === 0 ? TreeNode.emptyLeaf(this.generation) : (top.children[0] as number | TreeNode);
    }
    if (typeof top === "number" || !this.#oversize(top)) return top;
    // A longer key may have replaced a removed one.
    const grown = TreeNode.branchOver(top, this.generation);
    this.#splitChild(grown, 0, false);
    return grown;
  }

  /**
   * Removes rows of one leaf: those of the ascending `keys`, starting at index `from`. Ignores missing keys and nested
   * buckets. Frees a page without converting it to a node if all its rows are removed.
   *
   * @param root must be owned.
   */
  removeRun(root: TreeNode, keys: readonly Uint8Array[], from: number): Removal {
    this.#run = { keys, next: from, removed: 0, bytes: 0 };
    const wasBulk = this.#isBulk;
    this.#isBulk = true;
    this.#removeRunBelow(root, undefined);
    this.#isBulk = wasBulk;
    const { next, removed, bytes } = this.#run;
    return { root: this.#shrinkRoot(root), next, removed, bytes };
  }

  /** @param end the first key after the range of `node`. */
  #removeRunBelow(node: TreeNode, end: Uint8Array | undefined): void {
    const run = this.#run;
    if (node.leaf) {
      this.#removeRowsOfLeaf(node, end);
      return;
    }
    const key = run.keys[run.next] as Uint8Array;
    const found = node.search(key);
    const index = found >= 0 ? found : Math.max(0, ~found - 1);
    const childEnd = index + 1 < node.keys.length ? (node.keys[index + 1] as Uint8Array) : end;
    const id = node.children[index] as number | TreeNode;
    const page = typeof id === "number" ? this.store.peek(id) : undefined;
    const child = page?.leaf === true ? this.#removeFromPage(node, index, page, childEnd) : this.#ownChild(node, index);
    if (child === undefined) return;
    if (page?.leaf !== true) this.#removeRunBelow(child, childEnd);
    if (!this.#packLeaf(node, index, child)) this.#repairChild(node, index, child);
  }

  /**
   * Appends the rows that a removal has left in a leaf to the leaf before it, if that one is written again anyway.
   * Otherwise the rows that survive a compaction would each keep a partly empty page.
   *
   * @returns false if it has changed nothing.
   */
  #packLeaf(parent: TreeNode, index: number, leaf: TreeNode): boolean {
    const before = parent.children[index - 1];
    if (!leaf.leaf || !(before instanceof TreeNode)) return false;
    this.#join(parent, index - 1);
    this.#splitChild(parent, index - 1, true);
    return true;
  }

  /**
   * Removes rows of an unchanged leaf. Only the rows that stay get memory.
   *
   * @returns the node that replaces the page. Undefined if it loses all its rows or none.
   */
  #removeFromPage(parent: TreeNode, index: number, page: Page, end: Uint8Array | undefined): TreeNode | undefined {
    const run = this.#run;
    run.bytes += page.length;
    const removed = new Set<number>();
    for (; run.next < run.keys.length; run.next++) {
      const key = run.keys[run.next] as Uint8Array;
      if (end !== undefined && compareBytes(key, end) >= 0) break;
      const at = page.search(key);
      if (at >= 0 && !page.isBucket(at)) removed.add(at);
    }
    if (removed.size === 0) return undefined;
    run.removed += removed.size;
    this.store.freePage(page);
    if (removed.size === page.count) {
      parent.removeAt(index);
      return undefined;
    }
    const leaf = TreeNode.copyOfRows(page, removed, this.generation);
    this.ownedBytes += leaf.size;
    parent.children[index] = leaf;
    return leaf;
  }

  #removeRowsOfLeaf(leaf: TreeNode, end: Uint8Array | undefined): void {
    const run = this.#run;
    run.bytes += leaf.size;
    for (; run.next < run.keys.length; run.next++) {
      const key = run.keys[run.next] as Uint8Array;
      if (end !== undefined && compareBytes(key, end) >= 0) return;
      const at = leaf.search(key);
      if (at < 0 || leaf.isBucket(at)) continue;
      leaf.removeAt(at);
      run.removed += 1;
    }
  }

  #removeBelow(node: TreeNode, key: Uint8Array): void {
    const found = node.search(key);
    if (node.leaf) {
      invariant(found >= 0, "the key to remove does not exist");
      node.removeAt(found);
      return;
    }
    const index = found >= 0 ? found : ~found - 1;
    invariant(index >= 0, "the key to remove is below its branch");
    const child = this.#ownChild(node, index);
    this.#removeBelow(child, key);
    this.#repairChild(node, index, child);
  }

  /** Makes a branch valid again after a removal below one of its children. */
  #repairChild(node: TreeNode, index: number, child: TreeNode): void {
    this.#alignKey(node, index, child);
    if (this.#oversize(child)) this.#splitChild(node, index, false);
    else if (child.size < this.store.pageSize / 4 || child.keys.length < entriesMin(child))
      this.#rebalance(node, index);
  }

  /**
   * Sets the key of a child to its first key. Lookups would also work with a lower key. But bbolt finds a changed child
   * by its first key, and would add it a second time.
   */
  #alignKey(branch: TreeNode, index: number, child: TreeNode): void {
    const first = child.keys[0];
    if (first !== undefined && compareBytes(first, branch.keys[index] as Uint8Array) !== 0) {
      branch.replaceKey(index, first);
    }
  }

  /** Repairs a small child: removes it if it is empty, merges it with a sibling, or takes one child from a sibling. */
  #rebalance(parent: TreeNode, index: number): void {
    const child = parent.children[index] as TreeNode;
    if (child.keys.length === 0) {
      parent.removeAt(index);
      return;
    }
    const isUnderfull = child.keys.length < entriesMin(child);
    if (index > 0 && this.#fits(parent, index - 1, child)) this.#join(parent, index - 1);
    else if (index + 1 < parent.keys.length && this.#fits(parent, index + 1, child)) this.#join(parent, index);
    else if (isUnderfull && parent.keys.length > 1) this.#borrow(parent, index);
  }

  /** Whether `child` and its sibling at `index` fit into one node. */
  #fits(parent: TreeNode, index: number, child: TreeNode): boolean {
    const sibling = parent.children[index] as number | TreeNode;
    // Otherwise the removal of a small row would read the large values next to it.
    if (child.leaf && typeof sibling === "number" && this.store.hasOverflow(sibling)) return false;
    const node = typeof sibling === "number" ? this.store.peek(sibling) : sibling;
    const size = (node instanceof TreeNode ? node.size : node.usedBytes()) + child.size;
    if (size <= this.store.pageSize * 0.75) return true;
    // A branch with two children cannot give one away, so merge them even if the result is large.
    return child.keys.length < entriesMin(child) && node.count <= 2;
  }

  /** Merges the children at `index` and `index + 1`. */
  #join(parent: TreeNode, index: number): void {
    const left = this.#ownChild(parent, index);
    const right = parent.children[index + 1] as number | TreeNode;
    left.absorb(typeof right === "number" ? this.own(right) : right);
    parent.removeAt(index + 1);
  }

  /** Moves one child from a sibling to the branch at `index`, which has only one. */
  #borrow(parent: TreeNode, index: number): void {
    const branch = parent.children[index] as TreeNode;
    if (index > 0) {
      const left = this.#ownChild(parent, index - 1);
      const last = left.keys.length - 1;
      branch.insertChild(0, left.keys[last] as Uint8Array, left.children[last] as number | TreeNode);
      left.removeAt(last);
      parent.replaceKey(index, branch.keys[0] as Uint8Array);
    } else {
      const right = this.#ownChild(parent, 1);
      branch.insertChild(branch.keys.length, right.keys[0] as Uint8Array, right.children[0] as number | TreeNode);
      right.removeAt(0);
      parent.replaceKey(1, right.keys[0] as Uint8Array);
    }
  }

  /** Frees all pages of a tree. The caller frees the trees of nested buckets. */
  free(root: number | TreeNode | Page): void {
    if (root instanceof Page) return;
    const node = typeof root === "number" ? this.store.pageForScan(root) : root;
    if (node instanceof Page) this.store.freePage(node);
    if (node.leaf) return;
    for (let i = 0; i < node.count; i++) this.free(node.child(i));
  }
}

function isLastKey(leaf: TreeNode, key: Uint8Array): boolean {
  return leaf.keys[leaf.keys.length - 1] === key;
}
