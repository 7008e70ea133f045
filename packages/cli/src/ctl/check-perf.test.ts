import { expect, test } from "vitest";
import { verdict } from "./check-perf.ts";

const quick = Array.from({ length: 140 }, () => 0.01);
const judge = (seconds: number[], errors: [string, number][] = []): string[] =>
  verdict({ seconds, errors: new Map(errors), elapsedMs: 1000 }, 150);

test("check perf passes with 90 % of the throughput, and fails with less, a slow write, uneven latency or an error", () => {
  expect(judge(quick)).toEqual([
    "PASS: Throughput is 140 writes/s",
    "PASS: Slowest request took 0.010000s",
    "PASS: Stddev is 0.000000s",
    "PASS",
  ]);
  const failures = (lines: string[]): string => lines.filter((line) => !line.startsWith("PASS")).join("; ");
  expect(failures(judge(quick.slice(10)))).toBe("FAIL: Throughput too low: 130 writes/s; FAIL");
  expect(failures(judge([...quick, 0.6]))).toBe("Slowest request took too long: 0.600000s; FAIL");
  expect(failures(judge([...quick, ...quick.map(() => 0.41)]))).toBe("Stddev too high: 0.200000s; FAIL");
  expect(failures(judge(quick, [["no space", 2]]))).toBe("FAIL: too many errors; FAIL: ERROR(no space) -> 2; FAIL");
});
