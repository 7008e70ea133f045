import type { ClusterStatusResponse } from "@quorate/api";
import { flag, type MetricsWriter } from "./exposition.ts";

/** What the cluster can lose, as this member knows it. */
export function membershipMetrics(w: MetricsWriter, { canLose, hasQuorum }: ClusterStatusResponse): void {
  const rest = "that may still fail in the worst case while a quorum remains.";
  w.gauge("quorate_cluster_can_lose_members", `The number of members ${rest}`, canLose?.members ?? 0);
  w.gauge("quorate_cluster_can_lose_zones", `The number of whole zones ${rest}`, canLose?.zones ?? 0);
  w.gauge("quorate_cluster_has_quorum", "Whether the cluster has a quorum. 1 if it has, 0 otherwise.", flag(hasQuorum));
}
