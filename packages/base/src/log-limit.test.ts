import { expect, test } from "vitest";
import type { Logger } from "./index.ts";
import { LogLimit } from "./index.ts";
import { VirtualClock } from "./testing/index.ts";

test("a flood of messages causes only some log lines per second, and the number of missing ones is logged", async () => {
  const lines: string[] = [];
  const logger: Logger = { log: (_level, message, fields) => void lines.push(`${message} ${JSON.stringify(fields)}`) };
  const clock = new VirtualClock();
  const limited = new LogLimit(logger, clock);
  for (let i = 0; i < 5000; i++) limited.log("info", "vote");
  expect(lines).toHaveLength(1000);
  await clock.advance(1000);
  for (let i = 0; i < 5000; i++) limited.log("info", "vote");
  expect(lines).toHaveLength(1011);
  expect(lines[1000]).toBe('dropped log lines, because there were too many {"lines":4000}');
  await clock.advance(100_000);
  for (let i = 0; i < 900; i++) limited.log("info", "vote");
  expect(lines).toHaveLength(1912);
});
