import {
  encodeDeleteRangeResponse,
  encodeTxnResponse,
  newDeleteRangeResponse,
  newPutResponse,
  newRangeResponse,
  newResponseHeader,
  newTxnResponse,
  type ResponseOp,
} from "@quorate/api";
import { runAtOnce } from "@quorate/base";
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { areLarge, deleteRangeParts, isLarge, txnParts } from "./response-parts.ts";

const rows = fc.array(fc.uint8Array({ maxLength: 300 }), { maxLength: 5 });
const header = fc
  .record({ revision: fc.nat(), raftTerm: fc.nat() })
  .map((some) => ({ ...newResponseHeader(), ...some }));
const none: ResponseOp = {
  responseRange: undefined,
  responsePut: undefined,
  responseDeleteRange: undefined,
  responseTxn: undefined,
};
const range = fc
  .record({ header: fc.option(header, { nil: undefined }), kvs: rows, more: fc.boolean(), count: fc.nat() })
  .map((some) => ({ ...none, responseRange: { ...newRangeResponse(), ...some } }));
const deletion = fc
  .record({ header: fc.option(header, { nil: undefined }), deleted: fc.nat(), prevKvs: rows })
  .map((some) => ({ ...newDeleteRangeResponse(), ...some }));
const put = fc.option(fc.uint8Array(), { nil: undefined }).map((prevKv) => ({
  ...none,
  responsePut: { ...newPutResponse(), prevKv },
}));
const { txn } = fc.letrec<{ op: ResponseOp; txn: ReturnType<typeof newTxnResponse> }>((tie) => ({
  op: fc.oneof(
    { depthSize: "small" },
    range,
    put,
    deletion.map((responseDeleteRange) => ({ ...none, responseDeleteRange })),
    tie("txn").map((responseTxn) => ({ ...none, responseTxn })),
  ),
  txn: fc
    .record({ header: fc.option(header, { nil: undefined }), succeeded: fc.boolean(), responses: fc.array(tie("op")) })
    .map((some) => ({ ...newTxnResponse(), ...some })),
}));

test("a response in parts has the same bytes as a response that is encoded at once", async () => {
  await fc.assert(
    fc.property(txn, (response) => {
      expect(Buffer.concat(runAtOnce(txnParts(response)))).toEqual(Buffer.from(encodeTxnResponse(response)));
    }),
  );
  await fc.assert(
    fc.property(deletion, (response) => {
      const parts = Buffer.concat(runAtOnce(deleteRangeParts(response)));
      expect(parts).toEqual(Buffer.from(encodeDeleteRangeResponse(response)));
    }),
  );
});

test("a response is large because of its pairs or because of its operations", () => {
  const pair = new Uint8Array(40_000);
  const put: ResponseOp = { ...none, responsePut: { ...newPutResponse(), prevKv: pair } };
  expect([areLarge([put]), areLarge([put, put])]).toEqual([false, true]);
  const withPairs = (count: number): ResponseOp => ({
    ...none,
    responseTxn: {
      ...newTxnResponse(),
      responses: [{ ...none, responseRange: { ...newRangeResponse(), kvs: Array(count).fill(pair) } }],
    },
  });
  expect([areLarge([withPairs(1)]), areLarge([withPairs(1), withPairs(1)])]).toEqual([false, true]);
  expect([areLarge(Array(128).fill(none)), areLarge(Array(10_000).fill(none))]).toEqual([false, true]);
  expect([isLarge([pair]), isLarge([pair, pair])]).toEqual([false, true]);
});

test("20,000 small operations in a response are joined into few parts, which no step encodes all at once", () => {
  const level = (depth: number): ResponseOp[] =>
    Array.from({ length: 27 }, () =>
      depth === 1
        ? { ...none, responsePut: newPutResponse() }
        : { ...none, responseTxn: { ...newTxnResponse(), responses: level(depth - 1) } },
    );
  const response = { ...newTxnResponse(), responses: level(3) };
  const steps = txnParts(response);
  let count = 1;
  let next = steps.next();
  for (; next.done !== true; next = steps.next()) count += 1;
  expect(next.value.length).toBeLessThan(100);
  expect(count).toBeGreaterThan(10);
  expect(Buffer.concat(next.value)).toEqual(Buffer.from(encodeTxnResponse(response)));
});
