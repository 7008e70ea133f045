import type { MemoryPool, MemorySizes } from "@quorate/base";
import { remoteOf } from "@quorate/calls";
import type { MetricsWriter, Sample } from "./exposition.ts";

const samples = (sizes: Readonly<Record<string, number>>): Sample[] =>
  Object.entries(sizes).map(([name, bytes]) => [{ account: name.replace(/[A-Z]/g, "_$&").toLowerCase() }, bytes]);

export interface MemoryUse {
  readonly limits: MemorySizes;
  /** Of the budgets outside the pool. */
  readonly used: Partial<MemorySizes>;
  readonly pool: MemoryPool;
}

/** The pool appears as its budgets. The limit of each one is what it may hold now. */
export function memoryMetrics(w: MetricsWriter, totalBytes: number, { limits, used, pool }: MemoryUse): void {
  const { pool: _poolBytes, ...fixed } = limits;
  const log = pool.cacheBytesMax(fixed.log);
  const pooled = (size: "bytes" | "bytesMax"): Sample[] =>
    Object.entries(pool.budgets).map(([account, budget]) => [{ account }, budget[size]]);
  w.own("quorate_memory_limit_bytes", totalBytes);
  w.own("quorate_memory_account_limit_bytes", [...pooled("bytesMax"), ...samples({ ...fixed, log })]);
  w.own("quorate_memory_account_used_bytes", [...pooled("bytes"), ...samples(used)]);
  holderMetrics(w, pool);
}

const nearlyFull = 0.8;

/** Names only addresses, because the metrics need no login. */
function holderMetrics(w: MetricsWriter, { budgets }: MemoryPool): void {
  const holders = Object.entries(budgets).flatMap(([name, budget]): Sample[] => {
    const largest = budget.bytes >= nearlyFull * budget.bytesMax ? budget.largest() : undefined;
    return largest === undefined
      ? []
      : [[{ account: name, remote: remoteOf(largest.peer) }, largest.bytes / budget.bytes]];
  });
  w.own("quorate_memory_account_largest_holder_ratio", holders);
}
