import { newPutRequest, newRequestOp, newTxnRequest, type TxnRequest } from "@quorate/api";
import { utf8Encode, runAtOnce } from "@quorate/base";
import { expect, test } from "vitest";
import { checkTxn } from "./kv-checks.ts";

/** Returns a put inside `depth` nested transactions. */
function nested(depth: number): TxnRequest {
  const requestPut = { ...newPutRequest(), key: utf8Encode("k") };
  let txn: TxnRequest = { ...newTxnRequest(), success: [{ ...newRequestOp(), requestPut }] };
  for (let i = 1; i < depth; i++) txn = { ...newTxnRequest(), success: [{ ...newRequestOp(), requestTxn: txn }] };
  return txn;
}

test("transactions can be nested up to the limit of operations, but never more than 256 levels", () => {
  expect(runAtOnce(checkTxn(nested(128), 128))).toBeUndefined();
  expect(runAtOnce(checkTxn(nested(129), 128))).toBe("tooManyOps");
  expect(runAtOnce(checkTxn(nested(256), 100_000))).toBeUndefined();
  expect(runAtOnce(checkTxn(nested(257), 100_000))).toBe("tooManyOps");
});
