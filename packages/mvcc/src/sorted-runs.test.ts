import * as fc from "fast-check";
import { expect, test } from "vitest";
import { SortedRuns } from "./sorted-runs.ts";

test("items of any weight leave in sorted order, and equal items keep their order", async () => {
  const items = fc.array(fc.record({ value: fc.nat({ max: 20 }), weight: fc.constantFrom(1, 1000, 5000) }));
  await fc.assert(
    fc.property(items, (all) => {
      const runs = new SortedRuns((a, b) => (all[a]?.value ?? 0) - (all[b]?.value ?? 0));
      for (const { weight } of all) runs.add(weight);
      const sorted = all.map((_, i) => i).sort((a, b) => (all[a]?.value ?? 0) - (all[b]?.value ?? 0));
      expect([...all.map(() => runs.next()), runs.next()]).toEqual([...sorted, -1]);
    }),
  );
});

test("no step of sorting 1,000 heavy items compares more than 12 pairs", () => {
  let compared = 0;
  const runs = new SortedRuns((a, b) => {
    compared += 1;
    return b - a;
  });
  const steps = [...Array(1000).fill(() => runs.add(5000)), ...Array(1000).fill(() => runs.next())] as (() => void)[];
  const most = steps.map((step) => {
    compared = 0;
    step();
    return compared;
  });
  expect(Math.max(...most)).toBeLessThanOrEqual(12);
});
