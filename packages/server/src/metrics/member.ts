// The descriptions are derived from etcd and Prometheus's Go libraries, Apache License 2.0. See NOTICE.
import { hexId, noMember } from "@quorate/base";
import type { Member } from "@quorate/member";
import { etcdVersion, type FeatureGate, type ServerConfig, stageGates } from "../flags/index.ts";
import { healthAlarmName } from "../status/alarm-text.ts";
import { zeroOrOne, type MetricsWriter } from "./exposition.ts";

/** Leadership, proposals, versions and alarms. */
export function serverMetrics(w: MetricsWriter, member: Member, config: ServerConfig): void {
  const counters = member.counters();
  const id = hexId(member.id);
  w.gauge(
    "etcd_server_has_leader",
    "Whether or not a leader exists. 1 is existence, 0 is not.",
    zeroOrOne(member.lead !== noMember),
  );
  w.gauge(
    "etcd_server_is_leader",
    "Whether or not this member is a leader. 1 if is, 0 otherwise.",
    zeroOrOne(member.isLeader),
  );
  w.gauge(
    "etcd_server_is_learner",
    "Whether or not this member is a learner. 1 if is, 0 otherwise.",
    zeroOrOne(member.isLearner),
  );
  w.metric(
    "etcd_server_id",
    "gauge",
    "Server or member ID in hexadecimal format. 1 for 'server_id' label with current ID.",
    [[{ server_id: id }, 1]],
  );
  w.metric(
    "etcd_server_version",
    "gauge",
    "Which version is running. 1 for 'server_version' label with current version.",
    [[{ server_version: etcdVersion }, 1]],
  );
  const version = member.machine.membership.clusterVersion;
  if (version !== "") {
    w.metric(
      "etcd_cluster_version",
      "gauge",
      "Which version is running. 1 for 'cluster_version' label with current cluster version",
      [[{ cluster_version: version.replace(/\.0$/, "") }, 1]],
    );
  }
  w.counter("etcd_server_leader_changes_seen_total", "The number of leader changes seen.", counters.leaderChanges);
  w.counter(
    "etcd_server_heartbeat_send_failures_total",
    "The total number of leader heartbeat send failures (likely overloaded from slow disk).",
    counters.lateHeartbeats,
  );
  w.counter(
    "etcd_server_proposals_failed_total",
    "The total number of failed proposals seen.",
    counters.proposalsFailed,
  );
  w.gauge(
    "etcd_server_proposals_pending",
    "The current number of pending proposals to commit.",
    counters.proposalsPending,
  );
  w.counter(
    "etcd_server_read_indexes_failed_total",
    "The total number of failed read indexes seen.",
    counters.readIndexesFailed,
  );
  w.counter(
    "etcd_server_slow_read_indexes_total",
    "The total number of pending read indexes not in sync with leader's or timed out read index requests.",
    counters.readIndexesSlow,
  );
  w.gauge(
    "etcd_server_snapshot_apply_in_progress_total",
    "1 if the server is applying the incoming snapshot. 0 if none.",
    counters.snapshotsInstalling,
  );
  w.gauge(
    "etcd_server_proposals_committed_total",
    "The total number of consensus proposals committed.",
    member.committed,
  );
  w.gauge("etcd_server_proposals_applied_total", "The total number of consensus proposals applied.", member.applied);
  w.gauge("etcd_server_quota_backend_bytes", "Current backend storage quota size in bytes.", config.quotaBackendBytes);
  const alarms = member.machine.alarms
    .list()
    .map(({ memberId, alarm }) => [{ server_id: hexId(memberId), alarm_type: healthAlarmName(alarm) }, 1] as const);
  w.metric("etcd_debugging_server_alarms", "gauge", "Alarms for every member in cluster.", alarms);
  featureMetrics(w, config.featureGates);
}

function featureMetrics(w: MetricsWriter, gates: Readonly<Record<FeatureGate, boolean>>): void {
  const beta = new Set(["AllBeta", ...(stageGates.get("AllBeta") ?? [])]);
  w.metric(
    "etcd_server_feature_enabled",
    "gauge",
    "Whether or not a feature is enabled. 1 is enabled, 0 is not.",
    Object.entries(gates)
      .sort(([a], [b]) => (a < b ? -1 : 1))
      .map(([name, on]) => [{ name, stage: beta.has(name) ? "BETA" : "ALPHA" }, zeroOrOne(on)]),
  );
}
