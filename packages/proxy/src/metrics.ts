/** Counters of the proxy, with the names of etcd's proxy. */
export class ProxyMetrics {
  cacheHits = 0;
  cacheMisses = 0;
  /** Number of answers in the cache. */
  cacheKeys = 0;
  /** Number of events that were sent to more than one watcher, without the first. */
  eventsShared = 0;
  /** Number of watchers that use the watch of another one. */
  watchersShared = 0;

  text(): string {
    const rows: readonly (readonly [name: string, type: string, help: string, value: number])[] = [
      ["cache_hits_total", "gauge", "Reads that the proxy answered from its cache.", this.cacheHits],
      ["cache_keys_total", "gauge", "Answers that the cache holds now.", this.cacheKeys],
      ["cache_misses_total", "gauge", "Reads that found no fresh answer in the cache.", this.cacheMisses],
      [
        "events_coalescing_total",
        "counter",
        "Extra copies of events for watchers that share a watch.",
        this.eventsShared,
      ],
      ["watchers_coalescing_total", "gauge", "Watchers that share the watch of another one.", this.watchersShared],
    ];
    return rows
      .map(([name, type, help, value]) => {
        const full = `etcd_grpc_proxy_${name}`;
        return `# HELP ${full} ${help}\n# TYPE ${full} ${type}\n${full} ${value}\n`;
      })
      .join("");
  }
}
