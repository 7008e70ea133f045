import { expect, test } from "vitest";
import { TurnBudget } from "./turn-budget.ts";

test.each([
  [undefined, 0, 4],
  [undefined, 20, 21],
  [5, 0, 4],
  [80, 0, 40],
  [80, 60, 80],
  [80, 200, 210],
  [500, 0, 50],
  [500, 80, 100],
])("with long turns of %s ms, work that starts %i ms into a turn may last until %i ms", (longTurnMs, atMs, endMs) => {
  let nowMs = atMs;
  const budget = new TurnBudget({ nowMs: () => nowMs, turnStartedMs: 0, longTurnMs }, { ms: 4, leastMs: 1 });
  nowMs = endMs;
  expect(budget.isOver).toBe(false);
  nowMs += 0.1;
  expect(budget.isOver).toBe(true);
});
