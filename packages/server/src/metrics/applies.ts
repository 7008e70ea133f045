import { KVMethods, LeaseMethods } from "@quorate/api";
import type { CallPeer, UnaryCall } from "@quorate/base";
import { type RaftRequest, RequestKind } from "@quorate/state";
import { exponentialBounds, Histogram, type MetricsWriter, type Sample } from "./exposition.ts";
import { requestNames } from "./request-durations.ts";

/** The methods whose requests are the bodies of entries. */
const paths: ReadonlyMap<number, string> = new Map([
  [RequestKind.put, KVMethods.put],
  [RequestKind.deleteRange, KVMethods.deleteRange],
  [RequestKind.txn, KVMethods.txn],
  [RequestKind.compaction, KVMethods.compact],
  [RequestKind.leaseRevoke, LeaseMethods.leaseRevoke],
]);

/** A slow request. Only the member that has received it knows its connection. */
export type SlowSource = Pick<UnaryCall, "path" | "message" | "user"> & { readonly peer: CallPeer | undefined };

/** Called for each slow request, with etcd's name of its kind. */
export type SlowListener = (operation: string, ms: number, source?: SlowSource) => void;

/** Measures how long entries take to apply, and counts slow entries and slow reads. */
export class ApplyMetrics {
  readonly #slowMs: number;
  readonly #onSlow: SlowListener;
  #slow = 0;
  /** Durations by kind of request, for successful and failed ones. */
  readonly #times: Map<number, { readonly succeeded: Histogram; readonly failed: Histogram }> = new Map();

  /** @param slowMs requests above this duration count as slow. */
  constructor(slowMs: number, onSlow: SlowListener = () => undefined) {
    this.#slowMs = slowMs;
    this.#onSlow = onSlow;
  }

  onApplied(kind: number, succeeded: boolean, ms: number, count: number, request?: RaftRequest, peer?: CallPeer): void {
    let times = this.#times.get(kind);
    if (times === undefined) {
      const bounds = exponentialBounds(0.0001, 2, 20);
      times = { succeeded: new Histogram(bounds), failed: new Histogram(bounds) };
      this.#times.set(kind, times);
    }
    (succeeded ? times.succeeded : times.failed).observe(ms / 1000, count);
    if (ms <= this.#slowMs) return;
    this.#slow += count;
    const source = request && { path: paths.get(kind) ?? "", message: request.body, user: request.username, peer };
    this.#onSlow(requestNames.get(kind) ?? "PUT", ms, source);
  }

  /** Called after a range that did not go through the log. */
  onRead(ms: number, source?: SlowSource): void {
    if (ms <= this.#slowMs) return;
    this.#slow += 1;
    this.#onSlow("Range", ms, source);
  }

  write(w: MetricsWriter): void {
    const samples: Sample<Histogram>[] = [];
    for (const [kind, { succeeded, failed }] of this.#times) {
      // Requests of the v2 store have the kind PUT. They set a member's attributes or the cluster version.
      const op = requestNames.get(kind) ?? "PUT";
      const version = requestNames.has(kind) ? "v3" : "v2";
      if (succeeded.count > 0) samples.push([{ op, success: "true", version }, succeeded]);
      if (failed.count > 0) samples.push([{ op, success: "false", version }, failed]);
    }
    w.histogram(
      "etcd_server_apply_duration_seconds",
      "Time to apply one committed entry, by operation and outcome.",
      samples,
    );
    w.counter(
      "etcd_server_slow_apply_total",
      "Applied entries and reads that took longer than --warning-apply-duration.",
      this.#slow,
    );
  }
}
