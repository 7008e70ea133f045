/** How long each target has been fuzzed: the sum of all runs whose inputs were kept. */
import { existsSync, readFileSync, renameSync, writeFileSync } from "node:fs";

interface Total {
  /** CPU time, because the elapsed time depends on the other processes of the machine. */
  readonly cpuSeconds: number;
  readonly executions: number;
}

/** Adds a run to the total of its target in the JSON file `file`. */
export function addToTotals(file: string, target: string, run: Total): void {
  const totals = (existsSync(file) ? JSON.parse(readFileSync(file, "utf8")) : {}) as Record<string, Total>;
  const before = totals[target] ?? { cpuSeconds: 0, executions: 0 };
  const total = {
    cpuSeconds: before.cpuSeconds + Math.floor(run.cpuSeconds),
    executions: before.executions + run.executions,
  };
  const sorted = Object.entries({ ...totals, [target]: total }).toSorted(([a], [b]) => (a < b ? -1 : 1));
  // A run of another target may read the file at this moment.
  const fresh = `${file}.${process.pid}`;
  writeFileSync(fresh, `${JSON.stringify(Object.fromEntries(sorted), undefined, 2)}\n`);
  renameSync(fresh, file);
}
