/** Several revisions in one response. */
import { utf8Encode } from "@quorate/base";
import { describe, expect, test } from "vitest";
import { createWatcher, everything, revisionsOf, TestClient, WatchWorld } from "./testing/watch-world.ts";

const bytes = utf8Encode;

describe("joined revisions", () => {
  function crowd(count: number, world = new WatchWorld()) {
    const client = new TestClient(world.hub);
    const watchers = Array.from({ length: count }, () => createWatcher(world, client, { key: bytes("a") }));
    const responses = (): number[][] => (client.batches.get(0) ?? []).map(({ batch }) => revisionsOf(batch.events));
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
    expect(client.asksProgress(world)).toBe(false);
    expect(world.hub.isCurrent(quiet)).toBe(true);
    world.clock.runTurn();
    expect(client.progressed).toEqual([2]);
    expect(client.events.size).toBe(40);
    expect(client.asksProgress(world)).toBe(true);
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
