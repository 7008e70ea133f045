import { encodeKeyValue, encodeWatchResponse, EventType, newKeyValue, newResponseHeader } from "@quorate/api";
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

test("the events of a large batch are encoded in their order, without the namespace, and in small buffers", () => {
  const pair = (key, at) => ({ ...newKeyValue(), key: Buffer.from(key), value: Buffer.alloc(at * 7), modRevision: at });
  const eventsBelow = (prefix) =>
    Array.from({ length: 300 }, (_, at) => ({
      type: at % 3 === 0 ? "delete" : "put",
      kv: pair(`${prefix}${at}`, at + 2),
      prevKv: at % 2 === 0 ? pair(`${prefix}${at}`, at + 1) : undefined,
    }));
  const answer = { header: newResponseHeader(), events: eventsBelow("shop/") };
  const batch = new SharedEventBatch(answer, new Namespace(Buffer.from("shop/")));
  const fields = batch.fields({ withPrevious: true, skipPuts: false, skipDeletions: false }, 0);
  const expected = eventsBelow("").map(({ type, kv, prevKv }) => ({
    type: type === "put" ? EventType.PUT : EventType.DELETE,
    kv: encodeKeyValue(kv),
    prevKv: prevKv && encodeKeyValue(prevKv),
  }));
  expect(fields.map((field) => field.toHex())).toEqual(
    expected.map((event) => encodeWatchResponse({ events: [event] }).toHex()),
  );
  expect(Math.max(...fields.map(({ buffer }) => buffer.byteLength))).toBeLessThan(40_000);
});
