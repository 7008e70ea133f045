import { type Compare, CompareResult, CompareTarget, type RequestOp, type TxnRequest } from "@quorate/api";
import { compareBytes, emptyBytes, type LeaseId, type PartMeter, type Steps } from "@quorate/base";
import { type KeyRevisions, keyWork, leaseOf, type MvccStore, valueOf } from "@quorate/mvcc";
import type { OperationCounts } from "./operation-counts.ts";
import { readWork } from "./range-reader.ts";

const noLease = 0n as LeaseId;
/** A search compares its keys with many stored ones. So each kilobyte of a key counts as several visited keys. */
const longKeyCost = 8;

/** The branch that a transaction takes. */
export interface TxnPath {
  readonly succeeded: boolean;
  readonly ops: readonly RequestOp[];
  /** For each operation, the path of its nested transaction. */
  readonly nested: readonly (TxnPath | undefined)[];
}

/** Evaluates the compares of transactions on the state at one revision. */
export class PathChooser {
  readonly #store: MvccStore;
  readonly #counts: OperationCounts;
  readonly #meter: PartMeter;
  readonly #revision: number;

  /** @param counts counts a range for each evaluated compare. */
  constructor(store: MvccStore, counts: OperationCounts, meter: PartMeter) {
    this.#store = store;
    this.#counts = counts;
    this.#meter = meter;
    this.#revision = store.revision;
  }

  /** Evaluates all compares, also those of nested transactions. */
  *choose(request: TxnRequest): Steps<TxnPath> {
    let succeeded = true;
    for (const compare of request.compare) {
      this.#counts.add("range");
      succeeded = compare.rangeEnd.length === 0 ? this.#holdsForKey(compare) : yield* this.#holdsForRange(compare);
      if (!succeeded) break;
      if (this.#meter.add()) yield;
    }
    const ops = succeeded ? request.success : request.failure;
    const nested: (TxnPath | undefined)[] = [];
    for (const { requestTxn } of ops) {
      nested.push(requestTxn === undefined ? undefined : yield* this.choose(requestTxn));
      if (requestTxn !== undefined && this.#meter.add()) yield;
    }
    return { succeeded, ops, nested };
  }

  #holdsForKey(compare: Compare): boolean {
    return this.#holds(compare, this.#store.state(compare.key, this.#revision));
  }

  /** A compare of a range must hold for each key. */
  *#holdsForRange(compare: Compare): Steps<boolean> {
    const walk = this.#store.stateWalk(compare.key, compare.rangeEnd, this.#revision);
    this.#meter.count(longKeyCost * (keyWork(compare.key) + keyWork(compare.rangeEnd) - 2));
    let isEmpty = true;
    for (let state = walk.next(); !walk.ended; state = walk.next()) {
      if (state !== undefined) {
        if (!this.#holds(compare, state)) return false;
        isEmpty = false;
      }
      if (!this.#meter.add(walk.visited)) continue;
      walk.pause();
      yield;
    }
    return !isEmpty || this.#holds(compare, undefined);
  }

  /** Evaluates a compare for one key. For a missing key, all numbers are 0, and a compare of its value is false. */
  #holds(compare: Compare, state: KeyRevisions | undefined): boolean {
    const { result } = compare;
    switch (compare.target) {
      case CompareTarget.VERSION:
        return isResult(result, (state?.version ?? 0) - (compare.version ?? 0));
      case CompareTarget.CREATE:
        return isResult(result, (state?.createRevision ?? 0) - (compare.createRevision ?? 0));
      case CompareTarget.MOD:
        return isResult(result, (state?.modRevision ?? 0) - (compare.modRevision ?? 0));
      case CompareTarget.VALUE:
        return (
          state !== undefined &&
          isResult(result, compareBytes(valueOf(this.#rowOf(state)), compare.value ?? emptyBytes))
        );
      case CompareTarget.LEASE: {
        const stored = state === undefined ? noLease : leaseOf(this.#rowOf(state));
        const given = compare.lease ?? noLease;
        return isResult(result, stored === given ? 0 : stored > given ? 1 : -1);
      }
      default:
        return isResult(result, 0);
    }
  }

  #rowOf(state: KeyRevisions): Uint8Array {
    const before = this.#store.reads.bytes;
    const row = this.#store.row(state.modRevision, state.modSub);
    this.#meter.count(readWork(this.#store, before));
    return row;
  }
}

/** @param order negative if the stored value is lower than the given one. An unknown `result` is always true. */
function isResult(result: number, order: number): boolean {
  switch (result) {
    case CompareResult.EQUAL:
      return order === 0;
    case CompareResult.GREATER:
      return order > 0;
    case CompareResult.LESS:
      return order < 0;
    case CompareResult.NOT_EQUAL:
      return order !== 0;
    default:
      return true;
  }
}
