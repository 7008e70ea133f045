import { existsSync } from "node:fs";
import { join } from "node:path";
import { runInNewContext } from "node:vm";
import { transform } from "esbuild";
import { expect, test } from "vitest";
import { areas, distantTests, filesOf } from "../../scripts/mutants/areas.ts";
import { draw, findAgain, shareOf } from "../../scripts/mutants/draw.ts";
import { mutantsOf, withMutant, withProbes } from "../../scripts/mutants/mutations.ts";
import { type Result, shares } from "../../scripts/mutants/report.ts";
import { inOrderFor } from "../../scripts/mutants/test-order.ts";

const root = join(import.meta.dirname, "../..");

test.each(Object.values(areas).flat())("mutants are drawn from at least one production file of %s", (entry) => {
  const files = filesOf(root, entry);
  expect(files).not.toEqual([]);
  expect(files.filter((file) => /\.test\.ts$|\/testing\//.test(file))).toEqual([]);
});

test.each(Object.entries(distantTests))("the code in %s and its distant tests exist", (entry, tests) => {
  expect(filesOf(root, entry)).not.toEqual([]);
  expect(tests.filter((file) => !existsSync(join(root, file)))).toEqual([]);
});

test("a trial runs the tests next to a mutant, then its distant tests, then all others by nearness", () => {
  const names = ["member/src/lifecycle/verdicts", "sim/src/stories/stories", "member/src/stop", "cli/src/io"];
  const tests = names.map((name) => ({ path: `packages/${name}.test.ts` }));
  expect(inOrderFor("packages/member/src/lifecycle/init.ts", [...tests].reverse())).toEqual(tests);
});

const sample = `
  const seen: string[] = [];
  invariant(n >= 0, "n is not negative");
  if (n < 3 && n !== 1 && n !== 2) seen.push("small");
  switch (n) {
    case 4:
      seen.push(\`\${n} key\${n === 1 ? "" : "s"}\`);
  }
  for (;;) {
    return seen.map((word) => word + n).join();
  }`;
const source = `function sample(n: number) {${sample}\n}`;
const mutants = await mutantsOf("sample.ts", source);

async function run(code: string, n: number, mutantProbes?: object): Promise<unknown> {
  const script = `${(await transform(code, { loader: "ts" })).code}; sample(${n})`;
  return runInNewContext(script, { invariant() {}, mutantProbes });
}

test("mutants change boundaries and remove calls, but leave assertions and wording alone", () => {
  const changes = mutants.map(({ line, original, replacement }) => `${line}: ${original} => ${replacement}`);
  expect(changes).toContain("4: n < 3 => n <= 3");
  expect(changes).toContain('4: seen.push("small"); => ;');
  expect(changes.filter((change) => /^(3:|\d+: (n === 1|"))/.test(change))).toEqual([]);
});

test.each([0, 3, 4])("probes keep the result for %d, and report each mutant that changes it", async (n) => {
  const reached = new Set<number>();
  const probes = {
    reached: (id: number) => reached.add(id),
    compare(id: number, mutated: () => unknown, original: unknown) {
      if (mutated() !== original) reached.add(id);
      return original;
    },
  };
  const result = await run(source, n);
  expect(await run(withProbes(source, new Map(mutants.entries())), n, probes)).toBe(result);
  const unreached = mutants.filter((_mutant, id) => !reached.has(id));
  expect(unreached).not.toEqual([]);
  for (const mutant of unreached) expect(await run(withMutant(source, mutant), n), mutant.replacement).toBe(result);
});

test("a mutant of a part of a condition keeps the precedence of the rest", async () => {
  const mutant = mutants.find(({ replacement }) => replacement === "n < 3 || n !== 1") ?? expect.fail("no such mutant");
  expect([await run(withMutant(source, mutant), 1), await run(withMutant(source, mutant), 2)]).toEqual(["small1", ""]);
});

test("a seed always draws the same mutants, and a second draw has none of an excluded one, also after code moved", async () => {
  const first = draw(mutants, { count: 5, seed: 1, excluded: [] });
  expect(first).toHaveLength(5);
  expect(draw(mutants, { count: 5, seed: 1, excluded: [] })).toEqual(first);
  expect(draw(mutants, { count: 5, seed: 2, excluded: [] })).not.toEqual(first);
  const moved = await mutantsOf("moved.ts", `\n\n${source}`);
  const again = first.map((mutant) => findAgain(moved, mutant));
  expect(again).toMatchObject(first.map(({ line, replacement }) => ({ line: line + 2, replacement })));
  expect(draw(moved, { count: 1000, seed: 1, excluded: first })).toEqual(moved.filter((one) => !again.includes(one)));
});

test("100 mutants are spread evenly over eight areas", () => {
  expect([0, 1, 2, 3, 4, 5, 6, 7].map((index) => shareOf(100, index, 8))).toEqual([13, 13, 13, 13, 12, 12, 12, 12]);
});

test("the share of found mutants counts those that no test reaches as survivors", () => {
  const results = ["a found", "a unreached", "b survived"].map((text) => text.split(" "));
  expect(shares(results.map(([area, outcome]) => ({ area, outcome }) as Result))).toEqual([
    "a               1 of 2 found (50 %)",
    "b               0 of 1 found (0 %)",
    "all             1 of 3 found (33 %)",
  ]);
});
