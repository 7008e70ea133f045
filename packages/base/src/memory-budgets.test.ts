import { expect, test } from "vitest";
import { EvictingMemoryBudget, MemoryBudget } from "./memory-budgets.ts";

test("an account refuses what exceeds its limit unless it is empty, and has room again after a release", () => {
  const account = new MemoryBudget(100);
  expect([60, 41, 40, 1].map((bytes) => account.tryAdd(bytes))).toEqual([true, false, true, false]);
  account.add(-100);
  expect([500, 1].map((bytes) => account.tryAdd(bytes))).toEqual([true, false]);
  expect(account.bytes).toBe(500);
});

test.each([
  ["oldest", ["a"], ["b", "c", "d"], 0],
  ["older", ["a"], ["b", "c"], 200],
  ["largest", ["b"], ["d"], 60],
] as const)("an account that evicts the %s holder stays within its limit", (order, first, second, left) => {
  const evicted: string[] = [];
  const account: EvictingMemoryBudget<string> = new EvictingMemoryBudget(100, order, (holder) => {
    evicted.push(holder);
    // Holders also release their memory themselves.
    account.release(holder);
  });
  account.add("a", 10);
  account.add("b", 60);
  account.add("a", 20);
  account.set("c", 10);
  expect([evicted, account.bytes]).toEqual([[], 100]);
  account.set("c", 30);
  expect(evicted.splice(0)).toEqual(first);
  account.add("d", 200);
  expect([evicted, account.bytes]).toEqual([second, left]);
});
