import { expect, test } from "vitest";
import { LogThrottle } from "./log-throttle.ts";

test("the repeat filter passes the same line once a minute, and at most 256 different lines in a minute", () => {
  let nowMs = 0;
  const filter = new LogThrottle(() => nowMs);
  expect([filter.passes("a"), filter.passes("a"), filter.passes("b")]).toEqual([true, false, true]);
  nowMs = 59_999;
  expect(filter.passes("a")).toBe(false);
  nowMs = 60_000;
  expect([filter.passes("a"), filter.passes("a")]).toEqual([true, false]);
  const passed = Array.from({ length: 1000 }, (_unused, i) => filter.passes(`line ${i}`)).filter(Boolean);
  expect(passed.length).toBe(255);
  nowMs = 120_000;
  expect(filter.passes("a")).toBe(true);
});

test("the repeat filter passes a line again after the interval that it was given", () => {
  let nowMs = 0;
  const filter = new LogThrottle(() => nowMs, 5000);
  const passes = [0, 4999, 5000].map((ms) => {
    nowMs = ms;
    return filter.passes("a");
  });
  expect(passes).toEqual([true, false, true]);
});

test("a repeat filter tells whether a line has passed without counting it, and forgets all lines when cleared", () => {
  let nowMs = 0;
  const filter = new LogThrottle(() => nowMs, 10);
  expect([filter.hasPassed("a"), filter.passes("a"), filter.hasPassed("a")]).toEqual([false, true, true]);
  nowMs = 10;
  expect([filter.hasPassed("a"), filter.passes("a"), filter.passes("a")]).toEqual([false, true, false]);
  filter.clear();
  expect(filter.passes("a")).toBe(true);
});
