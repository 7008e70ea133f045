import { expect, onTestFinished, test, vi } from "vitest";
import { defaultMemoryBytes, parseMemoryLimit, warnOfResizes } from "./memory-limit.ts";

const mib = 1024 * 1024;

test.each([
  ["384MiB", 384 * mib],
  ["384Mi", 384 * mib],
  ["384 mib", 384 * mib],
  ["1.5GiB", 1536 * mib],
  ["400MB", 400_000_000],
  ["2g", 2_000_000_000],
  ["402653184", 384 * mib],
])("the memory limit %s has %i bytes", (text, bytes) => {
  expect(parseMemoryLimit(text)).toBe(bytes);
});

test.each([
  ["384", "a number without a unit counts bytes; give at least 192MiB"],
  ["100MiB", "is too small; give at least 192MiB"],
  ["0", "is too small"],
  ["1,5GiB", "is not a size"],
  ["-1", "is not a size"],
  ["50%", "is not a size"],
  ["384MiBs", "is not a size"],
])("the memory limit %s is refused", (text, message) => {
  expect(parseMemoryLimit(text)).toContain(message);
});

test.each([
  ["a container", 512 * mib, 512 * mib],
  ["a very small container", 64 * mib, 192 * mib],
  ["no container", Number.POSITIVE_INFINITY, 4096 * mib],
  ["a container without a limit", 2 ** 64, 4096 * mib],
  ["a limit on a parent cgroup", 2 ** 64, 512 * mib, 512 * mib],
  ["a container in a smaller parent", 1024 * mib, 512 * mib, 512 * mib],
  ["a parent cgroup that has most of the machine", 2 ** 64, 4096 * mib, 8000 * mib],
])(
  "the default memory limit on a machine of 8 GiB with %s",
  (_title, container, wanted, outer = Number.POSITIVE_INFINITY) => {
    expect(defaultMemoryBytes(8192 * mib, { ownBytes: container, lowestBytes: Math.min(container, outer) })).toBe(
      wanted,
    );
  },
);

test("the log asks for a restart once for each new limit of the cgroup", () => {
  vi.useFakeTimers();
  onTestFinished(() => vi.useRealTimers());
  const limits = [512, 512, 1024, 1024, Number.POSITIVE_INFINITY, 1024, 512, 256].map((size) => size * mib);
  const lines = [];
  const logger = { log: (_level, message, fields) => lines.push([message, fields["cgroup-limit-bytes"]]) };
  warnOfResizes(logger, 512, () => ({ lowestBytes: limits.shift() }));
  vi.advanceTimersByTime(70_000);
  expect(lines).toEqual([1024, 256].map((bytes) => [expect.stringContaining("a restart is needed"), bytes * mib]));
});

test.each([
  [128 * mib, [expect.stringContaining("below the minimum of 192 MiB")]],
  [192 * mib, []],
  [Number.POSITIVE_INFINITY, []],
])("a start in a cgroup with %d bytes says whether that is below the minimum", (lowestBytes, expected) => {
  vi.useFakeTimers();
  onTestFinished(() => vi.useRealTimers());
  const lines = [];
  warnOfResizes({ log: (_level, message) => lines.push(message) }, 192 * mib, () => ({ lowestBytes }));
  expect(lines).toEqual(expected);
});
