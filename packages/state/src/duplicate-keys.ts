/**
 * Finds a key that one transaction could put twice, or put and delete.
 *
 * The check is a dry run of all branches. It records each write, and tests each put once, against the writes so far. The
 * two branches of a transaction exclude each other. So the success branch writes to an overlay, which is merged only
 * after the failure branch has run.
 *
 * etcd accepts two such requests, so clients may rely on them: a delete range without an end, and a nested transaction
 * that deletes a key which an earlier nested transaction puts.
 */
import type { DeleteRangeRequest, RequestOp, TxnRequest } from "@quorate/api";
import { PartMeter, type Steps, textOfBytes } from "@quorate/base";
import { KeyRanges, type TextRange } from "./key-ranges.ts";

/** The check pauses after this number of operations, searches and merged keys. */
const workPerPart = 1000;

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

/** The writes of a branch, on top of the writes that can happen together with it. */
class Overlay {
  /** The number of overlays that a search reads. */
  readonly height: number;
  readonly #below: Overlay | undefined;
  #puts: Set<string> = new Set();
  #deletes: KeyRanges = new KeyRanges();

  constructor(below?: Overlay) {
    this.#below = below;
    this.height = (below?.height ?? 0) + 1;
  }

  get size(): number {
    return this.#puts.size + this.#deletes.size;
  }

  isWritten(key: string): boolean {
    if (this.#puts.has(key) || (this.#deletes.size > 0 && this.#deletes.has(key))) return true;
    return this.#below?.isWritten(key) ?? false;
  }

  put(key: string): void {
    this.#puts.add(key);
  }

  delete(range: TextRange): void {
    this.#deletes.add([range]);
  }

  /** `above` must not be used afterwards. */
  merge(above: Overlay): void {
    this.#puts = joinSets(this.#puts, above.#puts);
    this.#deletes = joinRanges(this.#deletes, above.#deletes);
  }
}

/** A put conflicts with a later delete of its branch too, so the dry run has the deletes first and the puts last. */
const rankOf = (op: RequestOp): number =>
  Number(op.requestPut !== undefined) - Number(op.requestDeleteRange !== undefined);

/** Runs a branch, and returns whether a put has hit a written key. */
function* collides(branch: readonly RequestOp[], writes: Overlay, meter: PartMeter): Steps<boolean> {
  for (const op of branch.toSorted((a, b) => rankOf(a) - rankOf(b))) {
    if (op.requestPut !== undefined) {
      const key = textOfBytes(op.requestPut.key);
      if (writes.isWritten(key)) return true;
      writes.put(key);
    } else if (op.requestDeleteRange !== undefined) {
      writes.delete(rangeOf(op.requestDeleteRange));
    } else if (op.requestTxn !== undefined) {
      const overlay = new Overlay(writes);
      if (yield* collides(op.requestTxn.success, overlay, meter)) return true;
      if (yield* collides(op.requestTxn.failure, writes, meter)) return true;
      meter.count(overlay.size);
      writes.merge(overlay);
    }
    if (meter.add(writes.height)) yield;
  }
  return false;
}

/** @param request its depth must have been checked. */
export function* hasDuplicateKey(request: TxnRequest): Steps<boolean> {
  const meter = new PartMeter(workPerPart);
  for (const branch of [request.success, request.failure]) {
    const isSingle = branch.length < 2 && branch[0]?.requestTxn === undefined;
    if (!isSingle && (yield* collides(branch, new Overlay(), meter))) return true;
  }
  return false;
}
