/**
 * Decides which slow files run at the same time, and in which order.
 *
 * The *load* of a file is its CPU time divided by its wall time, in cores. Files start while their loads fit the machine,
 * so many run together if they mostly wait.
 */
import type { Cost } from "./costs.ts";

export interface Scheduled {
  readonly cost: Cost;
  /** No other file may run next to it. */
  readonly isAlone?: boolean;
}

/** The time that vitest needs to start, and to load a file. */
const startSeconds = 2;
/** The planned use of each core. The rest is for peaks, in which members would otherwise miss their heartbeats. */
const loadPerCore = 0.9;
/** A file that mostly waits still has peaks, when it starts a cluster. */
const loadMin = 0.25;

function loadOf({ cost, isAlone }: Scheduled): number {
  if (isAlone === true) return Number.POSITIVE_INFINITY;
  // A file that can use more than one core also works with one.
  return Math.min(loadPerCore, Math.max(loadMin, (cost.cpu + startSeconds) / (cost.wall + startSeconds)));
}

/**
 * Returns the job to start now: the longest one that fits, so that short ones fill the end of the run. Undefined if a
 * running job has to end first, or if none is left.
 */
export function nextJob<Job extends Scheduled>(
  remaining: readonly Job[],
  running: readonly Job[],
  cores: number,
): Job | undefined {
  const free = cores * loadPerCore - running.reduce((sum, job) => sum + loadOf(job), 0);
  return remaining
    .toSorted((a, b) => b.cost.wall - a.cost.wall)
    .find((job) => running.length === 0 || loadOf(job) <= free);
}

export interface RunOptions<Job> {
  readonly cores: number;
  /** Runs one job. It does not reject. */
  readonly run: (job: Job) => Promise<void>;
  /** True when no further job may start. */
  readonly isLate: () => boolean;
}

/** Runs the jobs, and returns those that were not started because it was too late. */
export async function runScheduled<Job extends Scheduled>(
  jobs: readonly Job[],
  { cores, run, isLate }: RunOptions<Job>,
): Promise<readonly Job[]> {
  let remaining = jobs;
  const running = new Map<Job, Promise<unknown>>();
  for (;;) {
    const job = isLate() ? undefined : nextJob(remaining, [...running.keys()], cores);
    if (job !== undefined) {
      remaining = remaining.filter((other) => other !== job);
      running.set(
        job,
        run(job).then(() => running.delete(job)),
      );
    } else if (running.size > 0) {
      await Promise.race(running.values());
    } else {
      return remaining;
    }
  }
}
