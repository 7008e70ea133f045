import { expect, test, vi } from "vitest";
import { realTimers } from "./real-timers.ts";
import { systemClock } from "./system-clock.ts";

test.each([
  ["1,000 hours", 3_600_000_000],
  ["infinite time", Number.POSITIVE_INFINITY],
])("a connection with a timeout of %s is not given up at once", (_, delayMs) => {
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
  Object.assign(realTimers, { setTimeout, clearTimeout });
  try {
    const fire = vi.fn<() => void>();
    systemClock.startTimer(delayMs, fire).cancel();
    systemClock.startTimer(delayMs, fire);
    vi.advanceTimersByTime(24 * 3_600_000);
    expect(fire).not.toHaveBeenCalled();
  } finally {
    vi.useRealTimers();
    Object.assign(realTimers, { setTimeout, clearTimeout });
  }
});
