import type { MemorySizes, SharedMemoryBudget } from "@quorate/base";
import { remoteOf } from "@quorate/calls";
import type { MetricsWriter, Sample } from "./exposition.ts";

const samples = (sizes: Partial<MemorySizes>): Sample[] =>
  Object.entries(sizes).map(([name, bytes]) => [{ account: name.replace(/[A-Z]/g, "_$&").toLowerCase() }, bytes]);

export function memoryMetrics(
  w: MetricsWriter,
  totalBytes: number,
  limits: MemorySizes,
  used: Partial<MemorySizes>,
): void {
  w.own("quorate_memory_limit_bytes", totalBytes);
  w.own("quorate_memory_account_limit_bytes", samples(limits));
  w.own("quorate_memory_account_used_bytes", samples(used));
}

const nearlyFull = 0.8;

/** Names only addresses, because the metrics need no login. */
export function holderMetrics(w: MetricsWriter, budgets: Readonly<Record<string, SharedMemoryBudget>>): void {
  const holders = Object.entries(budgets).flatMap(([name, budget]): Sample[] => {
    const largest = budget.bytes >= nearlyFull * budget.bytesMax ? budget.largest() : undefined;
    return largest === undefined
      ? []
      : [[{ account: name, remote: remoteOf(largest.peer) }, largest.bytes / budget.bytes]];
  });
  w.own("quorate_memory_account_largest_holder_ratio", holders);
}
