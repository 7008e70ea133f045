import { hexId, noMember } from "@quorate/base";
import type { Member } from "@quorate/member";
import { type FeatureGate, type ServerConfig, stageGates } from "@quorate/config";
import { healthAlarmName } from "../status/alarm-text.ts";
import { zeroOrOne, type MetricsWriter } from "./exposition.ts";

export function leaderMetrics(
  w: MetricsWriter,
  { hasLeader, isLeader }: Record<"hasLeader" | "isLeader", boolean>,
): void {
  w.gauge("etcd_server_has_leader", "1 while this member knows a leader, else 0.", zeroOrOne(hasLeader));
  w.gauge("etcd_server_is_leader", "1 while this member leads the cluster, else 0.", zeroOrOne(isLeader));
}

/** Leadership, proposals, versions and alarms. */
export function serverMetrics(w: MetricsWriter, member: Member, config: ServerConfig): void {
  const counters = member.counters();
  const id = hexId(member.id);
  leaderMetrics(w, { hasLeader: member.lead !== noMember, isLeader: member.isLeader });
  w.gauge(
    "etcd_server_is_learner",
    "1 while this member is a learner and cannot vote, else 0.",
    zeroOrOne(member.isLearner),
  );
  w.metric("etcd_server_id", "gauge", "Always 1. The label has this member's ID, as 'member list' prints it.", [
    [{ server_id: id }, 1],
  ]);
  w.metric("etcd_server_version", "gauge", "Always 1. The label has the etcd version that this member reports.", [
    [{ server_version: member.version }, 1],
  ]);
  const version = member.stateMachine.membership.clusterVersion;
  if (version !== "") {
    w.metric(
      "etcd_cluster_version",
      "gauge",
      "Always 1. The label has the etcd version that the members have agreed on.",
      [[{ cluster_version: version.replace(/\.0$/, "") }, 1]],
    );
  }
  w.counter(
    "etcd_server_leader_changes_seen_total",
    "How often this member has learned of a new leader.",
    counters.leaderChanges,
  );
  w.counter(
    "etcd_server_heartbeat_send_failures_total",
    "Heartbeats that this member sent too late as the leader, counted once for each peer.",
    counters.lateHeartbeats,
  );
  w.counter(
    "etcd_server_proposals_failed_total",
    "Proposals of this member that were refused or got no result, for example after a timeout.",
    counters.proposalsFailed,
  );
  w.gauge(
    "etcd_server_proposals_pending",
    "Proposals of this member that are queued or wait for their result.",
    counters.proposalsPending,
  );
  w.counter(
    "etcd_server_read_indexes_failed_total",
    "Read index requests that failed because the leader changed.",
    counters.readIndexesFailed,
  );
  w.counter(
    "etcd_server_slow_read_indexes_total",
    "Read index requests that timed out, and answers that belonged to an earlier request.",
    counters.readIndexesSlow,
  );
  w.gauge(
    "etcd_server_snapshot_apply_in_progress_total",
    "Snapshots from the leader that this member is installing now.",
    counters.snapshotsInstalling,
  );
  w.gauge(
    "etcd_server_proposals_committed_total",
    "Index of the last log entry that this member knows to be committed.",
    member.committed,
  );
  w.gauge(
    "etcd_server_proposals_applied_total",
    "Index of the last log entry that this member has applied.",
    member.applied,
  );
  w.gauge(
    "etcd_server_quota_backend_bytes",
    "Database size at which this member raises the NOSPACE alarm.",
    config.quotaBackendBytes,
  );
  const alarms = member.stateMachine.alarms
    .list()
    .map(({ memberId, alarm }) => [{ server_id: hexId(memberId), alarm_type: healthAlarmName(alarm) }, 1] as const);
  w.metric("etcd_debugging_server_alarms", "gauge", "1 for each active alarm, by member and type.", alarms);
  featureMetrics(w, config.featureGates);
}

function featureMetrics(w: MetricsWriter, gates: Readonly<Record<FeatureGate, boolean>>): void {
  const beta = new Set(["AllBeta", ...(stageGates.get("AllBeta") ?? [])]);
  w.metric(
    "etcd_server_feature_enabled",
    "gauge",
    "1 if this feature gate is on, else 0.",
    Object.entries(gates)
      .sort(([a], [b]) => (a < b ? -1 : 1))
      .map(([name, on]) => [{ name, stage: beta.has(name) ? "BETA" : "ALPHA" }, zeroOrOne(on)]),
  );
}
