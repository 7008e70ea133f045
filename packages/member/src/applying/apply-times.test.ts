import { VirtualClock } from "@quorate/base/testing";
import { RequestKind } from "@quorate/state";
import { expect, test } from "vitest";
import { ApplyTimes } from "./apply-times.ts";

interface TimedRequests {
  readonly times: ApplyTimes;
  readonly reports: (readonly [kind: number, succeeded: boolean, ms: number, count: number])[];
  /** Number of clock readings. */
  readings: number;
  apply(kind: number, ms: number, succeeded?: boolean): void;
}

function timedRequests(): TimedRequests {
  let nowMs = 0;
  const clock = new VirtualClock();
  const reports: [number, boolean, number, number][] = [];
  const timed: TimedRequests = {
    times: new ApplyTimes(clock, (kind, succeeded, ms, count) => void reports.push([kind, succeeded, ms, count])),
    reports,
    readings: 0,
    apply: (kind, ms, succeeded = true) => {
      timed.times.before(kind);
      nowMs += ms;
      timed.times.after(kind, succeeded);
    },
  };
  clock.nowMs = () => {
    timed.readings += 1;
    return nowMs;
  };
  return timed;
}

test("sixteen puts share one clock reading and count with their average time, and other requests have their own reading", () => {
  const timed = timedRequests();
  timed.times.begin();
  for (let i = 0; i < 32; i++) timed.apply(RequestKind.put, i < 16 ? 1 : 3);
  expect(timed.readings).toBe(3);
  timed.apply(RequestKind.put, 5);
  timed.apply(RequestKind.txn, 7);
  timed.apply(RequestKind.put, 9, false);
  timed.apply(RequestKind.put, 11);
  timed.times.end();
  expect(timed.reports).toEqual([
    [RequestKind.put, true, 1, 16],
    [RequestKind.put, true, 3, 16],
    [RequestKind.put, true, 5, 1],
    [RequestKind.txn, true, 7, 1],
    [RequestKind.put, false, 9, 1],
    [RequestKind.put, true, 11, 1],
  ]);
});

test("the time between two turns of the applier counts for no request", () => {
  const timed = timedRequests();
  timed.times.begin();
  timed.apply(RequestKind.put, 2);
  timed.times.end();
  timed.apply(RequestKind.txn, 100);
  timed.reports.length = 0;
  timed.times.begin();
  timed.apply(RequestKind.txn, 4);
  expect(timed.reports).toEqual([[RequestKind.txn, true, 4, 1]]);
});
