/** Statistics of this process from `/proc`. */
import { readdirSync, readFileSync } from "node:fs";
import { availableParallelism, cpus } from "node:os";
import { getHeapStatistics } from "node:v8";

/** Current values. Undefined if the operating system does not provide them. */
export interface ProcessFacts {
  readonly openDescriptors: number | undefined;
  readonly descriptorsMax: number | undefined;
  readonly virtualBytes: number | undefined;
  /** 2^64 − 1 means no limit. */
  readonly virtualBytesMax: number | undefined;
  /** IP traffic of all processes in this network namespace since it was created. */
  readonly receivedBytes: number | undefined;
  readonly sentBytes: number | undefined;
}

/** Returns the number of processors that this process may use, and the number of all processors. */
export function processors(): { readonly usable: number; readonly all: number } {
  return { usable: availableParallelism(), all: cpus().length };
}

/** Returns the size at which V8 ends the process. Node's option `--max-old-space-size` changes it. */
export const heapBytesMax = (): number => getHeapStatistics().heap_size_limit;

/** The value for "no limit". */
const unlimited = 2 ** 64;

function attempt<T>(read: () => T): T | undefined {
  try {
    return read();
  } catch {
    return undefined; // Only Linux has /proc, and some hardened systems hide it.
  }
}

const read = (path: string): string => readFileSync(path, "latin1");

/** Returns the soft limit from a line of `/proc/self/limits`. */
function limit(limits: string | undefined, name: string): number | undefined {
  const text = new RegExp(`^${name} +(\\d+|unlimited)`, "m").exec(limits ?? "")?.[1];
  return text === undefined ? undefined : text === "unlimited" ? unlimited : Number(text);
}

/** Returns a value from `/proc/net/netstat`. Each table there has a line with names and a line with numbers. */
function column(tables: string | undefined, table: string, name: string): number | undefined {
  const [names, numbers] = (tables ?? "").split("\n").filter((line) => line.startsWith(`${table}: `));
  const at = names?.split(" ").indexOf(name) ?? -1;
  const text = at < 0 ? undefined : numbers?.split(" ")[at];
  return text === undefined ? undefined : Number(text);
}

/**
 * Returns the size of the address space in bytes. It is the 23rd field. The program's name may contain spaces, so count
 * after it.
 */
function addressSpace(stat: string): number {
  return Number(stat.slice(stat.lastIndexOf(")") + 2).split(" ")[20]);
}

/** Returns the resident memory of this process in bytes. Undefined on Linux without `/proc`, or without a free descriptor. */
export const residentBytes = (): number | undefined => attempt(() => process.memoryUsage.rss());

/**
 * Returns the resident memory without the pages of files, such as Node's program, which the kernel can drop. Only Linux
 * tells them apart. Undefined like `residentBytes`.
 */
export function anonymousBytes(): number | undefined {
  const kib = attempt(() => /^RssAnon:\s+(\d+)/m.exec(read("/proc/self/status"))?.[1]);
  return kib === undefined ? residentBytes() : Number(kib) * 1024;
}

/** False for the root of a rootless container, who is an ordinary user outside of it. */
export const isRootOfHost = (): boolean =>
  process.geteuid?.() === 0 && attempt(() => /^ *0 +0 /m.test(read("/proc/self/uid_map"))) !== false;

const readLimits = (): string | undefined => attempt(() => read("/proc/self/limits"));

/** Returns how many files and sockets this process may open. Undefined if the operating system does not tell. */
export const descriptorLimit = (): number | undefined => limit(readLimits(), "Max open files");

/** Reads all statistics. Never throws. */
export function processFacts(): ProcessFacts {
  const limits = readLimits();
  const netstat = attempt(() => read("/proc/self/net/netstat"));
  return {
    openDescriptors: attempt(() => readdirSync("/proc/self/fd").length),
    descriptorsMax: descriptorLimit(),
    virtualBytes: attempt(() => addressSpace(read("/proc/self/stat"))),
    virtualBytesMax: limit(limits, "Max address space"),
    receivedBytes: column(netstat, "IpExt", "InOctets"),
    sentBytes: column(netstat, "IpExt", "OutOctets"),
  };
}
