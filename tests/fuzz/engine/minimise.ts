import { attempt, type Failure } from "./attempt.ts";
import { Coverage } from "./coverage.ts";
import type { Target } from "./target.ts";

const limitMs = 10_000;
/** Longer inputs are not kept in the repository. */
const keptBytesMax = 2048;

/** Removes parts of the input as long as it fails for the same reason. */
export async function minimised(target: Target, input: Uint8Array, failure: Failure): Promise<Uint8Array> {
  const endMs = performance.now() + limitMs;
  let least = input;
  for (let size = input.length >>> 1; size > 0; size >>>= 1) {
    for (let at = 0; at < least.length && performance.now() < endMs;) {
      const shorter = new Uint8Array(least.length - Math.min(size, least.length - at));
      shorter.set(least.subarray(0, at));
      shorter.set(least.subarray(at + size), at);
      if ((await attempt(target, shorter))?.place === failure.place) least = shorter;
      else at += size;
    }
  }
  return least;
}

/** Returns the shortest inputs that together reach the same branches as all. Needs coverage. */
export async function shortest(target: Target, inputs: readonly Uint8Array[]): Promise<Uint8Array[]> {
  const coverage = new Coverage();
  const isNew = async (input: Uint8Array): Promise<boolean> => {
    const { branches } = coverage;
    coverage.start();
    return (await attempt(target, input)) === undefined && coverage.hasNew() && coverage.branches > branches;
  };
  // Each run begins with the seeds, so they need not be kept.
  for (const seed of target.seeds()) await isNew(seed);
  const kept: Uint8Array[] = [];
  const short = inputs.filter(({ length }) => length <= keptBytesMax).sort((a, b) => a.length - b.length);
  for (const input of short) if (await isNew(input)) kept.push(input);
  return kept;
}
