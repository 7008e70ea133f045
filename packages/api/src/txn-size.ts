import { type Reader, startReader } from "./wire.ts";

/** Maximum nesting of transactions. A deeper one could overflow the stack. */
export const txnDepthMax = 256;
/** Maximum number of compares and operations in a transaction and all nested ones, unless `--max-txn-ops` permits more. */
const allOpsMax = 20_480;

/** Protobuf tags of `TxnRequest` and `RequestOp`. */
export const txnTag = { compare: 10, success: 18, failure: 26, requestTxn: 34 } as const;

/** @param opsMax maximum for each of the three lists of a level: compares, success and failure. */
export const allOpsMaxOf = (opsMax: number): number => Math.max(allOpsMax, 3 * opsMax);

/**
 * Counts the compares and operations of an encoded `TxnRequest`, before it is decoded. A small compressed message can
 * contain a million operations.
 *
 * @param opsMax maximum of operations per level.
 * @returns undefined if there are too many operations or levels to decode the message.
 * @throws ProtoError if the message is malformed.
 */
export function countTxnOps(message: Uint8Array, opsMax: number): number | undefined {
  const reader = startReader(message);
  try {
    const max = allOpsMaxOf(opsMax);
    const counter = new OpCounter(reader, max);
    return counter.exceeds(message.length, txnDepthMax) ? undefined : max - counter.left;
  } finally {
    reader.release();
  }
}

/** Counts the operations while `reader` goes through a transaction. */
export class OpCounter {
  readonly #reader: Reader;
  /** How many more operations are permitted. */
  left: number;

  constructor(reader: Reader, max: number) {
    this.#reader = reader;
    this.left = max;
  }

  /** Counts a field of a transaction. Unknown ones count too, because a message can have millions. */
  permits(depthLeft: number): boolean {
    this.left -= 1;
    return this.left >= 0 && depthLeft > 0;
  }

  /** Counts the operations of the transaction that ends at `end`. */
  exceeds(end: number, depthLeft: number): boolean {
    const reader = this.#reader;
    while (reader.at < end) {
      const found = reader.tag(end);
      if (!this.permits(depthLeft)) return true;
      if (found !== txnTag.success && found !== txnTag.failure) reader.skip(found);
      else if (this.opExceeds(reader.lengthEnd(), depthLeft)) return true;
    }
    return false;
  }

  /** Counts the operations of the transaction in the `RequestOp` that ends at `end`. */
  opExceeds(end: number, depthLeft: number): boolean {
    const reader = this.#reader;
    for (let fields = 0; reader.at < end; fields++) {
      // An operation normally has one field.
      if (fields > 0 && !this.permits(depthLeft)) return true;
      const found = reader.tag(end);
      if (found !== txnTag.requestTxn) reader.skip(found);
      else if (this.exceeds(reader.lengthEnd(), depthLeft - 1)) return true;
    }
    return false;
  }
}
