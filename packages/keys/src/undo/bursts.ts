/**
 * Groups deletions that belong to one mistake, and keeps the wanted deletions of other programs apart from it.
 *
 * A request that has deleted several keys is a group by itself. Single deletions join if their keys look alike, have the
 * same author, and are near each other. etcd knows no times, so nearness is counted in revisions.
 */
import { type DeletedNamespace, deletedNamespaces, isOfKubernetes } from "../kubernetes/deletions.ts";

/** The revisions in the life of one key. */
export interface Deletion {
  /** By `textOfBytes`. */
  readonly key: string;
  readonly created: number;
  /** Of the last value that is worth having back. */
  readonly written: number;
  /** Of the write that announced the deletion, or else `deleted`. */
  readonly begun: number;
  /** Of all writes from `begun` on, before `deleted`. */
  readonly marks: readonly number[];
  readonly deleted: number;
  /** The time of `deleted`, if it comes from a backup. */
  readonly atMs?: number | undefined;
}

export interface Burst {
  /** In the order of their start. */
  readonly deletions: readonly Deletion[];
  readonly isOneRequest: boolean;
  /** Set if Kubernetes has deleted a namespace with these keys. */
  readonly namespace?: DeletedNamespace;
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

/** Returns the runs of keys that existed together, and were deleted one after the other. */
function seriesOf(deletions: readonly Deletion[]): Deletion[][] {
  let waiting = runsOf(deletions.toSorted((a, b) => a.begun - b.begun));
  const series: Deletion[][] = [];
  for (let round = 0; round < roundsMax; round++) {
    const run = waiting.sort((a, b) => a.length - b.length).pop();
    if (run === undefined) break;
    const before = bestRevision(run);
    const existed = ({ created, deleted }: Deletion): boolean => created <= before && before < deleted;
    // Keys that come and go, such as locks, may have joined deletions that are far apart.
    series.push(...runsOf(run.filter(existed)));
    waiting = waiting.concat(runsOf(run.filter((one) => !existed(one))));
  }
  return series;
}

/** Returns what keys of one kind share: `app/#/job-` for `app/7/job-3f`, and `app/` for `app/timeout`. */
function shapeOf(key: string): string {
  const folders = key.split("/");
  const stem = /^(\D*[-_.:])?[^-_.:\d]*\d/.exec(folders.pop() ?? "")?.[1] ?? "";
  return [...folders.map((folder) => (/\d/.test(folder) ? "#" : folder)), stem].join("/");
}

const groupsOf = (deletions: readonly Deletion[], nameOf: (deletion: Deletion) => string | number): Deletion[][] => [
  ...Map.groupBy(deletions, nameOf).values(),
];

/**
 * Returns the newest namespaces of Kubernetes, the largest requests, and then the largest series. Of equal ones, the newer one comes first.
 *
 * @param countMax of each of the three kinds.
 */
export function burstsOf(all: readonly Deletion[], countMax: number, authorOf: (revision: number) => string): Burst[] {
  const largest = (groups: Deletion[][], isOneRequest: boolean): Burst[] =>
    groups
      .sort((a, b) => b.length - a.length || (b[0]?.begun ?? 0) - (a[0]?.begun ?? 0))
      .slice(0, countMax)
      .map((group) => ({ deletions: group, isOneRequest }));
  const namespaces = deletedNamespaces(all);
  const inNamespaces = new Set(namespaces.flatMap(({ deletions }) => deletions));
  const deletions = all.filter((one) => !inNamespaces.has(one));
  const revisions = groupsOf(deletions, ({ deleted }) => deleted);
  const requests = revisions.filter(({ length }) => length > 1);
  const singles = revisions.filter(({ length }) => length === 1).flat();
  // The controllers of Kubernetes delete the dependents of one object in many folders, through any API server.
  const isKubernetes = singles.some(isOfKubernetes);
  const kinds = isKubernetes
    ? [singles]
    : groupsOf(singles, ({ key, deleted }) => `${authorOf(deleted)}\n${shapeOf(key)}`);
  const single = largest(requests, true);
  const series = largest(kinds.flatMap(seriesOf), false);
  // A long series is often the work of a queue, but in Kubernetes only expired leases delete several keys at once.
  return [...namespaces.slice(0, countMax), ...(isKubernetes ? [...series, ...single] : [...single, ...series])];
}
