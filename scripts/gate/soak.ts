/**
 * `npm run soak`: runs every test file at the full scale, with a new seed.
 *
 * A soak takes hours, so it stores the result of each job. The next call runs only the jobs that have not passed, with the
 * same seed. When all have passed, it begins a new soak.
 */
import { randomInt } from "node:crypto";
import { existsSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { filesBySpeed, readCosts } from "./costs.ts";
import { fileJob, type Job, matching, minutesOf, runJobs } from "./jobs.ts";
import { conclude, type Result, sumOf } from "./results.ts";
import { type Checkout, fastConfig } from "./vitest.ts";

export interface SoakOptions {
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
const jobTimeoutMs = 60 * 60_000;

/** This file alone takes over an hour, so it runs in slices. */
const stories = { path: "tests/seeds/stories.test.ts", slices: 40 };

function slicesOf(job: Job): Job[] {
  if (job.name !== stories.path) return [job];
  return Array.from({ length: stories.slices }, (_, at) => {
    const slice = `${at + 1}/${stories.slices}`;
    return { ...job, name: `${job.name} ${slice}`, env: { ...job.env, TEST_SLICE: slice } };
  });
}

function jobsOf(root: string, filters: readonly string[]): Job[] {
  const [{ fast, slow }, costs] = [filesBySpeed(root), readCosts(root)];
  const oneByOne = (files: readonly string[]): Job[] => files.flatMap((path) => slicesOf(fileJob(path, costs)));
  if (filters.length > 0) return oneByOne(matching([...fast, ...slow], filters));
  const cost = { cpu: 0, wall: Number.MAX_VALUE };
  return [{ name: "the fast files", files: fast, args: [fastConfig], cost, isAlone: true }, ...oneByOne(slow)];
}

/** Deals the jobs out by their length, so that the parts take about the same time. */
function partOf(jobs: readonly Job[], text = "1/1"): Job[] {
  const [part = 0, parts = 0] = /^\d+\/\d+$/.test(text) ? text.split("/").map(Number) : [];
  if (part < 1 || part > parts) throw new RangeError(`--part needs a text such as 2/4, not "${text}"`);
  if (parts > jobs.length) throw new RangeError(`--part ${text} has more parts than the ${jobs.length} jobs`);
  return jobs.toSorted((a, b) => b.cost.wall - a.cost.wall).filter((_job, at) => at % parts === part - 1);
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
  if (stored === undefined || jobsOf(root, []).every((job) => hasPassed(stored, job)))
    return { seed: seed ?? randomInt(seedLimit), results: {} };
  if (seed === undefined || seed === stored.seed) return stored;
  throw new RangeError(`the soak with seed ${stored.seed} is unfinished; add --new to give it up`);
}

/** @returns the exit code: 0 if all chosen jobs have passed, 1 if one has failed, and 3 if some are left. */
export async function soak(checkout: Checkout, filters: readonly string[], options: SoakOptions): Promise<number> {
  const { root, run } = checkout;
  const [jobs, minutes] = [partOf(jobsOf(root, filters), options.part), minutesOf(options.minutes)];
  const progress = progressOf(root, options);
  const commit = (await run("git", ["rev-parse", "HEAD"], { capture: true })).output.trim();
  const env = { CI: "true", TEST_SCALE: "full", TEST_SEED: String(progress.seed) };
  const open = jobs
    .filter((job) => !hasPassed(progress, job))
    .map((job) => ({ ...job, env: { ...job.env, ...env }, timeoutMs: jobTimeoutMs }));
  if (open.length === 0) throw new RangeError("these jobs have passed in this soak; add --new to begin another one");
  console.log(`soak with seed ${progress.seed}: ${open.length} of ${jobs.length} jobs to run`);
  const path = join(root, progressFile);
  const left = await runJobs(checkout, open, minutes, ({ name }, result) => {
    progress.results[name] = { ...result, commit };
    writeFileSync(`${path}.new`, `${JSON.stringify(progress, undefined, 2)}\n`);
    renameSync(`${path}.new`, path);
  });
  const results = jobs.flatMap(({ name }) => progress.results[name] ?? []);
  const [total, older] = [sumOf(results), results.filter((result) => result.commit !== commit).length];
  if (older > 0) console.log(`${older} of the results are from other commits; --new runs all jobs again`);
  if (left.length > 0)
    console.log(`unfinished: ${left.length} jobs are left; run it again, without --new, to continue`);
  if (total.failures.length > 0)
    console.log(`to repeat a file: TEST_SCALE=full TEST_SEED=${progress.seed} npm test -- FILE`);
  return conclude(total) || (left.length > 0 ? unfinishedExitCode : 0);
}
