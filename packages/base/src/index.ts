export {
  answered,
  type RpcResult,
  AdaptiveTimeouts,
  noResponse,
  type Deadlines,
  deadlinesFor,
  shareOfCallMs,
  sleepOn,
  timedOut,
  type RpcFailure,
  type NoResponse,
  type TlsFault,
  type RpcTimeout,
  rpcFailureText,
} from "./adaptive-timeouts.ts";
export * from "./bytes.ts";
export * from "./call-failures.ts";
export * from "./calls.ts";
export * from "./control-characters.ts";
export * from "./counter.ts";
export * from "./crc32c.ts";
export * from "./durations.ts";
export * from "./disk-wait.ts";
export * from "./errors.ts";
export { withoutOpensslPrefix } from "./openssl-text.ts";
export { findFastest } from "./find-fastest.ts";
export { type FlagField, flagField, type FlagFields } from "./flag-fields.ts";
export * from "./fair-queue.ts";
export * from "./fifo.ts";
export * from "./free-space.ts";
export * from "./go-quote.ts";
export * from "./grpc-status.ts";
export * from "./fake-file-lock.ts";
export * from "./ids.ts";
export * from "./ip-address.ts";
export * from "./json-scanner.ts";
export * from "./listen-host.ts";
export * from "./log-limit.ts";
export * from "./progress-log.ts";
export * from "./map-ahead.ts";
export * from "./memory-budgets.ts";
export * from "./memory-limits.ts";
export * from "./memory-pool.ts";
export * from "./plural.ts";
export * from "./parent-directory.ts";
export * from "./ports.ts";
export * from "./random.ts";
export * from "./rate-limit.ts";
export * from "./log-throttle.ts";
export * from "./backoff.ts";
export * from "./scheduler.ts";
export * from "./coalescing.ts";
export * from "./steps.ts";
export * from "./task-group.ts";
export * from "./turn-budget.ts";
export * from "./typed-text.ts";
export * from "./utf8-symbols.ts";
export * from "./wrap-words.ts";
export * from "./sparse-bytes.ts";
export * from "./utf8.ts";
export * from "./integer-map.ts";
export * from "./id-map.ts";
export * from "./secrets.ts";
export { MemoryDisk } from "./memory-disk.ts";
export { isLoopbackUrl } from "./loopback.ts";
