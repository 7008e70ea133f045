import type { ServerConfig } from "@quorate/config";

export interface WatchServiceOptions {
  /** Interval of progress notifications for quiet watchers. */
  readonly progressIntervalMs: number;
  /** Responses of at least this size are split if the watcher allows fragments. */
  readonly fragmentBytes: number;
}

/** Clients accept messages of the maximum request size plus this overhead. */
const overheadBytes = 512 * 1024;

export const watchOptions = (config: ServerConfig): WatchServiceOptions => ({
  progressIntervalMs: config.watchProgressNotifyIntervalMs,
  fragmentBytes: config.maxRequestBytes + overheadBytes,
});
