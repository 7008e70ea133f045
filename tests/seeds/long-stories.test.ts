/** Runs random stories of four to eight steps. A failure shows the story, and the fewest steps that break the same rule. */
import { expect, test } from "vitest";
import { scaled, testSeed } from "../support/index.ts";
import { programs, runSimulator } from "./run-simulator.ts";

const count = scaled(250, 3000);
const timeoutMs = scaled(15, 120) * 60_000;

test(`${count} random stories split no cluster, and lose no write`, { timeout: timeoutMs }, () => {
  const args = [`--seeds=${count}`, `--from=${testSeed}`];
  // A larger young generation saves time in the garbage collector.
  const lines = runSimulator({ program: programs.stories, flags: ["--max-semi-space-size=64"], args, timeoutMs });
  expect(lines).toEqual([expect.stringMatching(`^${count} of ${count} stories: \\d+ served, \\d+ advised, 0 failed$`)]);
});
