import type { StateSet } from "./state-sets.ts";
import type { ClusterSteps } from "./steps.ts";

/**
 * Returns all states that runs can reach, or undefined as soon as one has a fault.
 *
 * The technique is called saturation. It completes the steps among the last members first. Each step of an earlier member
 * then leads to sets that are completed in the same way, until no step adds a row.
 */
export function reachableStates(steps: ClusterSteps): StateSet | undefined {
  const { sets, pasts } = steps;
  const completed = new Map<StateSet, StateSet>();
  const complete = (known: StateSet | undefined, more: StateSet): StateSet => {
    const all = known === undefined ? more : sets.union(known, more);
    if (all === known || all.level === sets.end.level - 1) return all;
    const cached = completed.get(all);
    if (cached !== undefined) return cached;
    const rests = new Map(known?.values.map((number, at) => [number, known.rests[at] as StateSet]));
    const open = new Set<number>();
    const add = (number: number, rest: StateSet): void => {
      const before = rests.get(number);
      const after = complete(before, rest);
      if (after === before) return;
      rests.set(number, after);
      open.add(number);
    };
    more.values.forEach((number, at) => add(number, more.rests[at] as StateSet));
    while (open.size > 0 && !pasts.hasFault) {
      let least = Number.POSITIVE_INFINITY;
      for (const number of open) least = Math.min(least, steps.members.at(number).progress);
      for (const number of open) {
        if (steps.members.at(number).progress > least) continue;
        open.delete(number);
        steps.ofMember(number, rests.get(number) as StateSet, add);
      }
    }
    const result = sets.from(all.level, rests);
    completed.set(all, result).set(result, result);
    return result;
  };
  const all = complete(undefined, sets.of(steps.first));
  return pasts.hasFault ? undefined : all;
}
