import type { LoadResult } from "./load.ts";

/** The result of one server program, workload and round. */
export interface Cell extends LoadResult {
  readonly round: number;
  readonly server: string;
  readonly workload: string;
  readonly cpuMicrosPerRequest: number;
  readonly peakMegabytes: number;
}

type Metric = "requestsPerSecond" | "p50Ms" | "p99Ms" | "cpuMicrosPerRequest" | "peakMegabytes";

const columns: readonly { metric: Metric; title: string; digits: number }[] = [
  { metric: "requestsPerSecond", title: "req/s", digits: 0 },
  { metric: "p50Ms", title: "p50 ms", digits: 2 },
  { metric: "p99Ms", title: "p99 ms", digits: 2 },
  { metric: "cpuMicrosPerRequest", title: "CPU µs/req", digits: 1 },
  { metric: "peakMegabytes", title: "peak MB", digits: 0 },
];

/** Returns the middle value, or the mean of the two middle values. */
export function median(values: readonly number[]): number {
  const sorted = [...values].sort((a, b) => a - b);
  const half = sorted.length >> 1;
  const upper = sorted[half] ?? Number.NaN;
  return sorted.length % 2 === 1 ? upper : ((sorted[half - 1] ?? Number.NaN) + upper) / 2;
}

function line(workload: string, server: string, values: readonly string[]): string {
  return `${workload.padEnd(12)}${server.slice(-16).padEnd(16)}${values.map((value) => value.padStart(12)).join("")}`;
}

/**
 * Returns the table of the medians over all rounds. Each further server is divided by the first one within each round,
 * and the median of these ratios is shown.
 */
export function formatTable(cells: readonly Cell[], servers: readonly string[]): string {
  const titles = columns.map(({ title }) => title);
  const lines = [line("workload", "server", titles)];
  for (const workload of new Set(cells.map((cell) => cell.workload))) {
    const series = servers.map((server) => cells.filter((c) => c.server === server && c.workload === workload));
    for (const [at, own] of series.entries()) {
      const medians = columns.map(({ metric, digits }) => median(own.map((cell) => cell[metric])).toFixed(digits));
      lines.push(line(at === 0 ? workload : "", servers[at] as string, own.length === 0 ? ["failed"] : medians));
      const pairs = own.flatMap((cell) => {
        const base = series[0]?.find(({ round }) => round === cell.round);
        return base === undefined ? [] : [{ cell, base }];
      });
      if (at === 0 || pairs.length === 0) continue;
      const ratioOf = (metric: Metric): number => median(pairs.map(({ cell, base }) => cell[metric] / base[metric]));
      const ratios = columns.map(({ metric }) => `${ratioOf(metric).toFixed(2)}×`);
      lines.push(line("", "ratio", ratios));
    }
  }
  return lines.join("\n");
}
