import { newScheduler, type Steps } from "@quorate/base";
import { VirtualClock } from "@quorate/base/testing";
import type { ServerCall } from "@quorate/grpc";
import { expect, test } from "vitest";
import { LargeCalls } from "./large-calls.ts";

const fail = (_call: unknown, error: unknown): void => {
  throw error;
};

test("the work for a cancelled call ends, and the call does not count as abandoned any more", async () => {
  const clock = new VirtualClock();
  const queue = new LargeCalls(newScheduler(clock).transactions, fail, () => undefined);
  const call = { cancelled: false, onCancel: () => void events.push("listens") };
  const events: string[] = [];
  function* work(): Steps<void> {
    try {
      for (;;) {
        events.push("part");
        yield;
      }
    } finally {
      events.push("released");
    }
  }
  const start = (): void => queue.start("request", call as unknown as ServerCall, work, () => events.push("done"));
  start();
  call.cancelled = true;
  await clock.advance(10);
  expect(events).toEqual(["part", "released", "listens"]);
  // It was cancelled before its work began, for example while it waited for a read index.
  start();
  expect(events.slice(3)).toEqual(["listens"]);
});

test("of a thousand large requests, 64 keep the result of their first part while they wait, and one response is in memory", async () => {
  const clock = new VirtualClock();
  const queue = new LargeCalls(newScheduler(clock).transactions, fail, () => undefined);
  const call = { cancelled: false } as unknown as ServerCall;
  const running = new Set<number>();
  let responses = 0;
  const most = { running: 0, responses: 0 };
  const done: number[] = [];
  function* read(i: number): Steps<number> {
    try {
      running.add(i);
      most.running = Math.max(most.running, running.size);
      yield;
      yield;
      return i;
    } finally {
      running.delete(i);
    }
  }
  function* encode(i: number): Steps<number> {
    yield;
    return i;
  }
  const respond = (i: number): void => {
    responses += 1;
    most.responses = Math.max(most.responses, responses);
    const sent = (): void => {
      responses -= 1;
      done.push(i);
    };
    queue.start("response", call, () => encode(i), sent);
  };
  const count = 1000;
  for (let i = 0; i < count; i++) queue.start("request", call, () => read(i), respond);
  await clock.advance(10);
  expect(done).toEqual(Array.from({ length: count }, (_, i) => i));
  // The last one has just begun.
  expect(most).toEqual({ running: 65, responses: 1 });
});

test("while the large outcomes of four committed entries wait, no further ones are made, but reads do not count", async () => {
  const clock = new VirtualClock();
  const events: string[] = [];
  const queue = new LargeCalls(newScheduler(clock).transactions, fail, (isFull) =>
    events.push(isFull ? "full" : "free"),
  );
  const call = { cancelled: false } as unknown as ServerCall;
  function* encode(): Steps<void> {
    yield;
  }
  const respond = (isOutcome: boolean): void =>
    queue.start(isOutcome ? "outcome" : "response", call, encode, () => events.push(isOutcome ? "write" : "read"));
  for (let i = 0; i < 6; i++) respond(false);
  for (let i = 0; i < 3; i++) respond(true);
  expect(events).toEqual([]);
  respond(true);
  expect(events).toEqual(["full"]);
  await clock.advance(10);
  // Reads come later, so that they cannot prolong the pause.
  expect(events).toEqual(["full", "write", "free", ...Array(3).fill("write"), ...Array(6).fill("read")]);
});
