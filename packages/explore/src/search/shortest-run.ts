import { rowsIn, type StateSet } from "./state-sets.ts";
import type { ClusterStep, ClusterSteps } from "./steps.ts";

/** Returns a function that adds the results of one more step to a set. */
function stepping(steps: ClusterSteps): (set: StateSet) => StateSet {
  const { sets } = steps;
  const results = new Map<StateSet, StateSet>();
  const withStep = (set: StateSet): StateSet => {
    if (set.level === sets.end.level - 1) return set;
    return results.getOrInsertComputed(set, () => {
      const rests = new Map(set.values.map((number, at) => [number, withStep(set.rests[at] as StateSet)]));
      set.values.forEach((number, at) => {
        steps.ofMember(number, set.rests[at] as StateSet, (next, rest) => sets.add(rests, next, rest));
      });
      return sets.from(set.level, rests);
    });
  };
  return withStep;
}

/** Finds a state of `set` from which one step leads to `row`. A step changes at most two members. */
function stepInto(steps: ClusterSteps, set: StateSet, row: readonly number[]): { from: number[]; step: ClusterStep } {
  const members = row.slice(0, -1);
  const sources = members.map((number) => steps.members.sourcesOf(number));
  for (const first of members.keys()) {
    for (let second = first; second < members.length; second++) {
      const fits = (level: number, value: number): boolean =>
        level === members.length ||
        value === row[level] ||
        ((level === first || level === second) && sources[level]?.has(value) === true);
      for (const from of rowsIn(set, fits)) {
        const step = steps.from(from).find(({ next }) => next.every((value, at) => value === row[at]));
        if (step !== undefined) return { from, step };
      }
    }
  }
  throw new Error("no step leads to a state that the search has reached");
}

/**
 * Searches breadth first for a shortest run to a goal.
 *
 * @param goalIn returns a state of the set that is a goal.
 * @throws Error if no run leads to one.
 */
export function shortestRun(steps: ClusterSteps, goalIn: (set: StateSet) => number[] | undefined): ClusterStep[] {
  const withStep = stepping(steps);
  const earlier: StateSet[] = [];
  let reached = steps.sets.of(steps.first);
  let row = goalIn(reached);
  while (row === undefined) {
    if (reached === earlier.at(-1)) throw new Error("no run leads to a state that the search has reached");
    earlier.push(reached);
    reached = withStep(reached);
    row = goalIn(reached);
  }
  const run: ClusterStep[] = [];
  for (const set of earlier.reverse()) {
    const { from, step } = stepInto(steps, set, row);
    run.unshift(step);
    row = from;
  }
  return run;
}
