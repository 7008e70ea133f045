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

/** A thread or a child can end at any time after the kernel has listed it. */
function unlessEnded(read: () => string[]): string[] {
  try {
    return read();
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    if (code === "ENOENT" || code === "ESRCH") return [];
    throw error;
  }
}

/** Reads a file of `/proc` for each thread of a process. */
function readOfThreads(pid: number, file: string): string[] {
  return readdirSync(`/proc/${pid}/task`).flatMap((thread) =>
    unlessEnded(() => [readFileSync(`/proc/${pid}/task/${thread}/${file}`, "utf8")]),
  );
}

/** Reads a file of `/proc` for a process and each of its descendants. @throws Error if the process itself is gone. */
export function readOfProcessTree(pid: number, file: string): string[] {
  const children = readOfThreads(pid, "children").flatMap((list) => list.match(/\d+/g) ?? []);
  return [
    readFileSync(`/proc/${pid}/${file}`, "utf8"),
    ...children.flatMap((child) => unlessEnded(() => readOfProcessTree(Number(child), file))),
  ];
}

function cpuTicks(stat: string): number {
  const fields = stat.slice(stat.lastIndexOf(")") + 2).split(" "); // These start at field 3. utime is 14, stime is 15.
  return Number(fields[11]) + Number(fields[12]);
}

function peakKilobytes(status: string): number {
  return Number(/^VmHWM:\s+(\d+) kB/m.exec(status)?.[1] ?? 0);
}

/** Reads the usage of processes and their children so far. */
export function usageOf(pids: readonly number[]): Usage {
  const read = (file: string): string[] => pids.flatMap((pid) => readOfProcessTree(pid, file));
  return {
    cpuMicros: read("stat").reduce((ticks, stat) => ticks + cpuTicks(stat), 0) * microsecondsPerTick,
    peakMegabytes: Math.max(...read("status").map(peakKilobytes)) / 1024,
  };
}

/** Reads how many bytes the processes have given to the disk so far. Each changed page counts once for each fsync. */
export function writtenBytesOf(pids: readonly number[]): number {
  const texts = pids.flatMap((pid) => readOfProcessTree(pid, "io"));
  return texts.reduce((sum, text) => sum + Number(/^write_bytes: (\d+)/m.exec(text)?.[1]), 0);
}

/** Reads the exact CPU time of the threads that run now. */
export function threadMicrosOf(pids: readonly number[]): number {
  const stats = pids.flatMap((pid) => readOfThreads(pid, "schedstat"));
  return stats.reduce((sum, stat) => sum + Number.parseInt(stat) / 1000, 0);
}

/** Returns a function that reads the exact CPU time of a process since this call. A thread that has ended adds nothing. */
export function startThreadMeter(pid: number): () => number {
  const read = (): (readonly [string, number])[] =>
    readdirSync(`/proc/${pid}/task`).flatMap((thread) =>
      unlessEnded(() => [readFileSync(`/proc/${pid}/task/${thread}/schedstat`, "utf8")]).map(
        (stat) => [thread, Number.parseInt(stat) / 1000] as const,
      ),
    );
  const before = new Map(read());
  return () => read().reduce((sum, [thread, micros]) => sum + micros - (before.get(thread) ?? 0), 0);
}

export function mainThreadMicrosOf(pid: number): number {
  return Number.parseInt(readFileSync(`/proc/${pid}/schedstat`, "utf8")) / 1000;
}

/** Resets the highest resident memory to the current one. */
export function resetPeak(pids: readonly number[]): void {
  for (const pid of pids) writeFileSync(`/proc/${pid}/clear_refs`, "5");
}
