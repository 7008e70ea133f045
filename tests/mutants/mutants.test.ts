import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { transform } from "esbuild";
import { describe, expect, test } from "vitest";
import mutants from "./mutants.json" with { type: "json" };

const root = join(import.meta.dirname, "../..");

test("there are mutants enough, each under its own name", () => {
  expect(mutants.length).toBeGreaterThanOrEqual(40);
  expect(new Set(mutants.map(({ id }) => id)).size).toBe(mutants.length);
});

test("each rule of the Raft core has a mutant that a test must find", () => {
  const page = readFileSync(join(root, "packages/raft/README.md"), "utf8");
  const rules = [...page.matchAll(/^\| (\d+) \|/gm)].map(([, number]) => Number(number));
  const planted = mutants.filter(({ checkers }) => checkers.includes("test")).flatMap(({ rule }) => rule ?? []);
  expect(rules).not.toEqual([]);
  expect(new Set(planted)).toEqual(new Set(rules));
});

test("a mutant that tests have to find names them, and they are there", () => {
  for (const { id, checkers, ...rest } of mutants) {
    const tests = "tests" in rest ? rest.tests : [];
    expect([id, tests.length > 0]).toEqual([id, checkers.includes("test")]);
    for (const file of tests) expect([id, file, existsSync(join(root, file))]).toEqual([id, file, true]);
    // Other tests start the built commands, which do not have the mutant.
    for (const file of tests) expect(file, id).toMatch(/^packages\//);
  }
});

test("a mutant that a transcript has to find names its file, and it is there", () => {
  for (const { id, checkers, transcript } of mutants) {
    const isThere = transcript !== undefined && existsSync(join(root, "packages/sim/testdata", transcript));
    expect(isThere, id).toBe(checkers.includes("transcript"));
  }
});

describe("a mutant changes one place of the production code, and what it leaves can be run", () => {
  test.each(mutants)("$id: $what", async ({ file, from, to }) => {
    expect(file).toMatch(/^packages\/[a-z]+\/src\/(?!testing\/)[a-z0-9/-]+\.ts$/);
    expect(to).not.toBe(from);
    const parts = readFileSync(join(root, file), "utf8").split(from);
    expect(parts.length - 1, `how often the place occurs in ${file}`).toBe(1);
    await transform(parts.join(to), { loader: "ts" });
  });
});
