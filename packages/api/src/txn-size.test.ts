import { encodeTxnRequest, newPutRequest, newRequestOp, newTxnRequest, ProtoError, type RequestOp } from "./index.ts";
import { utf8Encode } from "@quorate/base";
import { describe, expect, test } from "vitest";
import { countTxnOps } from "./txn-size.ts";

const put = (): RequestOp => ({ ...newRequestOp(), requestPut: { ...newPutRequest(), key: utf8Encode("k") } });
const nested = (count: number): RequestOp => ({
  ...newRequestOp(),
  requestTxn: { ...newTxnRequest(), failure: Array.from({ length: count }, put) },
});

describe("the size of an encoded transaction", () => {
  test("all operations count, also nested ones and empty ones", () => {
    const txn = (puts: number): Uint8Array => encodeTxnRequest({ success: [nested(puts), nested(1000)] });
    expect(countTxnOps(txn(20_480 - 1002), 128)).toBe(20_480);
    expect(countTxnOps(txn(20_480 - 1001), 128)).toBeUndefined();
    expect(countTxnOps(txn(20_480 - 1001), 40_000)).toBe(20_481);
    expect(
      countTxnOps(
        Uint8Array.from({ length: 2_000_000 }, (_, i) => (i % 2 === 0 ? 0x12 : 0)),
        128,
      ),
    ).toBeUndefined();
  });

  test("a high limit for each list permits three full lists", () => {
    const success = Array.from({ length: 30_000 }, put);
    expect(countTxnOps(encodeTxnRequest({ success }), 10_000)).toBe(30_000);
    expect(countTxnOps(encodeTxnRequest({ success, failure: [put()] }), 10_000)).toBeUndefined();
  });

  test("unknown fields count as operations, because there can be millions", () => {
    const repeated = (count: number): Uint8Array =>
      Uint8Array.from({ length: 2 * count }, (_, i) => (i % 2 === 0 ? 0x28 : 0));
    expect(countTxnOps(repeated(20_480), 128)).toBe(20_480);
    expect(countTxnOps(repeated(20_481), 128)).toBeUndefined();
    const inOperation = encodeTxnRequest({ success: [newRequestOp()] });
    expect(inOperation).toEqual(Uint8Array.of(0x12, 0));
    const length = [0x12, 0x86, 0xc0, 0x02];
    expect(countTxnOps(Uint8Array.of(...length, ...repeated(20_483)), 128)).toBeUndefined();
  });

  test("very deep nesting is refused before it can overflow the stack", () => {
    let op = put();
    const encoded = (): Uint8Array => encodeTxnRequest({ success: [op] });
    for (let depth = 1; depth < 256; depth++)
      op = { ...newRequestOp(), requestTxn: { ...newTxnRequest(), success: [op] } };
    expect(countTxnOps(encoded(), 128)).toBe(256);
    op = { ...newRequestOp(), requestTxn: { ...newTxnRequest(), success: [op] } };
    expect(countTxnOps(encoded(), 128)).toBeUndefined();
  });

  test("a malformed transaction is an error", () => {
    expect(() => countTxnOps(Uint8Array.of(0x12, 5, 0), 128)).toThrow(ProtoError);
  });
});
