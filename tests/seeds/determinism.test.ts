import { beforeAll, describe, expect, test } from "vitest";
import { scaled, testSeed } from "../support/index.ts";
import { runSimulator } from "./run-simulator.ts";

const [manySeeds, someSeeds] = scaled([2, 1], [6, 3]);
const many = ["--seeds", `${manySeeds}`, "--from", `${testSeed}`, "--each"];
const some = many.with(1, `${someSeeds}`);
const perProcessMs = 300_000;

/** The lines that show the trace of a seed. */
const seedsOf = (lines: readonly string[]): string[] => lines.filter((line) => /^seed \d+: /.test(line));

describe("the same seeds give the same traces", () => {
  let once: readonly string[] = [];

  beforeAll(() => {
    once = seedsOf(runSimulator({ args: many, timeoutMs: perProcessMs }));
  }, perProcessMs);

  test("each seed gives a trace of its own", () => {
    expect(once).toHaveLength(manySeeds);
    expect(new Set(once.map((line) => line.split(" trace ")[1])).size).toBe(manySeeds);
  });

  test("traces are the same with another stack size and garbage collector", { timeout: perProcessMs }, () => {
    const flags = ["--gc-interval=5000", "--stack-size=2000"];
    expect(seedsOf(runSimulator({ flags, args: many, timeoutMs: perProcessMs }))).toEqual(once);
  });

  test("traces are the same without the optimizing compiler", { timeout: perProcessMs }, () => {
    expect(seedsOf(runSimulator({ flags: ["--no-opt"], args: some, timeoutMs: perProcessMs }))).toEqual(
      once.slice(0, someSeeds),
    );
  });
});
