import { newScheduler, utf8Encode } from "@quorate/base";
import { VirtualClock } from "@quorate/base/testing";
import type { Member } from "@quorate/member";
import { expect, test } from "vitest";
import { SharedReadings } from "./shared-readings.ts";

test("thousands of queues with names above 16 KiB and of the same length do not slow down each other", async () => {
  const clock = new VirtualClock();
  const member = { scheduler: newScheduler(clock), whenLinearizable: () => Promise.resolve() };
  const readings = new SharedReadings<undefined, number>(member as Member, function* (prefix) {
    yield;
    return () => prefix.length;
  });
  // In a map, each search for one of these names would take 10 ms.
  const names = Array.from({ length: 4000 }, (_, i) => utf8Encode(`${"n".repeat(17_000)}${1000 + i}/`));
  const lengths = Promise.all(names.map((name) => readings.ask(name, undefined)));
  await clock.advance(1000);
  expect(new Set(await lengths)).toEqual(new Set([17_005]));
});

test("a queue is read only after the member has caught up, later questions share the next reading, and other queues do not wait", async () => {
  const clock = new VirtualClock();
  const member = { scheduler: newScheduler(clock), whenLinearizable: () => clock.sleep(100) };
  const readings = new SharedReadings<number, string>(member as Member, function* (prefix, questions) {
    yield;
    const atMs = clock.nowMs();
    return (question) => `${String.fromCharCode(...prefix)}${question} of ${questions.join()} at ${atMs}`;
  });
  const answers = Promise.all([
    readings.ask(utf8Encode("a/"), 1),
    readings.ask(utf8Encode("a/"), 2),
    readings.ask(utf8Encode("a/"), 3),
    readings.ask(utf8Encode("b/"), 4),
  ]);
  expect(await clock.finish(answers)).toEqual([
    "a/1 of 1 at 100",
    "a/2 of 2,3 at 200",
    "a/3 of 2,3 at 200",
    "b/4 of 4 at 100",
  ]);
});
