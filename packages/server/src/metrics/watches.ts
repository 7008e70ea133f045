// The descriptions are derived from etcd and Prometheus's Go libraries, Apache License 2.0. See NOTICE.
import type { WatchHub } from "@quorate/watch";
import type { MetricsWriter } from "./exposition.ts";

/** Writes the metrics of watchers. */
export function watchMetrics(w: MetricsWriter, watches: WatchHub): void {
  w.gauge("etcd_debugging_mvcc_watch_stream_total", "Total number of watch streams.", watches.channelCount);
  w.gauge("etcd_debugging_mvcc_watcher_total", "Total number of watchers.", watches.watcherCount);
  w.gauge("etcd_debugging_mvcc_slow_watcher_total", "Total number of unsynced slow watchers.", watches.laggingCount);
  w.counter("etcd_debugging_mvcc_events_total", "Total number of events sent by this member.", watches.eventCount);
  w.gauge(
    "etcd_debugging_mvcc_pending_events_total",
    "Total number of pending events to be sent.",
    watches.pendingCount,
  );
}
