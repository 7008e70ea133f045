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
  w.own("quorate_memory_limit_bytes", totalBytes);
  w.own("quorate_memory_account_limit_bytes", samples(limits));
  w.own("quorate_memory_account_used_bytes", samples(used));
}
