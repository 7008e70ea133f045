import { VirtualClock } from "@quorate/base/testing";
import { expect, test } from "vitest";
import { Redial } from "./redial.ts";

test.each([
  [0, 100],
  [500, 100],
  [5000, 1000],
  [60_000, 2000],
])(
  "a peer that has failed for %i ms is dialled again after %i ms, or soon after a sign of life",
  (failingMs, pauseMs) => {
    const clock = new VirtualClock();
    const redial = new Redial(clock, 100);
    expect(redial.waitMs).toBe(0);
    redial.onAttempt();
    clock.advanceSync(failingMs);
    redial.onAttempt();
    expect(redial.waitMs).toBe(pauseMs);
    redial.reset();
    expect(redial.waitMs).toBe(100);
  },
);
