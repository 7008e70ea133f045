import { utf8Encode as bytes } from "@quorate/base";
import { describe, expect, test, vi } from "vitest";
import { createWatcher, TestClient, WatchWorld } from "./testing/watch-world.ts";

describe("a very large deletion", () => {
  const name = (i: number): string => `k${1000 + i}`;

  /** 20 watchers of different keys, whose events of one deletion need 20 MB together, with 4 MB for each group. */
  function largeDeletion() {
    const world = new WatchWorld(1, 6 * 4_400_000);
    for (let i = 0; i < 1000; i++) world.apply({ put: name(i), value: "v".repeat(800) });
    const client = new TestClient(world.hub);
    const watchers = Array.from({ length: 20 }, (_, i) =>
      createWatcher(world, client, { key: bytes(name(i)), rangeEnd: bytes("l"), withPrevious: true }),
    );
    const sweeps = vi.spyOn(world.feed, "historyFrom");
    world.apply({ delete: "k", end: "l" }, { put: "k9999" });
    return { world, client, watchers, sweeps };
  }

  test("watchers of different keys do not all keep the events of a very large deletion at the same time", () => {
    const { world, client, watchers, sweeps } = largeDeletion();
    world.settle();
    for (const [i, { id }] of watchers.entries()) {
      const keys = client.events.get(id)?.map(({ key }) => key);
      expect(keys).toEqual([...Array.from({ length: 1000 - i }, (_, k) => name(i + k)), "k9999"]);
    }
    expect(sweeps.mock.calls.length).toBeGreaterThan(5);
  });

  test("a compaction waits for watchers that read a very large deletion again", () => {
    const { world, client, watchers } = largeDeletion();
    world.apply({ put: "other" });
    world.store.compact(world.store.revision);
    world.settle();
    expect(client.compactedAt.size).toBe(0);
    for (const [i, { id }] of watchers.entries()) {
      const events = client.batches.get(id)?.flatMap(({ batch }) => batch.events);
      expect(events?.length).toBe(1001 - i);
      expect(events?.filter(({ previous }) => previous === undefined).length).toBe(1);
    }
  });

  test("a compaction does not wait for such a watcher if it is cancelled, or if its client does not read", () => {
    const { world, client, watchers, sweeps } = largeDeletion();
    // The second sweep serves the first ten watchers.
    while (sweeps.mock.calls.length < 2) world.clock.runTurn();
    client.reads = false;
    for (const { id } of watchers.slice(0, 5)) client.channel.cancel(id);
    world.store.compact(world.store.revision);
    // `settle` throws if a compaction still waits.
    world.settle();
    client.read();
    world.settle();
    expect(client.compactedAt.size).toBe(0);
    expect(client.channel.heldCount).toBe(0);
  });
});

test.each([
  [600_000, 100_000],
  [6_000_000, 1_000_000],
])(
  "with %i bytes for events, each group of watchers collects at most %i at a time, and none is lost",
  (limit, most) => {
    const world = new WatchWorld(1, limit);
    const names = Array.from({ length: 40 }, (_, i) => `k${10 + i}`);
    const client = new TestClient(world.hub);
    const watchers = names.map((name) => createWatcher(world, client, { key: bytes(name) }));
    let peak = 0;
    const deliver = client.deliver.bind(client);
    client.deliver = (...args) => {
      peak = Math.max(peak, world.hub.eventBytes);
      return deliver(...args);
    };
    const value = "v".repeat(most / 20);
    for (let round = 0; round < 2; round++) {
      world.apply(...names.map((put) => ({ put, value })));
      world.settle();
    }
    expect(watchers.map(({ id }) => client.events.get(id)?.map(({ key }) => key))).toEqual(names.map((k) => [k, k]));
    expect(peak).toBeGreaterThan(most / 3);
    // The live group and the lane of the postponed watchers work at the same time.
    expect(peak).toBeLessThanOrEqual(2 * most);
    expect(world.hub.eventBytes).toBe(0);
  },
);
