import { VirtualClock } from "@quorate/base/testing";
import { expect, test } from "vitest";
import { defaultFloodLimits, FloodGuard } from "./flood-guard.ts";

test("a stall of an hour permits only about 50,000 resets", () => {
  const clock = new VirtualClock();
  const guard = new FloodGuard(defaultFloodLimits, clock);
  clock.advanceSync(3_600_000);
  guard.onReceived();
  const exceeded = Array.from({ length: 60_000 }, () => guard.countRapidReset());
  // The limit itself counts twice, because the first reset beyond it starts a new time window.
  expect(exceeded.indexOf(true)).toBe(50_000 + 2 * defaultFloodLimits.rapidResetsMax);
});
