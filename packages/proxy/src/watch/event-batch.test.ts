import { newKeyValue, newResponseHeader } from "@quorate/api";
import { expect, test } from "vitest";
import { Namespace } from "../namespace.ts";
import { SharedEventBatch } from "./event-batch.ts";

test.each([
  [false, [1, 2, 3]],
  [true, [1, 2]],
])("a watcher that starts within a batch shares its encoded events (skips deletions: %s)", (skipDeletions, shared) => {
  const events = ["put", "delete", "put", "put"].map((type, at) => ({
    type,
    kv: { ...newKeyValue(), modRevision: 2 + at },
  }));
  const batch = new SharedEventBatch({ header: newResponseHeader(), events }, new Namespace(new Uint8Array(0)));
  const filter = { withPrevious: false, skipPuts: false, skipDeletions };
  const all = batch.fields(filter, 0);
  expect(batch.fields(filter, 3).map((field) => all.indexOf(field))).toEqual(shared);
});
