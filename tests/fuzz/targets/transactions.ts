/** Long transactions have their own decoders in members and in the proxy. They must agree with the generated one. */
import {
  countTxnOps,
  decodeTxnRequest,
  encodeTxnRequest,
  KvError,
  ProtoError,
  type TxnRequest,
  txnTag,
} from "@quorate/api";
import { concatBytes, runAtOnce, utf8Encode } from "@quorate/base";
import { convertInParts, Namespace } from "@quorate/proxy/testing";
import { decodeTxn, txnBytesAtOnce } from "@quorate/state";
import { wrapped } from "../engine/protobuf.ts";
import { Difference, expectSame, refusalOr } from "../engine/target.ts";

const opsMax = 128;
const namespace = new Namespace(utf8Encode("prefix/"));
/** A comparison with a key that makes each transaction long. */
const padding = wrapped(txnTag.compare, wrapped(26, new Uint8Array(txnBytesAtOnce)));

/** Returns undefined if `decode` refuses its message. */
function decoded(decode: () => TxnRequest | undefined): TxnRequest | undefined {
  const txn = refusalOr([ProtoError, KvError], decode);
  return typeof txn === "string" ? undefined : txn;
}

const encoded = (txn: TxnRequest | undefined): Uint8Array | undefined => txn && encodeTxnRequest(txn);

function keysOf({ compare, success, failure }: TxnRequest): Uint8Array[] {
  const ofOperations = [...success, ...failure].flatMap((op) => [
    ...[op.requestRange, op.requestPut, op.requestDeleteRange].flatMap((request) => request?.key ?? []),
    ...(op.requestTxn === undefined ? [] : keysOf(op.requestTxn)),
  ]);
  return [...compare.map(({ key }) => key), ...ofOperations];
}

/** @param input any bytes. They become the end of a long transaction. */
export function checkLongTxn(input: Uint8Array): void {
  const message = concatBytes([padding, input]);
  const whole = decoded(() => (countTxnOps(message, opsMax) === undefined ? undefined : decodeTxnRequest(message)));
  const inParts = decoded(() => runAtOnce(decodeTxn(message, opsMax)));
  expectSame(encoded(inParts), encoded(whole), "a member decodes another transaction in parts");

  const sent = decoded(() => decodeTxnRequest(concatBytes(runAtOnce(convertInParts(message, namespace.encodedTxn)))));
  if (sent === undefined) return;
  if (!keysOf(sent).every((key) => namespace.includes(key))) throw new Difference("a key has left the namespace");
  const expected = whole && decoded(() => namespace.txn(whole));
  if (expected !== undefined)
    expectSame(encoded(sent), encoded(expected), "the proxy sends another transaction in parts");
}
