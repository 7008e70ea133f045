import { concatBytes } from "@quorate/base";
import { expect, test, vi } from "vitest";
import { type EventBatch, EncodedEvent, EventField } from "./watch-event.ts";

const eventOf = (i: number): EncodedEvent =>
  new EncodedEvent("k", new Uint8Array(100).fill(i), 2, false, () => undefined);

function batchOf(count: number): EventBatch {
  let batch = eventOf(0).appendTo(undefined, false);
  for (let i = 1; i < count; i++) batch = eventOf(i).appendTo(batch, false);
  return batch;
}

test("a batch of 3,000 events allocates few buffers, and has the same bytes as its single events", () => {
  const ownBuffers = vi.spyOn(EventField.prototype, "bytes", "get");
  const batch = batchOf(3000);
  const buffers = batch.parts.length + ownBuffers.mock.calls.length;
  ownBuffers.mockRestore();
  expect(buffers).toBeLessThan(20);
  const singles = Array.from({ length: 3000 }, (_, i) => eventOf(i).appendTo(undefined, false).field.bytes);
  expect(concatBytes(batch.parts).join()).toBe(concatBytes(singles).join());
});

test("a message with one event keeps no other event in memory, although a long batch has the same event", () => {
  const [part] = batchOf(300).event.appendTo(undefined, false).parts;
  expect(part?.buffer.byteLength).toBe(104);
});
