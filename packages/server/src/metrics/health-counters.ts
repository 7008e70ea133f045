import { zeroOrOne, type MetricsWriter } from "./exposition.ts";

/** Counts health checks for the metrics. */
export class HealthCounters {
  success = 0;
  failure = 0;
  /** Number of results by `type/name/status`. */
  readonly #checks: Map<string, number> = new Map();
  /** Last result of each check by `type/name`. */
  readonly #last: Map<string, boolean> = new Map();

  count(type: string, name: string, ok: boolean): void {
    const check = `${type}/${name}`;
    const key = `${check}/${ok ? "success" : "error"}`;
    this.#checks.set(key, (this.#checks.get(key) ?? 0) + 1);
    this.#last.set(check, ok);
  }

  write(w: MetricsWriter): void {
    w.counter("etcd_server_health_success", "Requests to /health that found this member healthy.", this.success);
    w.counter("etcd_server_health_failures", "Requests to /health that found a problem.", this.failure);
    const totals: [Record<string, string>, number][] = [];
    for (const [key, count] of this.#checks) {
      const [type = "", name = "", status = ""] = key.split("/");
      totals.push([{ type, name, status }, count]);
    }
    w.metric(
      "etcd_server_healthchecks_total",
      "counter",
      "Runs of each check of /livez and /readyz, by outcome.",
      totals,
    );
    const last: [Record<string, string>, number][] = [];
    for (const [key, ok] of this.#last) {
      const [type = "", name = ""] = key.split("/");
      last.push([{ type, name }, zeroOrOne(ok)]);
    }
    w.metric(
      "etcd_server_healthcheck",
      "gauge",
      "1 if this check of /livez or /readyz passed its last run, else 0.",
      last,
    );
  }
}
