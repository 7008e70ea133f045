// npm run check: checks format, lint rules, types, layers, names, generated code, dead code and documents. It changes no file.
// Two steps run at a time. Each prints its duration, and its output if it fails.
//
//   npm run check -- --only lint,layers
import { availableParallelism } from "node:os";
import { join } from "node:path";
import { fail, readArgs, root, run, since, tools } from "./lib/run.mjs";
import { setup } from "./setup.mjs";

const outputLinesMax = 120;
const env = { ...process.env, NO_COLOR: "1", FORCE_COLOR: "0" };
const script = (name) => join(root, "scripts", name);

/** @type {readonly { name: string, args: readonly string[] }[]} */
const steps = [
  { name: "types", args: [tools.tsc, "-p", "tsconfig.json"] },
  { name: "types-core", args: [tools.tsc, "-p", "tsconfig.core.json"] },
  { name: "types-page", args: [tools.tsc, "-p", "packages/console/page"] },
  { name: "lint", args: [tools.oxlint, "--deny-warnings"] },
  { name: "layers", args: [script("layers.mjs")] },
  { name: "names", args: [script("names.mjs")] },
  { name: "dead-code", args: [tools.knip, "--no-config-hints"] },
  { name: "format", args: [tools.biome, "check", "."] },
  { name: "reference", args: ["--conditions=quorate-source", script("reference/main.ts"), "--check"] },
  { name: "api", args: [script("api-reference.mjs"), "--check"] },
  { name: "documents", args: [script("documents.mjs")] },
  { name: "generated", args: [script("gen-proto.mjs"), "--check"] },
];

const { options } = readArgs(process.argv.slice(2), ["only"]);
const only = typeof options["only"] === "string" ? options["only"].split(",") : steps.map(({ name }) => name);
const unknown = only.filter((name) => !steps.some((step) => step.name === name));
if (unknown.length > 0) fail(`no such step: ${unknown.join(", ")}; there are ${steps.map((s) => s.name).join(", ")}`);
if (!(await setup())) process.exit(1);

const started = performance.now();
const waiting = steps.filter(({ name }) => only.includes(name));
const failed = [];

/** Keeps the first lines. One wrong type can cause hundreds of errors, and the first ones usually show the cause. */
function shorten(output, step) {
  const lines = output.split("\n");
  if (lines.length <= outputLinesMax) return output;
  const rest = `… ${lines.length - outputLinesMax} more lines: node ${step.args.join(" ")}`;
  return [...lines.slice(0, outputLinesMax), rest].join("\n");
}

async function work() {
  for (let step = waiting.shift(); step !== undefined; step = waiting.shift()) {
    const begun = performance.now();
    const { code, output } = await run(process.execPath, step.args, { env, capture: true, timeoutMs: 300_000 });
    if (code !== 0) failed.push(step.name);
    console.log(`${code === 0 ? "ok  " : "FAIL"} ${step.name.padEnd(11)} ${since(begun)}`);
    if (code !== 0) process.stdout.write(`${shorten(output.trimEnd(), step)}\n\n`);
    else if (step.name === "layers") process.stdout.write(`     ${output.trimEnd()}\n`);
  }
}

await Promise.all(Array.from({ length: Math.min(2, availableParallelism()) }, work));
console.log(failed.length === 0 ? `all good in ${since(started)}` : `failed: ${failed.join(", ")} (${since(started)})`);
process.exitCode = failed.length === 0 ? 0 : 1;
