// npm run fuzz: feeds the parsers with changed inputs, and keeps those that reach new code. Bundles tests/fuzz.
import { existsSync, rmSync } from "node:fs";
import { join, resolve } from "node:path";
import { pathToFileURL } from "node:url";
import { bundle } from "./lib/bundle.mjs";
import { branchCounter } from "./lib/count-branches.mjs";
import { fail, readArgs, root } from "./lib/run.mjs";

const usage = `usage: npm run fuzz -- [options]

  --target NAMES  some targets, separated by commas (default: all)
  --minutes N     time for each target (default: 0.1)
  --seed N        another sequence of inputs (default: 1)
  --corpus DIR    where inputs that reach new code are kept for the next run (default: node_modules/.cache/fuzz/corpus)
  --keep          replaces the inputs in tests/fuzz/corpus by the shortest ones that reach the same code
  --missed PATH   lists the branches below this path that no input has reached, for example packages/grpc
  --replay FILE   runs one input of the target
`;

const argv = process.argv.slice(2);
if (argv.includes("--help")) {
  process.stdout.write(usage);
  process.exit(0);
}
const { options, rest } = readArgs(argv, ["target", "minutes", "seed", "corpus", "replay", "missed"], ["keep"]);
if (rest.length > 0) fail(`unexpected ${rest[0]}\n\n${usage}`);
const minutes = Number(options["minutes"] ?? 0.1);
if (!(minutes >= 0 && minutes < 10_000)) fail("--minutes must be a number of 0 or more");
const seed = Number(options["seed"] ?? 1);
if (!Number.isSafeInteger(seed) || seed < 0) fail("--seed must be an integer of 0 or more");

const program = join(root, `node_modules/.cache/programs/fuzz-${process.pid}.mjs`);
process.on("exit", () => {
  for (const path of [program, `${program}.map`]) rmSync(path, { force: true });
});
const { plugin, places } = await branchCounter();
await bundle(join(root, "tests/fuzz/main.ts"), program, [plugin]);
// Happens if the links in node_modules lead to the packages of another folder.
if (places.length === 0) fail(`the targets use no code of ${root}; run npm install there`);
const missedPath = options["missed"];
const isListed = (place) => typeof missedPath === "string" && place.startsWith(missedPath);
if (missedPath !== undefined && !places.some(isListed)) fail(`the targets use no code below ${missedPath}`);
globalThis.branchHits = new Uint8Array(Math.ceil(places.length / 8) * 8);
process.setSourceMapsEnabled(true);
const { fuzz, replay, targets } = await import(pathToFileURL(program).href);

const names = targets.map(({ name }) => name);
const asked = typeof options["target"] === "string" ? options["target"].split(",") : names;
for (const name of asked) if (!names.includes(name)) fail(`there is no target ${name}; there are ${names.join(", ")}`);
const chosen = targets.filter(({ name }) => asked.includes(name));

const file = options["replay"];
let findings = 0;
if (typeof file === "string") {
  if (chosen.length !== 1) fail("--replay needs one --target");
  if (!existsSync(file)) fail(`${file} does not exist`);
  findings = await replay(chosen[0], file, console.log);
} else {
  const corpus = resolve(String(options["corpus"] ?? join(root, "node_modules/.cache/fuzz/corpus")));
  const keep = options["keep"] === true;
  const result = await fuzz({ targets: chosen, minutes, seed, corpus, keep }, console.log);
  findings = result.findings;
  const missed = places.filter((place, branch) => isListed(place) && !result.hasReached(branch));
  for (const place of new Set(missed)) console.log(`not reached: ${place}`);
}
process.exit(findings === 0 ? 0 : 1);
