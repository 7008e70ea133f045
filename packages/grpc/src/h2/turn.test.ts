import { VirtualClock } from "@quorate/base/testing";
import { expect, test } from "vitest";
import { TurnFlusher } from "./turn.ts";

/** Returns a flusher, and connections whose writes take 1 ms each. */
function slowFlusher() {
  const clock = new VirtualClock();
  const flushed: string[] = [];
  const connection = (name: string) => ({
    flushTurn: () => {
      flushed.push(name);
      clock.spend(1);
    },
  });
  return { flusher: new TurnFlusher(clock), clock, flushed, connection };
}

test("all connections with output are flushed together at the end of the turn", () => {
  const { flusher, clock, flushed, connection } = slowFlusher();
  for (const name of ["a", "b", "c"]) flusher.add(connection(name));
  expect(clock.waitingTurns).toBe(1);
  clock.runTurn();
  expect(flushed).toEqual(["a", "b", "c"]);
  expect(clock.waitingTurns).toBe(0);
});

test("when flushing many connections takes too long, it continues in later turns, in order and once for each connection", () => {
  const { flusher, clock, flushed, connection } = slowFlusher();
  const names = Array.from({ length: 100 }, (_, i) => `c${i}`);
  for (const name of names) flusher.add(connection(name));
  clock.runTurn();
  expect(flushed.length).toBeLessThan(12);
  expect(clock.waitingTurns).toBe(1);
  flusher.add(connection("late"));
  expect(clock.waitingTurns).toBe(1);
  let count = 1;
  for (; clock.waitingTurns > 0; count++) clock.runTurn();
  expect(count).toBeGreaterThan(3);
  expect(flushed).toEqual([...names, "late"]);
});

test("a response does not wait for the output of many streams, and many responses do not stop that output", () => {
  const { flusher, clock, flushed, connection } = slowFlusher();
  for (let i = 0; i < 100; i++) flusher.add(connection(`stream${i}`));
  for (let i = 0; i < 100; i++) flusher.add(connection(`response${i}`), true);
  clock.runTurn();
  expect(flushed.slice(0, 4)).toEqual(["response0", "stream0", "response1", "stream1"]);
  clock.runTurns();
  expect(new Set(flushed).size).toBe(200);
});
