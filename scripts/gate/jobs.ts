/** Runs many processes of vitest next to each other, and prints a line for each. */
import { mkdtempSync, rmSync } from "node:fs";
import { availableParallelism, tmpdir } from "node:os";
import { join } from "node:path";
import type { Costs } from "./costs.ts";
import { demandPerCore } from "./demand.ts";
import { type Result, summary } from "./results.ts";
import { runScheduled, type Scheduled } from "./schedule.ts";
import { type Checkout, runVitest, type VitestRun, withSlowFiles } from "./vitest.ts";

export interface Job extends Scheduled, VitestRun {
  readonly name: string;
}

/** Ends a file that hangs. */
const fileTimeoutMs = 25 * 60_000;

/** Each starts a machine of its own, with Kubernetes or systemd. */
const wholeMachines = new Set(["tests/containers/containers.test.ts", "tests/containers/units.test.ts"]);

/**
 * The members of these files mostly wait, so the machine seems to have room. But they must also meet short time limits. For
 * example, a connection with a certificate that is no longer trusted has one second to finish its requests.
 */
const delicate = new Set(["two-sides", "whole-life", "slow-links"].map((name) => `tests/e2e/${name}.test.ts`));

export function fileJob(path: string, costs: Costs): Job {
  return {
    name: path,
    files: [path],
    args: [path, "--maxWorkers=1"],
    env: withSlowFiles,
    timeoutMs: fileTimeoutMs,
    cost: costs[path] ?? { cpu: 0, wall: 0 },
    isAlone: wholeMachines.has(path),
    isDelicate: delicate.has(path),
  };
}

/** Returns the files whose path contains one of `filters`, or all if there is none. @throws RangeError for a typo. */
export function matching(files: readonly string[], filters: readonly string[]): string[] {
  const parts = filters.map((filter) => filter.replaceAll("\\", "/").replace(/^\.\//, ""));
  const unused = parts.find((part) => !files.some((path) => path.includes(part)));
  if (unused !== undefined) throw new RangeError(`no test file of this command has "${unused}" in its path`);
  return files.filter((path) => parts.length === 0 || parts.some((part) => path.includes(part)));
}

/** Reads `--minutes`. @throws RangeError */
export function minutesOf(text: string | undefined): number {
  if (text === undefined) return Number.POSITIVE_INFINITY;
  if (/^\d+(\.\d+)?$/.test(text)) return Number(text);
  throw new RangeError(`--minutes needs a number, not "${text}"`);
}

/** Starts no job after `minutes`. @returns the jobs that were not started. */
export async function runJobs(
  checkout: Checkout,
  jobs: readonly Job[],
  minutes: number,
  onResult: (job: Job, result: Result) => void,
): Promise<readonly Job[]> {
  // With this cache, the processes compile each source file only once.
  const cache = mkdtempSync(join(tmpdir(), "quorate-modules-"));
  const removeCache = (): void => rmSync(cache, { recursive: true, force: true });
  process.once("exit", removeCache);
  const flags = ["--experimental.fsModuleCache", `--experimental.fsModuleCachePath=${cache}`];
  const run = async (job: Job): Promise<void> => {
    const startedMs = performance.now();
    const { result, output } = await runVitest(checkout, { ...job, args: [...job.args, ...flags], capture: true });
    const seconds = Math.round((performance.now() - startedMs) / 1000);
    const isGood = result.failures.length === 0;
    console.log(`${isGood ? "ok  " : "FAIL"} ${job.name}: ${summary(result)} (${seconds} s)`);
    if (!isGood) console.log(output);
    onResult(job, result);
  };
  const endMs = performance.now() + minutes * 60_000;
  const isLate = (): boolean => performance.now() >= endMs;
  const left = await runScheduled(jobs, { cores: availableParallelism(), demand: demandPerCore, run, isLate });
  process.off("exit", removeCache);
  removeCache();
  return left;
}
