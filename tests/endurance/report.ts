/** The record of a run, and its plot. */
import { linePlot } from "../bench/line-plot.ts";
import type { Calls } from "./calls.ts";
import type { Sample } from "./level.ts";

export interface Report {
  readonly node: string;
  readonly seed: number;
  readonly minutes: number;
  readonly isLimitEnforced: boolean;
  readonly succeeded: Calls["succeeded"];
  readonly faults: Calls["faults"];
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

const labels: Readonly<Record<string, string>> = {
  "m1 disk": "data directory, MiB",
  "m1 memory": "resident memory, MiB",
  "m1 descriptors": "open descriptors",
  "m1 heap": "heap after GC, MiB",
  "write p50": "median write, ms",
};

export function endurancePlot({ succeeded, samples }: Report): string {
  const counts = (["write", "lock", "connection"] as const).map(
    (kind) => `${(succeeded[kind] ?? 0).toLocaleString("en")} ${kind}s`,
  );
  const lines = Object.entries(labels).map(([key, name]) => ({
    name,
    points: samples.flatMap(({ minute: x, [key]: y }) => (y === undefined ? [] : [{ x, y }])),
  }));
  return linePlot({ title: `One member during ${counts.join(", ")}`, xTitle: "minutes", lines, linearX: true });
}
