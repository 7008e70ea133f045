import { expect, test } from "vitest";
import { AgentClock, isInDoubt } from "./agent-clock.ts";

// Each step is the monotonic time, the wall time, and the expected bounds. All are seconds.
test.each([
  [
    "follows small corrections",
    0,
    [
      [1, 1002, 1002, 1002],
      [2, 1004, 1004, 1004],
    ],
  ],
  [
    "forgets a short jump",
    2,
    [
      [1, 8201, 1001, 8201],
      [4, 1004, 1004, 1004],
      [70, 8270, 1070, 8270],
    ],
  ],
  [
    "takes a lasting jump",
    1,
    [
      [1, 501, 501, 1001],
      [60, 560, 560, 1060],
      [61, 561, 561, 561],
      [62, 562, 562, 562],
    ],
  ],
  [
    "waits again after a second jump",
    2,
    [
      [1, 501, 501, 1001],
      [70, 5000, 1070, 5000],
    ],
  ],
])("the agent's clock %s", (_title, warnings, steps) => {
  let now = 0;
  let wall = 1000;
  let logged = 0;
  const clock = new AgentClock({ nowMs: () => now * 1000, wallMs: () => wall * 1000 }, { log: () => logged++ });
  for (const step of steps) {
    [now, wall] = step;
    expect(isInDoubt(clock.read())).toBe(step[2] !== step[3]);
    expect(clock.read()).toEqual({ earliestMs: step[2] * 1000, latestMs: step[3] * 1000 });
  }
  expect(logged).toBe(warnings);
});
