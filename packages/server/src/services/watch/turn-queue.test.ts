import type { Clock } from "@quorate/base";
import { VirtualClock } from "@quorate/base/testing";
import { expect, test } from "vitest";
import { TurnQueue } from "./turn-queue.ts";

test("stream requests that arrive in one turn share a time limit, and the others run in order in later turns", () => {
  let nowMs = 0;
  const turns: (() => void)[] = [];
  const clock: Clock = Object.assign(new VirtualClock(), {
    nowMs: () => nowMs,
    nextTurn: (run: () => void) => void turns.push(run),
  });
  const queue = new TurnQueue(clock);
  const done: number[] = [];
  const handle = (i: number): void => {
    done.push(i);
    nowMs += 1;
  };
  for (let i = 0; i < 12; i++) {
    if (queue.isFull) queue.add(() => handle(i));
    else handle(i);
  }
  const perTurn = [done.length];
  while (turns.length > 0) {
    const before = done.length;
    for (const run of turns.splice(0)) run();
    if (done.length > before) perTurn.push(done.length - before);
  }
  expect(done).toEqual([0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11]);
  expect(Math.max(...perTurn)).toBe(5);
});
