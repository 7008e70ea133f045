# Alert rules for Prometheus. Give each cluster its own job, with "quorate" in its name. Adapt the thresholds.
groups:
  - name: quorate
    rules:
      - alert: QuorateNoQuorum
        expr: max by (job) (quorate_cluster_has_quorum) == 0
        for: 30s
        labels: { severity: critical }
        annotations:
          summary: "Too few voters of {{ $labels.job }} are healthy, so all writes fail. See docs/disaster-recovery.md"
      - alert: QuorateWritesStalled
        expr: max by (job) (quorate_cluster_writes_stalled) == 1
        for: 15s
        labels: { severity: critical }
        annotations:
          summary: "Writes to {{ $labels.job }} stand still, because too few voters store them. Repair the disks or members that `quoratectl member status` names"
      - alert: QuorateAllMembersDown
        expr: max by (job) (up{job=~".*quorate.*",job!~".*backup.*"}) == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "No member of {{ $labels.job }} answers. Read their logs, and start them. If they do not start, run `quorateutl doctor` on their directories"
      - alert: QuorateAlarm
        expr: max by (job, alarm_type) (etcd_debugging_server_alarms) == 1
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.job }} has the alarm {{ $labels.alarm_type }}, so writes fail. `quoratectl doctor` prints the steps"
      - alert: QuorateCanLoseNoMember
        expr: max by (job) (quorate_cluster_can_lose_members) == 0 and max by (job) (quorate_cluster_has_quorum) == 1
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.job }} can lose no member: the next failure stops it. Repair the members that `quoratectl member status` names"
      - alert: QuorateCanLoseNoZone
        expr: max by (job) (quorate_cluster_can_lose_zones) == 0 and max by (job) (quorate_cluster_can_lose_members) > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "The loss of one zone stops {{ $labels.job }}. Spread the voters over three zones"
      - alert: QuorateMemberDown
        expr: up{job=~".*quorate.*"} == 0
        for: 3m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} does not answer. Read its log"
      - alert: QuorateNoLeader
        expr: etcd_server_has_leader == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} cannot reach a quorum. Check its network"
      - alert: QuorateMemberFenced
        expr: quorate_member_fenced == 1
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} does not vote, because its disk is in doubt. See docs/disaster-recovery.md"
      - alert: QuorateChoiceWaits
        expr: quorate_choice_waiting == 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} has detected a split brain. Choose a branch: see docs/split-brain.md"
      - alert: QuorateMachineWaiting
        expr: quorate_machine_waiting == 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} runs no member, and waits for its cluster. Read its log or its /readyz, which name the step"
      - alert: QuorateStandbyLags
        expr: max by (job, member) (quorate_standby_lag_seconds) > 60
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "A disaster would lose the writes that the standby {{ $labels.member }} lacks. Run quoratectl doctor"
      - alert: QuorateFrequentElections
        expr: increase(etcd_server_leader_changes_seen_total[1h]) > 3
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "Disks, network or CPU of {{ $labels.job }} are too slow for --election-timeout. Find the cause with docs/troubleshooting.md#the-leader-changes, and remove it or raise that timeout"
      - alert: QuorateDatabaseNearlyFull
        # The normal cycle of compact-near-quota turns at 80 %.
        expr: >-
          etcd_mvcc_db_total_size_in_bytes / etcd_server_quota_backend_bytes > 0.95
          or (etcd_mvcc_db_total_size_in_bytes / etcd_server_quota_backend_bytes > 0.8
          unless on (job) quorate_compaction_keeps_room == 1)
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The database of {{ $labels.instance }} will be full. Compact and defragment it"
      - alert: QuorateMemoryNearlyFull
        expr: >-
          quorate_memory_index_used_bytes / quorate_memory_index_limit_bytes > 0.95
          or (quorate_memory_index_used_bytes / quorate_memory_index_limit_bytes > 0.8
          unless on (job) quorate_compaction_keeps_room == 1)
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "Keys and old revisions will fill the memory of {{ $labels.instance }}. `quoratectl doctor` prints the steps"
      - alert: QuorateDiskFull
        expr: quorate_disk_free_bytes < 64e6
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} stops when its files in {{ $labels.path }} must grow. Free space there, or enlarge the disk. See docs/troubleshooting.md#a-disk-is-full"
      - alert: QuorateDiskNearlyFull
        expr: >-
          (quorate_disk_free_bytes < on (job, instance) group_left () (etcd_mvcc_db_total_size_in_bytes + 512 * 2^20))
          or predict_linear(quorate_disk_free_bytes[1h], 4 * 3600) < 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "The disk of {{ $labels.path }} on {{ $labels.instance }} will be full. Free space there, or enlarge the disk. See docs/troubleshooting.md#a-disk-is-full"
      - alert: QuorateDiskHangs
        expr: quorate_disk_stalled == 1
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} applies no entries, because its disk hangs. Repair the disk, or replace the member. See docs/troubleshooting.md#a-disk-hangs"
      - alert: QuorateSlowDisk
        # A member that lacks CPU also measures long fsyncs.
        expr: >-
          histogram_quantile(0.99, rate(etcd_disk_wal_fsync_duration_seconds_bucket[5m])) > 0.1
          unless on (job, instance) quorate_member_slow{cause="cpu"} == 1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "The disk of {{ $labels.instance }} is slow, and each write waits for it. Stop what else uses that disk, or move --wal-dir to an SSD. See docs/hardware.md#check-the-disk"
      - alert: QuorateMemberSlow
        expr: avg_over_time(quorate_member_slow[5m]) > 0.5
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} is slow (cause: {{ $labels.cause }}). `quoratectl doctor` prints the steps"
      - alert: QuorateLoopOverloaded
        expr: histogram_quantile(0.99, rate(quorate_loop_turn_duration_seconds_bucket[5m])) > 0.05
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "Heartbeats and requests wait for the event loop of {{ $labels.instance }}. Give it more CPU"
      - alert: QuorateFewDescriptors
        expr: process_open_fds / process_max_fds > 0.8 and on (job, instance) quorate_memory_limit_bytes
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} will refuse new connections. Raise its limit of open files"
      - alert: QuorateAuditLogDropsLines
        # The second part finds lines that were dropped before the first scrape.
        expr: increase(quorate_audit_log_dropped_lines_total[15m]) > 0 or (quorate_audit_log_dropped_lines_total > 0 unless quorate_audit_log_dropped_lines_total offset 15m)
        labels: { severity: warning }
        annotations:
          summary: "The audit log of {{ $labels.instance }} lacks changes. Check the space and the permissions at the target of --audit-log"
      - alert: QuorateCertificateEnds
        expr: >-
          quorate_tls_certificate_expiry_timestamp_seconds - time() < 14 * 86400
          unless quorate_tls_certificate_expiry_timestamp_seconds - time() >= quorate_tls_certificate_lifetime_seconds / 5
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "A certificate of {{ $labels.instance }} expires in {{ $value | humanizeDuration }}. Replace its file"
      - alert: QuorateClientCertificateEnds
        expr: min by (job) (quorate_client_certificate_expiry_timestamp_seconds{soon="true"}) - time() < 14 * 86400
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The certificate of a client of {{ $labels.job }} expires in {{ $value | humanizeDuration }}. Issue a new one for the user that `quoratectl doctor` names"
      - alert: QuorateRevocationsDiffer
        expr: max by (job) (quorate_cluster_key_revocations_checksum) != min by (job) (quorate_cluster_key_revocations_checksum)
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "A member of {{ $labels.job }} accepts revoked credentials. Copy the newest cluster key to the members that `quoratectl doctor` names"
      - alert: QuorateClusterKeyRefused
        expr: quorate_cluster_key_file_refused == 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} cannot use the file of its cluster key, and its log says why. Copy the newest file to it before its next start"
      - alert: QuorateBackupIsOld
        # The long range keeps the alert on when the agent is gone. A time in the future is wrong too.
        expr: min by (job) (abs(time() - last_over_time(quorate_backup_complete_timestamp_seconds[7d]))) > 120
        for: 3m
        labels: { severity: critical }
        annotations:
          summary: "The backup of {{ $labels.job }} lacks the latest writes. See the log of quoratectl backup run"
      - alert: QuorateClusterLeftBackup
        expr: quorate_backup_held_histories > 0
        labels: { severity: critical }
        annotations:
          summary: "The cluster may lack writes that the backup of {{ $labels.job }} has. Run quoratectl backup list"
      - alert: QuorateBackupWillBeShortened
        expr: quorate_backup_shortening_wait_seconds > 0
        labels: { severity: warning }
        annotations:
          summary: "A shorter --keep deletes old history from the backup of {{ $labels.job }} in {{ $value | humanizeDuration }}. Run quoratectl backup list to see what will go, and correct the period if it is a mistake"
      - alert: QuorateBackupSnapshotsFail
        expr: quorate_backup_snapshot_overdue > 0
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "The backup of {{ $labels.job }} cannot save a snapshot. See the log of quoratectl backup run"
      - alert: QuorateBackupHasHole
        expr: increase(quorate_backup_holes_total[1h]) > 0
        labels: { severity: warning }
        annotations:
          summary: "The backup of {{ $labels.job }} lacks some old writes, which were compacted before the agent read them. Run quoratectl backup list to see the gap. Unless a recovery has caused it, let the cluster keep more old revisions"
