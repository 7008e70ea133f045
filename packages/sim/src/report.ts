import { withStatement } from "./invariants/catalogue.ts";
import type { RunResult } from "./seed-run.ts";
import { eventsDefault } from "./plan.ts";
import type { Note } from "./world.ts";

/** Number of timeline entries that a report shows. */
const notesShown = 100;

/** The last line for a run without a failure. */
export function heldLine(
  run: Pick<RunResult, "seed" | "events" | "trace"> & Partial<Pick<RunResult, "policyActions">>,
): string {
  const { seed, events, trace, policyActions = [] } = run;
  const actions = policyActions.length === 0 ? "" : `, policy: ${policyActions.join(" ")}`;
  return `seed ${seed}: held, ${events} events, trace ${trace}${actions}`;
}

/** Returns the command that repeats a run. */
export function replayCommand({ seed, plan }: RunResult, faults: readonly number[] | undefined): string {
  const parts = [`npm run sim -- --seed ${seed}`];
  parts.push(`--members ${plan.members}`);
  if (plan.hasPolicy) parts.push("--policy");
  if (plan.bootstrapsWithMajority) parts.push("--majority");
  if (plan.events !== eventsDefault || plan.hasPolicy) parts.push(`--events ${plan.events}`);
  if (faults !== undefined) parts.push(`--faults ${faults.length === 0 ? "0" : faults.join(",")}`);
  return parts.join(" ");
}

/** Formats the end of the timeline. */
export const timelineLines = (notes: readonly Note[]): string[] =>
  notes.slice(-notesShown).map(({ atUs, event, text }) => {
    const seconds = (atUs / 1_000_000).toFixed(6).padStart(12);
    return `  ${seconds} s  ${String(event).padStart(7)}  ${text}`;
  });

/** Formats the full report of a failed run: timeline, faults, broken invariant, and the command to repeat it. */
export function failureLines(
  result: RunResult,
  shrunk: readonly number[] | undefined = result.plan.onlyFaults && [...result.plan.onlyFaults],
): string[] {
  const { seed, failure, notes, faults, events, seconds, trace } = result;
  const lines: string[] = ["timeline:", ...timelineLines(notes)];
  lines.push("faults:");
  for (const { number, text } of faults) lines.push(`  ${number}: ${text}`);
  if (faults.length === 0) lines.push("  none");
  lines.push(`${withStatement(failure?.invariant ?? "")}: ${failure?.message}`);
  lines.push(
    `seed ${seed}: ${failure?.invariant} failed after ${events} events (${seconds.toFixed(3)} s), trace ${trace}`,
  );
  lines.push(`replay: ${replayCommand(result, shrunk)}`);
  return lines;
}
