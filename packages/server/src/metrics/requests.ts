import type { ApplyMetrics, SlowSource } from "./applies.ts";
import { exponentialBounds, Histogram, type MetricsWriter, type Sample } from "./exposition.ts";

/** Maximum number and length of client versions that are counted separately, because clients can invent versions. */
const versionsMax = 100;
const versionLengthMax = 256;

/** Type of a method, as in the labels. */
export type CallType = "unary" | "stream";

interface Count {
  count: number;
}

/** Counts requests by client version. */
class VersionCounts {
  readonly #counts: Map<string, Count> = new Map();
  #lastVersion = "";
  #last: Count = { count: 0 };

  add(version: string): void {
    // Fast path: almost all requests come from clients of one version.
    if (version !== this.#lastVersion) this.#turnTo(version);
    this.#last.count += 1;
  }

  #turnTo(version: string): void {
    const isLong = version.length > versionLengthMax;
    const hasRoom = !isLong && (this.#counts.has(version) || this.#counts.size < versionsMax);
    const name = hasRoom ? version : "unknown";
    let found = this.#counts.get(name);
    if (found === undefined) {
      found = { count: 0 };
      this.#counts.set(name, found);
    }
    this.#lastVersion = version;
    this.#last = found;
  }

  samples(type: CallType): Sample[] {
    return [...this.#counts].map(([version, { count }]) => [
      { type, client_api_version: Buffer.from(version, "latin1").toString() },
      count,
    ]);
  }
}

/** Counts requests by client version, and measures ranges and hashes. */
export class RequestMetrics {
  readonly #unary: VersionCounts = new VersionCounts();
  readonly #streams: VersionCounts = new VersionCounts();
  readonly #ranges: Histogram = new Histogram(exponentialBounds(0.0001, 2, 20));
  readonly #failedRanges: Histogram = new Histogram(exponentialBounds(0.0001, 2, 20));
  readonly #hashes: Histogram = new Histogram(exponentialBounds(0.01, 2, 15));
  readonly #storageHashes: Histogram = new Histogram(exponentialBounds(0.01, 2, 15));
  readonly #applies: ApplyMetrics;
  #promoted = 0;
  readonly #refusedPromotions: Map<string, number> = new Map();

  constructor(applies: ApplyMetrics) {
    this.#applies = applies;
  }

  /** @param version as the client sent it: one character per byte of UTF-8. */
  onRequest(type: CallType, version = "unknown"): void {
    (type === "unary" ? this.#unary : this.#streams).add(version);
  }

  onRange(ms: number, ok: boolean, source?: SlowSource): void {
    (ok ? this.#ranges : this.#failedRanges).observe(ms / 1000);
    this.#applies.onRead(ms, source);
  }

  /** Measures a hash of the rows up to a revision. */
  async timeHash<T>(run: () => Promise<T>): Promise<T> {
    const startedMs = performance.now();
    const hash = await run();
    this.#hashes.observe((performance.now() - startedMs) / 1000);
    return hash;
  }

  /** Called after the whole database was hashed. */
  onStorageHash(ms: number): void {
    this.#storageHashes.observe(ms / 1000);
  }

  /** @param refusal etcd's text for the reason why a learner was not promoted. Undefined after a success. */
  onPromotion(refusal: string | undefined): void {
    if (refusal === undefined) this.#promoted += 1;
    else this.#refusedPromotions.set(refusal, (this.#refusedPromotions.get(refusal) ?? 0) + 1);
  }

  write(w: MetricsWriter): void {
    w.metric(
      "etcd_server_client_requests_total",
      "counter",
      "Unary calls and streams, by the API version that the client states.",
      [...this.#unary.samples("unary"), ...this.#streams.samples("stream")],
    );
    const ranges = [
      ["true", this.#ranges],
      ["false", this.#failedRanges],
    ] as const;
    w.histogram(
      "etcd_server_range_duration_seconds",
      "Time to read the keys of a range request, by outcome.",
      ranges.filter(([, { count }]) => count > 0).map(([success, histogram]) => [{ success }, histogram]),
    );
    w.histogram("etcd_mvcc_hash_rev_duration_seconds", "Time to hash the keys up to a revision (HashKV).", [
      [{}, this.#hashes],
    ]);
    w.histogram("etcd_mvcc_hash_duration_seconds", "Time to hash the whole database (Hash).", [
      [{}, this.#storageHashes],
    ]);
    w.counter(
      "etcd_server_learner_promote_successes",
      "Promotion requests in which this member made a learner a voter.",
      this.#promoted,
    );
    w.metric(
      "etcd_server_learner_promote_failures",
      "counter",
      "Promotion requests that failed on this member, by reason.",
      [...this.#refusedPromotions].map(([reason, count]) => [{ Reason: reason }, count]),
    );
  }
}
