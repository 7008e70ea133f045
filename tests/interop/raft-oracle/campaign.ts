import { errorText } from "@quorate/base";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { parseArgs } from "node:util";
import { realBinary } from "../../support/index.ts";
import { parseSchedule, type Schedule } from "./commands.ts";
import { replay, report, shrink } from "./failure.ts";
import { generate } from "./generate.ts";
import { type Counts as Reached, noCounts } from "./judge.ts";
import { Library } from "./library.ts";

/** The result of one or more schedules. */
interface Outcome {
  readonly schedules: number;
  readonly steps: number;
  readonly reached: Reached;
  readonly failures: readonly { readonly seed: number; readonly violation: string }[];
}

const nothing: Outcome = { schedules: 0, steps: 0, reached: noCounts, failures: [] };

function added(a: Outcome, b: Outcome): Outcome {
  const reached = { ...a.reached };
  for (const name of Object.keys(reached) as (keyof Reached)[]) reached[name] += b.reached[name];
  const failures = [...a.failures, ...b.failures];
  return { schedules: a.schedules + b.schedules, steps: a.steps + b.steps, reached, failures };
}

interface RunOptions {
  readonly seed: number;
  readonly schedules: number;
  /** The run ends after this number of failed seeds. */
  readonly differencesMax: number;
}

/** Runs the schedules of consecutive seeds. */
function run(library: Library, { seed: first, schedules, differencesMax }: RunOptions): Outcome {
  let all = nothing;
  for (let seed = first; seed < first + schedules && all.failures.length < differencesMax; seed++) {
    const { commands, judge, violation } = generate(library, seed);
    const failures = violation === undefined ? [] : [{ seed, violation }];
    all = added(all, { schedules: 1, steps: commands.length, reached: judge.counts, failures });
  }
  return all;
}

/** Distributes the schedules over several processes of this program. */
async function shared(jobs: number, { seed, schedules, differencesMax }: RunOptions): Promise<Outcome> {
  const parts = Array.from({ length: jobs }, async (_, job): Promise<Outcome> => {
    const from = Math.floor((schedules * job) / jobs);
    const to = Math.floor((schedules * (job + 1)) / jobs);
    const args = ["--schedules", to - from, "--seed", seed + from, "--differences", differencesMax, "--part"];
    const child = spawn(process.execPath, [process.argv[1] as string, ...args.map(String)], {
      stdio: ["ignore", "pipe", "inherit"],
    });
    let output = "";
    child.stdout.setEncoding("utf8").on("data", (text: string) => {
      output += text;
    });
    const [code] = (await once(child, "close")) as [number | null];
    if (code !== 0) throw new Error(`a part of the run ended with ${code}`);
    return JSON.parse(output) as Outcome;
  });
  return (await Promise.all(parts)).reduce(added, nothing);
}

const grouped = (n: number): string => String(n).replace(/\B(?=(\d{3})+$)/g, ",");

/** Describes the result for people. The last line is the most important one. */
function summaryOf({ schedules, steps, reached, failures }: Outcome, startedMs: number): string[] {
  const seconds = (performance.now() - startedMs) / 1000;
  const end = failures.length === 0 ? "no violation" : `violations in ${failures.length}`;
  return [
    ...Object.entries(reached).map(([name, count]) => `  ${grouped(count).padStart(11)}  ${name}`),
    `${seconds.toFixed(1)} s, ${grouped(Math.round(steps / seconds))} steps a second`,
    `${schedules} schedules, ${grouped(steps)} steps: ${end}`,
  ];
}

const usage = `usage: npm run raft-oracle -- [--schedules COUNT] [--seed N] [--jobs N] [--differences N]
       npm run raft-oracle -- --schedule TEXT

  --schedules COUNT  random schedules to run (10000)
  --seed N           the seed of the first of them (1)
  --jobs N           processes that run them (1)
  --differences N    stop after this number of failed seeds. 1 explains the first one (1)
  --schedule TEXT    one schedule, as printed with a violation

Exit codes: 0 no violation, 1 a violation, 2 invalid options.`;

/** Options with numbers, and their defaults. */
const counts = { schedules: "10000", seed: "1", jobs: "1", differences: "1" } as const;
type Counts = Record<keyof typeof counts, number>;

interface Options extends Counts {
  readonly schedule: string | undefined;
  readonly help: boolean;
  /** Whether this process runs a part of the schedules for another one. */
  readonly part: boolean;
}

/** @throws Error for invalid options. */
function readOptions(args: readonly string[]): Options {
  const text = { type: "string" } as const;
  const flag = { type: "boolean", default: false } as const;
  const { values } = parseArgs({
    args: [...args],
    options: {
      ...{ schedules: text, seed: text, jobs: text, differences: text, schedule: text },
      ...{ part: flag, help: flag },
    },
  });
  const found: Counts = { schedules: 0, seed: 0, jobs: 0, differences: 0 };
  for (const name of Object.keys(counts) as (keyof Counts)[]) {
    const value = values[name] ?? counts[name];
    const number = Number(value);
    if (!/^\d+$/.test(value) || !Number.isSafeInteger(number) || (number === 0 && name !== "seed")) {
      throw new Error(`--${name} needs a whole number, not ${value}`);
    }
    found[name] = number;
  }
  return { ...found, schedule: values.schedule, part: values.part, help: values.help };
}

/**
 * The command `npm run raft-oracle`.
 *
 * @returns the exit code.
 */
export async function main(args: readonly string[], print: (line: string) => void): Promise<number> {
  let options: Options;
  let schedule: Schedule | undefined;
  try {
    options = readOptions(args);
    if (options.schedule !== undefined) schedule = parseSchedule(options.schedule);
  } catch (error) {
    print(`${errorText(error)}\n\n${usage}`);
    return 2;
  }
  if (options.help) {
    print(usage);
    return 0;
  }
  const startedMs = performance.now();
  const binary = realBinary("raft-oracle");
  if (binary === undefined) {
    print('raft-oracle is missing; "npm run peers -- --only raft-oracle" builds it');
    return 2;
  }
  const library = new Library(binary);
  try {
    if (schedule !== undefined) return runOne(library, schedule, print);
    const { schedules, seed, jobs, differences: differencesMax } = options;
    const choice = { schedules, seed, differencesMax };
    const outcome = jobs > 1 ? await shared(jobs, choice) : run(library, choice);
    if (options.part) {
      print(JSON.stringify(outcome));
      return 0;
    }
    for (const failure of outcome.failures) {
      print(`seed ${failure.seed} fails: ${failure.violation}`);
      if (differencesMax === 1) print(report(shrink(generate(library, failure.seed))));
    }
    for (const line of summaryOf(outcome, startedMs)) print(line);
    return outcome.failures.length === 0 ? 0 : 1;
  } finally {
    library.close();
  }
}

function runOne(library: Library, schedule: Schedule, print: (line: string) => void): number {
  const cluster = replay(library, schedule);
  print(cluster.violation === undefined ? "no violation" : report(cluster));
  return cluster.violation === undefined ? 0 : 1;
}
