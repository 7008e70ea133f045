import { SeededRandom, utf8Encode } from "@quorate/base";
import { expect, test } from "vitest";
import { RangeTree, type RangeNode } from "./range-tree.ts";
import { TestClient, WatchWorld } from "./testing/watch-world.ts";
import { HubWatcher } from "./watcher.ts";

const { channel } = new TestClient(new WatchWorld().hub);
let ids = 0;
const watcherOf = (key: string, rangeEnd: string): HubWatcher =>
  new HubWatcher(channel, ++ids, key, rangeEnd, 1, { key: utf8Encode(key) });
const rangesOf = (tree: RangeTree, key: string, after?: RangeNode, max = 1_000_000): RangeNode[] => {
  const found: RangeNode[] = [];
  tree.collect(key, after, found, max);
  return found;
};
const digits = (value: number): string => String(value).padStart(6, "0");

test("a search among 20,000 ranges succeeds for every order in which clients can add them", () => {
  const count = 20_000;
  // The priorities that an earlier version of the tree gave to its ranges. A client could know them.
  let seed = 0x9e3779b9;
  const priorities = Array.from({ length: count }, () => {
    seed ^= seed << 13;
    seed ^= seed >>> 17;
    seed ^= seed << 5;
    return seed;
  });
  const byPriority = priorities.map((_, i) => i).sort((a, b) => (priorities[b] ?? 0) - (priorities[a] ?? 0));
  const ranks = new Map(byPriority.map((at, rank) => [at, rank]));
  const orders = [(i: number) => i, (i: number) => count - i, (i: number) => ranks.get(i) ?? 0];
  for (const order of orders) {
    const tree = new RangeTree();
    const watchers = priorities.map((_, i) => watcherOf(digits(order(i)), "a"));
    for (const watcher of watchers) tree.add(watcher);
    expect(rangesOf(tree, "9")).toHaveLength(count);
    for (const watcher of watchers) tree.remove(watcher);
    expect(rangesOf(tree, "9")).toEqual([]);
  }
});

test("the interval tree finds the same ranges as a search through all of them, also in parts", () => {
  const random = new SeededRandom(7);
  const tree = new RangeTree();
  const watchers: HubWatcher[] = [];
  for (let step = 0; step < 3000; step++) {
    if (random.below(3) > 0 || watchers.length === 0) {
      const from = random.below(100);
      const end = random.below(10) === 0 ? "" : digits(from + 1 + random.below(20));
      const watcher = watcherOf(digits(from), end);
      watchers.push(watcher);
      tree.add(watcher);
    } else tree.remove(watchers.splice(random.below(watchers.length), 1)[0] as HubWatcher);
    const key = digits(random.below(120));
    const containing = watchers.filter(({ key: from, rangeEnd: to }) => from <= key && (to === "" || key < (to ?? "")));
    const expected = [...new Set(containing.map(({ key: from, rangeEnd }) => `${from} ${rangeEnd}`))].sort();
    const found = rangesOf(tree, key);
    expect(found.map(({ from, to }) => `${from} ${to}`)).toEqual(expected);
    const parts: RangeNode[] = [];
    for (let part = rangesOf(tree, key, undefined, 3); part.length > 0; part = rangesOf(tree, key, parts.at(-1), 3)) {
      parts.push(...part);
    }
    expect(parts).toEqual(found);
  }
});
