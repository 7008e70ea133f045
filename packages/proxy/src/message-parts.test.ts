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
import { concatBytes, emptyBytes, newScheduler, SeededRandom, utf8Encode } from "@quorate/base";
import { VirtualClock } from "@quorate/base/testing";
import { expect, test } from "vitest";
import { convertInParts, convertMessage, type MessageShape } from "./message-parts.ts";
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

/** Returns field 1 with this content. */
function fieldWith(content: Uint8Array): Uint8Array {
  const { length } = content;
  return concatBytes([Uint8Array.from(length < 128 ? [10, length] : [10, 128 | (length & 127), length >> 7]), content]);
}

/** A message that contains itself in field 1. Notes the sizes of the parts that are converted. */
function recursiveShape(sizes: number[] = []): MessageShape {
  const shape: MessageShape = { convert: (part) => (sizes.push(part.length), part), inner: { 10: () => shape } };
  return shape;
}

/** Returns a message of fields with two bytes each. */
const numbers = (bytes: number): Uint8Array => new Uint8Array(bytes).fill(16);

test("a message of up to 4 KiB is converted at once, and a longer one in parts of this size", async () => {
  const scheduler = newScheduler(new VirtualClock());
  const sizes: number[] = [];
  expect(convertMessage(scheduler, numbers(4096), recursiveShape(sizes))).toBeInstanceOf(Uint8Array);
  expect(await convertMessage(scheduler, numbers(8192), recursiveShape(sizes))).toHaveLength(2);
  expect(await convertMessage(scheduler, numbers(4098), recursiveShape(sizes))).toHaveLength(2);
  expect(sizes).toEqual([4096, 4096, 4096, 4096, 2]);
});

test.each([
  [4096, [4101, 2]],
  [4098, [2, 4096, 2, 2]],
])("an inner message of %i bytes between two other fields is converted in the parts %j", (size, expected) => {
  const sizes: number[] = [];
  const message = concatBytes([numbers(2), fieldWith(numbers(size)), numbers(2)]);
  expect(Buffer.compare(convert(message, recursiveShape(sizes)).whole, message)).toBe(0);
  expect(sizes).toEqual(expected);
});

test("a long message may have 1,024 levels, but not one more", () => {
  let message = numbers(4098);
  for (let level = 1; level < 1024; level++) message = fieldWith(message);
  expect(convert(message, recursiveShape()).whole).toHaveLength(message.length);
  expect(() => convert(fieldWith(message), recursiveShape())).toThrow("nested too deep");
});

test("long lists are converted in parts wherever they are in a transaction or in its response", () => {
  const kvs = times(1000, () => encodeKeyValue({ key: utf8Encode("app/key") }));
  const puts = times(1500, () => ({ ...newRequestOp(), requestPut: { ...newPutRequest(), key: utf8Encode("key") } }));
  const inner = [{ ...newRequestOp(), requestTxn: { compare: [], success: puts, failure: [] } }];
  for (const txn of [{ success: inner }, { failure: inner }]) {
    expect(convert(encodeTxnRequest(txn), namespace.encodedTxn).pauses).toBeGreaterThan(1);
  }
  const range = { responseRange: { kvs } };
  for (const response of [range, { responseDeleteRange: { prevKvs: kvs } }, { responseTxn: { responses: [range] } }]) {
    const message = encodeTxnResponse({ responses: [response as ResponseOp] });
    expect(convert(message, namespace.encodedTxnResponse).pauses).toBeGreaterThan(1);
  }
});
