import { expect, test } from "vitest";
import { type LogFields, ProgressLog } from "./index.ts";
import { VirtualClock } from "./testing/index.ts";

function start(clock: VirtualClock): { readonly step: ProgressLog; readonly lines: (readonly [string, LogFields])[] } {
  const lines: (readonly [string, LogFields])[] = [];
  const logger = {
    log: (_level: string, message: string, fields: LogFields = {}) => void lines.push([message, fields]),
  };
  return { step: new ProgressLog(clock, logger, "reading the log", "bytes"), lines };
}

test("a step of less than a second logs nothing", async () => {
  const clock = new VirtualClock();
  const { step, lines } = start(clock);
  await clock.advance(900);
  step.progress(90, 100);
  step.end();
  await clock.advance(10_000);
  expect(lines).toEqual([]);
});

test("a long step logs its progress every second until it ends", async () => {
  const clock = new VirtualClock();
  const { step, lines } = start(clock);
  await clock.advance(1000);
  step.progress(50, 200);
  await clock.advance(1000);
  step.end();
  await clock.advance(5000);
  expect(lines).toEqual([
    ["still reading the log", { "bytes-done": 0, took: "1.0s" }],
    ["still reading the log", { "bytes-done": 50, "bytes-total": 200, progress: "25%", took: "2.0s" }],
  ]);
});

test("a long step that blocks the event loop logs its progress from its calls of progress()", () => {
  let nowMs = 0;
  const clock = new VirtualClock();
  clock.nowMs = () => nowMs;
  const { step, lines } = start(clock);
  for (; nowMs < 3500; nowMs += 10) step.progress(nowMs, 3500);
  step.end();
  expect(lines.map(([, { progress }]) => progress)).toEqual(["28%", "57%", "85%"]);
});
