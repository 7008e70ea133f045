/** The metrics that etcd lacks. `npm run reference` writes this table into docs/reference/metrics.md. */

export interface OwnMetric {
  readonly type: "counter" | "gauge" | "histogram";
  readonly help: string;
  readonly labels?: readonly string[];
}

const table = {
  quorate_cluster_has_quorum: { type: "gauge", help: "Whether the cluster has a quorum. 1 if it has, 0 otherwise." },
  quorate_cluster_writes_stalled: {
    type: "gauge",
    help: "Whether the leader hears a quorum, but too few voters store its entries. 1 if so, 0 otherwise.",
  },
  quorate_cluster_can_lose_members: {
    type: "gauge",
    help: "The number of members that may still fail in the worst case while a quorum remains.",
  },
  quorate_cluster_can_lose_zones: {
    type: "gauge",
    help: "The number of whole zones that may still fail in the worst case while a quorum remains.",
  },
  quorate_cluster_spares: { type: "gauge", help: "The number of healthy spares, without standbys." },
  quorate_standby_lag_seconds: {
    type: "gauge",
    help: "For each standby: the age of the oldest write that it lacks. Without a leader: the time since it lacked none.",
    labels: ["member"],
  },
  quorate_member_fenced: {
    type: "gauge",
    help: "Whether this member neither votes nor acknowledges, because its disk is in doubt. 1 if so, 0 otherwise.",
  },
  quorate_member_fenced_total: { type: "counter", help: "The number of times that this process was fenced." },
  quorate_member_slow: {
    type: "gauge",
    help: "Whether this member has been slow in the last seconds, for each cause: cpu, wal, database or network.",
    labels: ["cause"],
  },
  quorate_machine_blocked_info: {
    type: "gauge",
    help: "1 for each machine that has told this member in the last hour that it cannot quarantine its old files to join.",
    labels: ["name", "reason"],
  },
  quorate_choice_waiting: {
    type: "gauge",
    help: "Whether the cluster has a split brain, and waits for quorate recover --keep. 1 if so, 0 otherwise.",
  },
  quorate_machine_waiting: {
    type: "gauge",
    help: "Whether this machine runs no member, and waits for its cluster. If it is 1, the metrics of a member are missing.",
  },
  quorate_machine_waiting_info: { type: "gauge", help: "What a waiting machine waits for.", labels: ["reason"] },
  quorate_disk_set_aside: {
    type: "gauge",
    help: "1 for each folder in the data directory with the quarantined files of a former member.",
    labels: ["path"],
  },
  quorate_disk_files_missing: {
    type: "gauge",
    help: "1 for each folder from which files of this running member were deleted or moved.",
    labels: ["path"],
  },
  quorate_disk_free_bytes: {
    type: "gauge",
    help: "The free space on the file systems of --data-dir and --wal-dir.",
    labels: ["path"],
  },
  quorate_disk_stalled: {
    type: "gauge",
    help: "Whether this member applies no entries, because its disk hangs. 1 if so, 0 otherwise.",
  },
  quorate_auto_compaction_enabled: {
    type: "gauge",
    help: "Whether a flag, a variable or the configuration file sets a retention. 1 if so, 0 otherwise.",
  },
  quorate_compact_near_quota: {
    type: "gauge",
    help: "Whether the cluster's setting compact-near-quota is on. Only a member of quorate start has this metric.",
  },
  quorate_compaction_keeps_room: {
    type: "gauge",
    help: "1 on the leader while compact-near-quota is on and finds enough old revisions to compact, 0 otherwise.",
  },
  quorate_audit_log_dropped_lines_total: {
    type: "counter",
    help: "The number of lines that --audit-log has dropped, because its target was full or stuck.",
  },
  quorate_version_info: { type: "gauge", labels: ["version"], help: "Always 1. The label has the version of Quorate." },
  quorate_memory_limit_bytes: { type: "gauge", help: "The value of --memory-limit, or its default." },
  quorate_memory_index_used_bytes: { type: "gauge", help: "The memory of the index of all keys and revisions." },
  quorate_memory_index_limit_bytes: { type: "gauge", help: "The memory budget of that index." },
  quorate_memory_account_limit_bytes: {
    type: "gauge",
    help: "The limit of a memory budget. For a budget of the pool, it is what the others have left now.",
    labels: ["account"],
  },
  quorate_memory_account_used_bytes: { type: "gauge", help: "The used part of a memory budget.", labels: ["account"] },
  quorate_memory_account_largest_holder_ratio: {
    type: "gauge",
    help: "The part of the used memory that the largest connection holds, while a memory budget is at least 80 % full.",
    labels: ["account", "remote"],
  },
  quorate_loop_turn_duration_seconds: {
    type: "histogram",
    help: "Duration of each turn of the event loop in seconds.",
  },
  quorate_loop_turn_longest_seconds: {
    type: "gauge",
    help: "Longest turn of the event loop since the start, in seconds.",
  },
  quorate_event_loop_delay_seconds: {
    type: "gauge",
    help: "Delay of timers since the start in seconds. At least one fires in each heartbeat interval.",
    labels: ["quantile"],
  },
  quorate_tls_certificate_expiry_timestamp_seconds: {
    type: "gauge",
    help: "Expiry of each certificate in use, in seconds since 1970.",
    labels: ["file", "serial", "side", "subject"],
  },
  quorate_tls_certificate_lifetime_seconds: {
    type: "gauge",
    help: "Time from the issue of each certificate in use to its expiry.",
    labels: ["file", "serial", "side", "subject"],
  },
  quorate_client_certificate_expiry_timestamp_seconds: {
    type: "gauge",
    help: "Earliest expiry among the certificates of connected clients that expire soon, and among the others.",
    labels: ["soon"],
  },
  quorate_cluster_key_signs: {
    type: "gauge",
    help: "For each generation of the cluster key that this member trusts: whether it signs with it.",
    labels: ["fingerprint", "generation"],
  },
  quorate_cluster_key_clients: {
    type: "gauge",
    help: "Open connections of clients, by the generation of the cluster key that has issued their certificate.",
    labels: ["fingerprint", "generation"],
  },
  quorate_cluster_key_revocations_checksum: {
    type: "gauge",
    help: "A checksum of the revocations that this member enforces, or 0 for none. It should be the same on all members.",
  },
  quorate_cluster_key_file_refused: {
    type: "gauge",
    help: "Whether the file of the cluster key has changed and cannot be used. The log says why.",
  },
  quorate_tls_files_refused: {
    type: "gauge",
    help: "Whether certificates, CAs or revocation lists have changed and cannot be used. The log says why.",
  },
  quorate_ports_info: {
    type: "gauge",
    help: "To whom each port is open: everyone, clients with a certificate, users, or members.",
    labels: ["client_port", "peer_port"],
  },
  quorate_tls_flag_not_enforced: {
    type: "gauge",
    help: "Flags that restrict connections but have no effect.",
    labels: ["message"],
  },
} as const;

export type OwnMetricName = keyof typeof table;
export const ownMetrics: Readonly<Record<OwnMetricName, OwnMetric>> = table;
