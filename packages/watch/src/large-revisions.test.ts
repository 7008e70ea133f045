import { utf8Encode as bytes } from "@quorate/base";
import { describe, expect, test, vi } from "vitest";
import { createWatcher, TestClient, WatchWorld } from "./testing/watch-world.ts";

describe("a very large deletion", () => {
  const name = (i: number): string => `k${1000 + i}`;

  /** 20 watchers of different keys, whose events of one deletion need 300 MB together. */
  function largeDeletion() {
    const world = new WatchWorld();
    for (let i = 0; i < 1000; i++) world.apply({ put: name(i), value: "v".repeat(15_000) });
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
