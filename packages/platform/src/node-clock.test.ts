import { performance } from "node:perf_hooks";
import { expect, onTestFinished, test, vi } from "vitest";
import { NodeClock } from "./node-clock.ts";

test.each([
  [999, false],
  [1000, true],
])("a timer that is %i ms late shows a frozen process until 5 s after it has fired: %s", (lateMs, expected) => {
  const now = vi.spyOn(performance, "now").mockReturnValue(0);
  onTestFinished(() => now.mockRestore());
  const clock = new NodeClock();
  clock.startTimer(100, () => undefined);
  const seen = [0, 4999, 5000].map((afterMs) => {
    now.mockReturnValue(100 + lateMs + afterMs);
    const wasFrozen = clock.wasFrozen();
    clock.turnNow();
    return wasFrozen;
  });
  expect(seen).toEqual([expected, expected, false]);
});
