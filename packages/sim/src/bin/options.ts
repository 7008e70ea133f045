/** Options of the command `npm run sim`. */
export interface SimOptions {
  readonly seed: number;
  /** How many seeds to run; 0 runs `seed` alone. */
  readonly seeds: number;
  readonly from: number;
  readonly jobs: number;
  readonly members: number | undefined;
  readonly events: number | undefined;
  readonly faults: ReadonlySet<number> | undefined;
  readonly scenario: string | undefined;
  readonly hasPolicy: boolean;
  readonly bootstrapsWithMajority: boolean;
  /** Prints the log lines of the members. */
  readonly logs: boolean;
  /** Also prints a line for each seed that does not fail. */
  readonly each: boolean;
  /** Runs promises by Node's event loop instead of draining the microtask queue after each event. */
  readonly slowly: boolean;
  /** Reports a failing seed without searching for the smallest set of faults. */
  readonly quick: boolean;
  /** This process runs a part of the seeds for another one. */
  readonly part: boolean;
  /** Options that the other processes get as well. */
  readonly shared: readonly string[];
}

export const usage = `usage: npm run sim -- [--seed N | --seeds COUNT [--from N] [--jobs N] [--each]] [options]

  --seed N        run this seed (1); the same seed gives the same run, event for event
  --seeds COUNT   run this many seeds
  --from N        first seed (the one of --seed)
  --jobs N        processes that share the seeds (1)
  --each          also print a line for each seed that does not fail
  --members N     members at the start, 1 to 7 (the seed decides)
  --events N      events in the phase with faults (10000)
  --faults LIST   inject only the faults with these numbers, such as 3,9
  --policy        give the members zones and spares, and let the policy choose the voters; doubles the default of --events
  --majority      give the members --bootstrap-with-majority (the seed decides)
  --scenario ID   run a scenario of the fault catalogue, such as M24; only with the options for seeds, --logs and --slowly
  --logs          print the log lines of the members
  --quick         report a failing run without searching for the fewest faults that break it
  --slowly        run promises by Node's event loop: the same runs, but slower

Exit code: 0 when no invariant was broken, 1 when one was, 2 when the arguments are invalid.`;

const numbers = ["seed", "seeds", "from", "jobs", "members", "events"] as const;
const texts = ["faults", "scenario"] as const;
const switches = ["policy", "majority", "logs", "each", "slowly", "quick", "part"] as const;

/** Smallest and largest value of the options that have bounds of their own. */
const bounds: Readonly<Record<string, readonly [number, number]>> = {
  seeds: [1, Number.MAX_SAFE_INTEGER],
  jobs: [1, 64],
  members: [1, 7],
};

function numberProblem(name: string, value: string): string | undefined {
  if (!/^\d+$/.test(value)) return `--${name} needs a whole number, not ${value}`;
  const [least, most] = bounds[name] ?? [0, Number.MAX_SAFE_INTEGER];
  const number = Number(value);
  return number < least || number > most ? `--${name} is ${least} to ${most}, not ${value}` : undefined;
}

const listProblem = (value: string): string | undefined =>
  /^\d+(,\d+)*$/.test(value) ? undefined : `--faults needs numbers with commas between them, not ${value}`;

/** Returns the options, or a text that says why they are invalid. */
export function parseSimOptions(args: readonly string[]): SimOptions | string {
  const given = new Map<string, string>();
  const shared: string[] = [];
  for (let i = 0; i < args.length; i++) {
    const [name = "", inline] = (args[i] as string).replace(/^--/, "").split("=", 2);
    if ((switches as readonly string[]).includes(name)) {
      given.set(name, "1");
      if (name !== "part") shared.push(`--${name}`);
      continue;
    }
    const isNumber = (numbers as readonly string[]).includes(name);
    if (!isNumber && !(texts as readonly string[]).includes(name)) return `unknown option ${args[i]}`;
    if (inline === undefined) i += 1;
    const value = inline ?? args[i];
    if (value === undefined) return `--${name} needs a value`;
    const problem = isNumber ? numberProblem(name, value) : name === "faults" ? listProblem(value) : undefined;
    if (problem !== undefined) return problem;
    given.set(name, value);
    if (!["seed", "seeds", "from", "jobs"].includes(name)) shared.push(`--${name}`, value);
  }
  const number = (name: (typeof numbers)[number], otherwise: number): number => Number(given.get(name) ?? otherwise);
  const optional = (name: (typeof numbers)[number]): number | undefined =>
    given.has(name) ? Number(given.get(name)) : undefined;
  if (given.has("scenario")) {
    const strange = ["members", "events", "faults", "jobs", "policy", "majority"].find((name) => given.has(name));
    if (strange !== undefined) return `--${strange} does not go with --scenario, whose scripts say what they need`;
  }
  const faults = given.get("faults");
  return {
    seed: number("seed", 1),
    seeds: number("seeds", 0),
    from: number("from", number("seed", 1)),
    jobs: number("jobs", 1),
    members: optional("members"),
    events: optional("events"),
    faults: faults === undefined ? undefined : new Set(faults.split(",").map(Number)),
    scenario: given.get("scenario"),
    hasPolicy: given.has("policy"),
    bootstrapsWithMajority: given.has("majority"),
    logs: given.has("logs"),
    each: given.has("each"),
    slowly: given.has("slowly"),
    quick: given.has("quick"),
    part: given.has("part"),
    shared,
  };
}
