import { expect, test } from "vitest";
import { CommitTimes } from "./commit-times.ts";

test("after ten minutes of commits, recent ages are exact, and old ones are at most a tenth too high", () => {
  const times = new CommitTimes();
  for (let index = 10; index <= 6000; index++) times.onTick(index, index * 100);
  const ageOf = (index: number) => 600_000 - (times.after(index - 1)?.atMs ?? 0);
  expect([5999, 5990, 5985].map(ageOf)).toEqual([100, 1000, 1500]);
  for (let index = 11; index < 6000; index += 97) {
    expect(ageOf(index)).toBeGreaterThanOrEqual(600_000 - index * 100);
    expect(ageOf(index)).toBeLessThan(1.1 * (600_000 - index * 100));
  }
  expect([times.after(6000), times.after(3)]).toEqual([undefined, { atMs: 1000, isEarlier: true }]);
});
