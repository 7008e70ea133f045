import { hashedTextMax, newScheduler, utf8Encode } from "@quorate/base";
import { VirtualClock } from "@quorate/base/testing";
import type { Member } from "@quorate/member";
import { expect, onTestFinished, test, vi } from "vitest";
import { scaled } from "../../../tests/support/scale.ts";
import { SharedReadings } from "./shared-readings.ts";

test("queues with names above 16 KiB and of the same length are read, and their names are not keys of a map", async () => {
  const clock = new VirtualClock();
  const member = { scheduler: newScheduler(clock), whenLinearizable: () => Promise.resolve() };
  const readings = new SharedReadings<undefined, number>(member as Member, function* (prefix) {
    yield;
    return () => prefix.length;
  });
  // V8 hashes only the length of such a text, so a map would compare it with all the others.
  const set = vi.spyOn(Map.prototype, "set");
  onTestFinished(() => set.mockRestore());
  const names = Array.from({ length: scaled(20, 4000) }, (_, i) => utf8Encode(`${"n".repeat(17_000)}${1000 + i}/`));
  const lengths = Promise.all(names.map((name) => readings.ask(name, undefined)));
  await clock.advance(1000);
  expect(new Set(await lengths)).toEqual(new Set([17_005]));
  expect(set.mock.calls.filter(([text]) => typeof text === "string" && text.length > hashedTextMax).length).toBe(0);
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
