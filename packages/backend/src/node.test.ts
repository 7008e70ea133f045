import { expect, test } from "vitest";
import { elementSize, pageHeaderSize } from "./format.ts";
import { TreeNode } from "./node.ts";

const bytesOf = (sizes: readonly number[]): number => sizes.reduce((sum, size) => sum + size, pageHeaderSize);

test.each([
  [[1000, 1000, 1000, 1000, 1000], 2048, 1, 2],
  [[900, 900, 900, 900, 900], 3686, 1, 4],
  [[1000, 1000, 1000, 1100, 100], 3686, 1, 3],
  [[2000, 2000, 2000], 3686, 1, 2],
  [[9000, 100, 100], 2048, 1, 1],
  [[100, 100, 9000], 2048, 1, 2],
  [[9000, 100, 100, 100, 100], 2048, 2, 2],
  [[100, 100, 100, 100, 9000], 3686, 2, 3],
])(
  "a node of %j bytes, split near %i with at least %i entries a side, keeps %i",
  (sizes, goalBytes, entriesMin, kept) => {
    const node = TreeNode.emptyLeaf(1);
    sizes.forEach((size, at) => node.insertEntry(at, Uint8Array.of(at), new Uint8Array(size - elementSize - 1), 0));
    const upper = node.split(node.cutFor({ goalBytes, bytesMax: 4096, entriesMin }));
    expect([node.count, upper.key(0)[0]]).toEqual([kept, kept]);
    expect([node.size, upper.size]).toEqual([bytesOf(sizes.slice(0, kept)), bytesOf(sizes.slice(kept))]);
  },
);
