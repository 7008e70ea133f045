import type { MemorySizes } from "@quorate/base";
import type { MetricsWriter, Sample } from "./exposition.ts";

const samples = (sizes: Partial<MemorySizes>): Sample[] =>
  Object.entries(sizes).map(([name, bytes]) => [{ account: name.replace(/[A-Z]/g, "_$&").toLowerCase() }, bytes]);

export function memoryMetrics(
  w: MetricsWriter,
  totalBytes: number,
  limits: MemorySizes,
  used: Partial<MemorySizes>,
): void {
  w.gauge("quorate_memory_limit_bytes", "The value of --memory-limit, or its default.", totalBytes);
  w.metric("quorate_memory_account_limit_bytes", "gauge", "The memory that an account may use.", samples(limits));
  w.metric("quorate_memory_account_used_bytes", "gauge", "The memory that an account uses.", samples(used));
}
