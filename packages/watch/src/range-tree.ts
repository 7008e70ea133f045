import { link, unlink } from "./watcher-list.ts";
import type { HubWatcher } from "./watcher.ts";

/** All watchers of the range `[from, to)`. */
export class RangeNode {
  readonly from: string;
  /** "" means no end. */
  readonly to: string;
  /** The highest `to` in this subtree. */
  lastTo: string;
  /** Number of levels in this subtree. */
  height = 1;
  left: RangeNode | undefined = undefined;
  right: RangeNode | undefined = undefined;
  watchers: HubWatcher | undefined = undefined;

  constructor(from: string, to: string) {
    this.from = from;
    this.to = to;
    this.lastTo = to;
  }
}

/** Returns the later end of two ranges. "" is later than all others. */
function laterEnd(a: string, b: string): string {
  if (a === "" || b === "") return "";
  return a > b ? a : b;
}

function comesBefore(a: Pick<RangeNode, "from" | "to">, b: Pick<RangeNode, "from" | "to">): boolean {
  return a.from < b.from || (a.from === b.from && a.to < b.to);
}

/** Returns the range of a watcher. A single key is a range, too. */
const rangeOf = ({ key, rangeEnd }: HubWatcher): Pick<RangeNode, "from" | "to"> => ({
  from: key,
  to: rangeEnd ?? `${key}\0`,
});

const heightOf = (node: RangeNode | undefined): number => node?.height ?? 0;

/** Updates `lastTo` and `height` after a change of the children. */
function refresh(node: RangeNode): RangeNode {
  let last = node.to;
  if (node.left !== undefined) last = laterEnd(last, node.left.lastTo);
  if (node.right !== undefined) last = laterEnd(last, node.right.lastTo);
  node.lastTo = last;
  node.height = Math.max(heightOf(node.left), heightOf(node.right)) + 1;
  return node;
}

/**
 * An interval tree: finds all ranges with a key in O(log n + found). It is an AVL tree, ordered by start and end of the
 * ranges. Each node knows the last end in its subtree. The tree is flat for every order in which clients add ranges.
 *
 * Example with the ranges [a, d), [b, c) and [e, g): for the key `b`, the subtree of [e, g) is skipped because it
 * starts later. Subtrees whose ranges all end at or before `b` are skipped too.
 *
 * Source: Cormen et al., Introduction to Algorithms, "Interval trees"; Knuth, The Art of Computer Programming 3,
 * "Balanced trees".
 */
export class RangeTree {
  #root: RangeNode | undefined = undefined;

  add(watcher: HubWatcher): void {
    const range = rangeOf(watcher);
    let node = this.#find(range);
    if (node === undefined) {
      node = new RangeNode(range.from, range.to);
      this.#root = insert(this.#root, node);
    }
    link(watcher, node.watchers);
    node.watchers = watcher;
  }

  remove(watcher: HubWatcher): void {
    const node = this.#find(rangeOf(watcher));
    if (node === undefined) return;
    if (node.watchers === watcher) node.watchers = watcher.nextSame;
    unlink(watcher);
    if (node.watchers === undefined) this.#root = remove(this.#root, node);
  }

  /**
   * Appends ranges that contain `key` to `found`, in their order, until it has `max` ranges.
   *
   * @param after only ranges after this one. It may have been removed meanwhile. Undefined: from the first one on.
   */
  collect(key: string, after: RangeNode | undefined, found: RangeNode[], max: number): void {
    if (this.#root !== undefined) collect(this.#root, key, after, found, max);
  }

  #find(range: Pick<RangeNode, "from" | "to">): RangeNode | undefined {
    let node = this.#root;
    while (node !== undefined && (node.from !== range.from || node.to !== range.to)) {
      node = comesBefore(range, node) ? node.left : node.right;
    }
    return node;
  }
}

function insert(root: RangeNode | undefined, node: RangeNode): RangeNode {
  if (root === undefined) return node;
  if (comesBefore(node, root)) root.left = insert(root.left, node);
  else root.right = insert(root.right, node);
  return balance(root);
}

function remove(root: RangeNode | undefined, node: RangeNode): RangeNode | undefined {
  if (root === undefined) return undefined;
  if (root === node) return join(node.left, node.right);
  if (comesBefore(node, root)) root.left = remove(root.left, node);
  else root.right = remove(root.right, node);
  return balance(root);
}

/** Joins the two subtrees of a removed node. */
function join(left: RangeNode | undefined, right: RangeNode | undefined): RangeNode | undefined {
  if (left === undefined || right === undefined) return left ?? right;
  let first = right;
  while (first.left !== undefined) first = first.left;
  first.right = remove(right, first);
  first.left = left;
  return balance(first);
}

/** Rotates the subtree if one side is two levels higher than the other. Returns its new root. */
function balance(root: RangeNode): RangeNode {
  const { left, right } = root;
  const difference = heightOf(left) - heightOf(right);
  if (left !== undefined && difference > 1) {
    if (heightOf(left.left) < heightOf(left.right)) root.left = rotateLeft(left);
    return rotateRight(root);
  }
  if (right !== undefined && difference < -1) {
    if (heightOf(right.right) < heightOf(right.left)) root.right = rotateRight(right);
    return rotateLeft(root);
  }
  return refresh(root);
}

/** Makes the right child the root of the subtree. */
function rotateLeft(root: RangeNode): RangeNode {
  const top = root.right;
  if (top === undefined) return root;
  root.right = top.left;
  top.left = refresh(root);
  return refresh(top);
}

/** Makes the left child the root of the subtree. */
function rotateRight(root: RangeNode): RangeNode {
  const top = root.left;
  if (top === undefined) return root;
  root.left = top.right;
  top.right = refresh(root);
  return refresh(top);
}

function collect(node: RangeNode, key: string, after: RangeNode | undefined, found: RangeNode[], max: number): void {
  if (node.lastTo !== "" && node.lastTo <= key) return;
  const isAfter = after === undefined || comesBefore(after, node);
  if (isAfter && node.left !== undefined) collect(node.left, key, after, found, max);
  if (node.from > key || found.length >= max) return;
  if (isAfter && (node.to === "" || key < node.to)) found.push(node);
  if (node.right !== undefined && found.length < max) collect(node.right, key, after, found, max);
}
