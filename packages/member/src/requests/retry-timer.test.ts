import { newScheduler } from "@quorate/base";
import { VirtualClock } from "@quorate/base/testing";
import { expect, test, vi } from "vitest";
import { RetryTimer } from "./retry-timer.ts";

test("thousands of requests that wait for a leader share a timer, and continue in several turns", async () => {
  const clock = new VirtualClock();
  let hasLeader = false;
  const retryTimer = new RetryTimer(newScheduler(clock), () => hasLeader);
  const timers = vi.spyOn(clock, "startTimer");
  const turns = vi.spyOn(clock, "nextTurn");
  const continued: string[] = [];
  const waiting: Promise<unknown>[] = [];
  const wait = (name: string, endMs: number, signal?: AbortSignal): void => {
    waiting.push(retryTimer.next(endMs, signal).then(() => continued.push(name)));
  };
  const controller = new AbortController();
  wait("late", 500);
  wait("aborted", 7000, controller.signal);
  for (let i = 0; i < 1000; i++) wait(`${i}`, 7000);
  await clock.advance(300);
  expect(continued).toEqual([]);
  controller.abort();
  await clock.advance(100);
  expect(continued).toEqual(["aborted"]);
  await clock.advance(600);
  expect(continued).toEqual(["aborted", "late"]);
  expect(timers.mock.calls.length).toBeLessThan(30);
  expect(turns).not.toHaveBeenCalled();
  hasLeader = true;
  await clock.finish(Promise.all(waiting));
  expect(continued.slice(2)).toEqual(Array.from({ length: 1000 }, (_, i) => `${i}`));
  expect(turns.mock.calls.length).toBeGreaterThan(10);
});
