import {
  decodeKeyValue,
  decodeWatchResponse,
  newKeyValue,
  newResponseHeader,
  newWatchCreateRequest,
} from "@quorate/api";
import { concatBytes, emptyBytes, SeededRandom } from "@quorate/base";
import { expect, test } from "vitest";
import { contextFor } from "../testing/context.ts";
import { SharedEventBatch } from "./event-batch.ts";
import { Watcher } from "./watcher.ts";

const key = Buffer.from("k");
const { namespace } = contextFor({});

function batchOf(first: number, last: number): SharedEventBatch {
  const events = Array.from({ length: last - first + 1 }, (_, i) => ({
    type: "put",
    kv: { ...newKeyValue(), key, modRevision: first + i },
  }));
  return new SharedEventBatch({ header: { ...newResponseHeader(), revision: last }, events } as never, namespace);
}

test("a client that stops reading again and again gets each event once, if its watcher resumes where it says", () => {
  const random = new SeededRandom(1);
  const seen: number[] = [];
  let pauses = 0;
  const owner = {
    isReading: true,
    send: (parts: readonly Uint8Array[]) => {
      expect(owner.isReading).toBe(true);
      for (const { kv } of decodeWatchResponse(concatBytes(parts)).events) seen.push(decodeKeyValue(kv).modRevision);
    },
    pause: () => {
      pauses++;
    },
    onProgress: () => undefined,
    onCompacted: () => undefined,
  };
  const watcher = new Watcher(0, newWatchCreateRequest(), { key, rangeEnd: emptyBytes }, 1, owner);
  while (watcher.nextRevision <= 200) {
    owner.isReading = random.below(3) > 0;
    // A shared watch can begin before the revision that this watcher needs.
    const first = Math.max(1, watcher.nextRevision - random.below(3));
    watcher.deliver(batchOf(first, Math.min(200, first + random.below(5))));
  }
  expect(pauses).toBeGreaterThan(10);
  expect(seen).toEqual(Array.from({ length: 200 }, (_, i) => i + 1));
});

test("a batch encodes its events once for all watchers that want the same", () => {
  const batch = batchOf(5, 6);
  const filter = { withPrevious: false, skipPuts: false, skipDeletions: false };
  expect(batch.fields(filter, 5)).toBe(batch.fields({ ...filter }, 1));
  expect([batch.fields(filter, 6).length, batch.fields(filter, 5).length]).toEqual([1, 2]);
});
