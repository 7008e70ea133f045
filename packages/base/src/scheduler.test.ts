import { expect, test } from "vitest";
import { Lane, newScheduler } from "./scheduler.ts";
import type { Steps } from "./steps.ts";
import { VirtualClock } from "./testing/index.ts";

function* steps(clock: VirtualClock, count: number): Steps<number> {
  for (let i = 0; i < count; i++) {
    clock.spend(1);
    yield;
  }
  return count;
}

test("long work of a hundred callers shares the time of each turn", async () => {
  const clock = new VirtualClock();
  const { clients } = newScheduler(clock);
  const works = Array.from({ length: 100 }, (_, i) => clients.run(steps(clock, 1 + (i % 10))));
  expect(await clock.finish(Promise.all(works))).toEqual(Array.from({ length: 100 }, (_, i) => 1 + (i % 10)));
  expect(Math.max(...clock.turnsMs)).toBeLessThanOrEqual(8);
});

test("small work is done at once if the turn has time for it", () => {
  const clock = new VirtualClock();
  const { clients } = newScheduler(clock);
  const done: number[] = [];
  for (let i = 0; i < 3; i++) clients.start(() => done.push(i));
  expect(done).toEqual([0, 1, 2]);
});

test("work that throws does not stop the work of others", async () => {
  const clock = new VirtualClock();
  const { clients } = newScheduler(clock);
  function* faulty(): Steps<number> {
    clock.spend(5);
    yield;
    throw new Error("faulty");
  }
  const results = Promise.allSettled([clients.run(faulty()), clients.run(steps(clock, 4))]);
  expect((await clock.finish(results)).map(({ status }) => status)).toEqual(["rejected", "fulfilled"]);
});

test("only 16 jobs have begun at a time, because they keep their results in memory", async () => {
  const clock = new VirtualClock();
  const { clients } = newScheduler(clock);
  let begun = 0;
  let most = 0;
  function* job(): Steps<void> {
    begun += 1;
    most = Math.max(most, begun);
    for (let i = 0; i < 10; i++) yield;
    begun -= 1;
  }
  await clock.finish(Promise.all(Array.from({ length: 100 }, () => clients.run(job(), { ms: -1 }))));
  expect([begun, most]).toEqual([0, 16]);
});

test("requests that arrive in one turn share a time limit, and the others run in order in later turns", async () => {
  const clock = new VirtualClock();
  const { watchRequests } = newScheduler(clock);
  const done: number[] = [];
  for (let i = 0; i < 12; i++) {
    watchRequests.start(() => {
      done.push(i);
      clock.spend(1);
    });
  }
  await clock.settle();
  expect(done).toEqual([0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11]);
  expect(clock.turnsMs).toEqual([5, 5, 2]);
});

test("a lane lets only its number of callers enter in each turn, also after an idle time", async () => {
  const clock = new VirtualClock();
  const lane = new Lane(clock, { startsMax: 3 });
  for (let round = 0; round < 2; round++) {
    const entries = Array.from({ length: 7 }, () => lane.enter());
    let entered = entries.filter((entry) => entry === undefined).length;
    const turns = [entered];
    const all = Promise.all(entries.flatMap((entry) => entry?.then(() => (entered += 1)) ?? []));
    // This runs after the lane in each turn, but before the callers of this turn have continued.
    const look = (): void => {
      if (turns.push(entered) < 4) clock.nextTurn(look);
    };
    clock.nextTurn(look);
    await clock.settle();
    await all;
    expect(turns).toEqual([3, 3, 6, 7]);
  }
});

test("the checks of large messages run one after the other, also after one has failed", async () => {
  const clock = new VirtualClock();
  const { postedChecks } = newScheduler(clock);
  const events: string[] = [];
  function* check(name: string): Steps<string> {
    events.push(`${name} starts`);
    yield* steps(clock, 5);
    if (name === "broken") throw new Error("the disk failed");
    events.push(`${name} ends`);
    return name;
  }
  const results = await clock.finish(
    Promise.allSettled(["a", "broken", "b"].map((name) => postedChecks.run(check(name)))),
  );
  expect(results).toMatchObject([{ value: "a" }, { reason: new Error("the disk failed") }, { value: "b" }]);
  expect(events).toEqual(["a starts", "a ends", "broken starts", "b starts", "b ends"]);
});

test("short jobs that have waited for a long one run in one turn", async () => {
  const clock = new VirtualClock();
  const lane = new Lane(clock, { ms: 20, jobsMax: 1 });
  await clock.finish(Promise.all([4, 1, 1, 1].map((count) => lane.run(steps(clock, count)))));
  expect(clock.turnsMs).toEqual([3, 4]);
});

test("work that has waited can start further work in its turn", async () => {
  const clock = new VirtualClock();
  const { watchRequests } = newScheduler(clock);
  const next = (left: number): void => {
    clock.spend(1);
    if (left > 1) watchRequests.start(() => next(left - 1));
  };
  watchRequests.continue(() => next(12));
  await clock.settle();
  expect(clock.turnsMs).toEqual([5, 5, 2]);
});
