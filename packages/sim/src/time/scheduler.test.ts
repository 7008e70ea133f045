import { expect, test } from "vitest";
import { EventKind, EventScheduler, SimProcess } from "./scheduler.ts";

test("a process counts the time of its pauses, except for a grace time at each one", () => {
  const process = new SimProcess(0);
  process.hold(100, 200);
  process.hold(150, 300);
  process.hold(160, 250);
  process.hold(400, 450);
  expect(process.resumeUs).toBe(450);
  expect(process.pausedUs(0, 1000, 0)).toBe(250);
  expect(process.pausedUs(0, 1000, 40)).toBe(170);
  expect(process.pausedUs(250, 420, 0)).toBe(70);
});

test("a resumed process runs an event with priority before older ones", () => {
  const scheduler = new EventScheduler();
  const process = new SimProcess(0);
  const done: string[] = [];
  scheduler.after(10, EventKind.message, process, () => done.push("message"));
  scheduler.after(20, EventKind.client, process, () => done.push("request")).isFirst = true;
  process.hold(0, 50);
  while (scheduler.step());
  expect([done, scheduler.nowUs]).toEqual([["request", "message"], 50]);
});
