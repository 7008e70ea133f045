import { withStatement } from "../invariants/catalogue.ts";
import { heldLine, timelineLines } from "../report.ts";
import { catalogue, scriptsOf } from "./catalogue.ts";
import { runScenario, type ScenarioResult } from "./run-scenario.ts";
import type { Scenario } from "./scenario-cluster.ts";

/** Options for running the variants of a scenario. */
export interface ScenarioRequest {
  readonly id: string;
  readonly from: number;
  /** Number of seeds; 0 runs only `from`. */
  readonly seeds: number;
  /** Prints a line for each seed. */
  readonly each: boolean;
  /** Prints the log lines of the members. */
  readonly logs: boolean;
  readonly slowly: boolean;
  readonly print: (line: string) => void;
}

/** Results of one variant over all seeds. */
interface Totals {
  events: number;
  /** Number of seeds with the expected result. */
  good: number;
  first: ScenarioResult | undefined;
  /** Number of seeds by failed check. */
  readonly objections: Map<string, number>;
}

/** A variant with a `finding` succeeds when the check with this ID fails. */
const isGood = ({ finding }: Scenario, { failure }: ScenarioResult): boolean => failure?.invariant === finding;

function printUnexpected(scenario: Scenario, result: ScenarioResult, { print }: ScenarioRequest, full: boolean): void {
  const { failure, seed } = result;
  if (full) for (const line of timelineLines(result.notes)) print(line);
  if (failure === undefined) print(`seed ${seed}: nothing was caught, though ${scenario.finding} must be broken`);
  else print(`seed ${seed}: ${withStatement(failure.invariant)}: ${failure.message}`);
  print(`replay: npm run sim -- --scenario ${scenario.id} --seed ${seed}`);
}

async function runSeeds(scenario: Scenario, request: ScenarioRequest): Promise<Totals> {
  const { from, seeds, each, logs, slowly, print } = request;
  const totals: Totals = { events: 0, good: 0, first: undefined, objections: new Map() };
  for (let seed = from; seed < from + Math.max(1, seeds); seed++) {
    const result = await runScenario(scenario, seed, { slowly, onLogLine: logs ? print : undefined });
    totals.events += result.events;
    for (const id of result.objections) totals.objections.set(id, (totals.objections.get(id) ?? 0) + 1);
    const good = isGood(scenario, result);
    if (good) totals.good += 1;
    else printUnexpected(scenario, result, request, totals.first === undefined);
    if (good && (seeds === 0 || each)) {
      print(result.failure === undefined ? heldLine(result) : `seed ${seed}: caught, ${result.failure.message}`);
    }
    if (!good || scenario.finding !== undefined) totals.first ??= result;
  }
  return totals;
}

/** Prints how often the expected check failed, and which others did. */
function printFinding(scenario: Scenario, totals: Totals, count: number, print: (line: string) => void): void {
  print(`expected finding ${scenario.finding}: caught in ${totals.good} of ${count} seeds`);
  if (totals.first?.failure !== undefined) print(`  as in seed ${totals.first.seed}: ${totals.first.failure.message}`);
  const others = [...totals.objections].sort(([a], [b]) => (a < b ? -1 : 1));
  if (others.length > 0)
    print(`  checks that objected, in so many seeds: ${others.map((pair) => pair.join(" ")).join(", ")}`);
}

/**
 * Runs a scenario, like `M24` with all its variants or `M24-etcd` alone, and prints the results.
 *
 * @returns the exit code: 0 when all results are as expected, 1 when one is not, 2 when there is no such scenario.
 */
export async function runScenarios(request: ScenarioRequest): Promise<number> {
  const { id, seeds, print } = request;
  const scripts = scriptsOf(id);
  if (scripts.length === 0) {
    print(`no scenario is called ${id}; there are ${catalogue.map((one) => one.id).join(" ")}`);
    return 2;
  }
  const count = Math.max(1, seeds);
  let failed = 0;
  for (const scenario of scripts) {
    print(`${scenario.id}: ${scenario.title}`);
    const started = performance.now();
    const totals = await runSeeds(scenario, request);
    failed += count - totals.good;
    const rate = Math.round(totals.events / ((performance.now() - started) / 1000));
    if (scenario.finding !== undefined) printFinding(scenario, totals, count, print);
    else if (seeds > 0) {
      const verdict = totals.good === count ? "held" : `${count - totals.good} failed`;
      print(`${count} seeds: ${verdict}, ${totals.events} events, ${rate} events/s`);
    }
  }
  return failed === 0 ? 0 : 1;
}
