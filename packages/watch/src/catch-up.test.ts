/** Watchers that start in the past, and compactions. */
import { DiskError, utf8Encode } from "@quorate/base";
import { expect, onTestFinished, test, vi } from "vitest";
import { scaled } from "../../../tests/support/scale.ts";
import { WatchGroup } from "./watch-group.ts";
import { createWatcher, everything, revisionsOf, TestClient, WatchWorld } from "./testing/watch-world.ts";

const bytes = utf8Encode;

test("a watcher from a past revision gets the history first, and then new changes", () => {
  const world = new WatchWorld();
  for (let i = 0; i < 5; i++) world.apply({ put: "a" });
  const client = new TestClient(world.hub);
  const { id } = createWatcher(world, client, { key: bytes("a"), startRevision: 4 });
  world.apply({ put: "a" });
  expect(client.events.get(id)).toBeUndefined();
  world.settle();
  world.apply({ put: "a" });
  expect(revisionsOf(client.events.get(id))).toEqual([4, 5, 6, 7, 8]);
});

test("a watcher gets the history of values that are each larger than the work of one step", () => {
  const world = new WatchWorld();
  for (let i = 0; i < 10; i++) world.apply({ put: "a", value: "v".repeat(300 * 1024) });
  const client = new TestClient(world.hub);
  const { id } = createWatcher(world, client, { key: bytes("a"), startRevision: 2 });
  world.settle();
  expect(client.events.get(id)).toEqual(world.history);
});

test("a watcher that needs compacted changes is reported, and one from the compact revision is not", () => {
  const world = new WatchWorld();
  for (let i = 0; i < 5; i++) world.apply({ put: "a" });
  world.apply({ delete: "a" });
  world.compact(7);
  const client = new TestClient(world.hub);
  const late = createWatcher(world, client, { key: bytes("a"), startRevision: 6 });
  const exact = createWatcher(world, client, { key: bytes("a"), startRevision: 7 });
  world.settle();
  expect(client.compactedAt).toEqual(new Map([[late.id, 7]]));
  expect(client.events.get(exact.id)).toEqual([{ revision: 7, key: "a", isDeletion: true }]);
  expect(client.asksProgress(world)).toBe(false);
  expect(client.channel.cancel(late.id)).toBe(late);
  expect(client.asksProgress(world)).toBe(true);
});

test("a compaction waits until all watchers without delay have the changes that it removes", () => {
  const world = new WatchWorld();
  const client = new TestClient(world.hub);
  const keys = Array.from({ length: 300 }, (_, i) => ({ put: `k${1000 + i}` }));
  world.apply(...keys);
  const all = createWatcher(world, client, { ...everything, withPrevious: true });
  const other = createWatcher(world, client, { key: bytes("x") });
  // These are too many changes to deliver them in one turn.
  world.apply({ delete: "k", end: "l" });
  world.apply({ put: "x" });
  world.compact(world.store.revision);
  expect(world.store.compacting).toBe(true);
  world.settle();
  expect(client.compactedAt.size).toBe(0);
  expect(client.events.get(all.id)).toEqual(world.history.slice(keys.length));
  expect(client.events.get(other.id)).toHaveLength(1);
  const [deletion] = client.batches.get(all.id) ?? [];
  expect(deletion?.batch.events.every(({ previous }) => previous !== undefined)).toBe(true);
  expect([world.store.compacting, world.store.openReads]).toEqual([false, 0]);
});

test("a history that cannot be read stops the watch hub, which reports the error to its member", () => {
  const world = new WatchWorld();
  for (let i = 0; i < 3; i++) world.apply({ put: "a" });
  const client = new TestClient(world.hub);
  const { id } = createWatcher(world, client, { key: bytes("a"), startRevision: 2 });
  const error = new DiskError("read", "/data/member/snap/db", "EIO");
  vi.spyOn(world.feed, "historyFrom").mockImplementation(() => {
    throw error;
  });
  world.settle();
  expect(world.failures).toEqual([error]);
  expect(client.events.get(id)).toBeUndefined();
});

test("the previous values in the long history of a key are found with a few reads of the index each", () => {
  const count = scaled(3000, 60_000);
  const world = new WatchWorld();
  for (let i = 0; i < count; i++) world.apply({ put: "a" });
  const client = new TestClient(world.hub);
  const { id } = createWatcher(world, client, { key: bytes("a"), startRevision: 2, withPrevious: true });
  const reads = vi.spyOn(world.store.index.records, "main");
  world.settle();
  const batches = client.batches.get(id) ?? [];
  expect(batches.reduce((sum, { batch }) => sum + batch.count, 0)).toBe(count);
  // A search from the newest revision on would read half of the history for each previous value.
  expect(reads.mock.calls.length).toBeLessThan(10 * count);
});

test("the history of long keys and large values is read without keeping them, and has their previous values", () => {
  const world = new WatchWorld();
  const keys = ["a", "a".repeat(20_000), "b"];
  const value = (round: number): string => `${round}`.repeat(round === 2 ? 100_000 : 1);
  for (let round = 1; round <= 4; round++) for (const put of keys) world.apply({ put, value: value(round) });
  const client = new TestClient(world.hub);
  const { id } = createWatcher(world, client, { ...everything, startRevision: 2, withPrevious: true });
  const set = vi.spyOn(Map.prototype, "set");
  world.settle();
  const kept = set.mock.calls;
  set.mockRestore();
  expect(
    kept.filter(([key, row]) => keys.indexOf(key as string) === 1 || (row as Uint8Array)?.length > 65_536),
  ).toEqual([]);
  const rounds = [1, 1, 1, 2, 2, 2, 3, 3, 3, 4, 4, 4];
  const events = (client.batches.get(id) ?? []).flatMap(({ batch }) => batch.steps());
  expect(events.map((step) => WatchWorld.kv(step).value)).toEqual(rounds.map(value));
  const before = rounds.map((round) => (round === 1 ? undefined : value(round - 1)));
  expect(events.map((step) => WatchWorld.kv(step).previous)).toEqual(before);
});

test.each([
  ["rows that the index has listed", { key: bytes("a"), rangeEnd: bytes("b"), startRevision: 2 }, 40, 100],
  ["previous rows", { ...everything, withPrevious: true, startRevision: 52 }, 0, 50],
])("a step reads at most one large leaf for %s", (_, spec, others, events) => {
  const world = new WatchWorld();
  const keys = Array.from({ length: 50 }, (_, i) => `a${i}`);
  for (const put of keys) {
    world.apply({ put });
    for (let i = 0; i < others; i++) world.apply({ put: "other" });
  }
  world.apply({ delete: "a", end: "b" });
  const { rows } = world.store;
  rows.leafBytes = 1e6;
  const read = [];
  const { step } = Object.getOwnPropertyDescriptors(WatchGroup.prototype);
  const spy = vi.spyOn(WatchGroup.prototype, "step").mockImplementation(function () {
    const before = rows.overflowBytesRead;
    step.value.call(this);
    read.push(rows.overflowBytesRead - before);
  });
  onTestFinished(() => spy.mockRestore());
  const client = new TestClient(world.hub);
  const { id } = createWatcher(world, client, spec);
  world.settle();
  expect([client.events.get(id).length, Math.max(...read)]).toEqual([events, 1e6]);
});
