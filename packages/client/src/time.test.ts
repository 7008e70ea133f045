import { expect, onTestFinished, test, vi } from "vitest";
import { globalTime } from "./time.ts";

const dayMs = 24 * 3_600_000;

test.each(["after", "later"])("a timer from %s waits for all of 60 days, and can be cancelled on the last", (kind) => {
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
  onTestFinished(() => void vi.useRealTimers());
  const fired: string[] = [];
  globalTime[kind](60 * dayMs, () => fired.push("due"));
  globalTime[kind](Number.POSITIVE_INFINITY, () => fired.push("endless"));
  const cancelled = globalTime[kind](60 * dayMs, () => fired.push("cancelled"));
  vi.advanceTimersByTime(60 * dayMs - 1);
  expect(fired).toEqual([]);
  cancelled.cancel();
  vi.advanceTimersByTime(1);
  expect(fired).toEqual(["due"]);
});
