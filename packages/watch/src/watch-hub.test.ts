import { DiskError, hashedTextMax, SeededRandom, utf8Encode } from "@quorate/base";
import { largestMapIn, VisitedEntries } from "@quorate/base/testing";
import { describe, expect, onTestFinished, test, vi } from "vitest";
import { scaled, seeds } from "../../../tests/support/scale.ts";
import { type HubWatcher, WatchHub, type WatchSpec } from "./index.ts";
import { createWatcher, type Op, TestClient, type ReceivedEvent, WatchWorld } from "./testing/watch-world.ts";

const bytes = utf8Encode;
/** All keys. */
const everything = { key: bytes("\0"), rangeEnd: bytes("") };

const revisions = (events: readonly ReceivedEvent[] | undefined): number[] =>
  (events ?? []).map(({ revision }) => revision);

describe("watchers", () => {
  test("a watcher of a single key gets only the changes of this key, each one at once", () => {
    const world = new WatchWorld();
    const client = new TestClient(world.hub);
    const { id } = createWatcher(world, client, { key: bytes("a") });
    world.apply({ put: "a" });
    expect(revisions(client.events.get(id))).toEqual([2]);
    world.apply({ put: "b" }, { put: "aa" });
    world.apply({ delete: "a" });
    expect(client.events.get(id)).toEqual([
      { revision: 2, key: "a", isDeletion: false },
      { revision: 4, key: "a", isDeletion: true },
    ]);
  });

  test("a watcher from a past revision gets the history first, and then new changes", () => {
    const world = new WatchWorld();
    for (let i = 0; i < 5; i++) world.apply({ put: "a" });
    const client = new TestClient(world.hub);
    const { id } = createWatcher(world, client, { key: bytes("a"), startRevision: 4 });
    world.apply({ put: "a" });
    expect(client.events.get(id)).toBeUndefined();
    world.settle();
    world.apply({ put: "a" });
    expect(revisions(client.events.get(id))).toEqual([4, 5, 6, 7, 8]);
  });

  test("a watcher gets the history of values that are each larger than the work of one step", () => {
    const world = new WatchWorld();
    for (let i = 0; i < 10; i++) world.apply({ put: "a", value: "v".repeat(300 * 1024) });
    const client = new TestClient(world.hub);
    const { id } = createWatcher(world, client, { key: bytes("a"), startRevision: 2 });
    world.settle();
    expect(client.events.get(id)).toEqual(world.history);
  });

  test("a watcher from a future revision gets no earlier events", () => {
    const world = new WatchWorld();
    const client = new TestClient(world.hub);
    const watcher = createWatcher(world, client, { key: bytes("a"), startRevision: 4 });
    world.apply({ put: "a" });
    expect(world.hub.isCurrent(watcher)).toBe(false);
    world.apply({ put: "a" });
    world.apply({ put: "a" });
    expect(revisions(client.events.get(watcher.id))).toEqual([4]);
    expect(world.hub.isCurrent(watcher)).toBe(true);
  });

  test("keys above 64 KiB cannot be watched, because each change is compared with them", () => {
    const world = new WatchWorld();
    const { channel } = new TestClient(world.hub);
    const key = bytes("k".repeat(65_537));
    expect(channel.create({ key }, 1)).toBe("longKey");
    expect(channel.create({ key: bytes("a"), rangeEnd: key }, 1)).toBe("longKey");
    expect(channel.size).toBe(0);
  });

  test("keys of any length have their own events", () => {
    const world = new WatchWorld();
    const client = new TestClient(world.hub);
    const long = "k".repeat(40_000);
    const { id } = createWatcher(world, client, { key: bytes(`${long}a`) });
    world.apply({ put: `${long}b` }, { put: `${long}a` });
    world.settle();
    expect(client.events.get(id)).toHaveLength(1);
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

  test("very many watchers of one client are stored in small maps, also if the client chooses similar keys", () => {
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
    const { channel } = new TestClient(world.hub);
    for (let i = 0; i < 2500; i++) channel.create({ key: bytes("a"), startRevision: 2 }, 1);
    world.apply({ put: "b" });
    expect([1, 2, 3].map(() => channel.isCurrent)).toEqual([false, false, true]);
  });

  test("watchers are refused when their keys reach the limit for memory, until others end", () => {
    const { feed, clock } = new WatchWorld();
    const hub = new WatchHub(feed, clock, () => undefined, { watches: 1_000_000, watchEvents: 1_000_000 });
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
    expect(client.channel.isCurrent).toBe(false);
    expect(client.channel.cancel(late.id)).toBe(late);
    expect(client.channel.isCurrent).toBe(true);
  });

  test("a watcher gets previous values on request, except compacted ones", () => {
    const world = new WatchWorld();
    world.apply({ put: "a" });
    const client = new TestClient(world.hub);
    const { id } = createWatcher(world, client, { key: bytes("a"), withPrevious: true });
    world.apply({ put: "a" });
    world.apply({ delete: "a" });
    world.apply({ put: "a" });
    const events = client.batches.get(id)?.map(({ batch }) => WatchWorld.kv(batch).previous);
    expect(events).toEqual(["a@2", "a@3", undefined]);
    world.apply({ put: "a" });
    world.compact(6);
    const late = createWatcher(world, client, { key: bytes("a"), withPrevious: true, startRevision: 6 });
    world.settle();
    expect(client.batches.get(late.id)?.map(({ batch }) => WatchWorld.kv(batch).previous)).toEqual([undefined]);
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
    const encoded = deletion?.batch.steps().map((step) => step.encoded) ?? [];
    expect(Buffer.concat(deletion?.batch.parts ?? []).equals(Buffer.concat(encoded))).toBe(true);
  });

  test("a watcher with an empty range or an ID in use is refused", () => {
    const world = new WatchWorld();
    const { channel } = new TestClient(world.hub);
    expect(channel.create({ key: bytes("b"), rangeEnd: bytes("b") }, 1)).toBe("emptyRange");
    expect(channel.create({ key: bytes("b"), rangeEnd: bytes("a") }, 1)).toBe("emptyRange");
    expect(channel.create({ key: bytes("b"), id: 7 }, 1)).toMatchObject({ id: 7 });
    expect(channel.create({ key: bytes("b"), id: 7 }, 1)).toBe("duplicateId");
    const ids = [0, 0, 1, 0, 0].map((id) => channel.create({ key: bytes("b"), id }, 1));
    expect(ids.map((watcher) => (typeof watcher === "string" ? watcher : watcher.id))).toEqual([
      0,
      1,
      "duplicateId",
      2,
      3,
    ]);
  });
});

test("watchers with the same events share the encoded bytes, for new changes and for the history", () => {
  const world = new WatchWorld();
  world.apply({ put: "a" });
  world.apply({ put: "a" }, { put: "b" });
  const client = new TestClient(world.hub);
  const ids = [0, 0, 0].map(() => createWatcher(world, client, { ...everything, startRevision: 2 }).id);
  world.settle();
  world.apply({ put: "a" });
  const [first, ...others] = ids.map((id) => client.batches.get(id)?.map(({ batch }) => batch.parts[0]));
  expect(first).toHaveLength(2);
  for (const other of others) expect(other?.every((batch, i) => batch === first?.[i])).toBe(true);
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

test("a client that does not read gets only one more message, and all missed events later", () => {
  const world = new WatchWorld();
  const slow = new TestClient(world.hub);
  const quick = new TestClient(world.hub);
  const ids = [slow, quick].map((client) => createWatcher(world, client, everything).id);
  slow.reads = false;
  for (let i = 0; i < 100; i++) world.apply({ put: "a" });
  world.settle();
  expect(slow.batches.get(ids[0] as number)).toHaveLength(1);
  expect(quick.events.get(ids[1] as number)).toHaveLength(100);
  expect(slow.channel.heldCount).toBe(1);
  slow.read();
  world.settle();
  expect(slow.events.get(ids[0] as number)).toEqual(quick.events.get(ids[1] as number));
});

test("a watcher gets the changes that a snapshot contains before those that follow", () => {
  const world = new WatchWorld();
  const client = new TestClient(world.hub);
  const { id } = createWatcher(world, client, everything);
  world.apply({ put: "a" });
  world.installSnapshot([[{ put: "b" }], [{ put: "c" }]], undefined);
  world.apply({ put: "d" });
  world.settle();
  expect(client.events.get(id)).toEqual(world.history);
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

test("all changes of one transaction are in one message, also if there are very many", () => {
  const world = new WatchWorld();
  const client = new TestClient(world.hub);
  const { id } = createWatcher(world, client, everything);
  world.apply(...Array.from({ length: 2000 }, (_, i) => ({ put: `k${i}` })));
  world.settle();
  expect(client.batches.get(id)).toHaveLength(1);
  expect(client.events.get(id)).toHaveLength(2000);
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
    const encoded = batch?.steps().map((step) => step.encoded) ?? [];
    const { parts = [] } = batch ?? {};
    expect(Buffer.concat(parts).equals(Buffer.concat(encoded))).toBe(true);
    expect(parts.length).toBeGreaterThanOrEqual(Math.ceil(encoded.length / 256));
    for (const part of parts) if (part.length >= 80 * 1024) expect(encoded).toContain(part);
  }
});

test("a channel is up to date when all its watchers are, also those with a future start revision", () => {
  const world = new WatchWorld();
  const { channel } = new TestClient(world.hub);
  expect(channel.isCurrent).toBe(false);
  channel.create({ key: bytes("a") }, 1);
  expect(channel.isCurrent).toBe(true);
  const later = channel.create({ key: bytes("a"), startRevision: 3 }, 1) as HubWatcher;
  expect(channel.isCurrent).toBe(false);
  channel.cancel(later.id);
  expect(channel.isCurrent).toBe(true);
  channel.create({ key: bytes("a"), startRevision: 3 }, 1);
  world.apply({ put: "b" });
  expect(channel.isCurrent).toBe(false);
  world.apply({ put: "b" });
  expect(channel.isCurrent).toBe(true);
  channel.create({ key: bytes("b"), startRevision: 1 }, 3);
  expect(channel.isCurrent).toBe(false);
  world.settle();
  expect(channel.isCurrent).toBe(true);
  world.hub.verify();
});

test("the watchers of a disconnected client get no events and are removed", () => {
  const world = new WatchWorld();
  const client = new TestClient(world.hub);
  for (let i = 0; i < 200; i++) createWatcher(world, client, { key: bytes(`k${i % 7}`) });
  client.channel.close();
  client.channel.close();
  world.apply({ put: "k1" });
  world.settle();
  expect(client.events.size).toBe(0);
  expect([world.hub.watcherCount, world.hub.laggingCount, world.hub.channelCount]).toEqual([0, 0, 0]);
  world.hub.verify();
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

describe("joined revisions", () => {
  function crowd(count: number, world = new WatchWorld()) {
    const client = new TestClient(world.hub);
    const watchers = Array.from({ length: count }, () => createWatcher(world, client, { key: bytes("a") }));
    const responses = (): number[][] => (client.batches.get(0) ?? []).map(({ batch }) => revisions(batch.events));
    return { world, client, watchers, responses };
  }

  test.each([
    [31, 1, [[2], [3], [4], [5]]],
    [32, 1, [[2, 3, 4, 5]]],
    [32, 12_000, [[2, 3, 4], [5]]],
  ])("%i watchers get the revisions of one turn with values of %i bytes as %j", (count, size, wanted) => {
    const { world, responses } = crowd(count);
    for (let i = 0; i < 4; i++) world.apply({ put: "a", value: "v".repeat(size) });
    world.clock.runTurn();
    expect(responses()).toEqual(wanted);
  });

  test("a watcher with joined revisions is up to date only after their delivery, and a quiet one stays so", () => {
    const { world, client, watchers } = crowd(40);
    const quiet = createWatcher(world, client, { key: bytes("b") });
    world.apply({ put: "a" });
    expect(watchers.some((watcher) => world.hub.isCurrent(watcher))).toBe(false);
    expect(client.channel.isCurrent).toBe(false);
    expect(world.hub.isCurrent(quiet)).toBe(true);
    world.hub.flush();
    expect(client.events.size).toBe(40);
    expect(client.channel.isCurrent).toBe(true);
    world.compact(2);
    world.settle();
    expect(world.store.compacting).toBe(false);
  });

  test("a compaction keeps joined revisions for watchers that a large revision postpones", () => {
    const { world, client } = crowd(40, new WatchWorld(1, 12_000));
    const others = [false, true].map((withPrevious) => createWatcher(world, client, { ...everything, withPrevious }));
    for (let i = 0; i < 2; i++) world.apply({ put: "a" });
    world.compact(3);
    world.apply({ put: "a", value: "v".repeat(5000) });
    world.settle();
    expect(client.compactedAt.size).toBe(0);
    for (const { id } of others) expect(client.events.get(id)).toEqual(world.history);
  });
});

/** Returns the events that a watcher should have received so far. */
function expected(world: WatchWorld, spec: WatchSpec, from: number): ReceivedEvent[] {
  const key = new TextDecoder().decode(spec.key);
  const end = spec.rangeEnd === undefined ? undefined : new TextDecoder().decode(spec.rangeEnd);
  return world.history.filter((event) => {
    if (event.revision < from || (event.isDeletion ? spec.skipDeletions : spec.skipPuts) === true) return false;
    return end === undefined ? event.key === key : event.key >= key && (end === "" || event.key < end);
  });
}

describe("random transactions, compactions, snapshots, slow clients and cancellations", () => {
  test.each(seeds(4, 20))(
    "watchers get each event once, in order and in whole revisions, after random operations with seed %i",
    (seed) => {
      const random = new SeededRandom(seed);
      // With so little memory for events, most transactions postpone some watchers.
      const world = new WatchWorld(seed, seed % 2 === 0 ? 6000 : undefined);
      const clients = Array.from({ length: 4 }, () => new TestClient(world.hub));
      const watched: { client: TestClient; watcher: HubWatcher; spec: WatchSpec; from: number }[] = [];
      const key = (): string => `k${random.below(30)}`;
      const op = (): Op => {
        const kind = random.below(10);
        if (kind < 7) return { put: key() };
        return kind < 9 ? { delete: key() } : { delete: "k1", end: "k3" };
      };
      const transaction = (): Op[] => {
        // Each key is put at most once.
        const ops = new Map<string, Op>();
        const length = random.below(12) === 0 ? 400 : 1 + random.below(4);
        for (let i = 0; i < length; i++) {
          const made = length === 400 ? { put: `k${i}` } : op();
          if ("put" in made) ops.set(made.put, made);
          else if (ops.size === 0) return [made];
        }
        return [...ops.values()];
      };
      const add = (): void => {
        const client = clients[random.below(clients.length)] as TestClient;
        const from = key();
        const range = [{}, { rangeEnd: bytes("") }, { rangeEnd: bytes(`${from}~`) }][random.below(3)];
        const start = random.below(3) === 0 ? 0 : 1 + random.below(world.store.revision + 3);
        const spec: WatchSpec = {
          key: bytes(from),
          ...range,
          startRevision: start,
          skipPuts: random.below(8) === 0,
          skipDeletions: random.below(8) === 0,
          withPrevious: random.below(2) === 0,
        };
        const revision = world.store.revision;
        const copies = random.below(10) === 0 ? 150 : 1;
        for (let i = 0; i < copies; i++) {
          const watcher = createWatcher(world, client, spec);
          watched.push({ client, watcher, spec, from: start === 0 ? revision + 1 : start });
        }
      };
      const steps: (() => void)[] = [
        () => world.apply(...transaction()),
        () => world.apply(...transaction()),
        () => world.apply(...transaction()),
        () => void world.clock.runTurn(),
        () => void world.clock.runTurn(),
        () => world.hub.flush(),
        add,
        () => {
          const client = clients[random.below(clients.length)] as TestClient;
          if (client.reads) client.reads = false;
          else client.read();
        },
        () => {
          if (random.below(10) === 0) world.compact(1 + random.below(world.store.revision));
        },
        () => {
          if (random.below(20) > 0) return;
          const missed = Array.from({ length: random.below(6) }, transaction);
          const compactRevision = random.below(2) === 0 ? 1 + random.below(world.store.revision) : undefined;
          world.installSnapshot(missed, compactRevision);
        },
        () => {
          const [gone] = random.below(4) === 0 ? watched.splice(random.below(watched.length + 1), 1) : [];
          gone?.client.channel.cancel(gone.watcher.id);
        },
      ];
      for (let i = 0; i < 400; i++) steps[random.below(steps.length)]?.();
      for (const client of clients) client.read();
      world.settle();
      world.hub.verify();
      for (const { client, watcher, spec, from } of watched) {
        const events = client.events.get(watcher.id) ?? [];
        const all = expected(world, spec, from);
        const compactRevision = client.compactedAt.get(watcher.id);
        const due = compactRevision === undefined ? all : all.slice(0, events.length);
        // In most cases they are equal, and comparing text is faster.
        if (JSON.stringify(events) !== JSON.stringify(due)) expect(events).toEqual(due);
        if (compactRevision !== undefined) expect(events.at(-1)?.revision ?? 0).toBeLessThan(compactRevision);
        let last = 0;
        for (const { batch, revision } of client.batches.get(watcher.id) ?? []) {
          if (batch.firstRevision <= last || batch.event.revision > revision)
            expect.unreachable("a revision was split");
          last = revision;
        }
      }
    },
  );
});
