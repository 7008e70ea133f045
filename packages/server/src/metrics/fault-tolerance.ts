import { type ClusterStatusResponse, slowCauses, slownessOf } from "@quorate/api";
import type { Member } from "@quorate/member";
import { zeroOrOne, type MetricsWriter } from "./exposition.ts";

/** What the cluster can lose, as this member knows it, and whether this member is fenced or slow. */
export function membershipMetrics(
  w: MetricsWriter,
  { blocked, id, identity }: Member,
  { canLose, hasQuorum, members, writeStall }: ClusterStatusResponse,
): void {
  w.own("quorate_choice_waiting", zeroOrOne(identity.branches.choice !== undefined));
  w.own("quorate_cluster_can_lose_members", canLose?.members ?? 0);
  w.own("quorate_cluster_can_lose_zones", canLose?.zones ?? 0);
  w.own("quorate_cluster_has_quorum", zeroOrOne(hasQuorum));
  w.own("quorate_cluster_writes_stalled", zeroOrOne(Boolean(writeStall)));
  const spares = members.filter(({ isSpare }) => isSpare);
  w.own("quorate_cluster_spares", spares.filter(({ isStandby, state }) => !isStandby && state === "healthy").length);
  w.own(
    "quorate_machine_blocked_info",
    blocked.list().map(({ name, reason }) => [{ name, reason }, 1]),
  );
  w.own("quorate_machine_waiting", 0);
  w.own("quorate_machine_waiting_info", []);
  w.own("quorate_member_fenced", zeroOrOne(identity.fence !== undefined));
  w.own("quorate_member_fenced_total", identity.fencedCount);
  const slowness = members.flatMap((row) => (row.id === id ? slownessOf(row, members) : []));
  w.own(
    "quorate_member_slow",
    Object.keys(slowCauses).map((cause) => [{ cause }, zeroOrOne(slowness.some((one) => one.cause === cause))]),
  );
  w.own(
    "quorate_standby_lag_seconds",
    spares.flatMap(({ isStandby, name, lagMs }) => (isStandby ? [[{ member: name }, lagMs / 1000]] : [])),
  );
}
