/**
 * The program behind `npm run sim`.
 *
 * ```
 * npm run sim -- --seed 7                          one run, and a full report if it fails
 * npm run sim -- --seeds 1000 --from 1 --jobs 2    many runs, and their events per second
 * npm run sim -- --seed 7 --faults 3,9             only these faults
 * npm run sim -- --scenario M24 --seed 7           a scenario of the fault catalogue
 * ```
 */
import { spawn } from "node:child_process";
import { createInterface } from "node:readline";
import { drive } from "../time/drive.ts";
import { withStatement } from "../invariants/catalogue.ts";
import type { SeedRunRequest } from "../plan.ts";
import { replayCommand, failureLines, heldLine } from "../report.ts";
import { type RunResult, SeedRun } from "../seed-run.ts";
import { runScenarios } from "../scenarios/command.ts";
import { shrinkFaults } from "../shrink.ts";
import { type SimOptions, parseSimOptions, usage } from "./options.ts";
import { exitOnRejections } from "./rejections.ts";

const print = (line: string): void => {
  process.stdout.write(`${line}\n`);
};

function requestOf(options: SimOptions, seed: number): SeedRunRequest {
  return {
    seed,
    hasPolicy: options.hasPolicy,
    bootstrapsWithMajority: options.bootstrapsWithMajority,
    ...(options.members === undefined ? {} : { members: options.members }),
    ...(options.events === undefined ? {} : { events: options.events }),
    ...(options.faults === undefined ? {} : { faults: options.faults }),
  };
}

async function runSeed(request: SeedRunRequest, logs: boolean, slowly: boolean): Promise<RunResult> {
  const logLines = (node: string, level: string, message: string, fields: unknown): void =>
    print(`  ${node} ${level} ${message} ${fields === undefined ? "" : JSON.stringify(fields)}`);
  const run = new SeedRun(request, logs ? { logLines } : {});
  await drive(run, slowly);
  return run.result();
}

/** Prints the full report of a failed run, with the fewest faults that break the same invariant. */
async function printShrunk(options: SimOptions, result: RunResult): Promise<void> {
  const { failure, seed } = result;
  if (failure === undefined) return;
  if (options.quick || options.faults !== undefined) {
    for (const line of failureLines(result)) print(line);
    return;
  }
  const again = (faults: readonly number[]): Promise<RunResult> =>
    runSeed({ ...requestOf(options, seed), faults: new Set(faults) }, false, options.slowly);
  const kept = await shrinkFaults(
    result.tried,
    async (faults) => (await again(faults)).failure?.invariant === failure.invariant,
  );
  for (const line of failureLines(await again(kept), kept)) print(line);
}

/** Runs one seed and prints the result. Returns whether no invariant was broken. */
async function runOne(options: SimOptions): Promise<boolean> {
  const result = await runSeed(requestOf(options, options.seed), options.logs, options.slowly);
  if (result.failure === undefined) print(heldLine(result));
  else await printShrunk(options, result);
  return result.failure === undefined;
}

interface Totals {
  seeds: number;
  events: number;
  failed: number;
}

/** Runs seeds one after the other. Prints a full report for the first one that fails, and one line for each other. */
async function runRange(options: SimOptions, from: number, to: number, totals: Totals): Promise<void> {
  for (let seed = from; seed < to; seed++) {
    const result = await runSeed(requestOf(options, seed), false, options.slowly);
    totals.seeds += 1;
    totals.events += result.events;
    if (result.failure === undefined) {
      if (options.each) print(heldLine(result));
      continue;
    }
    totals.failed += 1;
    if (totals.failed === 1 && !options.quick) await printShrunk(options, result);
    print(`seed ${seed}: ${withStatement(result.failure.invariant)}: ${result.failure.message.split("\n")[0]}`);
    print(`replay: ${replayCommand(result, undefined)}`);
  }
}

/** Splits the seeds among processes. Each prints its counts in its last line. */
async function runJobs(options: SimOptions, totals: Totals): Promise<void> {
  const share = Math.ceil(options.seeds / options.jobs);
  const jobs: Promise<void>[] = [];
  for (let job = 0; job < options.jobs; job++) {
    const from = options.from + job * share;
    const count = Math.min(share, options.from + options.seeds - from);
    if (count <= 0) continue;
    const own = ["--seeds", String(count), "--from", String(from), "--jobs", "1", "--part"];
    const shared = options.shared;
    const child = spawn(process.execPath, [...process.execArgv, process.argv[1] ?? "", ...shared, ...own], {
      stdio: ["ignore", "pipe", "inherit"],
    });
    const lines = createInterface({ input: child.stdout });
    lines.on("line", (line) => {
      const part = /^part (\d+) (\d+) (\d+)$/.exec(line);
      if (part === null) {
        print(line);
        return;
      }
      totals.seeds += Number(part[1]);
      totals.events += Number(part[2]);
      totals.failed += Number(part[3]);
    });
    jobs.push(
      new Promise((resolve, reject) => {
        child.on("close", (code) =>
          code === 0 || code === 1 ? resolve() : reject(new Error(`a job ended with ${code}`)),
        );
        child.on("error", reject);
      }),
    );
  }
  await Promise.all(jobs);
}

async function runMany(options: SimOptions): Promise<boolean> {
  const totals: Totals = { seeds: 0, events: 0, failed: 0 };
  const started = performance.now();
  if (options.jobs > 1) await runJobs(options, totals);
  else await runRange(options, options.from, options.from + options.seeds, totals);
  const rate = Math.round(totals.events / ((performance.now() - started) / 1000));
  if (options.part) print(`part ${totals.seeds} ${totals.events} ${totals.failed}`);
  else if (totals.failed === 0) print(`${totals.seeds} seeds: held, ${totals.events} events, ${rate} events/s`);
  else print(`${totals.seeds} seeds: ${totals.failed} failed, ${totals.events} events, ${rate} events/s`);
  return totals.failed === 0;
}

exitOnRejections();

const args = process.argv.slice(2);
const parsed = parseSimOptions(args);
if (args.includes("--help")) {
  print(usage);
} else if (typeof parsed === "string") {
  process.stderr.write(`${parsed}\n"npm run sim -- --help" tells what there is.\n`);
  process.exitCode = 2;
} else {
  const { scenario } = parsed;
  const run = parsed.seeds > 0 ? runMany : runOne;
  if (scenario === undefined) process.exitCode = (await run(parsed)) ? 0 : 1;
  else {
    const { from, seeds, each, logs, slowly } = parsed;
    process.exitCode = await runScenarios({ id: scenario, from, seeds, each, logs, slowly, print });
  }
}
