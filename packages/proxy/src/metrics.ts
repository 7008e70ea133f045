// The descriptions are derived from etcd and Prometheus's Go libraries, Apache License 2.0. See NOTICE.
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
      ["cache_hits_total", "gauge", "Total number of cache hits", this.cacheHits],
      ["cache_keys_total", "gauge", "Total number of keys/ranges cached", this.cacheKeys],
      ["cache_misses_total", "gauge", "Total number of cache misses", this.cacheMisses],
      ["events_coalescing_total", "counter", "Total number of events coalescing", this.eventsShared],
      ["watchers_coalescing_total", "gauge", "Total number of current watchers coalescing", this.watchersShared],
    ];
    return rows
      .map(([name, type, help, value]) => {
        const full = `etcd_grpc_proxy_${name}`;
        return `# HELP ${full} ${help}\n# TYPE ${full} ${type}\n${full} ${value}\n`;
      })
      .join("");
  }
}
