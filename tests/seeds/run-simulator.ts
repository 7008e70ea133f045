import { spawnSync } from "node:child_process";
import { join } from "node:path";
import { bundle } from "../../scripts/lib/bundle.mjs";
import { planted } from "../../scripts/lib/planted.mjs";
import mutants from "../mutants/mutants.json" with { type: "json" };
import { cleanEnvironment, repositoryRoot } from "../support/index.ts";

const simulatorSource = "packages/sim/src/bin/sim.ts";

export const programs = {
  sim: join(repositoryRoot, simulatorSource),
  stories: join(repositoryRoot, "packages/sim/src/bin/stories.ts"),
};

/** Returns the path of a simulator with this bug of `mutants.json`. */
export async function simulatorWith(id: string): Promise<string> {
  const mutant = mutants.find((one) => one.id === id);
  if (mutant === undefined) throw new Error(`there is no planted bug ${id}`);
  const program = join(repositoryRoot, "node_modules/.cache/mutants", `${id}.mjs`);
  await bundle(join(repositoryRoot, simulatorSource), program, planted(mutant));
  return program;
}

/** An error shows this many of the last lines that the simulator printed. */
const linesMax = 150;

/** How the simulator is started. */
export interface SimulatorCommand {
  /** Its path; by default `programs.sim`. */
  readonly program?: string;
  /** Options of Node. */
  readonly flags?: readonly string[];
  readonly args: readonly string[];
  /** Milliseconds. */
  readonly timeoutMs: number;
}

/**
 * Runs the simulator in a new process.
 *
 * @returns the lines that it printed.
 * @throws Error with the last of these lines when a seed fails, or when the time is over.
 */
export function runSimulator({ program = programs.sim, flags = [], args, timeoutMs }: SimulatorCommand): string[] {
  const { status, error, stdout, stderr } = spawnSync(
    process.execPath,
    [...flags, "--conditions=quorate-source", "--enable-source-maps", program, ...args],
    {
      cwd: repositoryRoot,
      env: cleanEnvironment(),
      encoding: "utf8",
      timeout: timeoutMs,
      maxBuffer: 64 << 20,
    },
  );
  const lines = stdout.trim().split("\n");
  if (status === 0) return lines;
  const reason = error?.message ?? `ended with ${status}`;
  const failures = lines.filter((line) => !/^seed \d+: held/.test(line));
  throw new Error([`simulator ${args.join(" ")}: ${reason}`, ...failures.slice(-linesMax), stderr].join("\n"));
}
