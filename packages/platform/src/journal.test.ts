import { closeSync, fstatSync, openSync } from "node:fs";
import { expect, onTestFinished, test, vi } from "vitest";
import { isJournal, withPriority } from "./journal.ts";

test.each([
  ["debug", 7],
  ["info", 6],
  ["warn", 4],
  ["error", 3],
  ["fatal", 2],
])("each line of an entry with the level %s gets the priority %d", (level, priority) => {
  expect(withPriority("a $&\n  b\n\n", level)).toBe(`<${priority}>a $&\n<${priority}>  b\n\n`);
});

test("a descriptor leads to the journal only if it is the stream that systemd has named", () => {
  const descriptor = openSync(import.meta.filename, "r");
  onTestFinished(() => {
    closeSync(descriptor);
    vi.unstubAllEnvs();
  });
  const { dev, ino } = fstatSync(descriptor, { bigint: true });
  const results = [`${dev}:${ino}`, `${dev}:${ino + 1n}`, undefined].map((stream) => {
    vi.stubEnv("JOURNAL_STREAM", stream);
    return isJournal(descriptor);
  });
  expect(results).toEqual([true, false, false]);
});
