import {
  countTxnOps,
  decodeCommitted,
  decodeTxnRequest,
  encodeTxnRequest,
  newCompare,
  newPutRequest,
  newRequestOp,
  newTxnRequest,
  readTxnRequest,
  type RequestOp,
  type TxnRequest,
} from "@quorate/api";
import { runAtOnce, SeededRandom, utf8Encode } from "@quorate/base";
import { describe, expect, test } from "vitest";
import { decodeCommittedTxn, decodeLargeTxn, encodeTxn } from "./large-txn.ts";

const put = (size = 0): RequestOp => ({
  ...newRequestOp(),
  requestPut: { ...newPutRequest(), key: utf8Encode("k"), value: new Uint8Array(size) },
});
const nested = (request: Partial<TxnRequest>): RequestOp => ({
  ...newRequestOp(),
  requestTxn: { ...newTxnRequest(), ...request },
});
const times = <T>(count: number, make: () => T): T[] => Array.from({ length: count }, make);
const decode = (message: Uint8Array, opsMax = 128): TxnRequest | undefined =>
  runAtOnce(decodeLargeTxn(message, opsMax));

/** Returns the decoded transaction, or why there is none. */
function attempt(run: () => TxnRequest | undefined): string {
  try {
    const request = run();
    return request === undefined ? "too large" : Buffer.from(encodeTxnRequest(request)).toString("latin1");
  } catch {
    return "malformed";
  }
}

describe("decoding a large transaction in parts", () => {
  test("the result is that of the other decoder", () => {
    const inner = (): RequestOp => nested({ success: times(30, put), failure: [nested({ success: [put(2000)] })] });
    const message = encodeTxnRequest({
      compare: [{ ...newCompare(), key: utf8Encode("c") }],
      success: [...times(100, inner), put(5000), nested({ compare: times(3000, newCompare) })],
      failure: [nested({ success: times(50, inner) })],
    });
    expect(decode(message)).toEqual(decodeTxnRequest(message));
  });

  test("it refuses as many operations and levels as the count", () => {
    const withPuts = (puts: number): Uint8Array =>
      encodeTxnRequest({ success: [nested({ failure: times(puts, put) }), nested({ success: times(1000, put) })] });
    for (const puts of [20_480 - 1002, 20_480 - 1001]) {
      const isRefused = countTxnOps(withPuts(puts), 128) === undefined;
      expect(decode(withPuts(puts)) === undefined).toBe(isRefused);
      expect(decode(withPuts(puts), 40_000)).toBeDefined();
    }
    let op = put(2000);
    for (let depth = 1; depth < 256; depth++) op = nested({ success: [op] });
    expect(decode(encodeTxnRequest({ success: [op] }))).toBeDefined();
    expect(decode(encodeTxnRequest({ success: [nested({ success: [op] })] }))).toBeUndefined();
  });

  test("both decoders agree about damaged messages", () => {
    const random = new SeededRandom(1);
    const group = (): RequestOp => nested({ success: [put(300), put(1200), nested({ failure: times(400, put) })] });
    const whole = encodeTxnRequest({ success: times(3, group) });
    for (let i = 0; i < 1000; i++) {
      const message = Uint8Array.from(whole);
      message[random.below(message.length)] = random.below(256);
      const atOnce = attempt(() => (countTxnOps(message, 128) === undefined ? undefined : decodeTxnRequest(message)));
      expect(attempt(() => decode(message)) === atOnce).toBe(true);
      const committed = attempt(() => decodeCommitted(readTxnRequest, message));
      expect(attempt(() => runAtOnce(decodeCommittedTxn(message))) === committed).toBe(true);
    }
  });

  test("a committed transaction may have more levels and operations than that of a client", () => {
    const deep = (depth: number): Uint8Array => {
      let op = put(2000);
      for (let level = 1; level < depth; level++) op = nested({ success: [op] });
      return encodeTxnRequest({ success: [op] });
    };
    for (const message of [deep(1000), deep(1001), encodeTxnRequest({ success: times(30_000, put) })]) {
      const atOnce = attempt(() => decodeCommitted(readTxnRequest, message));
      expect(attempt(() => runAtOnce(decodeCommittedTxn(message))) === atOnce).toBe(true);
    }
    expect(runAtOnce(decodeCommittedTxn(deep(1000))).success).toHaveLength(1);
  });

  test("a transaction with 10,000 nested operations is decoded in more than ten parts", () => {
    const steps = decodeLargeTxn(
      encodeTxnRequest({ success: [nested({ success: times(100, () => nested({ success: times(100, put) })) })] }),
      128,
    );
    let parts = 1;
    while (steps.next().done !== true) parts += 1;
    expect(parts).toBeGreaterThan(10_000 / 1000);
  });

  test("a malformed transaction is an error", () => {
    const message = encodeTxnRequest({ success: times(3000, put) });
    expect(() => decode(message.subarray(0, -1))).toThrow("truncated");
  });
});

test("a long transaction is encoded in many parts, with the same result as at once", () => {
  const inner = (): RequestOp => nested({ compare: times(50, newCompare), success: times(50, put), failure: [put(9)] });
  const txn = { compare: [newCompare()], success: times(100, inner), failure: [put(5000), nested({})] };
  // The buffer must grow, because the expected size is too small.
  expect(runAtOnce(encodeTxn(txn, 10_000))).toEqual(encodeTxnRequest(txn));
  expect([...encodeTxn(txn, 10_000)].length).toBeGreaterThan(20);
});
