import { expect, test, vi } from "vitest";
import { mergedSegmentsMax, Merger } from "./merger.ts";

test("a merged segment has the TTLs of the leases of all its segments, and a known TTL replaces an unknown one", async () => {
  const writeEvents = vi.fn();
  const merger = new Merger({ writeEvents }, "timeline", expect.unreachable);
  const leases = [new Map().set(1n, 0), new Map().set(2n, 20), new Map().set(1n, 10).set(2n, 0).set(3n, 30)];
  for (let at = 0; at <= mergedSegmentsMax; at++)
    merger.add({ snapshotMs: 0, leases: leases[at] ?? new Map(), revisions: [] }, `segment-${at}`);
  await merger.whenIdle();
  expect(writeEvents.mock.calls.map(([, merged]) => Object.fromEntries(merged.leases))).toEqual([
    { 1: 10, 2: 20, 3: 30 },
  ]);
});

test.each([
  ["minute", 60_000, 1],
  ["hour", 3_600_000, 0],
])("with a write each %s, segments are merged only if none is older than a day", async (_, pauseMs, merges) => {
  const writeEvents = vi.fn();
  const merger = new Merger({ writeEvents }, "timeline", expect.unreachable);
  for (let at = 0; at <= mergedSegmentsMax; at++)
    merger.add({ snapshotMs: 0, leases: new Map(), revisions: [{ atMs: at * pauseMs, changes: [] }] }, `segment-${at}`);
  await merger.whenIdle();
  expect(writeEvents).toHaveBeenCalledTimes(merges);
});
