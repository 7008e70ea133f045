import { expect, onTestFinished, test, vi } from "vitest";
import { Failures } from "./context.ts";

test("an agent counts each failure of a job, and logs the first, one each minute, and the recovery", () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const lines = [];
  const metrics = { failures_total: 0 };
  const logger = { log: (_level, message, fields) => lines.push(fields?.error ?? message) };
  const failures = new Failures({ logger, metrics }, "upload");
  failures.clear();
  for (let seconds = 0; seconds < 100; seconds += 20) {
    failures.add(new Error(`at ${seconds} s`));
    vi.advanceTimersByTime(20_000);
  }
  failures.clear();
  failures.clear();
  failures.add(new Error("after the recovery"));
  expect(lines).toEqual(["at 0 s", "at 60 s", "can upload again", "after the recovery"]);
  expect(metrics.failures_total).toBe(6);
});
