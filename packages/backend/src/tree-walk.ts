import type { TreeNode } from "./node.ts";
import type { Page } from "./page.ts";

/** How cursors and scans get the children of a branch. */
export interface TreeWalk {
  /** Increases when rows move. Cursors and scans are then invalid. */
  readonly version: number;
  /** Returns a child of a branch. */
  childOf(branch: Page | TreeNode, index: number): Page | TreeNode;
  /** The same for scans of many pages, which do not add leaves to the cache. A borrowed leaf is valid until the next read. */
  childForScan(branch: Page | TreeNode, index: number, borrows?: boolean): Page | TreeNode;
}
