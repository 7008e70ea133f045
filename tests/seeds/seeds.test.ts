/** Runs random seeds of the simulator, and those of the corpus. TEST_SLICE=3/20 runs only that share of them. */
import { expect, test } from "vitest";
import { seeds } from "../support/index.ts";
import corpus from "./corpus.json" with { type: "json" };
import { runSimulator, simulatorWith } from "./run-simulator.ts";

const sliceText = process.env["TEST_SLICE"] ?? "1/1";
const [, slice = 0, slices = 0] = (/^(\d+)\/(\d+)$/.exec(sliceText) ?? []).map(Number);
if (slice < 1 || slice > slices) throw new Error(`TEST_SLICE must be K/N with K from 1 to N, not "${sliceText}"`);

const shareOf = <T>(all: readonly T[]): T[] =>
  all.slice(Math.ceil((all.length * (slice - 1)) / slices), Math.ceil((all.length * slice) / slices));

const draws = [
  { what: "of the simulator", hasPolicy: false, share: shareOf(seeds(10, 10_000)) },
  { what: "with spares, flapping members and rolling reboots", hasPolicy: true, share: shareOf(seeds(3, 1000)) },
];

for (const { what, hasPolicy, share } of draws.filter((draw) => draw.share.length > 0)) {
  const count = share.length;
  const timeout = 10 * 60_000 + count * 5000;
  test(`${count} seeds ${what}, from ${share[0]} on, break no invariant`, { timeout }, () => {
    const args = ["--quick", "--each", `--seeds=${count}`, `--from=${share[0]}`, ...(hasPolicy ? ["--policy"] : [])];
    const lines = runSimulator({ args, timeoutMs: timeout });
    const [, events = "0"] =
      new RegExp(`^${count} seeds: held, (\\d+) events, \\d+ events/s$`).exec(lines.at(-1) ?? "") ?? [];
    expect(Number(events)).toBeGreaterThan(count * 10_000);
    expect(lines.join().includes("policy: ")).toBe(hasPolicy);
  });
}

// A change of the product can shift the schedule of a seed. If it no longer finds its bug, replace or delete it.
test.each(shareOf(corpus).filter(({ knownIssue }) => knownIssue === undefined))(
  "seed $seed breaks no invariant, but $breaks with the planted bug $finds",
  { timeout: 120_000 },
  async ({ seed, flags = [], finds, breaks }) => {
    const run = { args: ["--seed", `${seed}`, "--quick", ...flags], timeoutMs: 50_000 };
    expect(runSimulator(run).at(-1)).toMatch(`seed ${seed}: held`);
    const program = await simulatorWith(finds);
    expect(() => runSimulator({ ...run, program })).toThrow(`seed ${seed}: ${breaks} failed`);
  },
);

// docs/reference/known-issues.md has these. When a seed holds again, delete it.
test.each(shareOf(corpus).filter(({ knownIssue }) => knownIssue !== undefined))(
  "the checks report the known issue of seed $seed",
  { timeout: 60_000 },
  ({ seed, flags = [], knownIssue }) => {
    expect(() => runSimulator({ args: ["--seed", `${seed}`, ...flags], timeoutMs: 50_000 })).toThrow(knownIssue);
  },
);
