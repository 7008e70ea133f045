import { expect, test } from "vitest";
import { scaled, testSeed } from "../support/index.ts";
import corpus from "./corpus.json" with { type: "json" };
import { runSimulator } from "./run-simulator.ts";

const first = testSeed;
const count = scaled(10, 300);
const policyCount = scaled(3, 60);
const timeout = scaled(10, 40) * 60_000;

test(`${count} seeds of the simulator, from ${first} on, break no invariant`, { timeout }, () => {
  const lines = runSimulator({ args: ["--seeds", `${count}`, "--from", `${first}`], timeoutMs: timeout });
  const [, events = "0"] =
    new RegExp(`^${count} seeds: held, (\\d+) events, \\d+ events/s$`).exec(lines.at(-1) ?? "") ?? [];
  expect(Number(events)).toBeGreaterThan(count * 10_000);
});

test(`${policyCount} seeds with spares, flapping members and rolling reboots break no invariant`, { timeout }, () => {
  const lines = runSimulator({
    args: ["--policy", "--each", "--seeds", `${policyCount}`, "--from", `${first}`],
    timeoutMs: timeout,
  });
  expect(lines.at(-1)).toMatch(new RegExp(`^${policyCount} seeds: held`));
  expect(lines.join()).toContain("policy: ");
});

test.each(corpus)(
  "seed $seed, which once broke $broke, breaks no invariant",
  { timeout: 60_000 },
  ({ seed, flags = [] }) => {
    const lines = runSimulator({ args: ["--seed", `${seed}`, ...flags], timeoutMs: 50_000 });
    expect(lines.at(-1)).toMatch(new RegExp(`^seed ${seed}: held, \\d+ events, trace [0-9a-f]{16}(, policy: .+)?$`));
  },
);
