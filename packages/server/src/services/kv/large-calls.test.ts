import { MemoryBudget, newScheduler, type Steps } from "@quorate/base";
import { VirtualClock } from "@quorate/base/testing";
import type { ServerCall } from "@quorate/grpc";
import { expect, test } from "vitest";
import { LargeCalls } from "./large-calls.ts";

const mib = 1024 * 1024;

const fail = (_call: unknown, error: unknown): void => {
  throw error;
};

test("the work for a cancelled call ends, and the call does not count as abandoned any more", async () => {
  const clock = new VirtualClock();
  const queue = new LargeCalls(newScheduler(clock).transactions, new MemoryBudget(20 * mib), fail, () => undefined);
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

test("of a thousand large requests, only those with room in the memory budget keep their first part, and one response is in memory", async () => {
  const clock = new VirtualClock();
  const queue = new LargeCalls(newScheduler(clock).transactions, new MemoryBudget(20 * mib), fail, () => undefined);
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
  expect(most).toEqual({ running: 11, responses: 1 });
});

test("no further outcomes are made while outcomes wait and their memory budget is exceeded, but reads alone hold back none", async () => {
  const clock = new VirtualClock();
  const events: string[] = [];
  const memory = new MemoryBudget(400);
  const queue = new LargeCalls(newScheduler(clock).transactions, memory, fail, (isFull) =>
    events.push(isFull ? "full" : "free"),
  );
  const call = { cancelled: false } as unknown as ServerCall;
  function* encode(): Steps<void> {
    yield;
  }
  const respond = (kind: "outcome" | "response", bytes: number): void =>
    queue.start(kind, call, encode, () => events.push(kind), bytes);
  respond("outcome", 100);
  respond("outcome", 300);
  expect([events, memory.bytes]).toEqual([[], 400]);
  respond("outcome", 1);
  expect(events).toEqual(["full"]);
  await clock.advance(10);
  expect([events.splice(0), memory.bytes]).toEqual([["full", "outcome", "free", "outcome", "outcome"], 0]);

  respond("response", 1000);
  expect(events).toEqual([]);
  respond("outcome", 1);
  await clock.advance(10);
  // Reads come later, so that they cannot prolong the pause.
  expect([events, memory.bytes]).toEqual([["full", "outcome", "free", "response"], 0]);
});
