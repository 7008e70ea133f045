import { expect, test } from "vitest";
import { EvictingMemoryBudget, MemoryBudget } from "./memory-budgets.ts";

test("a memory budget refuses what exceeds its limit unless it is empty, and has room again after a release", () => {
  const budget = new MemoryBudget(100);
  expect([60, 41, 40, 1].map((bytes) => budget.tryAdd(bytes))).toEqual([true, false, true, false]);
  budget.add(-100);
  expect([500, 1].map((bytes) => budget.tryAdd(bytes))).toEqual([true, false]);
  expect(budget.bytes).toBe(500);
});

test.each([
  ["oldest", ["a"], ["b", "c", "d"], 0],
  ["older", ["a"], ["b", "c"], 200],
  ["largest", ["b"], ["d"], 60],
] as const)("a memory budget that evicts the %s holder stays within its limit", (order, first, second, left) => {
  const evicted: string[] = [];
  const budget: EvictingMemoryBudget<string> = new EvictingMemoryBudget(100, order, (holder) => {
    evicted.push(holder);
    // Holders also release their memory themselves.
    budget.release(holder);
  });
  budget.add("a", 10);
  budget.add("b", 60);
  budget.add("a", 20);
  budget.set("c", 10);
  expect([evicted, budget.bytes]).toEqual([[], 100]);
  budget.set("c", 30);
  expect(evicted.splice(0)).toEqual(first);
  budget.add("d", 200);
  expect([evicted, budget.bytes]).toEqual([second, left]);
});
