import { RequestKind } from "@quorate/state";
import { exponentialBounds, Histogram, type MetricsWriter, type Sample } from "./exposition.ts";

const bounds = exponentialBounds(0.001, 2, 14);

/** etcd names a proposal after its field of `InternalRaftRequest`. Those of the v2 store are missing here. */
export const requestNames: ReadonlyMap<number, string> = new Map(
  Object.entries(RequestKind)
    .filter(([, kind]) => kind > RequestKind.v2)
    .map(([name, kind]) => [kind, name.charAt(0).toUpperCase() + name.slice(1)]),
);

/** Measures the latency of reads and proposals by type, as etcd 3.7 does. */
export class RequestDurations {
  readonly #succeeded: Map<string, Histogram> = new Map();
  readonly #failed: Map<string, Histogram> = new Map();

  observe(type: string, succeeded: boolean, ms: number): void {
    const byType = succeeded ? this.#succeeded : this.#failed;
    let histogram = byType.get(type);
    if (histogram === undefined) {
      histogram = new Histogram(bounds);
      byType.set(type, histogram);
    }
    histogram.observe(ms / 1000);
  }

  /** As in etcd, an applied entry is a success, even if its outcome is a refusal. */
  onProposalEnded(kind: number, isApplied: boolean, ms: number): void {
    this.observe(requestNames.get(kind) ?? "Unknown", isApplied, ms);
  }

  write(w: MetricsWriter): void {
    const samples = (success: string, byType: Map<string, Histogram>): Sample<Histogram>[] =>
      [...byType].map(([type, histogram]) => [{ success, type }, histogram]);
    w.histogram("etcd_server_request_duration_seconds", "Time until a read or a proposal ends, by type and outcome.", [
      ...samples("false", this.#failed),
      ...samples("true", this.#succeeded),
    ]);
  }
}
