import { expect, test } from "vitest";
import { testSeed } from "../support/index.ts";
import corpus from "./corpus.json" with { type: "json" };
import { runSimulator } from "./run-simulator.ts";

const first = testSeed;
const count = 50;

test(`${count} seeds of the simulator, from ${first} on, break no invariant`, { timeout: 600_000 }, () => {
  const lines = runSimulator({ args: ["--seeds", `${count}`, "--from", `${first}`], timeoutMs: 580_000 });
  const [, events = "0"] =
    new RegExp(`^${count} seeds: held, (\\d+) events, \\d+ events/s$`).exec(lines.at(-1) ?? "") ?? [];
  expect(Number(events)).toBeGreaterThan(count * 10_000);
});

test("12 seeds with spares, flapping members and rolling reboots break no invariant", { timeout: 600_000 }, () => {
  const lines = runSimulator({
    args: ["--policy", "--each", "--seeds", "12", "--from", `${first}`],
    timeoutMs: 580_000,
  });
  expect(lines.at(-1)).toMatch(/^12 seeds: held/);
  expect(lines.join()).toContain("policy: ");
});

test.each(corpus)("seed $seed, which once broke $broke, breaks no invariant", { timeout: 60_000 }, ({ seed }) => {
  const lines = runSimulator({ args: ["--seed", `${seed}`], timeoutMs: 50_000 });
  expect(lines.at(-1)).toMatch(new RegExp(`^seed ${seed}: held, \\d+ events, trace [0-9a-f]{16}$`));
});
