/** Watchers that start far in the past read only the rows of their range. */
import { SeededRandom, utf8Encode as bytes } from "@quorate/base";
import { expect, test, vi } from "vitest";
import { seeds } from "../../../tests/support/scale.ts";
import { createWatcher, everything, revisionsOf, TestClient, WatchWorld } from "./testing/watch-world.ts";

const prefix = (text) => ({ key: bytes(`${text}/`), rangeEnd: bytes(`${text}0`) });

function rewrite(world, revisions, putsEach = 1) {
  for (let i = 0; i < revisions; i++)
    world.apply(...Array.from({ length: putsEach }, (_, j) => ({ put: `hot/${(i * putsEach + j) % 200}` })));
}

function replay(world, spec) {
  const client = new TestClient(world.hub);
  const { id } = createWatcher(world, client, { startRevision: 1, ...spec });
  world.store.rows.visited = 0;
  world.settle();
  expect(world.failures).toEqual([]);
  return { events: client.events.get(id) ?? [], batches: client.batches.get(id), rows: world.store.rows.visited };
}

test.each([1, 100])(
  "a watch from the first revision reads only its own rows, with %i puts in each revision",
  (puts) => {
    const world = new WatchWorld();
    world.apply({ put: "config/a" }, { put: "config/b" });
    rewrite(world, 10_000 / puts, puts);
    world.apply({ put: "config/a" }, { delete: "config/b" }, { delete: "hot/7" });
    rewrite(world, 10_000 / puts, puts);
    for (const [spec, events, rows] of [
      [{ key: bytes("config/a") }, 2, 2],
      [{ key: bytes("none") }, 0, 0],
      [{ key: bytes("hot/1"), withPrevious: true }, 100, 100],
      [prefix("config"), 4, 4],
      [{ ...prefix("hot"), skipPuts: true }, 1, 1],
      [{ ...everything, skipPuts: true, withPrevious: true }, 2, 4],
    ]) {
      const found = replay(world, spec);
      expect([found.events.length, found.rows]).toEqual([events, rows]);
    }
  },
);

test("a range that was busy once does not read the later history of other keys", () => {
  const world = new WatchWorld();
  for (let i = 0; i < 2000; i++) world.apply({ put: `config/${i}` });
  rewrite(world, 20_000);
  const { events, rows } = replay(world, prefix("config"));
  expect(events).toHaveLength(2000);
  expect(rows).toBeLessThan(4000);
});

test("a watch of most of the history scans it, and hardly searches the index", () => {
  const world = new WatchWorld();
  rewrite(world, 5000);
  const searches = vi.spyOn(world.store.index, "at");
  expect(replay(world, prefix("hot")).events).toHaveLength(5000);
  expect(searches.mock.calls.length).toBeLessThan(100);
});

test("a watch gets a revision with more rows than a list from the index can have", () => {
  const world = new WatchWorld();
  rewrite(world, 100);
  world.apply(...Array.from({ length: 17_000 }, (_, i) => ({ put: `many/${i}` })));
  world.apply({ put: "many/1" });
  expect(replay(world, prefix("many")).batches.map(({ batch }) => batch.count)).toEqual([17_000, 1]);
});

test("a quiet range does not wait until a busy one has read its whole history", () => {
  const world = new WatchWorld();
  world.apply({ put: "quiet" });
  rewrite(world, 600, 100);
  const client = new TestClient(world.hub);
  const busy = createWatcher(world, client, { ...prefix("hot"), startRevision: 1 });
  world.clock.runTurn();
  const quiet = createWatcher(world, client, { key: bytes("quiet"), startRevision: 1 });
  while (!client.events.has(quiet.id) && world.clock.runTurn());
  expect(client.events.get(busy.id).length).toBeLessThan(45_000);
  world.settle();
  expect(revisionsOf(client.events.get(busy.id)).join()).toBe(revisionsOf(world.history.slice(1)).join());
});

test("the ranges of a client that does not read are not read in vain", () => {
  const world = new WatchWorld();
  rewrite(world, 10_000);
  const client = new TestClient(world.hub);
  client.reads = false;
  for (let i = 0; i < 200; i++) createWatcher(world, client, { key: bytes(`hot/${i}`), startRevision: 1 });
  world.store.rows.visited = 0;
  world.settle();
  expect(world.store.rows.visited).toBeLessThan(500);
  client.read();
  world.settle();
  expect([...client.events.values()].flat()).toHaveLength(10_000);
});

/** Returns what the watchers of a random story receive. The story does not depend on the way of reading. */
function story(seed, scansAll) {
  const random = new SeededRandom(seed);
  const world = new WatchWorld(seed);
  const historyFrom = world.feed.historyFrom.bind(world.feed);
  if (scansAll) world.feed.historyFrom = (revision) => historyFrom(revision);
  const client = new TestClient(world.hub);
  const folder = () => "aaaaaaaaaaaabbbc"[random.below(16)];
  const key = () => `${folder()}/${random.below(40)}`;
  const op = () => (random.below(4) > 0 ? { put: key() } : { delete: key() });
  const transaction = () =>
    random.below(200) === 0 ? [{ delete: "b/", end: "c/2" }] : Array.from({ length: 1 + random.below(3) }, op);
  const received = [];
  for (let round = 0; round < 3; round++) {
    for (let i = 0; i < 1000; i++) world.apply(...transaction());
    const old = Math.max(1, world.store.compactRevision);
    // A compaction that overtook a watcher would do so at another event for each way of reading.
    const safe = old + 2 + random.below(300);
    const starts = round === 1 ? [old - 1, old, old + 1] : [safe + 1, safe + 1 + random.below(500)];
    const watchers = Array.from({ length: 12 }, () =>
      createWatcher(world, client, {
        ...[{ key: bytes(key()) }, prefix("abc"[random.below(3)]), { key: bytes("c/2"), rangeEnd: bytes("") }][
          random.below(3)
        ],
        startRevision: starts[random.below(starts.length)],
        skipPuts: random.below(4) === 0,
        skipDeletions: random.below(8) === 0,
        withPrevious: random.below(2) === 0,
      }),
    );
    for (let turn = 0; turn < 20; turn++) {
      world.clock.runTurn();
      world.apply(...transaction());
      if (round !== 1) world.compact(old + random.below(safe - old + 1));
      if (random.below(40) === 0) world.installSnapshot([transaction()], undefined);
    }
    world.settle();
    for (const { id } of watchers) {
      const events = Buffer.concat((client.batches.get(id) ?? []).flatMap(({ batch }) => batch.parts));
      received.push([client.compactedAt.get(id), events.toString("latin1")]);
      client.channel.cancel(id);
    }
  }
  expect(world.failures).toEqual([]);
  return received;
}

test.each(seeds(3, 100))("watchers get the same bytes from the index as from a scan of all rows, seed %i", (seed) => {
  const scanned = story(seed, true);
  expect(scanned.filter(([, events]) => events !== "").length).toBeGreaterThan(12);
  expect(story(seed, false)).toEqual(scanned);
});
