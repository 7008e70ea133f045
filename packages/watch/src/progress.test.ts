import { utf8Encode as bytes } from "@quorate/base";
import { expect, test } from "vitest";
import { createWatcher, revisionsOf, TestClient, WatchWorld } from "./testing/watch-world.ts";

function busyWorld() {
  const world = new WatchWorld();
  const crowd = new TestClient(world.hub);
  for (let i = 0; i < 1500; i++) createWatcher(world, crowd, { key: bytes("busy") });
  return { world, client: new TestClient(world.hub) };
}

test.each(["quiet", "busy"])(
  "each progress request of a watch on a %s key is answered next to busy watchers",
  (key) => {
    const { world, client } = busyWorld();
    const { id } = createWatcher(world, client, { key: bytes(key) });
    const asked = [];
    client.progress = (revision) => {
      expect(revision).toBeGreaterThanOrEqual(asked.shift());
      const due = world.history.filter((event) => event.key === key && event.revision <= revision);
      expect(client.events.get(id) ?? []).toEqual(due);
    };
    // The writes never pause, so the live group is never up to date.
    for (let turn = 0; turn < 400; turn++) {
      if (turn % 4 === 0) world.apply({ put: "busy" });
      if (turn < 30) {
        asked.push(world.store.revision);
        client.asksProgress(world);
      }
      world.clock.runTurn();
    }
    expect([asked, world.failures]).toEqual([[], []]);
  },
);

test("a waiting progress request is dropped if the stream gets a watcher that lags", () => {
  const { world, client } = busyWorld();
  createWatcher(world, client, { key: bytes("quiet") });
  for (let i = 0; i < 30_000; i++) world.apply({ put: "old" });
  world.apply({ put: "busy" });
  expect(client.asksProgress(world)).toBe(false);
  createWatcher(world, client, { key: bytes("old"), startRevision: 1 });
  world.settle();
  expect(client.progressed).toEqual([]);
});

test("the reported progress is not below an event that a watcher has got from the history", () => {
  const { world, client } = busyWorld();
  createWatcher(world, client, { key: bytes("quiet") });
  world.apply({ put: "busy" });
  client.asksProgress(world);
  world.apply({ put: "late" });
  const late = createWatcher(world, client, { key: bytes("late"), startRevision: 3 });
  world.settle();
  expect([revisionsOf(client.events.get(late.id)), client.progressed]).toEqual([[3], [3]]);
});

test("a quiet watcher has a progress to notify while the live group lags", () => {
  const { world, client } = busyWorld();
  const watcher = createWatcher(world, client, { key: bytes("quiet") });
  world.apply({ put: "other" });
  // The live group reads such a large transaction from the history, in a later turn.
  world.apply(...Array.from({ length: 300 }, (_, i) => ({ put: `k${i}` })), { put: "quiet" });
  expect(world.hub.progressOf(watcher)).toBe(2);
});
