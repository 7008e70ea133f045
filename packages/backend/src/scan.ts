import { invariant } from "@quorate/base";
import type { TreeNode } from "./node.ts";
import type { Page } from "./page.ts";
import type { RowVisitor } from "./types.ts";
import type { TreeWalk } from "./tree-walk.ts";

/** Returns the first index in a leaf whose key is not below `key`, or `otherwise` if `key` is undefined. */
function lowerBound(node: Page | TreeNode, key: Uint8Array | undefined, otherwise: number): number {
  if (key === undefined) return otherwise;
  const found = node.search(key);
  return found >= 0 ? found : ~found;
}

/** Returns the first child that may have rows at or above `from`. */
function firstChild(node: Page | TreeNode, from: Uint8Array | undefined): number {
  if (from === undefined) return 0;
  const found = node.search(from);
  if (found >= 0) return found;
  return ~found === 0 ? 0 : ~found - 1;
}

/** Returns the last child that may have rows below `end`, or -1. */
function lastChild(node: Page | TreeNode, end: Uint8Array | undefined): number {
  return lowerBound(node, end, node.count) - 1;
}

/** Visits the rows of one range. */
export class RowScan {
  visited = 0;
  readonly #view: TreeWalk;
  readonly #version: number;
  readonly #visit: RowVisitor;
  readonly #limit: number;
  readonly #borrows: boolean;

  constructor(view: TreeWalk, visit: RowVisitor, limit: number, borrows: boolean) {
    this.#view = view;
    this.#version = view.version;
    this.#visit = visit;
    this.#limit = limit;
    this.#borrows = borrows;
  }

  /**
   * Visits the rows below `node`.
   *
   * @param from undefined if all rows below `node` are known to be in the range. The same applies to `end`.
   * @returns whether to continue.
   */
  walk(node: Page | TreeNode, from: Uint8Array | undefined, end: Uint8Array | undefined): boolean {
    if (node.leaf) return this.#rows(node, lowerBound(node, from, 0), lowerBound(node, end, node.count));
    const first = firstChild(node, from);
    const last = lastChild(node, end);
    for (let i = first; i <= last; i++) {
      const child = this.#view.childForScan(node, i, this.#borrows);
      if (!this.walk(child, i === first ? from : undefined, i === last ? end : undefined)) return false;
    }
    return true;
  }

  #rows(node: Page | TreeNode, first: number, stop: number): boolean {
    for (let i = first; i < stop; i++) {
      if (node.isBucket(i)) continue;
      this.visited += 1;
      const more = this.#visit(node.key(i), this.#borrows ? node.value(i) : node.valueToKeep(i));
      invariant(this.#view.version === this.#version, "the batch was changed or the view was closed during a range");
      if (more === false || this.visited >= this.#limit) return false;
    }
    return true;
  }
}

/** Counts the rows of a range below `node`. The bounds are as in `RowScan.walk`. */
export function countRows(
  view: TreeWalk,
  node: Page | TreeNode,
  from: Uint8Array | undefined,
  to: Uint8Array | undefined,
): number {
  let count = 0;
  if (node.leaf) {
    const stop = lowerBound(node, to, node.count);
    for (let i = lowerBound(node, from, 0); i < stop; i++) if (!node.isBucket(i)) count += 1;
    return count;
  }
  const first = firstChild(node, from);
  const last = lastChild(node, to);
  for (let i = first; i <= last; i++) {
    count += countRows(view, view.childForScan(node, i), i === first ? from : undefined, i === last ? to : undefined);
  }
  return count;
}
