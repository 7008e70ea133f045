import { readdirSync, readFileSync, writeFileSync } from "node:fs";

// The kernel counts CPU time in units of 1/100 s on every architecture that Node supports.
const microsecondsPerTick = 10_000;

/** The resources that processes have used. */
export interface Usage {
  /** User and system time in microseconds, in steps of 10 ms. */
  readonly cpuMicros: number;
  /** The highest resident memory of the largest process, in megabytes. */
  readonly peakMegabytes: number;
}

/** Returns the process and all its descendants. */
export function processTreeOf(pid: number): number[] {
  const children = readdirSync(`/proc/${pid}/task`).flatMap((thread) => {
    try {
      return readFileSync(`/proc/${pid}/task/${thread}/children`, "utf8").trim().split(" ").filter(Boolean).map(Number);
    } catch {
      return []; // The thread has just ended.
    }
  });
  return [pid, ...children.flatMap(processTreeOf)];
}

function cpuTicks(pid: number): number {
  const stat = readFileSync(`/proc/${pid}/stat`, "utf8");
  const fields = stat.slice(stat.lastIndexOf(")") + 2).split(" "); // These start at field 3. utime is 14, stime is 15.
  return Number(fields[11]) + Number(fields[12]);
}

function peakKilobytes(pid: number): number {
  return Number(/^VmHWM:\s+(\d+) kB/m.exec(readFileSync(`/proc/${pid}/status`, "utf8"))?.[1] ?? 0);
}

/** Reads the usage of processes and their children so far. */
export function usageOf(pids: readonly number[]): Usage {
  const all = pids.flatMap(processTreeOf);
  return {
    cpuMicros: all.reduce((ticks, pid) => ticks + cpuTicks(pid), 0) * microsecondsPerTick,
    peakMegabytes: Math.max(...all.map(peakKilobytes)) / 1024,
  };
}

/** Reads the exact CPU time of the threads that run now. */
export function threadMicrosOf(pids: readonly number[]): number {
  const threads = pids.flatMap((pid) => readdirSync(`/proc/${pid}/task`).map((id) => `/proc/${pid}/task/${id}`));
  return threads.reduce((sum, path) => sum + Number.parseInt(readFileSync(`${path}/schedstat`, "utf8")) / 1000, 0);
}

export function mainThreadMicrosOf(pid: number): number {
  return Number.parseInt(readFileSync(`/proc/${pid}/schedstat`, "utf8")) / 1000;
}

/** Resets the highest resident memory to the current one. */
export function resetPeak(pids: readonly number[]): void {
  for (const pid of pids) writeFileSync(`/proc/${pid}/clear_refs`, "5");
}
