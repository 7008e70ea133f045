/**
 * Draws mutants by a seed, evenly from the areas of `areas.ts`, and prints those that the tests under `packages/` do
 * not find, including the slow ones. The source files stay unchanged.
 *
 *   npm run mutants -- --draw 200 --seed 1 --out first.json
 *   npm run mutants -- --survivors first.json                   only the survivors of this draw
 *   npm run mutants -- --draw 100 --seed 2 --exclude first.json  none of the mutants of this draw
 *
 *   --area locks,proxy  only these areas
 *   --tests PATH,PATH   only the test files whose paths start like this. It saves time while you write tests
 *   --out FILE          the file for all mutants and their results (default: in node_modules/.cache/mutants)
 *
 * StrykerJS lists the mutants: conditions, boundaries, operators, booleans and removed blocks. Removed calls are added
 * here. The wording of texts is left out: strings, and choices between two words in a text.
 * Also left out are assertions, regular expressions, optional chaining, and emptied object and array literals.
 *
 * Survivors do not make the command fail, because some mutants change no behaviour. It fails if a test file fails
 * without a mutant.
 */
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { parseArgs } from "node:util";
import { areas, filesOf } from "./areas.ts";
import { draw, findAgain, shareOf } from "./draw.ts";
import { mutantsOf, type PlacedMutant } from "./mutations.ts";
import { describeMutant, type Result, shares } from "./report.ts";
import { Trial } from "./trial.ts";

function fail(message: string): never {
  console.error(message);
  process.exit(2);
}

function orFail<T>(action: () => T): T {
  try {
    return action();
  } catch (error) {
    return fail(error instanceof Error ? error.message : String(error));
  }
}

const text = { type: "string" } as const;
const options = {
  draw: text,
  seed: text,
  survivors: text,
  exclude: { ...text, multiple: true },
  area: text,
  tests: text,
  out: text,
} as const;
const [root = ".", ...args] = process.argv.slice(2);
const { values } = orFail(() => parseArgs({ args, options }));
const count = Number(values.draw ?? 1);
const seed = Number(values.seed ?? 1);
const names = values.area?.split(",") ?? Object.keys(areas);
if (values.draw !== undefined && values.survivors !== undefined) fail("give either --draw or --survivors");
if (!Number.isSafeInteger(count) || count < 1) fail("--draw must be a positive integer");
if (!Number.isSafeInteger(seed)) fail("--seed must be an integer");
for (const name of names) {
  if (!Object.hasOwn(areas, name)) fail(`there is no area ${name}; known: ${Object.keys(areas).join(" ")}`);
}

const readResults = (path: string): Result[] => orFail(() => JSON.parse(readFileSync(path, "utf8")) as Result[]);
const excluded = (values.exclude ?? []).flatMap(readResults);
const earlier = values.survivors === undefined ? undefined : readResults(values.survivors);

async function choose(area: string, index: number): Promise<PlacedMutant[]> {
  const candidates: PlacedMutant[] = [];
  for (const file of (areas[area] ?? []).flatMap((entry) => filesOf(root, entry))) {
    candidates.push(...(await mutantsOf(file, readFileSync(join(root, file), "utf8"))));
  }
  console.log(`${area} has ${candidates.length} mutants`);
  if (earlier === undefined) return draw(candidates, { count: shareOf(count, index, names.length), seed, excluded });
  const survivors = earlier.filter((result) => result.area === area && result.outcome !== "found");
  return survivors.flatMap((survivor) => {
    const mutant = findAgain(candidates, survivor);
    if (mutant === undefined) console.log(`rewritten ${describeMutant(survivor)}`);
    return mutant ?? [];
  });
}

const chosen: { area: string; mutant: PlacedMutant }[] = [];
for (const [index, area] of names.entries()) {
  for (const mutant of await choose(area, index)) chosen.push({ area, mutant });
}

const out = values.out ?? join(root, "node_modules/.cache/mutants", earlier ? "survivors.json" : `draw-${seed}.json`);
mkdirSync(dirname(out), { recursive: true });
const trial = new Trial(
  root,
  chosen.map(({ mutant }) => mutant),
  values.tests?.split(",") ?? ["packages/"],
);
const results: Result[] = [];
for (const { area, mutant } of chosen) {
  const verdict = await trial.judge(mutant);
  const { file, line, context, kind, original, replacement } = mutant;
  results.push({ area, file, line, context, kind, original, replacement, ...verdict });
  writeFileSync(out, `${JSON.stringify(results, undefined, 2)}\n`);
  if (verdict.outcome !== "found") console.log(`${verdict.outcome} ${describeMutant(mutant)}`);
}
await trial.close();

for (const [file, failure] of trial.brokenTests) console.log(`${file} fails without a mutant: ${failure}`);
console.log(results.length === 0 ? "no mutants to run" : [`results are in ${out}`, ...shares(results)].join("\n"));
// vitest sets the exit code when a test finds a mutant.
process.exit(trial.brokenTests.size > 0 ? 1 : 0);
