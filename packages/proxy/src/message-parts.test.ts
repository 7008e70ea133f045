import {
  decodeTxnRequest,
  decodeTxnResponse,
  encodeKeyValue,
  encodeTxnRequest,
  encodeTxnResponse,
  newCompare,
  newDeleteRangeRequest,
  newPutRequest,
  newRangeRequest,
  newRequestOp,
  newResponseHeader,
  newResponseOp,
  type RequestOp,
  type ResponseOp,
} from "@quorate/api";
import { concatBytes, emptyBytes, SeededRandom, utf8Encode } from "@quorate/base";
import { expect, test } from "vitest";
import { convertInParts, type MessageShape } from "./message-parts.ts";
import { Namespace } from "./namespace.ts";

const namespace = new Namespace(utf8Encode("app/"));

/** Converts in parts. Returns the result and the number of parts. */
function convert(message: Uint8Array, shape: MessageShape): { readonly whole: Uint8Array; readonly pauses: number } {
  const steps = convertInParts(message, shape);
  for (let pauses = 0; ; pauses++) {
    const next = steps.next();
    if (next.done === true) return { whole: concatBytes(next.value), pauses };
  }
}

const times = <T>(count: number, make: () => T): T[] => Array.from({ length: count }, make);

function randomOp(random: SeededRandom, depth: number): RequestOp {
  const key = new Uint8Array(1 + random.below(20)).fill(97);
  const range = { key, rangeEnd: random.below(2) === 0 ? emptyBytes : Uint8Array.of(0) };
  const kind = random.below(depth > 0 ? 5 : 3);
  if (kind === 0) return { ...newRequestOp(), requestRange: { ...newRangeRequest(), ...range } };
  if (kind === 1) return { ...newRequestOp(), requestDeleteRange: { ...newDeleteRangeRequest(), ...range } };
  if (kind === 2) {
    const value = new Uint8Array(random.below(20) === 0 ? 10_000 : 5);
    return { ...newRequestOp(), requestPut: { ...newPutRequest(), key, value } };
  }
  const ops = (): RequestOp[] => times(random.below(10), () => randomOp(random, depth - 1));
  const compare = times(random.below(3), () => ({ ...newCompare(), ...range }));
  return { ...newRequestOp(), requestTxn: { compare, success: ops(), failure: ops() } };
}

test("a transaction that is converted in parts is the same as one that is converted at once", () => {
  const random = new SeededRandom(1);
  for (let i = 0; i < 10; i++) {
    const success = times(50, () => randomOp(random, 2));
    const message = encodeTxnRequest({ success, failure: times(20, () => randomOp(random, 2)) });
    const { whole, pauses } = convert(message, namespace.encodedTxn);
    const atOnce = namespace.txn(decodeTxnRequest(message));
    expect(Buffer.compare(whole, encodeTxnRequest(atOnce))).toBe(0);
    expect(pauses).toBeGreaterThan(0);
  }
});

test("a response that is converted in parts is the same as one that is converted at once", () => {
  const random = new SeededRandom(2);
  const pairs = (): Uint8Array[] =>
    times(random.below(300), () => encodeKeyValue({ key: utf8Encode(`app/${random.below(1000)}`), version: 1 }));
  const header = { ...newResponseHeader(), revision: 7 };
  const op = (depth: number): ResponseOp => {
    const kind = random.below(depth > 0 ? 4 : 3);
    if (kind === 0) {
      return { ...newResponseOp(), responseRange: { header, kvs: pairs(), more: true, count: 1_000_000 } };
    }
    if (kind === 1) return { ...newResponseOp(), responseDeleteRange: { header, deleted: 3, prevKvs: pairs() } };
    if (kind === 2) return { ...newResponseOp(), responsePut: { header, prevKv: pairs()[0] } };
    const responses = times(10, () => op(depth - 1));
    return { ...newResponseOp(), responseTxn: { header, succeeded: true, responses } };
  };
  for (let i = 0; i < 4; i++) {
    const message = encodeTxnResponse({ header, succeeded: true, responses: times(30, () => op(2)) });
    const { whole, pauses } = convert(message, namespace.encodedTxnResponse);
    const atOnce = namespace.stripTxn(decodeTxnResponse(message));
    expect(Buffer.compare(whole, encodeTxnResponse(atOnce))).toBe(0);
    expect(pauses).toBeGreaterThan(10);
  }
});

test("a transaction with 280,000 puts is converted in hundreds of parts", () => {
  const put = encodeTxnRequest({
    success: [{ ...newRequestOp(), requestPut: { ...newPutRequest(), key: utf8Encode("a") } }],
  });
  const message = concatBytes(times(280_000, () => put));
  expect(convert(message, namespace.encodedTxn).pauses).toBeGreaterThan(400);
});

test("a transaction with very many levels or an empty key is refused, also in parts", () => {
  let op: RequestOp = {
    ...newRequestOp(),
    requestPut: { ...newPutRequest(), key: utf8Encode("a"), value: new Uint8Array(5000) },
  };
  for (let depth = 0; depth < 700; depth++) {
    op = { ...newRequestOp(), requestTxn: { compare: [], success: [op], failure: [] } };
  }
  expect(() => convert(encodeTxnRequest({ success: [op] }), namespace.encodedTxn)).toThrow("nested too deep");
  const empty = { ...newRequestOp(), requestPut: newPutRequest() };
  const message = encodeTxnRequest({ success: times(3000, () => empty) });
  expect(() => convert(message, namespace.encodedTxn)).toThrow("key is not provided");
});
