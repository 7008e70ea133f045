import { encodeOperation, newOperation } from "@quorate/api";
import { expect, test } from "vitest";
import { allOperations } from "./operation-store.ts";

test.each(["zz", "0", "0aff"])("the malformed row %s is left out of the operations", (malformed) => {
  const rows = new Map([
    ["change:0", malformed],
    ["change:1", encodeOperation({ ...newOperation(), index: 7 }).toHex()],
  ]);
  const extension = { changes: 1, get: (key) => rows.get(key) };
  expect(allOperations(extension).map(({ index }) => index)).toEqual([7]);
});
