import { describe, expect, test } from "vitest";
import { scaled } from "../../../../tests/support/index.ts";
import type { PlanStep } from "../gen/quorate.gen.ts";
import { addition, memberEdit, layout, refusalOf } from "../testing/layouts.ts";
import { makePlan } from "./plan.ts";

type Machine = { readonly zone: string; readonly isHealthy: boolean };

/** Tries every set of failures. It shares no code with the planner. Undefined without a quorum. */
function bruteForce({ voters, outgoing }: PlanStep, machines: ReadonlyMap<string, Machine>) {
  const halves = [voters, outgoing].filter((half) => half.length > 0);
  const alive = [...new Set(halves.flat())].filter((name) => machines.get(name)?.isHealthy);
  const works = (up: readonly string[]): boolean =>
    halves.every((half) => 2 * half.filter((name) => up.includes(name)).length > half.length);
  const survives = (groups: readonly (readonly string[])[]): number => {
    let smallestFatal = groups.length;
    for (let mask = 0; mask < 2 ** groups.length; mask++) {
      const up = groups.filter((_, at) => (mask & (1 << at)) === 0);
      if (groups.length - up.length < smallestFatal && !works(up.flat())) smallestFatal = groups.length - up.length;
    }
    return smallestFatal - 1;
  };
  if (halves.length === 0 || !works(alive)) return undefined;
  const zoneOf = (name: string): string => machines.get(name)?.zone || name;
  const zones = [...new Set(alive.map(zoneOf))].map((zone) => alive.filter((name) => zoneOf(name) === zone));
  return {
    canLose: { members: survives(alive.map((name) => [name])), zones: survives(zones) },
    needed: alive.filter((name) => !works(alive.filter((other) => other !== name))),
  };
}

/** All multisets of `count` words. */
function* multisets(words: readonly string[], count: number): Generator<string[]> {
  if (count === 0) yield [];
  else
    for (const [at, word] of words.entries())
      for (const rest of multisets(words.slice(at), count - 1)) yield [word, ...rest];
}

/** Each member stays or leaves, and is healthy or dead. Members that are alike are tried once. */
const memberKinds = ["a", "b", "c"].flatMap((zone) => [zone, `${zone}!`, `${zone}>`, `${zone}!>`]);

describe.each([false, true])("the planner against a brute-force search (single steps: %s)", (isSingleSteps) => {
  test.each([1, 2, 3, 4, 5, 6, ...scaled([], [7])])(
    "every step of every plan for %i voters survives exactly what it shows",
    (size) => {
      const wrong: string[] = [];
      let plans = 0;
      const cache = new Map<string, ReturnType<typeof bruteForce>>();
      for (const kinds of multisets(memberKinds, size)) {
        const dead = kinds.filter((kind) => kind.includes("!")).length;
        const leaving = kinds.flatMap((kind, at) => (kind.includes(">") ? `m${at + 1}` : []));
        // Other orders of the zones only rename them.
        const [a = "", b = "", c = ""] = ["a", "b", "c"].map((zone) =>
          kinds
            .filter((kind) => kind[0] === zone)
            .join()
            .replaceAll(zone, "x"),
        );
        if (2 * dead >= size || a < b || b < c) continue;
        const before = layout(kinds.join(" ").replaceAll(">", ""), { isSingleSteps });
        for (const zones of [0, 1, 2].flatMap((count) => [...multisets(["a", "b", "c"], count)])) {
          const finalSize = size - leaving.length + zones.length;
          if (finalSize === 0 || finalSize > 7 || leaving.length + zones.length === 0) continue;
          const edits = [
            ...zones.map((zone, at) => addition(`n${at}`, zone)),
            ...leaving.map((name) => memberEdit("remove", name)),
          ];
          const machines = new Map<string, Machine>([
            ...before.members.map((one) => [one.name, one] as const),
            ...zones.map((zone, at) => [`n${at}`, { zone, isHealthy: true }] as const),
          ]);
          const truthOf = (step: PlanStep): ReturnType<typeof bruteForce> => {
            const key = [step.voters, step.outgoing]
              .map((half) => half.map((name) => `${name}${machines.get(name)?.zone}${machines.get(name)?.isHealthy}`))
              .join("|");
            if (!cache.has(key)) cache.set(key, bruteForce(step, machines));
            return cache.get(key);
          };
          const wanted = [...machines.keys()].filter((name) => !leaving.includes(name));
          const fail = (what: string): void => void wrong.push(`${kinds.join(" ")} + ${zones.join(" ")}: ${what}`);
          const final = truthOf({ voters: wanted, outgoing: [] } as unknown as PlanStep);
          if (final === undefined) {
            if (!refusalOf(() => makePlan(before, edits)).startsWith("PLAN_TAKES_QUORUM")) fail("not refused");
            continue;
          }
          const plan = makePlan(before, edits);
          plans += 1;
          let last = plan.before as PlanStep;
          const floor = Math.min(truthOf(last)?.canLose.members ?? 0, final.canLose.members);
          const zoneFloor = Math.min(truthOf(last)?.canLose.zones ?? 0, final.canLose.zones);
          for (const step of plan.steps) {
            const truth = truthOf(step);
            const { members, zones: spareZones } = step.canLose ?? { members: -1, zones: -1 };
            if (truth?.canLose.members !== members || truth.canLose.zones !== spareZones)
              fail(`${step.description} shows ${members}/${spareZones}`);
            if (truth?.needed.some((name) => !step.mustBeUp.includes(name)))
              fail(`${step.description} hides a needed member`);
            if (!isSingleSteps && (members < floor || spareZones < zoneFloor))
              fail(`${step.description} is weaker than both ends`);
            const changed = [
              ...step.voters.filter((name) => !last.voters.includes(name)),
              ...last.voters.filter((name) => !step.voters.includes(name)),
            ];
            if (changed.length > 1 && step.outgoing.join() !== last.voters.join())
              fail(`${step.description} is not safe in Raft`);
            last = step;
          }
          if ([...last.voters].sort().join() !== wanted.sort().join() || last.outgoing.length > 0)
            fail("ends elsewhere");
        }
      }
      expect(wrong.slice(0, 5)).toEqual([]);
      expect(plans).toBeGreaterThan(2 * size);
    },
    120_000,
  );
});
