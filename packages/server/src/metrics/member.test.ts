import { noMember, toMemberId } from "@quorate/base";
import type { Member } from "@quorate/member";
import { expect, test } from "vitest";
import { config } from "@quorate/config/testing";
import { MetricsWriter } from "./exposition.ts";
import { serverMetrics } from "./member.ts";

const id = toMemberId(0xan);

/** Returns the samples of a member whose numbers all differ. */
function samplesOf(leadership: Pick<Member, "lead" | "isLeader" | "isLearner">): Record<string, number> {
  const counters = {
    leaderChanges: 1,
    lateHeartbeats: 2,
    proposalsFailed: 3,
    proposalsPending: 4,
    readIndexesFailed: 5,
    readIndexesSlow: 6,
    snapshotsInstalling: 7,
  };
  const member = {
    id,
    ...leadership,
    version: "3.7.3",
    committed: 9,
    applied: 8,
    counters: () => counters,
    stateMachine: { membership: { clusterVersion: "3.6.0" }, alarms: { list: () => [{ memberId: id, alarm: 1 }] } },
  };
  const w = new MetricsWriter();
  serverMetrics(w, member as unknown as Member, config(["--quota-backend-bytes=10"]));
  const lines = [...w.text().matchAll(/^(etcd_\S+) (\S+)$/gm)];
  return Object.fromEntries(lines.map(([, name = "", value]) => [name, Number(value)]));
}

test("each metric of a member shows the right number", () => {
  expect(samplesOf({ lead: id, isLeader: true, isLearner: false })).toMatchObject({
    etcd_server_has_leader: 1,
    etcd_server_is_leader: 1,
    etcd_server_is_learner: 0,
    etcd_server_leader_changes_seen_total: 1,
    etcd_server_heartbeat_send_failures_total: 2,
    etcd_server_proposals_failed_total: 3,
    etcd_server_proposals_pending: 4,
    etcd_server_read_indexes_failed_total: 5,
    etcd_server_slow_read_indexes_total: 6,
    etcd_server_snapshot_apply_in_progress_total: 7,
    etcd_server_proposals_applied_total: 8,
    etcd_server_proposals_committed_total: 9,
    etcd_server_quota_backend_bytes: 10,
    'etcd_server_version{server_version="3.7.3"}': 1,
    'etcd_cluster_version{cluster_version="3.6"}': 1,
    'etcd_debugging_server_alarms{alarm_type="NOSPACE",server_id="a"}': 1,
  });
});

test("metrics show whether the member is a learner, and whether it has a leader", () => {
  expect(samplesOf({ lead: toMemberId(1n), isLeader: false, isLearner: true })).toMatchObject({
    etcd_server_has_leader: 1,
    etcd_server_is_leader: 0,
    etcd_server_is_learner: 1,
  });
  expect(samplesOf({ lead: noMember, isLeader: false, isLearner: false })).toMatchObject({ etcd_server_has_leader: 0 });
});
