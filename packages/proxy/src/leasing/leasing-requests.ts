/**
 * The transactions of etcd's leasing protocol (`clientv3/leasing`). Proxies of both programs can share a prefix.
 *
 * A proxy that keeps the value of `KEY` owns the leasing key `PREFIX KEY`, which has the lease of the proxy:
 *
 * ```
 *   reader  creates the leasing key if nobody owns it, and reads KEY in the same transaction
 *   writer  writes KEY on condition that nobody else owns it; otherwise sets the leasing key to "REVOKE" and waits
 *   owner   forgets the value when it sees "REVOKE", then deletes the leasing key
 * ```
 */
import {
  type Compare,
  CompareResult,
  CompareTarget,
  type KeyValue,
  newCompare,
  newDeleteRangeRequest,
  newPutRequest,
  newRangeRequest,
  newRequestOp,
  type RequestOp,
  type TxnRequest,
} from "@quorate/api";
import { concatBytes, emptyBytes, type LeaseId, textOfBytes, utf8Encode } from "@quorate/base";
import { prefixEnd } from "@quorate/client";
import { isOpenEnd, type EncodedRange } from "../key-range.ts";
import type { LeasedKey } from "./leased-keys.ts";

export const revokeValue: Uint8Array = utf8Encode("REVOKE");

const noLease = 0n as LeaseId;
const readOp = (range: EncodedRange): RequestOp => ({
  ...newRequestOp(),
  requestRange: { ...newRangeRequest(), ...range },
});
const deleteOp = (range: EncodedRange): RequestOp => ({
  ...newRequestOp(),
  requestDeleteRange: { ...newDeleteRangeRequest(), ...range },
});
const txnOp = (requestTxn: TxnRequest): RequestOp => ({ ...newRequestOp(), requestTxn });

function createdAt(range: EncodedRange, result: number, createRevision: number): Compare {
  return { ...newCompare(), ...range, result, target: CompareTarget.CREATE, createRevision };
}

/** A leasing key, as some proxy has created it. */
export type LeasingKey = Pick<KeyValue, "key" | "createRevision">;

/** Applies an operation to each leasing key that was not created again since. */
function forUnchanged<T extends LeasingKey>(leasing: readonly T[], operation: (one: T) => RequestOp): TxnRequest {
  const success = leasing.map((one) => {
    const isSame = createdAt({ key: one.key, rangeEnd: emptyBytes }, CompareResult.EQUAL, one.createRevision);
    return txnOp({ compare: [isSame], success: [operation(one)], failure: [] });
  });
  return { compare: [], success, failure: [] };
}

export class LeasingRequests {
  readonly #prefix: Uint8Array;
  /** All leasing keys. */
  readonly all: EncodedRange;

  constructor(prefix: string) {
    this.#prefix = utf8Encode(prefix);
    this.all = { key: this.#prefix, rangeEnd: prefixEnd(this.#prefix) };
  }

  /** Returns the key of a leasing key. */
  keyOf(leasingKey: Uint8Array): Uint8Array {
    return leasingKey.subarray(this.#prefix.length);
  }

  /** Returns the leasing keys of a range. */
  leasingKeys({ key, rangeEnd }: EncodedRange): EncodedRange {
    const end = rangeEnd.length === 0 ? emptyBytes : concatBytes([this.#prefix, rangeEnd]);
    return { key: concatBytes([this.#prefix, key]), rangeEnd: isOpenEnd(rangeEnd) ? this.all.rangeEnd : end };
  }

  /**
   * Reads a key, and takes its leasing key if nobody owns it. Missing keys and keys with a lease are not taken: the Lock
   * service and ending leases change them without this protocol.
   */
  acquire(key: Uint8Array, lease: LeaseId): TxnRequest {
    const own = { key, rangeEnd: emptyBytes };
    const leasing = this.leasingKeys({ key, rangeEnd: emptyBytes });
    const hasNoLease = { ...newCompare(), key, target: CompareTarget.LEASE, lease: noLease };
    const put = { ...newPutRequest(), key: leasing.key, lease };
    return {
      compare: [createdAt(leasing, CompareResult.EQUAL, 0), createdAt(own, CompareResult.GREATER, 0), hasNoLease],
      success: [readOp(own), { ...newRequestOp(), requestPut: put }],
      failure: [readOp(own), readOp(leasing)],
    };
  }

  /**
   * Returns the transaction of a client on condition that no other proxy owns a key that it may write. Otherwise it
   * returns the leasing keys.
   *
   * @param kept the single keys that this proxy owns. Their new pairs follow the response of the client.
   * @param revision at this revision, no other proxy owned one of the keys. 0: unknown.
   */
  write(txn: TxnRequest, writes: readonly EncodedRange[], kept: readonly LeasedKey[], revision: number): TxnRequest {
    const ownRevisions = new Map(kept.map(({ name, leasingRevision }) => [name, leasingRevision]));
    const leasing = writes.map((range) => this.leasingKeys(range));
    return {
      compare: leasing.map((range, i) => {
        const { key, rangeEnd } = writes[i] as EncodedRange;
        const own = rangeEnd.length === 0 ? (ownRevisions.get(textOfBytes(key)) ?? 0) : 0;
        return createdAt(range, CompareResult.LESS, Math.max(revision, own) + 1);
      }),
      success: [
        txnOp(txn),
        ...kept.map(({ key }) => readOp({ key, rangeEnd: emptyBytes })),
        ...leasing.filter(({ rangeEnd }) => rangeEnd.length > 0).map(deleteOp),
      ],
      failure: leasing.map(readOp),
    };
  }

  /**
   * The same for a transaction that may write leasing keys, for example one that deletes all keys. No proxy may own any
   * key then.
   */
  writeLeasingKeys(txn: TxnRequest, revision: number): TxnRequest {
    return {
      compare: [createdAt(this.all, CompareResult.LESS, revision + 1)],
      success: [txnOp(txn)],
      failure: [readOp(this.all)],
    };
  }

  /** Asks the owners of leasing keys to delete them. A leasing key without a lease has no owner, and is deleted. */
  revoke(pairs: readonly KeyValue[]): TxnRequest {
    return forUnchanged(pairs, ({ key, lease }) => {
      if (lease === noLease) return deleteOp({ key, rangeEnd: emptyBytes });
      const requestPut = { ...newPutRequest(), key, value: revokeValue, ignoreLease: true };
      return { ...newRequestOp(), requestPut };
    });
  }

  /** Releases leasing keys. */
  release(leasing: readonly LeasingKey[]): TxnRequest {
    return forUnchanged(leasing, ({ key }) => deleteOp({ key, rangeEnd: emptyBytes }));
  }
}
