// The descriptions are derived from etcd and Prometheus's Go libraries, Apache License 2.0. See NOTICE.
import type { Member } from "@quorate/member";
import { exponentialBounds, Histogram, type MetricsWriter } from "./exposition.ts";

/** Upper bounds in seconds, up to three months. */
const ttlBounds = exponentialBounds(1, 2, 24);

export function leaseMetrics(w: MetricsWriter, { lessor, machine }: Member): void {
  const { granted, revoked, ttlSeconds, byTtl } = machine.leases.counts;
  w.counter("etcd_debugging_lease_granted_total", "The total number of granted leases.", granted);
  w.counter("etcd_debugging_lease_revoked_total", "The total number of revoked leases.", revoked);
  w.counter("etcd_debugging_lease_renewed_total", "The number of renewed leases seen by the leader.", lessor.renewed);
  w.counter("etcd_debugging_server_lease_expired_total", "The total number of expired leases.", lessor.expired);
  const ttls = new Histogram(ttlBounds);
  ttls.counts.splice(0, ttls.counts.length, ...byTtl);
  ttls.count = granted;
  ttls.sum = ttlSeconds;
  w.histogram("etcd_debugging_lease_ttl_total", "Bucketed histogram of lease TTLs.", [[{}, ttls]]);
}
