/**
 * Decides about a range whose end is not after its start. It has no keys, but a transaction with it is applied or refused
 * as a whole. In etcd, that depends on the shape of a red-black tree of the permissions. All members of a mixed cluster
 * must decide alike, so this builds the same tree. Source: Cormen et al., Introduction to Algorithms, §13.3.
 */
import { compareBytes } from "@quorate/base";

/** `[from, to)`. Without `to`, it has all further keys. */
export interface KeyInterval {
  readonly from: Uint8Array;
  readonly to: Uint8Array | undefined;
}

export interface IntervalNode extends KeyInterval {
  isRed: boolean;
  /** Left and right. */
  readonly children: (IntervalNode | undefined)[];
}

const isBelow = (key: Uint8Array | undefined, end: Uint8Array | undefined): boolean =>
  key !== undefined && (end === undefined || compareBytes(key, end) < 0);

/** Makes a child the parent. */
function lift(parent: IntervalNode, side: number): IntervalNode {
  const child = parent.children[side] as IntervalNode;
  parent.children[side] = child.children[1 - side];
  child.children[1 - side] = parent;
  return child;
}

function insert(node: IntervalNode | undefined, interval: KeyInterval, sortsByEnd: boolean): IntervalNode {
  if (node === undefined) return { ...interval, isRed: true, children: [] };
  const order = compareBytes(interval.from, node.from);
  const side = order < 0 || (order === 0 && sortsByEnd && isBelow(interval.to, node.to)) ? 0 : 1;
  const child = insert(node.children[side], interval, sortsByEnd);
  node.children[side] = child;
  const redSide = child.isRed ? child.children.findIndex((grandchild) => grandchild?.isRed === true) : -1;
  if (redSide < 0) return node;
  const sibling = node.children[1 - side];
  node.isRed = true;
  if (sibling?.isRed === true) {
    sibling.isRed = child.isRed = false;
    return node;
  }
  if (redSide !== side) node.children[side] = lift(child, redSide);
  return Object.assign(lift(node, side), { isRed: false });
}

/**
 * @param intervals by role, and then in the order of its permissions.
 * @param sortsByEnd among intervals with the same start, as etcd does from 3.7 on.
 */
export const intervalTree = (intervals: readonly KeyInterval[], sortsByEnd: boolean): IntervalNode | undefined =>
  intervals.reduce<IntervalNode | undefined>(
    (root, interval) => Object.assign(insert(root, interval, sortsByEnd), { isRed: false }),
    undefined,
  );

/** Looks for an interval with the key. The search ends at an interval that begins between `rangeEnd` and the key. */
export function permitsEmptyRange(node: IntervalNode | undefined, key: Uint8Array, rangeEnd: Uint8Array): boolean {
  if (node === undefined) return false;
  if (isBelow(key, node.from)) return permitsEmptyRange(node.children[0], key, rangeEnd);
  if (isBelow(key, node.to)) return true;
  return isBelow(node.from, rangeEnd) && node.children.some((child) => permitsEmptyRange(child, key, rangeEnd));
}
