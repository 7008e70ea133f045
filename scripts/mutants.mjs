// npm run mutants: plants one bug at a time into the consensus code, and shows which checkers find it, and in how many
// of their seeds. Each bug ("mutant") changes one place in one file (tests/mutants/mutants.json). It exists only in the
// bundle of the checker. If no checker finds a mutant, the tests have a gap.
//
// A checker runs until it has found the mutant a few times, to show how often it finds it. If it finds nothing, it uses
// all its seeds. If another checker has already found the mutant, it uses at most a tenth of them.
import { spawn } from "node:child_process";
import { readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { bundle } from "./lib/bundle.mjs";
import { planted, runTests } from "./lib/planted.mjs";
import { fail, readArgs, root, since } from "./lib/run.mjs";
import { setup } from "./setup.mjs";

/**
 * The results of a checker so far.
 *
 * @typedef {{ found: number, seen: number }} Tally
 *
 * How to run each checker: source file, start command, arguments, number of seeds and their name (the crash explorer
 * counts disk images), and a function that reads the results from the output.
 *
 * @type {Readonly<Record<string, {
 *   entry: string, start: string, args: (seeds: number, mutant?: Mutant) => readonly string[], seeds: number, unit: string,
 *   tally: (lines: readonly string[]) => Tally }>>}
 */
const checkers = {
  raft: {
    entry: "tests/interop/raft-oracle/campaign.ts",
    start: "process.exitCode = await (await import(program)).main(args, console.log);",
    args: (seeds) => ["--seed", "1", "--schedules", String(seeds), "--differences", String(oftenEnough)],
    seeds: 3000,
    unit: "schedules",
    tally: (lines) => ({
      found: count(lines, /^seed \d+ fails: /),
      seen: Math.max(last(lines, /^seed (\d+) fails: /), sum(lines, /^(\d+) schedules,/)),
    }),
  },
  sim: {
    entry: "packages/sim/src/bin/sim.ts",
    start: "await import(program);",
    args: (seeds) => ["--from", "1", "--seeds", String(seeds), "--quick", "--each"],
    seeds: 400,
    unit: "seeds",
    tally: (lines) => ({ found: count(lines, /^seed \d+: (?!held)/), seen: count(lines, /^seed \d+: /) }),
  },
  crash: {
    entry: "packages/crash/src/index.ts",
    start:
      "process.exitCode = await (await import(program)).crashExplorer(args, console.log, () => performance.now());",
    // Without flipped bits, because no mutant changes how they are detected.
    args: (images) => ["--seed", "1", "--images", String(images), "--without", "flips"],
    seeds: 1500,
    unit: "images",
    tally: (lines) => ({
      found: sum(lines, /^ {2}(\d+) images? of this run did not recover/),
      seen: sum(lines, /^\S+ +(\d+) images /),
    }),
  },
  transcript: {
    entry: "packages/sim/src/bin/compare-transcripts.ts",
    start: "await import(program);",
    // A mutant must alter the one file that explains its rule.
    args: (_, mutant) =>
      (mutant === undefined ? mutants : [mutant]).flatMap(({ transcript }) =>
        transcript === undefined ? [] : `packages/sim/testdata/${transcript}`,
      ),
    seeds: 1,
    unit: "files",
    tally: (lines) => ({
      found: count(lines, /^(changed|rejected) /),
      seen: count(lines, /^(same|changed|rejected) /),
    }),
  },
};

/** Runs the test files of a mutant. */
const testChecker = "test";

/** A checker stops after this number of findings, or after this number of seeds if it has found the mutant at all. */
const oftenEnough = 5;
const seenEnough = 100;

const count = (lines, pattern) => lines.filter((line) => pattern.test(line)).length;
const last = (lines, pattern) => lines.reduce((at, line) => Number(pattern.exec(line)?.[1] ?? at), 0);
const sum = (lines, pattern) => lines.reduce((all, line) => all + Number(pattern.exec(line)?.[1] ?? 0), 0);

/** @param {Tally} tally */
const isEnough = ({ found, seen }) => found >= oftenEnough || (found > 0 && seen >= seenEnough);

/** @typedef {import("./lib/planted.mjs").Mutant} Mutant */

/** @type {readonly Mutant[]} */
const mutants = JSON.parse(readFileSync(join(root, "tests/mutants/mutants.json"), "utf8"));

/**
 * Runs a program until its output has enough results, or until it ends.
 *
 * @param {readonly string[]} argv for node
 * @param {(lines: readonly string[]) => Tally} tally
 * @returns {Promise<Tally & { output: string }>} a crash of the program counts as a finding.
 */
function runUntil(argv, tally) {
  return new Promise((resolve) => {
    const child = spawn(process.execPath, argv, { cwd: root, stdio: ["ignore", "pipe", "pipe"] });
    running.add(child);
    let output = "";
    const timer = setTimeout(() => child.kill("SIGKILL"), timeMs);
    const soFar = () => tally(output.split("\n").slice(0, -1));
    const look = (text) => {
      output += text;
      if (isEnough(soFar())) child.kill("SIGKILL");
    };
    child.stdout.setEncoding("utf8").on("data", look);
    child.stderr.setEncoding("utf8").on("data", look);
    child.on("close", (code) => {
      running.delete(child);
      clearTimeout(timer);
      const { found, seen } = soFar();
      const crashed = code !== 0 && code !== null && found === 0;
      resolve({ found: crashed ? 1 : found, seen: crashed ? seen + 1 : seen, output });
    });
  });
}

/** @type {Set<import("node:child_process").ChildProcess>} */
const running = new Set();
process.on("exit", () => {
  for (const child of running) child.kill("SIGKILL");
});
for (const [signal, number] of Object.entries({ SIGHUP: 1, SIGINT: 2, SIGTERM: 15 })) {
  process.once(signal, () => process.exit(128 + number));
}

/** Timeout of a checker. What it has found until then counts. */
const timeMs = 600_000;

/**
 * Runs a checker with a mutant, or with the unchanged code.
 *
 * @returns {Promise<Tally & { output: string }>}
 */
async function runChecker(name, mutant, effort) {
  if (name === testChecker) return await runTests(mutant?.tests ?? [], mutant);
  const { entry, start, args, seeds, tally } = checkers[name];
  const program = join(root, "node_modules/.cache/mutants", `${mutant?.id ?? "none"}-${name}-${process.pid}.mjs`);
  try {
    await bundle(join(root, entry), program, planted(mutant));
    const starter = `const [program, ...args] = process.argv.slice(1); ${start}`;
    const argv = ["--enable-source-maps", "--input-type=module", "--eval", starter, program];
    return await runUntil([...argv, ...args(Math.max(1, Math.round(seeds * effort)), mutant)], tally);
  } finally {
    rmSync(program, { force: true });
    rmSync(`${program}.map`, { force: true });
  }
}

const usage = `npm run mutants -- [--only ID,ID] [--checker NAME,NAME] [--first] [--effort N] [--jobs N]

Plants one bug at a time, and shows which checkers find it.

  --only ID,ID         plants only these bugs of tests/mutants/mutants.json
  --checker NAME,NAME  runs only these checkers: ${[...Object.keys(checkers), testChecker].join(", ")}
  --first              stops at the first checker that finds the bug
  --effort N           multiplies the number of seeds (default 1)
  --jobs N             checks this number of bugs at the same time (default 2)`;

const { options } = readArgs(process.argv.slice(2), ["only", "checker", "effort", "jobs"], ["first", "help"]);
if (options["help"] === true) {
  console.log(usage);
  process.exit(0);
}
const listed = (value) => (typeof value === "string" ? value.split(",") : undefined);
const only = listed(options["only"]);
const asked = listed(options["checker"]);
const effort = Number(options["effort"] ?? 1);
const jobs = Number(options["jobs"] ?? 2);
for (const id of only ?? []) if (!mutants.some((mutant) => mutant.id === id)) fail(`there is no mutant ${id}`);
for (const name of asked ?? []) {
  if (checkers[name] === undefined && name !== testChecker) fail(`there is no checker ${name}`);
}
if (!(effort > 0) || !Number.isInteger(jobs) || jobs < 1)
  fail("--effort must be a positive number, and --jobs a positive integer");
if (!(await setup())) process.exit(1);

const started = performance.now();
const wants = (name) => asked === undefined || asked.includes(name);
const chosen = mutants.filter(
  (mutant) => (only === undefined || only.includes(mutant.id)) && mutant.checkers.some(wants),
);

// If a checker reports a problem in the unchanged code, its results mean nothing.
for (const name of new Set(chosen.flatMap((mutant) => mutant.checkers).filter(wants))) {
  const files = [...new Set(chosen.flatMap((mutant) => mutant.tests ?? []))];
  const unchanged = name === testChecker ? runTests(files, undefined) : runChecker(name, undefined, effort);
  const { found: falseFindings, output } = await unchanged;
  if (falseFindings > 0) fail(`${name} reports a problem in the unchanged code:\n${output}`);
  console.log(`${name} finds nothing in the unchanged code (${since(started)})`);
}

let found = 0;
const waiting = [...chosen];
async function work() {
  for (let mutant = waiting.shift(); mutant !== undefined; mutant = waiting.shift()) {
    const verdicts = [];
    let caught = false;
    for (const name of mutant.checkers.filter(wants)) {
      if (caught && options["first"] !== undefined) break;
      const { found: times, seen } = await runChecker(name, mutant, caught ? effort / 10 : effort);
      caught ||= times > 0;
      verdicts.push(`${name} in ${times} of ${seen} ${checkers[name]?.unit ?? "files"}`);
    }
    if (caught) found += 1;
    console.log(`${caught ? "found " : "MISSED"} ${mutant.id.padEnd(34)} ${verdicts.join(", ")}`);
  }
}
await Promise.all(Array.from({ length: jobs }, work));
console.log(`in ${since(started)}`);
console.log(`${found} of ${chosen.length} found`);
process.exitCode = found === chosen.length ? 0 : 1;
