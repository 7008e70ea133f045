/** Puts short files together, because each start of vitest needs two seconds of CPU. Each file keeps a process of its own. */
import type { Job } from "./jobs.ts";

/** Longer batches would leave a core idle at the end of the run. */
const batchSeconds = 60;
const batchFiles = 6;

function joined(first: Job, next: Job): Job {
  return {
    ...first,
    name: `${first.name}, ${next.name}`,
    files: [...first.files, ...next.files],
    args: [...next.files, ...first.args],
    cost: { cpu: first.cost.cpu + next.cost.cpu, wall: first.cost.wall + next.cost.wall },
  };
}

const fits = (batch: Job, next: Job): boolean =>
  [batch, next].every(({ isAlone, isDelicate }) => isAlone !== true && isDelicate !== true) &&
  batch.files.length < batchFiles &&
  batch.cost.wall + next.cost.wall <= batchSeconds;

/** @param jobs from `fileJob`. */
export function inBatches(jobs: readonly Job[]): Job[] {
  const batches: Job[] = [];
  for (const job of jobs.toSorted((a, b) => b.cost.wall - a.cost.wall)) {
    const last = batches.at(-1);
    if (last !== undefined && fits(last, job)) batches[batches.length - 1] = joined(last, job);
    else batches.push(job);
  }
  return batches;
}
