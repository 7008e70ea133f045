import { newScheduler } from "@quorate/base";
import { VirtualClock } from "@quorate/base/testing";
import { expect, test } from "vitest";
import { mayWrite, nextRoundMs, type Write, FairWriteQueue } from "./fair-write-queue.ts";

test.each([
  [31, 9999, 10, true],
  [32, 767, 10, true],
  [32, 768, 10, false],
  [32, 768, 11, true],
])("a connection with %i of %i KiB in flight, and rounds of %i ms, may write: %s", (own, all, roundMs, may) => {
  expect(mayWrite(1024 * own, 1024 * all, roundMs)).toBe(may);
});

test.each([
  [10, 1, 10],
  [10, 5000, 20],
  [160, 5000, 200],
  [200, 30, 30],
])("a round of %i ms, after a single write of %i ms, becomes %i ms", (before, tookMs, after) => {
  expect(nextRoundMs(before, tookMs)).toBe(after);
});

/** 192 of these writes fill the window. */
function setUp(bytesMax?: number) {
  const clock = new VirtualClock();
  const queue = new FairWriteQueue(newScheduler(clock), bytesMax);
  const running: Write[] = [];
  const send = (address: string, count: number, bytes = 3072): void => {
    const peer = { address };
    for (let i = 0; i < count; i++) {
      const write = { peer, bytes, begin: () => void running.push(write) };
      queue.add(write);
    }
  };
  const end = (count = running.length, hasSucceeded = true): void => {
    for (const write of running.splice(0, count)) queue.end(write, hasSucceeded);
  };
  const counts = (...names: string[]) =>
    names.map((name) => running.filter(({ peer }) => peer.address === name).length);
  return { clock, send, end, counts };
}

test("a quiet connection writes at once, and two floods share the window in a turn after the applier's", () => {
  const { clock, send, end, counts } = setUp();
  send("a", 2000);
  send("b", 2000);
  send("quiet", 1);
  expect(counts("a", "b", "quiet")).toEqual([192, 8, 1]);
  end();
  expect(counts("a", "b")).toEqual([0, 0]);
  clock.runTurns();
  expect(counts("a", "b")).toEqual([96, 96]);
});

test("the window of writes grows if single writes are slow", () => {
  const { clock, send, end, counts } = setUp();
  for (let i = 0; i < 5; i++) {
    send("single", 1);
    clock.advanceSync(50);
    end();
  }
  send("a", 2000);
  expect(counts("a")).toEqual([5 * 192]);
});

test("waiting writes all go on after a second without a success, and later ones are queued again", () => {
  const { clock, send, end, counts } = setUp();
  send("a", 2000);
  for (const [hasSucceeded, running] of [
    [true, 192],
    [false, 1998],
  ] as const) {
    end(1, hasSucceeded);
    clock.advanceSync(1001);
    expect(counts("a")).toEqual([running]);
  }
  send("b", 2000);
  end();
  clock.runTurns();
  expect(counts("b")).toEqual([192]);
});

test("large writes of many connections wait for the window in their order, and small ones pass", () => {
  const { clock, send, end, counts } = setUp(2_500_000);
  for (let i = 0; i < 10; i++) send("burst", 1, 1_000_000);
  send("quiet", 1);
  expect(counts("burst", "quiet")).toEqual([3, 1]);
  end();
  send("late", 1, 1_000_000);
  clock.runTurns();
  expect(counts("burst", "late")).toEqual([3, 0]);
});

test("all waiting large writes begin after five seconds without a successful write", () => {
  const { clock, send, counts } = setUp(2_500_000);
  send("burst", 10, 1_000_000);
  const begunAfter = (ms: number): number[] => {
    clock.advanceSync(ms);
    clock.runTurns();
    return counts("burst");
  };
  expect([4999, 1].flatMap(begunAfter)).toEqual([3, 10]);
});
