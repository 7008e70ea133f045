/** Which events a watcher gets. */
import { utf8Encode } from "@quorate/base";
import { expect, test } from "vitest";
import { type HubWatcher } from "./index.ts";
import { createWatcher, everything, revisionsOf, TestClient, WatchWorld } from "./testing/watch-world.ts";

const bytes = utf8Encode;

test("a watcher of a single key gets only the changes of this key, each one at once", () => {
  const world = new WatchWorld();
  const client = new TestClient(world.hub);
  const { id } = createWatcher(world, client, { key: bytes("a") });
  world.apply({ put: "a" });
  expect(revisionsOf(client.events.get(id))).toEqual([2]);
  world.apply({ put: "b" }, { put: "aa" });
  world.apply({ delete: "a" });
  expect(client.events.get(id)).toEqual([
    { revision: 2, key: "a", isDeletion: false },
    { revision: 4, key: "a", isDeletion: true },
  ]);
});

test("a watcher from a future revision gets no earlier events", () => {
  const world = new WatchWorld();
  const client = new TestClient(world.hub);
  const watcher = createWatcher(world, client, { key: bytes("a"), startRevision: 4 });
  world.apply({ put: "a" });
  expect(world.hub.isCurrent(watcher)).toBe(false);
  world.apply({ put: "a" });
  world.apply({ put: "a" });
  expect(revisionsOf(client.events.get(watcher.id))).toEqual([4]);
  expect(world.hub.isCurrent(watcher)).toBe(true);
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

test("all changes of one transaction are in one message, even if there are very many", () => {
  const world = new WatchWorld();
  const client = new TestClient(world.hub);
  const { id } = createWatcher(world, client, everything);
  world.apply(...Array.from({ length: 2000 }, (_, i) => ({ put: `k${i}` })));
  world.settle();
  expect(client.batches.get(id)).toHaveLength(1);
  expect(client.events.get(id)).toHaveLength(2000);
});

test("a channel is up to date when all its watchers are, also those with a future start revision", () => {
  const world = new WatchWorld();
  const client = new TestClient(world.hub);
  const { channel } = client;
  expect(client.asksProgress(world)).toBe(false);
  channel.create({ key: bytes("a") }, 1);
  expect(client.asksProgress(world)).toBe(true);
  const later = channel.create({ key: bytes("a"), startRevision: 3 }, 1) as HubWatcher;
  expect(client.asksProgress(world)).toBe(false);
  channel.cancel(later.id);
  expect(client.asksProgress(world)).toBe(true);
  channel.create({ key: bytes("a"), startRevision: 3 }, 1);
  world.apply({ put: "b" });
  expect(client.asksProgress(world)).toBe(false);
  world.apply({ put: "b" });
  expect(client.asksProgress(world)).toBe(true);
  channel.create({ key: bytes("b"), startRevision: 1 }, 3);
  expect(client.asksProgress(world)).toBe(false);
  world.settle();
  expect(client.asksProgress(world)).toBe(true);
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
