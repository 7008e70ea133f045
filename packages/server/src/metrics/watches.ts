import type { WatchHub } from "@quorate/watch";
import type { MetricsWriter } from "./exposition.ts";

/** Writes the metrics of watchers. */
export function watchMetrics(w: MetricsWriter, watches: WatchHub): void {
  w.gauge(
    "etcd_debugging_mvcc_watch_stream_total",
    "Open watch streams. Each can carry many watchers.",
    watches.channelCount,
  );
  w.gauge("etcd_debugging_mvcc_watcher_total", "Active watchers on this member.", watches.watcherCount);
  w.gauge(
    "etcd_debugging_mvcc_slow_watcher_total",
    "Watchers that still have to catch up with the newest revision.",
    watches.laggingCount,
  );
  w.counter("etcd_debugging_mvcc_events_total", "Events delivered to watchers.", watches.eventCount);
  w.gauge(
    "etcd_debugging_mvcc_pending_events_total",
    "Watchers that have caught up, and whose newest events are not sent yet.",
    watches.pendingCount,
  );
}
