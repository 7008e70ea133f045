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
