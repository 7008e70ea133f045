/** What the proxy reads in requests and responses of the KV service. */
import {
  OpCounter,
  Reader,
  readResponseHeader,
  type RequestOp,
  startReader,
  txnDepthMax,
  type TxnRequest,
} from "@quorate/api";
import { emptyBytes } from "@quorate/base";
import type { EncodedRange } from "./key-range.ts";

/** Maximum of operations in a transaction through a proxy with leasing, which must know all of them. */
const leasedOpsMax = 2000;

/** Returns the revision of an answer to a range. Its header is first, and the rest can be long. */
export function revisionOf(answer: Uint8Array): number {
  const reader = startReader(answer);
  try {
    while (reader.at < answer.length) {
      const tag = reader.tag(answer.length);
      if (tag === headerTag) return readResponseHeader(reader, reader.lengthEnd()).revision;
      reader.skip(tag);
    }
    return 0;
  } finally {
    reader.release();
  }
}
const headerTag = 0x0a;

/** @throws ProtoError if the message is malformed. */
export function hasTooManyOps(txn: Uint8Array): boolean {
  return new OpCounter(new Reader(txn), leasedOpsMax).exceeds(txn.length, txnDepthMax);
}

/** Returns the keys that a transaction may write. */
export function writesOf(txn: TxnRequest): EncodedRange[] {
  const writes: EncodedRange[] = [];
  const add = ({ requestPut, requestDeleteRange, requestTxn }: RequestOp): void => {
    if (requestPut !== undefined) writes.push({ key: requestPut.key, rangeEnd: emptyBytes });
    else if (requestDeleteRange !== undefined) writes.push(requestDeleteRange);
    else if (requestTxn !== undefined) addAll(requestTxn);
  };
  const addAll = ({ success, failure }: TxnRequest): void => {
    success.forEach(add);
    failure.forEach(add);
  };
  addAll(txn);
  return writes;
}
