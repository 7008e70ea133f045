/**
 * Decides which slow files run at the same time, and in which order.
 *
 * Members that get too little CPU time miss their deadlines, and their retries need even more of it. So a file starts only
 * while the cores have room. That is measured during the run, because the same file needs a larger share of a slower core.
 */
import { setTimeout as sleep } from "node:timers/promises";
import type { Cost } from "./costs.ts";

export interface Scheduled {
  readonly cost: Cost;
  /** No other file may run next to it. */
  readonly isAlone?: boolean;
  /** Only other such files may run next to it. */
  readonly isDelicate?: boolean;
}

/** The limit for a further start. It is above one, because the cores would otherwise be idle between the peaks. */
const threadsPerCore = 1.5;
/** Files that wait now may all become busy later. */
const filesPerCore = 3;
const sampleMs = 50;
/** The number of samples that decide. They are all taken after the last start. */
const samplesNeeded = 30;

export interface Machine {
  readonly cores: number;
  /** Each sample is the number of running or waiting threads per core. The newest one is last. */
  readonly samples: readonly number[];
}

function hasRoom(running: readonly Scheduled[], { cores, samples }: Machine): boolean {
  if (running.some(({ isAlone }) => isAlone === true) || running.length >= cores * filesPerCore) return false;
  const newest = samples.slice(-samplesNeeded);
  return newest.length === samplesNeeded && newest.reduce((sum, one) => sum + one) < threadsPerCore * samplesNeeded;
}

/**
 * Returns the job to start now. Those that run alone are first, because the machine is still empty then, and the delicate
 * ones are next. The others follow by their length, so that short ones fill the end of the run. Undefined if the machine has
 * no room, or if none is left.
 */
export function nextJob<Job extends Scheduled>(
  remaining: readonly Job[],
  running: readonly Job[],
  machine: Machine,
): Job | undefined {
  const byLength = remaining.toSorted((a, b) => b.cost.wall - a.cost.wall);
  const alone = byLength.find(({ isAlone }) => isAlone === true);
  const delicate = byLength.find(({ isDelicate }) => isDelicate === true);
  if (running.length === 0) return alone ?? delicate ?? byLength[0];
  if (alone !== undefined || !hasRoom(running, machine)) return undefined;
  return running.some(({ isDelicate }) => isDelicate === true) ? delicate : byLength[0];
}

export interface RunOptions<Job> {
  readonly cores: number;
  /** Returns how many threads want each core at this moment. Undefined if the system does not tell. */
  readonly demand: () => number | undefined;
  /** Runs one job. It does not reject. */
  readonly run: (job: Job) => Promise<void>;
  /** True when no further job may start. */
  readonly isLate: () => boolean;
}

/** Runs the jobs, and returns those that were not started because it was too late. */
export async function runScheduled<Job extends Scheduled>(
  jobs: readonly Job[],
  { cores, demand, run, isLate }: RunOptions<Job>,
): Promise<readonly Job[]> {
  let remaining = jobs;
  let samples: readonly number[] = [];
  const running = new Map<Job, Promise<unknown>>();
  for (;;) {
    const job = isLate() ? undefined : nextJob(remaining, [...running.keys()], { cores, samples });
    if (job !== undefined) {
      remaining = remaining.filter((other) => other !== job);
      samples = [];
      running.set(
        job,
        run(job).then(() => running.delete(job)),
      );
    } else if (running.size > 0) {
      await Promise.race([sleep(sampleMs), ...running.values()]);
      samples = [...samples, demand() ?? running.size / cores].slice(-samplesNeeded);
    } else {
      return remaining;
    }
  }
}
