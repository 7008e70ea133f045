/** The record of a run. */
import type { Calls } from "./calls.ts";
import type { Sample } from "./level.ts";

export interface Report {
  readonly node: string;
  readonly seed: number;
  readonly minutes: number;
  readonly isLimitEnforced: boolean;
  readonly succeeded: Calls["succeeded"];
  readonly faults: Calls["faults"];
  readonly causes: Calls["causes"];
  /** Outside a fault. */
  readonly failedCalls: readonly string[];
  readonly peaksMiB: Readonly<Record<string, number>>;
  readonly samples: readonly Sample[];
}

/** Returns JSON with one line for each sample. */
export function reportText({ samples, ...summary }: Report): string {
  const lines = samples.map((sample) => `    ${JSON.stringify(sample)}`).join(",\n");
  return `${JSON.stringify(summary, undefined, 2).slice(0, -2)},\n  "samples": [\n${lines}\n  ]\n}\n`;
}
