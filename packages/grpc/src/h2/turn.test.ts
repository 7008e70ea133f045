import type { Clock } from "@quorate/base";
import { expect, test } from "vitest";
import { TurnFlusher } from "./turn.ts";

/** Returns a flusher, and connections whose writes take 1 ms each. `turns` has the scheduled callbacks. */
function slowFlusher() {
  let nowMs = 0;
  const turns: (() => void)[] = [];
  const clock = { nowMs: () => nowMs, nextTurn: (run: () => void) => turns.push(run) } as unknown as Clock;
  const flushed: string[] = [];
  const connection = (name: string) => ({
    flushTurn: () => {
      flushed.push(name);
      nowMs += 1;
    },
  });
  return { flusher: new TurnFlusher(clock), turns, flushed, connection };
}

test("all connections with output are flushed together at the end of the turn", () => {
  const { flusher, turns, flushed, connection } = slowFlusher();
  for (const name of ["a", "b", "c"]) flusher.add(connection(name));
  expect(turns.length).toBe(1);
  turns.shift()?.();
  expect(flushed).toEqual(["a", "b", "c"]);
  expect(turns.length).toBe(0);
});

test("when flushing many connections takes too long, it continues in later turns, in order and once for each connection", () => {
  const { flusher, turns, flushed, connection } = slowFlusher();
  const names = Array.from({ length: 100 }, (_, i) => `c${i}`);
  for (const name of names) flusher.add(connection(name));
  turns.shift()?.();
  expect(flushed.length).toBeLessThan(12);
  expect(turns.length).toBe(1);
  flusher.add(connection("late"));
  expect(turns.length).toBe(1);
  let count = 1;
  for (; turns.length > 0; count++) turns.shift()?.();
  expect(count).toBeGreaterThan(3);
  expect(flushed).toEqual([...names, "late"]);
});

test("a response does not wait for the output of many streams, and many responses do not stop that output", () => {
  const { flusher, turns, flushed, connection } = slowFlusher();
  for (let i = 0; i < 100; i++) flusher.add(connection(`stream${i}`));
  for (let i = 0; i < 100; i++) flusher.add(connection(`response${i}`), true);
  turns.shift()?.();
  expect(flushed.slice(0, 4)).toEqual(["response0", "stream0", "response1", "stream1"]);
  while (turns.length > 0) turns.shift()?.();
  expect(new Set(flushed).size).toBe(200);
});
