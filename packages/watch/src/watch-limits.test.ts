/** Long keys, many watchers and large transactions stay within the limits for memory and for one turn. */
import { hashedTextMax, SeededRandom, SharedMemoryBudget, utf8Encode } from "@quorate/base";
import { largestMapIn, VisitedEntries } from "@quorate/base/testing";
import { expect, onTestFinished, test, vi } from "vitest";
import { scaled } from "../../../tests/support/scale.ts";
import { WatchHub } from "./index.ts";
import { createWatcher, everything, TestClient, WatchWorld } from "./testing/watch-world.ts";

const bytes = utf8Encode;

test("keys above 64 KiB cannot be watched, because each change is compared with them", () => {
  const world = new WatchWorld();
  const { channel } = new TestClient(world.hub);
  const key = bytes("k".repeat(65_537));
  expect(channel.create({ key }, 1)).toBe("longKey");
  expect(channel.create({ key: bytes("a"), rangeEnd: key }, 1)).toBe("longKey");
  expect(channel.size).toBe(0);
});

test("watched keys above 16 KiB and of the same length get their events, and are not keys of a map", () => {
  const world = new WatchWorld();
  const client = new TestClient(world.hub);
  const key = (i: number): string => `${"k".repeat(17_000)}${1000 + i}`;
  const count = scaled(20, 4000);
  // V8 hashes only the length of such a text, so a map would compare it with all the others.
  const set = vi.spyOn(Map.prototype, "set");
  onTestFinished(() => set.mockRestore());
  const ids = Array.from({ length: count }, (_, i) => createWatcher(world, client, { key: bytes(key(i)) }).id);
  for (let i = 0; i < count; i++) world.apply({ put: key(i) });
  world.settle();
  expect(ids.filter((id) => client.events.get(id)?.length !== 1)).toEqual([]);
  expect(set.mock.calls.filter(([text]) => typeof text === "string" && text.length > hashedTextMax).length).toBe(0);
});

test("very many watchers of one client are stored in small maps, even if the client chooses similar keys", () => {
  const world = new WatchWorld();
  const client = new TestClient(world.hub);
  const count = 40_000;
  const key = (i: number): string => `${100_000 + i}-the same middle and end`;
  const largest = largestMapIn(() => {
    for (let i = 0; i < count; i++) createWatcher(world, client, { key: bytes(key(i)), startRevision: 2 });
  });
  expect(largest).toBe(32_768);
  const second = createWatcher(world, client, { key: bytes(key(count - 1)) });
  client.channel.cancel(count - 2);
  for (const i of [0, count - 2, count - 1]) world.apply({ put: key(i) });
  expect([...client.events.keys()].sort((a, b) => a - b)).toEqual([0, count - 1, second.id]);
  for (let i = 0; i <= count; i++) client.channel.cancel(i);
  world.apply({ put: key(count - 1) });
  expect(client.events.get(second.id)).toHaveLength(1);
  world.hub.verify();
});

test("a stream with thousands of IDs in a row that its client has chosen continues above all of them", () => {
  const world = new WatchWorld();
  const client = new TestClient(world.hub);
  for (let id = 1; id <= 2000; id++) createWatcher(world, client, { key: bytes("a"), id });
  createWatcher(world, client, { key: bytes("a"), id: 3000 });
  const next = (): number => createWatcher(world, client, { key: bytes("a") }).id;
  expect([next(), next(), next()]).toEqual([0, 3001, 3002]);
});

test("a stream looks at a thousand watchers at a time to find out whether all have reached their start revision", () => {
  const world = new WatchWorld();
  const client = new TestClient(world.hub);
  const { channel } = client;
  for (let i = 0; i < 2500; i++) channel.create({ key: bytes("a"), startRevision: 2 }, 1);
  world.apply({ put: "b" });
  expect([1, 2, 3].map(() => client.asksProgress(world))).toEqual([false, false, true]);
});

test("watchers are refused when their keys reach the limit for memory, until others end", () => {
  const { feed, clock } = new WatchWorld();
  const hub = new WatchHub(feed, clock, () => undefined, {
    watches: new SharedMemoryBudget(1_000_000),
    eventBytesMax: 1_000_000,
  });
  const greedy = new TestClient(hub);
  const other = new TestClient(hub);
  const key = new Uint8Array(16_000);
  let count = 0;
  while (typeof greedy.channel.create({ key }, 1) !== "string") count += 1;
  expect(count).toBe(60);
  expect(other.channel.create({ key }, 1)).toBe("noMemory");
  expect(other.channel.create({ key: bytes("a") }, 1)).toBeTypeOf("object");
  greedy.channel.cancel(0);
  expect(other.channel.create({ key }, 1)).toBeTypeOf("object");
  greedy.channel.close();
  other.channel.close();
  hub.verify();
});

test("a transaction with many changes and very many watchers of each key is processed in several turns", () => {
  const world = new WatchWorld();
  const client = new TestClient(world.hub);
  for (let i = 0; i < 5000; i++) createWatcher(world, client, { ...everything, skipPuts: true });
  const { id } = createWatcher(world, client, everything);
  world.apply(...Array.from({ length: 100 }, (_, i) => ({ put: `k${i}` })));
  world.apply({ put: "a" });
  // Watchers that leave and join meanwhile do not disturb the others.
  client.channel.cancel(1);
  const late = createWatcher(world, client, everything);
  expect(world.hub.currentRevision).toBeUndefined();
  world.settle();
  expect(world.hub.currentRevision).toBe(world.store.revision);
  expect(client.events.get(id)).toEqual(world.history);
  expect(client.events.get(late.id)).toBeUndefined();
});

test("a deletion of many long keys is processed in several turns", () => {
  const world = new WatchWorld();
  const client = new TestClient(world.hub);
  const { id } = createWatcher(world, client, { key: bytes("x") });
  const long = "k".repeat(100 * 1024);
  for (let i = 0; i < 100; i++) world.apply({ put: `${long}${i}` });
  world.settle();
  world.apply({ delete: "k", end: "l" });
  let turns = 0;
  while (world.clock.runTurn()) turns += 1;
  expect(turns).toBeGreaterThan(5);
  world.apply({ put: "x" });
  expect(client.events.get(id)).toHaveLength(1);
});

test.each([
  ["new changes", 100],
  ["the history", 400],
])("the previous values of many deleted keys are read in several turns, for %s", (_, count) => {
  const world = new WatchWorld();
  const client = new TestClient(world.hub);
  const value = "v".repeat(64 * 1024);
  const { id } = createWatcher(world, client, { ...everything, skipPuts: true, withPrevious: true });
  for (let i = 0; i < count; i++) world.apply({ put: `k${1000 + i}`, value });
  world.settle();
  const reads = vi.spyOn(world.store, "previousRow");
  let readsMax = 0;
  world.apply({ delete: "k", end: "l" });
  // The next transaction does not overtake the deletion.
  world.apply({ put: "a" }, { put: "b" });
  world.apply({ delete: "a" });
  do {
    readsMax = Math.max(readsMax, reads.mock.calls.length);
    reads.mockClear();
  } while (world.clock.runTurn());
  expect(readsMax).toBeLessThan(50);
  expect(client.events.get(id)).toEqual(world.history.filter(({ isDeletion }) => isDeletion));
  const [deletion] = client.batches.get(id) ?? [];
  expect(deletion?.batch.events.filter(({ previous }) => (previous?.length ?? 0) > value.length)).toHaveLength(count);
  // They are sent without copying them into one large message.
  expect(deletion?.batch.parts).toHaveLength(count);
  const encoded = deletion?.batch.steps().map((step) => step.field.bytes) ?? [];
  expect(Buffer.concat(deletion?.batch.parts ?? []).equals(Buffer.concat(encoded))).toBe(true);
});

test("a message with very many events keeps only the bytes of older ones", () => {
  const world = new WatchWorld();
  const client = new TestClient(world.hub);
  const { id } = createWatcher(world, client, everything);
  const count = 30_000;
  world.apply(...Array.from({ length: count }, (_, i) => ({ put: `k${100_000 + i}` })));
  world.settle();
  const { batch } = client.batches.get(id)?.[0] ?? {};
  expect(batch?.count).toBe(count);
  expect(batch?.events.length).toBeLessThan(1000);
  const { parts = [] } = batch ?? {};
  expect(parts.reduce((sum, part) => sum + part.length, 0)).toBe(batch?.byteLength);
  const text = Buffer.concat(parts).toString("latin1");
  expect(text.match(/k1\d{5}\x10/g)).toEqual(Array.from({ length: count }, (_, i) => `k${100_000 + i}\x10`));
});

test("the parts of a batch contain all events in order, and each has few small events or one large event", () => {
  const random = new SeededRandom(7);
  const world = new WatchWorld();
  const client = new TestClient(world.hub);
  const { id } = createWatcher(world, client, everything);
  for (let round = 0; round < 40; round++) {
    const value = (): string =>
      "v".repeat(round % 2 === 0 && random.below(8) === 0 ? random.below(40_000) : random.below(round * 20 + 1));
    world.apply(...Array.from({ length: 1 + random.below(1000) }, (_, i) => ({ put: `k${i}`, value: value() })));
    world.settle();
    const { batch } = client.batches.get(id)?.at(-1) ?? {};
    const encoded = batch?.steps().map((step) => step.field.bytes) ?? [];
    const { parts = [] } = batch ?? {};
    expect(Buffer.concat(parts).equals(Buffer.concat(encoded))).toBe(true);
    expect(parts.length).toBeGreaterThanOrEqual(Math.ceil(encoded.length / 256));
    for (const part of parts) if (part.length >= 80 * 1024) expect(encoded).toContain(part);
  }
});

test("work for all watchers of a client takes several turns, if it has thousands of them", () => {
  const visited = new VisitedEntries();
  const world = new WatchWorld();
  const client = new TestClient(world.hub);
  const count = 5000;
  for (let i = 0; i < count; i++) createWatcher(world, client, { key: bytes("a") });
  // The snapshot lacks changes that the live group has not read.
  world.installSnapshot([[{ put: "b" }], [{ put: "b" }]], world.store.revision + 2);
  const turns = Array.from({ length: 100 }, () => visited.in(() => void world.clock.runTurn()));
  expect(Math.max(...turns)).toBeLessThan(1000);
  expect(turns.reduce((sum, some) => sum + some, 0)).toBe(count);
  world.settle();
  expect(client.compactedAt.size).toBe(count);
  expect(visited.in(() => client.channel.close())).toBe(0);
  visited.stop();
  world.settle();
  world.hub.verify();
});
