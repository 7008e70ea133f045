import {
  type Compare,
  CompareResult,
  type DeleteRangeRequest,
  type KvErrorCode,
  type PutRequest,
  type RangeRequest,
  type RequestOp,
  txnDepthMax,
  type TxnRequest,
} from "@quorate/api";
import type { Steps } from "@quorate/base";
import { hasDuplicateKey } from "./duplicate-keys.ts";

/**
 * Checks of requests before they are proposed. They need no state. Each returns the code of etcd's error, or undefined.
 */

const sortOrderMax = 2;
const sortTargetMax = 4;

export function checkRange(request: RangeRequest): KvErrorCode | undefined {
  if (request.key.length === 0) return "emptyKey";
  if (request.sortOrder < 0 || request.sortOrder > sortOrderMax) return "invalidSortOption";
  if (request.sortTarget < 0 || request.sortTarget > sortTargetMax) return "invalidSortOption";
  return undefined;
}

export function checkPut(request: PutRequest): KvErrorCode | undefined {
  if (request.key.length === 0) return "emptyKey";
  if (request.ignoreValue && request.value.length > 0) return "valueProvided";
  if (request.ignoreLease && request.lease !== 0n) return "leaseProvided";
  return undefined;
}

export function checkDeleteRange(request: DeleteRangeRequest): KvErrorCode | undefined {
  return request.key.length === 0 ? "emptyKey" : undefined;
}

/**
 * @param opsMax maximum of operations per level (`--max-txn-ops`). A nested level has the rest of its parent's limit.
 */
export function* checkTxn(request: TxnRequest, opsMax: number): Steps<KvErrorCode | undefined> {
  // A depth-first search, because clients get the error of the first fault in the order of the request.
  const stack: NestedOp[] = [{ op: { requestTxn: request }, depth: 0, widthAbove: 0 }];
  for (let next = stack.pop(); next !== undefined; next = stack.pop()) {
    const fault = faultOf(next, opsMax);
    if (fault !== undefined) return fault;
    const txn = next.op.requestTxn;
    if (txn === undefined) continue;
    const depth = next.depth + 1;
    const widthAbove = next.widthAbove + widthOf(txn);
    for (const branch of [txn.failure, txn.success]) {
      for (let at = branch.length - 1; at >= 0; at--) stack.push({ op: branch[at] as RequestOp, depth, widthAbove });
    }
  }
  return (yield* hasDuplicateKey(request)) ? "duplicateKey" : undefined;
}

/** An operation with all that is needed to judge it alone. */
interface NestedOp {
  readonly op: Partial<RequestOp>;
  /** The number of transactions around it. */
  readonly depth: number;
  /** The sum of their widths. */
  readonly widthAbove: number;
}

/** Returns how much of `--max-txn-ops` one level uses. */
const widthOf = (txn: TxnRequest): number => Math.max(txn.compare.length, txn.success.length, txn.failure.length);

/** Judges one operation, without the operations inside it. */
function faultOf({ op, depth, widthAbove }: NestedOp, opsMax: number): KvErrorCode | undefined {
  const { requestRange: range, requestPut: put, requestDeleteRange: del, requestTxn: txn } = op;
  if (range !== undefined) return checkRange(range);
  if (put !== undefined) return checkPut(put);
  if (del !== undefined) return checkDeleteRange(del);
  if (txn === undefined) return "keyNotFound";
  if (depth >= txnDepthMax || widthAbove + widthOf(txn) > opsMax) return "tooManyOps";
  if (txn.compare.some(({ key }) => key.length === 0)) return "emptyKey";
  return txn.compare.every(isMeaningful) ? undefined : "invalidCompare";
}

/**
 * Tells whether a compare would test what it says. All members take an unknown result or target as true, and ignore an
 * operand that belongs to another target. So a guard with such a mistake would let its writes pass.
 */
function isMeaningful({ result, target, version, createRevision, modRevision, value, lease }: Compare): boolean {
  // In the order of `CompareTarget`. Zero and an empty value mean the same as no operand.
  const operands = [version, createRevision, modRevision, value?.length, lease];
  if (result < 0 || result > CompareResult.NOT_EQUAL || target < 0 || target >= operands.length) return false;
  return operands.every((operand, at) => at === target || !operand);
}

const putOverheadBytes = 256;

/** Returns the estimated growth of the database by a put, for the quota. */
export const putCost = (request: PutRequest): number => putOverheadBytes + request.key.length + request.value.length;

/** The same for a lease. */
export const leaseCost = 64;

/** The same for a transaction: the larger growth of the two branches. */
export function txnCost(request: TxnRequest): number {
  return Math.max(opsCost(request.success), opsCost(request.failure));
}

function opsCost(ops: readonly RequestOp[]): number {
  let cost = 0;
  for (const op of ops) {
    if (op.requestPut !== undefined) cost += putCost(op.requestPut);
    else if (op.requestTxn !== undefined) cost += txnCost(op.requestTxn);
  }
  return cost;
}

/** Tells whether a transaction has only ranges, so that it needs no log entry. Nested transactions count as writes. */
export function isReadOnlyTxn(request: TxnRequest): boolean {
  const ranges = (ops: readonly RequestOp[]): boolean => ops.every((op) => op.requestRange !== undefined);
  return ranges(request.success) && ranges(request.failure);
}

/** Tells whether a top-level range has a revision. This revision may be compacted or in the future. */
export function hasRangeRevision(request: TxnRequest): boolean {
  const hasRevision = (ops: readonly RequestOp[]): boolean =>
    ops.some((op) => op.requestRange !== undefined && op.requestRange.revision !== 0);
  return hasRevision(request.success) || hasRevision(request.failure);
}

/** Tells whether the client has asked for a serializable read. A transaction with only compares has not. */
export function isSerializableTxn({ success, failure }: TxnRequest): boolean {
  const isSerializable = (op: RequestOp): boolean => op.requestRange?.serializable === true;
  return success.length + failure.length > 0 && success.every(isSerializable) && failure.every(isSerializable);
}
