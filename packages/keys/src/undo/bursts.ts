/** Groups deletions that belong to one mistake. The cluster knows no times, so nearness is counted in revisions. */

/** The revisions in the life of one key. */
export interface Deletion {
  readonly created: number;
  /** Of the last value that is worth having back. */
  readonly written: number;
  /** Of the write that announced the deletion, or else `deleted`. */
  readonly begun: number;
  readonly deleted: number;
}

export interface Burst {
  /** The revision to go back to. */
  readonly before: number;
  readonly keys: number;
}

const gap = { min: 50, max: 2000, perMedian: 20, samplesMin: 5 } as const;
const roundsMax = 40;

/** Cuts where the distance to the next deletion is far above the usual one. @param deletions sorted by `begun`. */
function runsOf(deletions: readonly Deletion[]): Deletion[][] {
  const gaps = deletions.map(({ begun }, at) => begun - (deletions[at - 1]?.begun ?? begun)).sort((a, b) => a - b);
  const median = gaps.length < gap.samplesMin ? 0 : (gaps[gaps.length >> 1] ?? 0);
  const limit = Math.min(gap.max, Math.max(gap.min, gap.perMedian * median));
  const runs: Deletion[][] = [];
  let reach = -Infinity;
  for (const deletion of deletions) {
    if (deletion.begun > reach + limit) runs.push([]);
    runs.at(-1)?.push(deletion);
    reach = Math.max(reach, deletion.deleted);
  }
  return runs;
}

/** Returns the latest revision at which most keys had their last value, and no deletion among them was announced. */
function bestRevision(run: readonly Deletion[]): number {
  const writes = run.map(({ written }) => written).sort((a, b) => a - b);
  let best = 0;
  let most = 0;
  let written = 0;
  for (const [gone, { begun }] of run.entries()) {
    while ((writes[written] ?? Infinity) < begun) written += 1;
    if (written - gone >= most) {
      best = begun - 1;
      most = written - gone;
    }
  }
  const announced = run.find(({ begun, deleted }) => begun <= best && best < deleted);
  return announced === undefined ? best : announced.begun - 1;
}

/** One request that has deleted most of a burst is probably the mistake by itself. */
function mainRequest(run: readonly Deletion[]): Burst[] {
  const middle = run[run.length >> 1]?.begun ?? 0;
  const keys = run.filter(({ begun }) => begun === middle).length;
  return 2 * keys > run.length && middle !== run[0]?.begun ? [{ before: middle - 1, keys }] : [];
}

/** Returns the largest bursts, and the newer one first among equal ones. */
export function burstsOf(deletions: readonly Deletion[], countMax: number): Burst[] {
  let waiting = runsOf(deletions.toSorted((a, b) => a.begun - b.begun));
  const bursts: Burst[] = [];
  for (let round = 0; round < roundsMax; round++) {
    const run = waiting.sort((a, b) => a.length - b.length).pop();
    if (run === undefined) break;
    const before = bestRevision(run);
    const returns = ({ created, deleted }: Deletion): boolean => created <= before && before < deleted;
    // Keys that come and go, such as locks, may have joined deletions that are far apart.
    const parts = runsOf(run.filter(returns));
    for (const part of parts) bursts.push({ before: bestRevision(part), keys: part.length }, ...mainRequest(part));
    waiting = waiting.concat(runsOf(run.filter((one) => !returns(one))));
  }
  return bursts.sort((a, b) => b.keys - a.keys || b.before - a.before).slice(0, countMax);
}
