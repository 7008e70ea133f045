/**
 * Runs all stories of one step, and at the full scale all of two steps. TEST_SLICE=3/40 runs only that share of them.
 * The stories that have once failed are transcripts in `packages/sim/testdata`.
 */
import { expect, test } from "vitest";
import { scaled } from "../support/index.ts";
import { programs, runSimulator } from "./run-simulator.ts";

const slice = process.env["TEST_SLICE"] ?? "1/1";
const slices = Number(slice.split("/")[1]);
const timeoutMs = scaled(15, 15 + 300 / slices) * 60_000;
const withStart = "\\w+ start;";
const steps = scaled(1, 2);

test.each([
  ["etcd's flags", `^(?!${withStart})`],
  ["quorate start", `^${withStart}`],
])(`no story of length ${steps} with %s splits a cluster or loses a write`, { timeout: timeoutMs }, (_, match) => {
  const args = [`--steps=${steps}`, `--part=${slice}`, `--match=${match}`];
  const lines = runSimulator({ program: programs.stories, args, timeoutMs: Math.round(timeoutMs) });
  expect(lines).toEqual([expect.stringMatching(/^(\d+) of \1 stories: \d+ served, \d+ advised, 0 failed$/)]);
  expect(Number.parseInt(lines[0], 10)).toBeGreaterThanOrEqual(scaled(100, 6000) / slices);
});
