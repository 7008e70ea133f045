import {
  allOpsMaxOf,
  countTxnOps,
  decodeTxnRequest,
  encodeTxnRequest,
  newRequestOp,
  newTxnRequest,
  OpCounter,
  readCompare,
  Reader,
  readRequestOp,
  type RequestOp,
  txnDepthMax,
  txnTag,
  type TxnRequest,
  writeCompare,
  Writer,
  writeRequestOp,
} from "@quorate/api";
import { PartMeter, type Steps } from "@quorate/base";

/** A longer transaction is decoded in parts, because it can have thousands of operations. */
export const txnBytesAtOnce = 8192;
/** The decoder pauses after this amount of work: the number of operations, plus one for every 64 bytes. */
const workPerPart = 500;
const bytesPerWorkShift = 6;
/** An operation up to this size is decoded at once, although it can be a transaction with hundreds of operations. */
const opBytesAtOnce = 1024;

/**
 * Decodes the `TxnRequest` of a client, a long one in parts.
 *
 * @param opsMax maximum of operations per level.
 * @returns undefined if there are too many operations or levels.
 * @throws ProtoError if the message is malformed.
 */
export function* decodeTxn(message: Uint8Array, opsMax: number): Steps<TxnRequest | undefined> {
  if (message.length > txnBytesAtOnce) return yield* decodeLargeTxn(message, opsMax);
  return countTxnOps(message, opsMax) === undefined ? undefined : decodeTxnRequest(message);
}

/**
 * Decodes a `TxnRequest` in parts. The result is the same as that of `countTxnOps` and `decodeTxnRequest`.
 *
 * @param opsMax maximum of operations per level.
 * @returns undefined if there are too many operations or levels.
 * @throws ProtoError if the message is malformed.
 */
export function decodeLargeTxn(message: Uint8Array, opsMax: number): Steps<TxnRequest | undefined> {
  const reader = new Reader(message);
  return new LargeTxnDecoder(reader, new OpCounter(reader, allOpsMaxOf(opsMax))).txn(message.length, txnDepthMax);
}

/**
 * Decodes the `TxnRequest` of a committed log entry in parts. The result is the same as that of `decodeCommitted`.
 *
 * @throws ProtoError if no version of etcd accepts the message.
 */
export function* decodeCommittedTxn(message: Uint8Array): Steps<TxnRequest> {
  const reader = new Reader(message);
  reader.isTolerant = true;
  const all = Number.MAX_SAFE_INTEGER;
  const txn = yield* new LargeTxnDecoder(reader, new OpCounter(reader, all)).txn(message.length, all);
  return txn as TxnRequest;
}

class LargeTxnDecoder {
  readonly #reader: Reader;
  readonly #counter: OpCounter;
  readonly #meter = new PartMeter(workPerPart);

  constructor(reader: Reader, counter: OpCounter) {
    this.#reader = reader;
    this.#counter = counter;
  }

  *txn(end: number, depthLeft: number): Steps<TxnRequest | undefined> {
    const reader = this.#reader;
    const txn = newTxnRequest();
    reader.enter();
    while (reader.at < end) {
      const found = reader.tag(end);
      const leftBefore = this.#counter.left;
      const from = reader.at;
      if (!this.#counter.permits(depthLeft)) return undefined;
      if (found === txnTag.compare) txn.compare.push(readCompare(reader, reader.lengthEnd()));
      else if (found === txnTag.success || found === txnTag.failure) {
        const op = yield* this.#op(reader.lengthEnd(), depthLeft);
        if (op === undefined) return undefined;
        (found === txnTag.success ? txn.success : txn.failure).push(op);
      } else reader.skipUnknown(found, [1, 2, 3]);
      // Those in nested transactions count again on each level, which does no harm.
      this.#meter.count((reader.at - from) >> bytesPerWorkShift);
      if (this.#meter.add(leftBefore - this.#counter.left)) yield;
    }
    reader.expectEnd(end);
    reader.leave();
    return txn;
  }

  *#op(end: number, depthLeft: number): Steps<RequestOp | undefined> {
    const reader = this.#reader;
    const from = reader.at;
    if (end - from > opBytesAtOnce && reader.tag(end) === txnTag.requestTxn && reader.lengthEnd() === end) {
      reader.enter();
      const requestTxn = yield* this.txn(end, depthLeft - 1);
      reader.leave();
      return requestTxn && { ...newRequestOp(), requestTxn };
    }
    // Unusual encodings come here too: the operation has other fields besides the transaction.
    reader.at = from;
    if (this.#counter.opExceeds(end, depthLeft)) return undefined;
    reader.at = from;
    return readRequestOp(reader, end);
  }
}

/**
 * Encodes a `TxnRequest`, a long one in parts. The result is the same as that of `encodeTxnRequest`.
 *
 * @param expectedBytes the approximate size of the result.
 */
export function* encodeTxn(txn: TxnRequest, expectedBytes: number): Steps<Uint8Array> {
  if (expectedBytes <= txnBytesAtOnce) return encodeTxnRequest(txn);
  // Other requests use the shared writer between two parts.
  const writer = new Writer(expectedBytes + txnBytesAtOnce);
  yield* writeTxn(writer, txn, new PartMeter(workPerPart));
  return writer.finish();
}

/** Writes the last field first, and the header of each field after its content. See `Writer`. */
function* writeTxn(writer: Writer, { compare, success, failure }: TxnRequest, meter: PartMeter): Steps<void> {
  const writeHeader = (tag: number, end: number): void => {
    writer.uvarint(end - writer.mark());
    writer.uvarint(tag);
  };
  const isPartOver = (end: number): boolean => meter.add(1 + ((end - writer.mark()) >> bytesPerWorkShift));
  function* writeOps(tag: number, ops: readonly RequestOp[]): Steps<void> {
    for (const op of ops.toReversed()) {
      const end = writer.mark();
      if (op.requestTxn === undefined) writeRequestOp(writer, op);
      else {
        yield* writeTxn(writer, op.requestTxn, meter);
        writeHeader(txnTag.requestTxn, end);
      }
      writeHeader(tag, end);
      if (isPartOver(end)) yield;
    }
  }
  yield* writeOps(txnTag.failure, failure);
  yield* writeOps(txnTag.success, success);
  for (const one of compare.toReversed()) {
    const end = writer.mark();
    writeCompare(writer, one);
    writeHeader(txnTag.compare, end);
    if (isPartOver(end)) yield;
  }
}
