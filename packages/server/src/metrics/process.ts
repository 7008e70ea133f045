import { processFacts, residentBytes } from "@quorate/platform";
import type { MetricsWriter } from "./exposition.ts";

export function usedCpuMs(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1000;
}

/** Metrics of the process, as far as the operating system provides them. */
export function processMetrics(w: MetricsWriter): void {
  w.counter(
    "process_cpu_seconds_total",
    "CPU time that all threads have used, including time in the kernel.",
    usedCpuMs() / 1000,
  );
  const startedSeconds = performance.timeOrigin / 1000;
  w.gauge("process_start_time_seconds", "When this process started, as a Unix timestamp.", startedSeconds);
  const facts = processFacts();
  const known = [
    ["process_resident_memory_bytes", "gauge", "RAM that this process occupies (RSS).", residentBytes()],
    ["process_open_fds", "gauge", "Files, sockets and pipes that this process has open.", facts.openDescriptors],
    ["process_max_fds", "gauge", "How many files, sockets and pipes this process may open.", facts.descriptorsMax],
    ["os_fd_used", "gauge", "The same as process_open_fds.", facts.openDescriptors],
    ["os_fd_limit", "gauge", "The same as process_max_fds.", facts.descriptorsMax],
    ["process_virtual_memory_bytes", "gauge", "Address space that this process has reserved.", facts.virtualBytes],
    [
      "process_virtual_memory_max_bytes",
      "gauge",
      "Address space that this process may reserve.",
      facts.virtualBytesMax,
    ],
    [
      "process_network_receive_bytes_total",
      "counter",
      "Incoming IP traffic of the whole network namespace, in bytes.",
      facts.receivedBytes,
    ],
    [
      "process_network_transmit_bytes_total",
      "counter",
      "Outgoing IP traffic of the whole network namespace, in bytes.",
      facts.sentBytes,
    ],
  ] as const;
  for (const [name, type, help, value] of known) if (value !== undefined) w.metric(name, type, help, [[{}, value]]);
}
