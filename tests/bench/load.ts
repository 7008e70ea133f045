import { realBinary, runProgram } from "../support/index.ts";

export type Workload = "put" | "get-linearizable";

/** The key that the get workloads read. */
export const probeKey = "probe/00000000000000000000000000";
export const probeValue: string = "v".repeat(256);

/** The prefix of the keys that are written before the start. */
export const prefix = "prefix/";
export const prefixEnd = "prefix0";

/** The command of the load generator, and its first arguments. */
const commands: Readonly<Record<Workload, readonly string[]>> = {
  put: ["put", "--key-size=32", "--key-space-size=100000"],
  "get-linearizable": ["range", probeKey, "--consistency=l"],
};

/** The results of the load generator. */
export interface LoadResult {
  readonly requests: number;
  readonly requestsPerSecond: number;
  readonly p50Ms: number;
  readonly p99Ms: number;
  readonly errors: number;
}

/** One run of the load generator. */
export interface Load {
  readonly workload: Workload;
  readonly endpoints: readonly string[];
  readonly clients: number;
  readonly requests: number;
  /** The size of the values to write. 256 by default. */
  readonly valueBytes?: number;
}

const connectionsMax = 100;

export function runLoad({ workload, endpoints, clients, requests, valueBytes = 256 }: Load): Promise<LoadResult> {
  return runGenerator(endpoints, requests, [
    ...commands[workload],
    ...(workload === "put" ? [`--val-size=${valueBytes}`] : []),
    `--clients=${clients}`,
    `--conns=${Math.min(clients, connectionsMax)}`,
  ]);
}

/** Runs etcd's load generator. */
export async function runGenerator(
  endpoints: readonly string[],
  requests: number,
  args: readonly string[],
): Promise<LoadResult> {
  const generator = realBinary("benchmark");
  if (generator === undefined) throw new Error('benchmark is missing; "npm run peers" builds it');
  const common = [`--endpoints=${endpoints.join(",")}`, `--total=${requests}`, "--precise"];
  const { code, stdout, stderr } = await runProgram(generator, [...args, ...common], { timeoutMs: 300_000 });
  if (code !== 0) throw new Error(`benchmark ${args.join(" ")} ended with ${code}: ${lastLines(stderr + stdout)}`);
  return parseReport(stdout, requests);
}

function lastLines(text: string): string {
  return text.trimEnd().split("\n").slice(-3).join(" | ");
}

/**
 * Parses the report of the load generator.
 *
 * @throws Error if there is no report, or if no request succeeded.
 */
export function parseReport(text: string, requests: number): LoadResult {
  const [rate] = numbersAfter(text, /Requests\/sec:\s+([\d.e+-]+)/g);
  const [p50] = numbersAfter(text, /^\s*50% in ([\d.e+-]+) secs/gm);
  const [p99] = numbersAfter(text, /^\s*99% in ([\d.e+-]+) secs/gm);
  if (rate === undefined || p50 === undefined || p99 === undefined) {
    throw new Error(`no report from the load generator: ${lastLines(text)}`);
  }
  const errors = numbersAfter(text.split("Error distribution:").slice(1).join("\n"), /^\s*\[(\d+)\]/gm);
  return {
    requests,
    requestsPerSecond: rate,
    p50Ms: p50 * 1000,
    p99Ms: p99 * 1000,
    errors: sum(errors),
  };
}

function numbersAfter(text: string, pattern: RegExp): number[] {
  return [...text.matchAll(pattern)].map((match) => Number(match[1]));
}

function sum(values: readonly number[]): number {
  return values.reduce((total, value) => total + value, 0);
}
