/** The queues and budgets that connections share. */
import { expect, test } from "vitest";
import { EvictingMemoryBudget, isWithinShare, SharedMemoryBudget } from "./memory-budgets.ts";
import { newScheduler } from "./scheduler.ts";
import { VirtualClock } from "./testing/virtual-clock.ts";

const greedy = { address: "greedy" };
const quiet = { address: "quiet" };

test.each([
  [875, 875, true],
  [890, 890, false],
  [400, 890, true],
  [400, 950, false],
  [5, 990, true],
  [10, 990, false],
  [1, 2000, false],
])("a connection with %i of a memory budget that has used %i of 1,000 may take more: %s", (held, used, may) => {
  expect(isWithinShare(held, used, 1000)).toBe(may);
});

test("after thirty leaks in a row, a shared budget has room for a new connection, and names the first leak", () => {
  const budget = new SharedMemoryBudget(78_000);
  const leaks = Array.from({ length: 30 }, (_, at) => ({ address: String(at) }));
  for (const peer of leaks) while (budget.tryAdd(1, peer));
  expect([budget.hasRoom(1, quiet), budget.largest()?.peer]).toEqual([true, leaks[0]]);
  for (const peer of leaks) budget.add(-budget.heldBy(peer), peer);
  expect([budget.bytes, budget.largest()]).toEqual([0, undefined]);
});

test.each([
  ["the connection that has most of it", () => greedy, ["a"]],
  ["the oldest holder if no connection has most of it", () => ({ address: "" }), ["old"]],
])("an evicting budget takes memory from %s", (_, peerOf, expected) => {
  const evicted: string[] = [];
  const budget = new EvictingMemoryBudget<string>(100, "oldest", (holder) => evicted.push(holder));
  budget.set("old", 30, quiet);
  for (const holder of ["a", "b", "c"]) budget.set(holder, 30, peerOf());
  expect([evicted, budget.bytes]).toEqual([expected, 90]);
});

test.each([
  [20, 50, []],
  [20, 51, ["a"]],
  [21, 50, ["costly"]],
])("a budget of 100 that spares 20, with a costly holder of %i and two of %i, evicts %j", (costly, bytes, victims) => {
  const evicted: string[] = [];
  const budget = new EvictingMemoryBudget<string>(100, "oldest", (holder) => evicted.push(holder));
  budget.isCostly = (holder) => holder === "costly";
  budget.sparedBytes = 20;
  budget.set("costly", costly, greedy);
  for (const holder of ["a", "b"]) budget.set(holder, bytes);
  expect(evicted).toEqual(victims);
});

test("a lane serves the owners of its work round robin, and keeps the order of each", () => {
  const clock = new VirtualClock();
  const lane = newScheduler(clock).clients;
  let order = "";
  for (const [names, owner] of [
    ["abcd", greedy],
    ["X", quiet],
    ["12", undefined],
  ] as const)
    for (const name of names) lane.continue(() => (order += name), owner);
  clock.runTurns();
  expect(order).toBe("aX1b2cd");
});
