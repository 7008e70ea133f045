import { readOfProcessTree } from "./usage.ts";

/** The memory of processes, in megabytes (2^20 bytes). */
export interface Memory {
  readonly rssMegabytes: number;
  /** Heaps and stacks. */
  readonly anonMegabytes: number;
  /** Files mapped into memory: programs, libraries, and the database of etcd. */
  readonly fileMegabytes: number;
  readonly shmemMegabytes: number;
}

/** Parses the text of `/proc/PID/status`. */
export function parseMemory(status: string): Memory {
  const megabytes = (name: string): number =>
    Number(new RegExp(`^${name}:\\s+(\\d+) kB`, "m").exec(status)?.[1] ?? 0) / 1024;
  return {
    rssMegabytes: megabytes("VmRSS"),
    anonMegabytes: megabytes("RssAnon"),
    fileMegabytes: megabytes("RssFile"),
    shmemMegabytes: megabytes("RssShmem"),
  };
}

/** Returns the current memory of a process and its children. */
export function memoryOf(pid: number): Memory {
  const parts = readOfProcessTree(pid, "status").map(parseMemory);
  const sum = (name: keyof Memory): number => parts.reduce((total, part) => total + part[name], 0);
  return {
    rssMegabytes: sum("rssMegabytes"),
    anonMegabytes: sum("anonMegabytes"),
    fileMegabytes: sum("fileMegabytes"),
    shmemMegabytes: sum("shmemMegabytes"),
  };
}
