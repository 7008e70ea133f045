// `checkTxnLevel` is derived from etcd. Copyright The etcd Authors, Apache License 2.0. See NOTICE.
import {
  type DeleteRangeRequest,
  type KvErrorCode,
  type PutRequest,
  type RangeRequest,
  type RequestOp,
  txnDepthMax,
  type TxnRequest,
} from "@quorate/api";
import { PartMeter, type Steps, textOfBytes } from "@quorate/base";
import { KeyRanges, type TextRange } from "./key-ranges.ts";

/**
 * Checks of requests before they are proposed. They need no state. Each returns the code of etcd's error, or undefined.
 */

/** The check of a transaction pauses after this number of operations. */
const opsPerPart = 1000;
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
  const refusal = checkTxnLevel(request, opsMax, txnDepthMax);
  if (refusal !== undefined) return refusal;
  const meter = new PartMeter(opsPerPart);
  for (const ops of [request.success, request.failure]) {
    const isSingle = ops.length < 2 && ops[0]?.requestTxn === undefined;
    if (!isSingle && (yield* collectChanges(ops, meter)) === undefined) return "duplicateKey";
  }
  return undefined;
}

function checkTxnLevel(request: TxnRequest, opsMax: number, depthLeft: number): KvErrorCode | undefined {
  const ops = Math.max(request.compare.length, request.success.length, request.failure.length);
  if (ops > opsMax || depthLeft === 0) return "tooManyOps";
  for (const compare of request.compare) if (compare.key.length === 0) return "emptyKey";
  for (const op of request.success) {
    const refusal = checkOp(op, opsMax - ops, depthLeft);
    if (refusal !== undefined) return refusal;
  }
  for (const op of request.failure) {
    const refusal = checkOp(op, opsMax - ops, depthLeft);
    if (refusal !== undefined) return refusal;
  }
  return undefined;
}

function checkOp(op: RequestOp, opsLeft: number, depthLeft: number): KvErrorCode | undefined {
  if (op.requestRange !== undefined) return checkRange(op.requestRange);
  if (op.requestPut !== undefined) return checkPut(op.requestPut);
  if (op.requestDeleteRange !== undefined) return checkDeleteRange(op.requestDeleteRange);
  if (op.requestTxn !== undefined) return checkTxnLevel(op.requestTxn, opsLeft, depthLeft - 1);
  return "keyNotFound";
}

interface ChangedKeys {
  readonly puts: Set<string>;
  readonly deletes: KeyRanges;
}

/** Returns the keys that a request deletes. A range without an end counts as empty, as in etcd. */
function rangeOf({ key, rangeEnd }: DeleteRangeRequest): TextRange {
  const from = textOfBytes(key);
  return { from, to: rangeEnd.length === 0 ? `${from}\0` : textOfBytes(rangeEnd) };
}

/** Adds the smaller set to the larger one. @returns the larger one. */
function joinSets(a: Set<string>, b: Set<string>): Set<string> {
  if (a.size < b.size) return joinSets(b, a);
  for (const key of b) a.add(key);
  return a;
}

/** Adds the ranges of the smaller set to the larger one. @returns the larger one. */
function joinRanges(a: KeyRanges, b: KeyRanges): KeyRanges {
  if (a.size < b.size) return joinRanges(b, a);
  a.addAll(b);
  return a;
}

/** Both arguments must not be used afterwards. */
const join = (a: ChangedKeys, b: ChangedKeys): ChangedKeys => ({
  puts: joinSets(a.puts, b.puts),
  deletes: joinRanges(a.deletes, b.deletes),
});

function overlap(a: ReadonlySet<string>, b: ReadonlySet<string>): boolean {
  if (a.size < b.size) return overlap(b, a);
  for (const key of b) if (a.has(key)) return true;
  return false;
}

/**
 * Returns the changed keys, or undefined if the operations put a key twice or also delete it.
 *
 * As in etcd, two cases are not detected: an open-ended delete range, and a nested transaction that deletes a key which
 * an earlier nested transaction puts.
 */
function* collectChanges(ops: readonly RequestOp[], meter: PartMeter): Steps<ChangedKeys | undefined> {
  if (meter.add(ops.length)) yield;
  let changes: ChangedKeys = { puts: new Set(), deletes: new KeyRanges() };
  changes.deletes.add(ops.flatMap(({ requestDeleteRange: del }) => (del === undefined ? [] : [rangeOf(del)])));
  for (const { requestTxn: txn } of ops) {
    if (txn === undefined) continue;
    const success = yield* collectChanges(txn.success, meter);
    const failure = yield* collectChanges(txn.failure, meter);
    if (success === undefined || failure === undefined) return undefined;
    // Only one branch of a nested transaction is executed, so both may put the same key.
    const nested = join(success, failure);
    if (overlap(changes.puts, nested.puts) || changes.deletes.hasAny(nested.puts)) return undefined;
    if (meter.add(nested.puts.size + nested.deletes.size)) yield;
    changes = join(changes, nested);
  }
  for (const { requestPut: put } of ops) {
    if (put === undefined) continue;
    const key = textOfBytes(put.key);
    if (changes.puts.has(key) || changes.deletes.has(key)) return undefined;
    changes.puts.add(key);
  }
  return changes;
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

/** Tells whether all operations are serializable ranges. This is also true without operations. */
export function isSerializableTxn(request: TxnRequest): boolean {
  const serializable = (ops: readonly RequestOp[]): boolean =>
    ops.every((op) => op.requestRange?.serializable === true);
  return serializable(request.success) && serializable(request.failure);
}
