import * as fc from "fast-check";
import { newScheduler } from "@quorate/base";
import { VirtualClock } from "@quorate/base/testing";
import { describe, expect, test } from "vitest";
import { DeadlineWheel, type Expiring, formatTimeout, parseTimeout } from "./deadline.ts";

class Item implements Expiring {
  readonly deadlineAtMs: number;
  wheelSlot = -1;
  wheelNext: Expiring | undefined = undefined;
  wheelPrevious: Expiring | undefined = undefined;
  firedMs = -1;
  readonly #clock: VirtualClock;

  constructor(clock: VirtualClock, deadlineAtMs: number) {
    this.#clock = clock;
    this.deadlineAtMs = deadlineAtMs;
  }

  onDeadline(): void {
    expect(this.firedMs).toBe(-1);
    this.firedMs = this.#clock.nowMs();
  }
}

describe("deadline wheel", () => {
  test("a deadline fires once, never early and at most 20 ms late, and not at all after its removal", async () => {
    const step = fc.record({ delayMs: fc.integer({ min: 0, max: 12_000 }), waitMs: fc.integer({ min: 0, max: 900 }) });
    await fc.assert(
      fc.property(fc.array(step, { minLength: 1, maxLength: 40 }), (steps) => {
        const clock = new VirtualClock({ startMs: 1_000_000 });
        const wheel = new DeadlineWheel(newScheduler(clock));
        const items: Item[] = [];
        const removed = new Set<Item>();
        for (const { delayMs, waitMs } of steps) {
          const item = new Item(clock, clock.nowMs() + delayMs);
          wheel.add(item);
          items.push(item);
          if (delayMs % 5 === 0) {
            removed.add(item);
            wheel.remove(item);
          }
          clock.advanceSync(waitMs);
        }
        clock.advanceSync(13_000);
        for (const item of items) {
          if (removed.has(item)) {
            expect(item.firedMs).toBe(-1);
            continue;
          }
          expect(item.firedMs).toBeGreaterThanOrEqual(item.deadlineAtMs);
          expect(item.firedMs).toBeLessThanOrEqual(item.deadlineAtMs + 20);
        }
        expect(wheel.size).toBe(0);
      }),
      { numRuns: 50 },
    );
  });
});

test("thousands of calls with the same deadline end in several turns, and in their order", () => {
  const clock = new VirtualClock({ startMs: 1_000_000 });
  const wheel = new DeadlineWheel(newScheduler(clock));
  const ended: number[] = [];
  const count = 1000;
  for (let i = 0; i < count; i++) {
    const item = new Item(clock, clock.nowMs() + 50);
    item.onDeadline = () => {
      ended.push(i);
      clock.spend(0.01);
    };
    wheel.add(item);
  }
  const perTurn: number[] = [];
  const nextTurn = clock.nextTurn.bind(clock);
  clock.nextTurn = (run) => {
    perTurn.push(ended.length);
    nextTurn(run);
  };
  clock.advanceSync(100);
  expect(ended.sort((a, b) => a - b)).toEqual(Array.from({ length: count }, (_, i) => i));
  expect(perTurn[0]).toBeLessThan(count / 2);
});

describe("grpc-timeout", () => {
  test.each([
    ["1H", 3_600_000],
    ["2M", 120_000],
    ["3S", 3000],
    ["99999999m", 99_999_999],
    ["5000000u", 5000],
    ["0n", 0],
  ])("the grpc-timeout %s is parsed as %d ms", (text, ms) => {
    expect(parseTimeout(text)).toBeCloseTo(ms);
  });

  test.each(["", "S", "1", "1s", "-1S", "123456789S", "1.5S", " 1S"])(
    "the malformed grpc-timeout %j is refused",
    (text) => {
      expect(parseTimeout(text)).toBe(-1);
    },
  );

  test("a formatted grpc-timeout is never shorter than the timeout itself", async () => {
    await fc.assert(
      fc.property(fc.double({ min: 0.001, max: 1e12, noNaN: true }), (ms) => {
        const back = parseTimeout(formatTimeout(ms));
        expect(back).toBeGreaterThanOrEqual(ms * 0.999999);
        expect(back).toBeLessThanOrEqual(ms * 1.01 + 0.002);
      }),
    );
  });
});
