/**
 * `npm run soak`: runs every test file at the full scale, with a new seed.
 *
 * A soak takes hours, so it stores the result of each job. The next call runs only the jobs that have not passed, with the
 * same seed. When all have passed, it begins a new soak.
 */
import { randomInt } from "node:crypto";
import { existsSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { enduranceJob } from "./endurance.ts";
import { conclude, type Result, summary, sumOf } from "./results.ts";
import { enduranceFile, matching, needsWholeMachine, testFiles } from "./tiers.ts";
import { type Checkout, fastRun, runVitest, type VitestRun } from "./vitest.ts";

interface Job extends VitestRun {
  readonly name: string;
}

export interface SoakOptions {
  /** Of the endurance test. */
  readonly duration?: string;
  readonly minutes?: string;
  /** `K/N` */
  readonly part?: string;
  readonly seed?: string;
  readonly new?: boolean;
}

interface Progress {
  readonly seed: number;
  /** By the name of the job. */
  readonly results: Record<string, Result & { readonly commit: string }>;
}

const progressFile = ".soak.json";
const seedLimit = 2 ** 28;
const unfinishedExitCode = 3;

/** These files take an hour or more, so they run in slices. The soak starts with them. */
const slicedFiles = new Map([
  ["tests/seeds/seeds.test.ts", 20],
  ["tests/seeds/stories.test.ts", 40],
]);

function jobsOfFile(path: string, { duration }: SoakOptions): Job[] {
  if (path === enduranceFile) return [enduranceJob(duration)];
  const job = { name: path, files: [path], args: [path] };
  const slices = slicedFiles.get(path);
  if (slices === undefined) return [job];
  return Array.from({ length: slices }, (_, at) => {
    const slice = `${at + 1}/${slices}`;
    return { ...job, name: `${path} ${slice}`, env: { TEST_SLICE: slice } };
  });
}

function jobsOf(root: string, filters: readonly string[], options: SoakOptions): Job[] {
  const toJobs = (path: string): Job[] => jobsOfFile(path, options);
  if (filters.length > 0) return matching(testFiles(root, "fast", "gate", "long"), filters).flatMap(toJobs);
  const slow = testFiles(root, "gate", "long");
  return [
    ...slow.filter((path) => slicedFiles.has(path)).flatMap(toJobs),
    { name: "the fast files", ...fastRun(root) },
    ...slow.filter((path) => !slicedFiles.has(path)).flatMap(toJobs),
  ];
}

function partOf(jobs: readonly Job[], text = "1/1"): Job[] {
  const [part = 0, parts = 0] = /^\d+\/\d+$/.test(text) ? text.split("/").map(Number) : [];
  if (part < 1 || part > parts) throw new RangeError(`--part needs a text such as 2/4, not "${text}"`);
  if (parts > jobs.length) throw new RangeError(`--part ${text} has more parts than the ${jobs.length} jobs`);
  return jobs.filter((_job, at) => at % parts === part - 1);
}

function minutesOf(text: string | undefined): number {
  if (text === undefined) return Number.POSITIVE_INFINITY;
  if (/^\d+(\.\d+)?$/.test(text)) return Number(text);
  throw new RangeError(`--minutes needs a number, not "${text}"`);
}

function seedOf(text: string): number {
  if (/^\d+$/.test(text) && Number(text) < seedLimit) return Number(text);
  throw new RangeError(`--seed needs a whole number below ${seedLimit}, not "${text}"`);
}

const hasPassed = ({ results }: Progress, { name }: Job): boolean => results[name]?.failures.length === 0;

function readProgress(path: string): Progress | undefined {
  if (!existsSync(path)) return undefined;
  try {
    return JSON.parse(readFileSync(path, "utf8")) as Progress;
  } catch (cause) {
    throw new RangeError(`${path} is damaged; begin another soak with --new`, { cause });
  }
}

/** Returns the stored soak, unless all its jobs have passed or the user wants another one. */
function progressOf(root: string, options: SoakOptions): Progress {
  const seed = options.seed === undefined ? undefined : seedOf(options.seed);
  const stored = options.new === true ? undefined : readProgress(join(root, progressFile));
  if (stored === undefined || jobsOf(root, [], options).every((job) => hasPassed(stored, job)))
    return { seed: seed ?? randomInt(seedLimit), results: {} };
  if (seed === undefined || seed === stored.seed) return stored;
  throw new RangeError(`the soak with seed ${stored.seed} is unfinished; add --new to give it up`);
}

/** Runs two jobs at a time, and starts none after `minutes`. @returns the jobs that were not started. */
async function runJobs(jobs: readonly Job[], minutes: number, run: (job: Job) => Promise<void>): Promise<Job[]> {
  const endMs = performance.now() + minutes * 60_000;
  const work = async (queue: Job[]): Promise<void> => {
    while (queue.length > 0 && performance.now() < endMs) await run(queue.shift() as Job);
  };
  const alone = jobs.filter(({ files }) => files.some(needsWholeMachine));
  const others = jobs.filter((job) => !alone.includes(job));
  await Promise.all([work(others), work(others)]);
  await work(alone);
  return [...others, ...alone];
}

/** @returns the exit code: 0 if all chosen jobs have passed, 1 if one has failed, and 3 if some are left. */
export async function soak(checkout: Checkout, filters: readonly string[], options: SoakOptions): Promise<number> {
  const { root, run } = checkout;
  const chosen = jobsOf(root, filters, options);
  if (options.duration !== undefined && !chosen.some(({ files }) => files.includes(enduranceFile)))
    throw new RangeError(`--duration has no effect without ${enduranceFile}`);
  const jobs = partOf(chosen, options.part);
  const minutes = minutesOf(options.minutes);
  const progress = progressOf(root, options);
  const commit = (await run("git", ["rev-parse", "HEAD"], { capture: true })).output.trim();
  const env = { CI: "true", TEST_SCALE: "full", TEST_SEED: String(progress.seed) };
  const open = jobs.filter((job) => !hasPassed(progress, job)).map((job) => ({ ...job, env: { ...job.env, ...env } }));
  if (open.length === 0) throw new RangeError("these jobs have passed in this soak; add --new to begin another one");
  console.log(`soak with seed ${progress.seed}: ${open.length} of ${jobs.length} jobs to run`);
  const path = join(root, progressFile);
  const left = await runJobs(open, minutes, async (job) => {
    const { result, output } = await runVitest(checkout, { capture: true, ...job });
    const line = `${job.name}: ${summary(result)}`;
    console.log(result.failures.length === 0 ? `ok   ${line}` : `FAIL ${line}\n${output}`);
    progress.results[job.name] = { ...result, commit };
    writeFileSync(`${path}.new`, `${JSON.stringify(progress, undefined, 2)}\n`);
    renameSync(`${path}.new`, path);
  });
  const results = jobs.flatMap(({ name }) => progress.results[name] ?? []);
  const total = sumOf(results);
  const older = results.filter((result) => result.commit !== commit).length;
  if (older > 0) console.log(`${older} of the results are from other commits; --new runs all jobs again`);
  if (left.length > 0)
    console.log(`unfinished: ${left.length} jobs are left; run it again, without --new, to continue`);
  if (total.failures.length > 0)
    console.log(`to repeat a file: TEST_SCALE=full TEST_SEED=${progress.seed} npm test -- FILE`);
  return conclude(total) || (left.length > 0 ? unfinishedExitCode : 0);
}
