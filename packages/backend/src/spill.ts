import { invariant } from "@quorate/base";
import type { BucketState } from "./bucket.ts";
import {
  branchFlag,
  bucketHeaderSize,
  encodeHeader,
  elementSize,
  leafFlag,
  pageHeaderSize,
  writeU32,
  writeU64,
} from "./format.ts";
import { TreeNode } from "./node.ts";
import { decodeBucket, type Page } from "./page.ts";
import { writeChecksum } from "./page-checksum.ts";
import type { PageStore } from "./store.ts";

/** The record of an empty bucket: no root page, sequence 0, an empty inline leaf. */
export const emptyBucketRecord: Uint8Array = (() => {
  const words = new Uint32Array((bucketHeaderSize + pageHeaderSize) / 4);
  encodeHeader(words, bucketHeaderSize / 4, 0, leafFlag, 0, 0);
  return new Uint8Array(words.buffer);
})();

/** The result of writing a bucket. */
export interface WrittenBucket {
  readonly root: number | Page;
  /** The value of the bucket's entry in its parent. */
  readonly record: Uint8Array;
}

/** Writes the changed nodes of a bucket. A small bucket becomes an inline page, unless `inline` is false. */
export function writeBucket(store: PageStore, state: BucketState, inline = true): WrittenBucket {
  const root = state.root;
  if (root instanceof TreeNode) {
    if (inline && root.leaf && root.size <= store.pageSize / 4 && !root.hasBuckets()) {
      const record = inlineRecord(root, state);
      return { root: decodeBucket(record, store.path, store.highWaterMark).root, record };
    }
    const page = writeNode(store, root);
    return { root: page, record: pageRecord(page, state) };
  }
  // After deletions, the root can be an unchanged page.
  invariant(typeof root === "number", "an inline bucket was changed, but its root is no node");
  return { root, record: pageRecord(root, state) };
}

function pageRecord(page: number, state: BucketState): Uint8Array {
  const record = new Uint8Array(bucketHeaderSize);
  writeU64(record, 0, page);
  writeU32(record, 8, state.sequenceLow);
  writeU32(record, 12, state.sequenceHigh);
  return record;
}

function inlineRecord(root: TreeNode, state: BucketState): Uint8Array {
  const words = new Uint32Array((bucketHeaderSize + root.size + 3) >>> 2);
  const bytes = new Uint8Array(words.buffer, 0, bucketHeaderSize + root.size);
  words[2] = state.sequenceLow;
  words[3] = state.sequenceHigh;
  encodeHeader(words, bucketHeaderSize / 4, 0, leafFlag, root.count, 0);
  encodeLeaf(bytes, words, bucketHeaderSize, root);
  return bytes;
}

/**
 * Whether a node can be encoded before the commit. Nested buckets prevent it, because their records are written at the
 * commit.
 */
export const canEncodeEarly = (node: TreeNode): boolean => node.leaf && !node.hasBuckets();

/**
 * Encodes a node and its changed descendants. Leaves come first, so that neighbouring leaves are neighbours in the
 * file. Does not change the nodes, because readers may use them.
 *
 * @param isBulk see `PageMemoryPool`.
 * @returns the number of the node's page.
 */
export function writeNode(store: PageStore, node: TreeNode, isBulk = false): number {
  let children: number[] | undefined;
  if (!node.leaf) {
    children = [];
    for (const child of node.children) children.push(typeof child === "number" ? child : writeNode(store, child));
  }
  const isOnlyRow = node.leaf && node.count === 1;
  const space = store.allocate(
    node.size,
    isBulk,
    isOnlyRow ? store.valueAllocator.takeMemory(node.key(0), node.value(0)) : undefined,
  );
  const flags = node.leaf ? leafFlag : branchFlag;
  encodeHeader(space.words, space.base >>> 2, space.id, flags, node.count, space.overflow);
  if (children === undefined) encodeLeaf(space.bytes, space.words, space.base, node);
  else encodeBranch(space.bytes, space.words, space.base, node, children);
  writeChecksum(space.words, space.base, space.length);
  store.addEncoded(space);
  return space.id;
}

function encodeLeaf(bytes: Uint8Array, words: Uint32Array, base: number, node: TreeNode): void {
  const { keys, values, flags } = node;
  let element = base + pageHeaderSize;
  let data = element + keys.length * elementSize;
  for (let i = 0; i < keys.length; i++) {
    const key = keys[i] as Uint8Array;
    const value = values[i] as Uint8Array;
    const word = element >>> 2;
    words[word] = flags[i] as number;
    words[word + 1] = data - element;
    words[word + 2] = key.length;
    words[word + 3] = value.length;
    copyInto(bytes, data, key);
    data += key.length;
    // The only value of a page can already be in its place, if it is from `allocateValue`. Do not read the `buffer` of
    // small values: V8 creates it then, and may collect garbage for milliseconds each time.
    const isInPlace = keys.length === 1 && value.buffer === bytes.buffer && value.byteOffset === data;
    if (!isInPlace) copyInto(bytes, data, value);
    data += value.length;
    element += elementSize;
  }
}

function encodeBranch(
  bytes: Uint8Array,
  words: Uint32Array,
  base: number,
  node: TreeNode,
  children: readonly number[],
): void {
  const keys = node.keys;
  let element = base + pageHeaderSize;
  let data = element + keys.length * elementSize;
  for (let i = 0; i < keys.length; i++) {
    const key = keys[i] as Uint8Array;
    const child = children[i] as number;
    const word = element >>> 2;
    words[word] = data - element;
    words[word + 1] = key.length;
    words[word + 2] = child >>> 0;
    words[word + 3] = Math.floor(child / 2 ** 32);
    copyInto(bytes, data, key);
    data += key.length;
    element += elementSize;
  }
}

/** For short arrays, a loop is faster than `set`. */
function copyInto(target: Uint8Array, at: number, source: Uint8Array): void {
  const length = source.length;
  if (length > 48) {
    target.set(source, at);
    return;
  }
  for (let i = 0; i < length; i++) target[at + i] = source[i] as number;
}
