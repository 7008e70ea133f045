import { SeededRandom } from "@quorate/base";
import type { Scope } from "../model/scope.ts";
import { lostEntry } from "./judge.ts";
import { FieldKeeper } from "./keepers.ts";
import { reachableStates } from "./reachable.ts";
import { shortestRun } from "./shortest-run.ts";
import { rowAt, rowCountOf, rowsIn, type StateSet } from "./state-sets.ts";
import { ClusterSteps } from "./steps.ts";
import { storyOfRun } from "./story.ts";

export type SearchResult =
  | {
      readonly kind: "finished";
      readonly states: number;
      readonly memberStates: number;
      /** The number of states from which each quorum has gone on. */
      readonly sample: number;
    }
  | { readonly kind: "fault"; readonly fault: string; readonly story: readonly string[] };

/** Returns one state from each of `size` equal parts of the set. */
function* sampleOf(set: StateSet, size: number): Generator<number[]> {
  const random = new SeededRandom(1);
  const startOf = (part: number): number => Math.floor((part / size) * rowCountOf(set));
  for (let part = 0; part < size; part++)
    yield rowAt(set, startOf(part) + random.below(startOf(part + 1) - startOf(part) || 1));
}

const firstRowIn = (...query: Parameters<typeof rowsIn>): number[] | undefined => rowsIn(...query).next().value;

/** Of equally short runs, one that loses an entry says most. */
function faultyStateIn(set: StateSet, { pasts, first }: ClusterSteps): number[] | undefined {
  const withFault = (start: string): number[] | undefined =>
    firstRowIn(set, (level, value) => level < first.length - 1 || pasts.faultIn(value)?.startsWith(start) === true);
  return withFault(lostEntry) ?? withFault("");
}

/** Checks safety in each state of a scope. From at most `sampleMax` of the states, each quorum must then go on. */
export function searchScope(scope: Scope, sampleMax: number): SearchResult {
  const steps = new ClusterSteps(scope, new FieldKeeper());
  const all = reachableStates(steps);
  if (all === undefined) {
    const run = shortestRun(steps, (set) => faultyStateIn(set, steps));
    return { kind: "fault", fault: steps.faultIn(run.at(-1)?.next ?? []) as string, story: storyOfRun(steps, run) };
  }

  const states = rowCountOf(all);
  const sample = Math.min(states, sampleMax);
  for (const row of sampleOf(all, sample)) {
    if (steps.stuckQuorumIn(row) === undefined) continue;
    const run = shortestRun(steps, (set) => firstRowIn(set, (level, value) => value === row[level]));
    const faults = [steps.first, ...run.map(({ next }) => next)].map((one) => steps.stuckQuorumIn(one));
    const length = faults.findIndex((fault) => fault !== undefined);
    return { kind: "fault", fault: faults[length] as string, story: storyOfRun(steps, run.slice(0, length)) };
  }
  return { kind: "finished", states, memberStates: steps.members.size, sample };
}
