import type { RangeRequest, RequestOp, TxnRequest } from "@quorate/api";
import { PartMeter, type Steps } from "@quorate/base";
import { keyWork, type MvccStore } from "@quorate/mvcc";

/** The count pauses after this number of ranges. */
const rangesPerPart = 300;
/** Counting this number of keys takes about as long as searching one range. */
const keysPerRange = 1000;
/** A search compares its keys with many stored ones. So each kilobyte of a key counts as several ranges. */
const longKeyCost = 8;
/** A transaction may read this number of keys, or all keys a few times. This takes some seconds. */
const keysMax = 5_000_000;
const readingsMax = 4;

type KeyCounts = Pick<MvccStore, "countVisited" | "deletedKeys" | "keys">;

/**
 * Tells whether a transaction with writes would read so many keys that all members could apply nothing else for minutes. All
 * members execute the compares and the ranges of nested transactions. The ranges outside of them are read by one member only.
 */
export function* readsTooMuch(request: TxnRequest, store: KeyCounts): Steps<boolean> {
  const max = Math.max(keysMax, readingsMax * (store.keys + store.deletedKeys));
  const counter = new WorkCounter(store, 10 * max);
  return (yield* counter.txn(request, false)) > max;
}

class WorkCounter {
  readonly #store: KeyCounts;
  readonly #meter = new PartMeter(rangesPerPart);
  /** Keys that can still be counted. Counting itself takes time if many keys are deleted. */
  #left: number;

  constructor(store: KeyCounts, countsMax: number) {
    this.#store = store;
    this.#left = countsMax;
  }

  #visited(key: Uint8Array, rangeEnd: Uint8Array, limit = 0, revision = 0): number {
    if (this.#left < 0) return Number.POSITIVE_INFINITY;
    const keys = this.#store.countVisited(key, rangeEnd, limit, revision);
    this.#left -= keys;
    this.#meter.count(keys / keysPerRange + longKeyCost * (keyWork(key) + keyWork(rangeEnd) - 2));
    return keys;
  }

  *txn({ compare, success, failure }: TxnRequest, isNested: boolean): Steps<number> {
    let keys = 0;
    for (const { key, rangeEnd } of compare) {
      keys += rangeEnd.length === 0 ? 1 : this.#visited(key, rangeEnd);
      if (this.#meter.add()) yield;
    }
    // Only one of them is executed.
    return keys + Math.max(yield* this.#ops(success, isNested), yield* this.#ops(failure, isNested));
  }

  *#ops(ops: readonly RequestOp[], isNested: boolean): Steps<number> {
    let keys = 0;
    for (const { requestRange, requestTxn } of ops) {
      if (requestTxn !== undefined) keys += yield* this.txn(requestTxn, true);
      else if (requestRange !== undefined && isNested) keys += this.#range(requestRange);
      if (this.#meter.add()) yield;
    }
    return keys;
  }

  #range({ key, rangeEnd, countOnly, limit, revision, sortTarget, ...filter }: RangeRequest): number {
    if (rangeEnd.length === 0) return 1;
    const isFiltered =
      filter.minModRevision !== 0 ||
      filter.maxModRevision !== 0 ||
      filter.minCreateRevision !== 0 ||
      filter.maxCreateRevision !== 0;
    const isNewest = revision === 0 && !isFiltered && sortTarget === 0;
    if (isNewest && countOnly) return 1;
    // The index knows the count of the rest only for the newest revision.
    return this.#visited(key, rangeEnd, isNewest ? limit : 0, revision);
  }
}
