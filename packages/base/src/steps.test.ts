import { expect, test } from "vitest";
import { Lane } from "./scheduler.ts";
import { inGroups, PartMeter, runAtOnce, type Steps } from "./steps.ts";
import { VirtualClock } from "./testing/index.ts";

test("a part ends after enough work, even if most of it was counted where the work could not pause", () => {
  const meter = new PartMeter(10);
  expect(Array.from({ length: 20 }, () => meter.add()).filter(Boolean)).toHaveLength(2);
  meter.count(1000);
  expect([meter.add(), meter.add()]).toEqual([true, false]);
});

test("work in parts can be done at once", () => {
  function* sum(): Steps<number> {
    yield;
    yield;
    return 3;
  }
  expect(runAtOnce(sum())).toBe(3);
});

test("work in parts continues in the next turn after its time in this turn is over", async () => {
  const clock = new VirtualClock();
  let nowMs = 0;
  clock.nowMs = () => nowMs;
  const turnsMs: number[] = [];
  const look = (): void => {
    if (turnsMs.push(nowMs) < 3) clock.nextTurn(look);
  };
  clock.nextTurn(look);
  const items = Array.from({ length: 3500 }, (_, i) => i);
  const lengths = inGroups(items, (group) => {
    nowMs += 2;
    return group.length;
  });
  expect(await clock.finish(new Lane(clock, {}).run(lengths, { ms: 3 }))).toEqual([1000, 1000, 1000, 500]);
  await clock.settle();
  expect(turnsMs).toEqual([4, 8, 8]);
});
