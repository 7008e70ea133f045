/** Measures how busy the machine is. */
import { readFileSync } from "node:fs";
import { cpus } from "node:os";

/** Linux counts the threads of the whole machine, also if this process may use only some of its cores. */
const allCores = Math.max(1, cpus().length);

/** Returns the number of other threads that run or wait for a core, per core. Undefined on other systems than Linux. */
export function demandPerCore(): number | undefined {
  if (process.platform !== "linux") return undefined;
  const [, threads] = /(\d+)\/\d+/.exec(readFileSync("/proc/loadavg", "utf8")) ?? [];
  // Some sandboxes always report 0, although this thread runs.
  return Number(threads) > 0 ? (Number(threads) - 1) / allCores : undefined;
}
