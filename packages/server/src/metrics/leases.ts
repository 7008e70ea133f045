import type { Member } from "@quorate/member";
import { exponentialBounds, Histogram, type MetricsWriter } from "./exposition.ts";

/** Upper bounds in seconds, up to three months. */
const ttlBounds = exponentialBounds(1, 2, 24);

export function leaseMetrics(w: MetricsWriter, { lessor, stateMachine }: Member): void {
  const { granted, revoked, ttlSeconds, byTtl } = stateMachine.leases.counts;
  w.counter("etcd_debugging_lease_granted_total", "Lease grants that this member has applied.", granted);
  w.counter(
    "etcd_debugging_lease_revoked_total",
    "Leases that were deleted, on request or after they expired.",
    revoked,
  );
  w.counter(
    "etcd_debugging_lease_renewed_total",
    "Keep-alives that this member accepted as the leader.",
    lessor.renewed,
  );
  w.counter(
    "etcd_debugging_server_lease_expired_total",
    "Leases that this member revoked as the leader, because their TTL ran out.",
    lessor.expired,
  );
  const ttls = new Histogram(ttlBounds);
  ttls.counts.splice(0, ttls.counts.length, ...byTtl);
  ttls.count = granted;
  ttls.sum = ttlSeconds;
  w.histogram("etcd_debugging_lease_ttl_total", "The TTL of each granted lease, in seconds.", [[{}, ttls]]);
}
