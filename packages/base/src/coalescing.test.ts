import { expect, test } from "vitest";
import { newScheduler } from "./scheduler.ts";
import { Coalescer } from "./coalescing.ts";
import { TurnCounter, VirtualClock } from "./testing/index.ts";

test("any number of equal requests for a hash cause one run at a time, and each run starts after its requests", async () => {
  const clock = new VirtualClock();
  const runs = new Coalescer<number>(newScheduler(clock));
  let started = 0;
  const run = async (): Promise<number> => {
    const number = ++started;
    await clock.sleep(1000);
    return number;
  };
  const first = runs.ask("0", run);
  const later = Array.from({ length: 1000 }, () => runs.ask("0", run));
  expect(started).toBe(1);
  expect(await clock.finish(first)).toBe(1);
  expect(new Set(await clock.finish(Promise.all(later)))).toEqual(new Set([2]));
  expect([started, runs.isRunning]).toEqual([2, false]);
});

test.each([
  ["serial", 3000],
  ["parallel", 1000],
] as const)("%s runs with three keys of one second each end after %i ms", async (order, wantedMs) => {
  const clock = new VirtualClock();
  const runs = new Coalescer<void>(newScheduler(clock), order);
  const all = Promise.all(["a", "b", "c"].map((key) => runs.ask(key, () => clock.sleep(1000))));
  expect([runs.isFull("c", 2), runs.isFull("d", 2)]).toEqual([false, order === "serial"]);
  await clock.finish(all);
  expect(clock.nowMs()).toBe(wantedMs);
});

test("thousands of callers that wait for one result continue in several turns", async () => {
  const clock = new VirtualClock();
  const runs = new Coalescer<void>(newScheduler(clock));
  const turns = new TurnCounter(clock);
  const wait = async (): Promise<void> => {
    await runs.ask("", () => clock.sleep(1000));
    turns.add();
  };
  await clock.finish(Promise.all(Array.from({ length: 1000 }, wait)));
  expect(turns.most).toBeLessThanOrEqual(64);
});

test("all callers of a run get its error, and a failed run does not stop the next one", async () => {
  const clock = new VirtualClock();
  const runs = new Coalescer<void>(newScheduler(clock));
  const failing = Array.from({ length: 100 }, () => runs.ask("a", () => Promise.reject(new Error("the disk is full"))));
  const outcomes = await clock.finish(Promise.allSettled([...failing, runs.ask("b", () => Promise.resolve())]));
  const texts = outcomes.map((one) => (one.status === "rejected" ? String(one.reason) : "done"));
  expect(texts).toEqual([...Array(100).fill("Error: the disk is full"), "done"]);
});

test("a caller that has left is not among the callers of its run, and gets no result", async () => {
  const clock = new VirtualClock();
  const runs = new Coalescer<string, string>(newScheduler(clock));
  const results: string[] = [];
  const join = (question: string): (() => void) =>
    runs.join("", (callers) => Promise.resolve([...callers].map((caller) => caller.question).join()), {
      question,
      resolve: (result) => results.push(`${question} gets ${result}`),
      reject: () => undefined,
    });
  const leaves = ["a", "b", "c", "d"].map(join);
  leaves[2]?.();
  await clock.settle();
  expect(results).toEqual(["a gets a", "b gets b,d", "d gets b,d"]);
});
