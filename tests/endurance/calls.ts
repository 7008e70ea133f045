/** Counts and times the calls of the clients. A call may fail only if it overlaps a planned fault. */
import { createHistogram, type RecordableHistogram } from "node:perf_hooks";

export type CallKind = "write" | "lock" | "lease" | "list" | "connection" | "scrape" | "event";

/** What the client of a call knows. Only with all members can it fail over. */
export type Endpoints = "all members" | "one member";

type FailedCalls = Record<Endpoints, number>;
const noFailedCalls = (): FailedCalls => ({ "all members": 0, "one member": 0 });

export class Calls {
  readonly succeeded: Partial<Record<CallKind, number>> = {};
  /** For each kind of fault, how often and for how long it lasted, and the calls that failed meanwhile. */
  readonly faults: Record<string, { count: number; seconds: number; failedCalls: FailedCalls }> = {};
  /** The same failed calls, by their fault, their kind and their error. */
  readonly causes: Record<Endpoints, Record<string, number>> = { "all members": {}, "one member": {} };
  readonly #fail: (problem: string) => void;
  readonly #nowMs: () => number;
  readonly #latenciesMicros: Map<CallKind, RecordableHistogram> = new Map();
  #lastFault = { name: "", endMs: Number.NEGATIVE_INFINITY, totals: { failedCalls: noFailedCalls() } };

  constructor(fail: (problem: string) => void, nowMs: () => number = () => performance.now()) {
    this.#fail = fail;
    this.#nowMs = nowMs;
  }

  /** The fault lasts until `act` ends. */
  async duringFault(name: string, act: () => Promise<void>): Promise<void> {
    const startMs = this.#nowMs();
    const totals = (this.faults[name] ??= { count: 0, seconds: 0, failedCalls: noFailedCalls() });
    this.#lastFault = { name, endMs: Number.POSITIVE_INFINITY, totals };
    await act();
    this.#lastFault.endMs = this.#nowMs();
    totals.count += 1;
    totals.seconds += Math.ceil((this.#nowMs() - startMs) / 1000);
  }

  count(kind: CallKind, count = 1): void {
    this.succeeded[kind] = (this.succeeded[kind] ?? 0) + count;
  }

  onFailure(kind: CallKind, endpoints: Endpoints, error: unknown, startMs: number = this.#nowMs()): void {
    const { name, endMs, totals } = this.#lastFault;
    if (startMs > endMs) return this.#fail(`a call failed outside a fault (${kind}): ${String(error)}`);
    totals.failedCalls[endpoints] += 1;
    const cause = `${name}, ${kind}: ${String(error).replaceAll(/\d+/g, "N")}`;
    this.causes[endpoints][cause] = (this.causes[endpoints][cause] ?? 0) + 1;
  }

  /** Never throws. */
  async make(kind: CallKind, endpoints: Endpoints, call: () => Promise<unknown>): Promise<void> {
    const startMs = this.#nowMs();
    try {
      await call();
    } catch (error) {
      return this.onFailure(kind, endpoints, error, startMs);
    }
    this.count(kind);
    if (startMs <= this.#lastFault.endMs) return;
    const histogram = this.#latenciesMicros.get(kind) ?? createHistogram();
    this.#latenciesMicros.set(kind, histogram);
    histogram.record(Math.max(1, Math.round((this.#nowMs() - startMs) * 1000)));
  }

  /** Returns the latencies outside of faults since the last time, in milliseconds. */
  takeLatencies(): Record<string, number> {
    const entries = [...this.#latenciesMicros].flatMap(([kind, histogram]) =>
      (kind === "write" ? [50, 99] : [50]).map((share) => [`${kind} p${share}`, histogram.percentile(share) / 1000]),
    );
    this.#latenciesMicros.clear();
    return Object.fromEntries(entries);
  }
}
