import { newScheduler } from "@quorate/base";
import { VirtualClock } from "@quorate/base/testing";
import { expect, test } from "vitest";
import { type HashedStorage, StorageHashes } from "./storage-hash.ts";

test("requests for hashes of too many different revisions are refused, and a failed run does not stop the next one", async () => {
  const clock = new VirtualClock();
  const hashByRev = (hash: number): object =>
    hash === 0 ? { kind: "compacted" } : { step: () => ({ hash }), close: () => undefined };
  const storage = { stateMachine: { store: { hashByRev } } } as unknown as HashedStorage;
  const hashes = new StorageHashes(storage, newScheduler(clock));
  const outcomes = await clock.finish(Promise.allSettled(Array.from({ length: 20 }, (_, i) => hashes.ofRows(i))));
  // The first one runs, and 16 wait.
  expect(outcomes.map((one) => (one.status === "rejected" ? one.reason.code : "done"))).toEqual([
    "compacted",
    ...Array(16).fill("done"),
    ...Array(3).fill("tooManyRequests"),
  ]);
});
