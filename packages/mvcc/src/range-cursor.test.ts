import { silentLogger, utf8Encode } from "@quorate/base";
import { expect, test } from "vitest";
import { noLease } from "./key-value.ts";
import { MvccStore } from "./mvcc-store.ts";
import { MemoryMeta, MemoryRows } from "./conformance/index.ts";

test("a cursor that pauses at a long key counts the memory for this key", () => {
  const store = new MvccStore(new MemoryRows(), new MemoryMeta(), { logger: silentLogger });
  while (!store.restore().step(1000));
  const txn = store.begin();
  for (const end of ["a", "b", "c"]) txn.put(utf8Encode("k".repeat(100_000) + end), utf8Encode("v"), noLease);
  txn.end();
  const later = store.begin();
  later.put(utf8Encode("later"), utf8Encode("v"), noLease);
  later.end();
  const all = { key: utf8Encode("k"), rangeEnd: utf8Encode("l"), revision: 2, countOnly: true };
  const cursor = store.rangeCursor(all, true);
  if (!("step" in cursor)) throw new Error(cursor.kind);
  expect([cursor.heldBytes, cursor.step(1, 1).kind, cursor.heldBytes]).toEqual([0, "slice", 100_001]);
  cursor.close();
});
