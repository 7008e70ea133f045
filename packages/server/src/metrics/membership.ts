import type { ClusterStatusResponse } from "@quorate/api";
import type { Member } from "@quorate/member";
import { flag, type MetricsWriter } from "./exposition.ts";

/** What the cluster can lose, as this member knows it, and whether this member is fenced. */
export function membershipMetrics(
  w: MetricsWriter,
  { identity }: Member,
  { canLose, hasQuorum }: ClusterStatusResponse,
): void {
  const rest = "that may still fail in the worst case while a quorum remains.";
  w.gauge("quorate_cluster_can_lose_members", `The number of members ${rest}`, canLose?.members ?? 0);
  w.gauge("quorate_cluster_can_lose_zones", `The number of whole zones ${rest}`, canLose?.zones ?? 0);
  w.gauge("quorate_cluster_has_quorum", "Whether the cluster has a quorum. 1 if it has, 0 otherwise.", flag(hasQuorum));
  const fenced =
    "Whether this member neither votes nor acknowledges, because its disk is in doubt. 1 if so, 0 otherwise.";
  w.gauge("quorate_member_fenced", fenced, flag(identity.fence !== undefined));
  w.counter("quorate_member_fenced_total", "The number of times that this process was fenced.", identity.fencedCount);
}
