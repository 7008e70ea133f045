/** Checks the files in deploy/ against the server, without a container. */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { metricsText, newMetrics } from "@quorate/backup";
import { load } from "@quorate/config/testing";
import { afterEach, expect, test } from "vitest";
import { parseAllDocuments } from "yaml";
import {
  ctlOk,
  freePort,
  ownBinary,
  realBinary,
  repositoryRoot,
  runProgram,
  Scope,
  ServerCluster,
  waitFor,
} from "../support/index.ts";

const scope = new Scope();
afterEach(() => scope.close());

const pathOf = (name: string): string => join(repositoryRoot, "deploy", name);
const read = (name: string): string => readFileSync(pathOf(name), "utf8");
const dashboardQueries = (): string[] =>
  (JSON.parse(read("grafana-dashboard.json")) as { panels: { targets: { expr: string }[] }[] }).panels.flatMap(
    ({ targets }) => targets.map(({ expr }) => expr),
  );

function expectFounder(args: readonly string[], variables: Record<string, string>): void {
  const command = load(args, variables);
  if (command.kind !== "serve") return expect.unreachable(JSON.stringify(command));
  const { name, initialAdvertisePeerUrls, initialCluster, rejoin } = command.config;
  expect(initialCluster.split(",")).toContain(`${name}=${initialAdvertisePeerUrls[0]?.text}`);
  // Like etcd, Quorate warns of this with all usual settings.
  expect([
    rejoin,
    command.notices.filter(({ level, message }) => level !== "info" && !message.includes("clients share a port")),
  ]).toEqual([true, []]);
}

test("each member of the StatefulSet has valid settings, and is in its initial cluster", () => {
  const args = parseAllDocuments(read("kubernetes.yaml"))
    .at(-1)
    ?.getIn(["spec", "template", "spec", "containers", 0, "args"]);
  for (const pod of ["quorate-0", "quorate-1", "quorate-2"]) {
    expectFounder(
      JSON.parse(
        JSON.stringify(args).replaceAll("$(POD)", pod).replaceAll("$(DOMAIN)", "quorate.default.svc"),
      ) as string[],
      { QUORATE_ZONE: "" },
    );
  }
});

test("the text of each alert names a step, and each page and heading that it names exists", () => {
  const { groups } = parseAllDocuments(read("alerts.yaml"))[0].toJS();
  const step =
    /\. (Check|Choose|Compact|Copy|Find|Free|Give|Issue|Raise|Read|Repair|Replace|Run|See|Spread|Stop) |prints the steps$/;
  const summaries: string[] = groups.flatMap(({ rules }) => rules.map(({ annotations }) => annotations.summary));
  expect(summaries.filter((summary) => !step.test(summary))).toEqual([]);
  for (const [, page, anchor] of summaries.join(" ").matchAll(/(docs\/[\w-]+\.md)(?:#([\w-]+))?/g)) {
    const text = readFileSync(join(repositoryRoot, page), "utf8").toLowerCase();
    if (anchor !== undefined) expect(text).toContain(`## ${anchor.replaceAll("-", " ")}\n`);
  }
});

/** What the alerts and the dashboard that etcd publishes need. */
const ofEtcd = `etcd_disk_backend_commit_duration_seconds_bucket etcd_network_client_grpc_received_bytes_total
  etcd_network_client_grpc_sent_bytes_total etcd_network_peer_received_bytes_total etcd_network_peer_sent_bytes_total
  etcd_network_peer_sent_failures_total etcd_server_proposals_failed_total etcd_server_proposals_pending
  grpc_server_handling_seconds_bucket`;

test("a member or the backup agent has each metric that the alerts and dashboards of Quorate and of etcd use", async () => {
  const cluster = await ServerCluster.start(scope, { program: "quorate", flags: ["--metrics=extensive"] });
  const leader = await cluster.leader();
  await cluster.members.find((member) => member !== leader)?.kill();
  await ctlOk(["put", "k", "v"], { program: ownBinary("quoratectl"), endpoints: [leader.clientUrl] });
  const body = JSON.stringify({ action: "ACTIVATE", alarm: "CORRUPT", memberID: 1 });
  expect((await fetch(`${leader.clientUrl}/v3/maintenance/alarm`, { method: "POST", body })).status).toBe(200);
  const used = new Set(
    [read("alerts.yaml"), ...dashboardQueries(), ofEtcd].join(" ").match(/\b(?:etcd|quorate|process|grpc_server)_\w+/g),
  );
  // This cluster has no certificates, and no standby.
  expect(used.delete("quorate_standby_lag_seconds")).toBe(true);
  expect(used.delete("quorate_tls_certificate_expiry_timestamp_seconds")).toBe(true);
  expect(used.delete("quorate_tls_certificate_lifetime_seconds")).toBe(true);
  expect(used.delete("quorate_client_certificate_expiry_timestamp_seconds")).toBe(true);
  const text = await waitFor("a failed message and a round trip", async () => {
    const metrics = await (await fetch(`${leader.clientUrl}/metrics`)).text();
    return /peer_sent_failures_total/.test(metrics) && /peer_round_trip/.test(metrics) && metrics;
  });
  const all = text + metricsText(newMetrics());
  expect([...used].filter((name) => !new RegExp(`^${name}[{ ]`, "m").test(all))).toEqual([]);
  expect(text).toMatch(/^grpc_server_handling_seconds_count\{grpc_method="Put",.*\} 1$/m);
  expect(text).toMatch(/^quorate_memory_account_used_bytes\{account=/m);
});

const prometheus = realBinary("prometheus");

test.skipIf(prometheus === undefined)(
  "with the manual's configuration, Prometheus scrapes a member, and notices a missing backup agent",
  async () => {
    const dir = scope.dir();
    const [member, agent, web] = await Promise.all([0, 1, 2].map(async () => `127.0.0.1:${await freePort()}`));
    const flags = [`--listen-metrics-urls=http://${member}`];
    await ServerCluster.start(scope, { program: "quorate", members: 1, flags });
    const [, documented] = /^```yaml\n(.*?)^```/ms.exec(read("../docs/monitoring.md"));
    const config = documented.replaceAll(/10\.0\.0\.\d:2381/g, member).replace("10.0.0.9:2382", agent);
    writeFileSync(join(dir, "prometheus.yml"), config.replaceAll("15s", "1s"));
    writeFileSync(join(dir, "alerts.yaml"), read("alerts.yaml"));
    const args = [`--config.file=${dir}/prometheus.yml`, `--storage.tsdb.path=${dir}`, `--web.listen-address=${web}`];
    await scope.spawn({ name: "prometheus", command: prometheus, args }).waitForOutput(/Server is ready/);
    const jobsOf = async (query: string): Promise<string[]> => {
      const { data } = await (await fetch(`http://${web}/api/v1/query?query=${encodeURIComponent(query)}`)).json();
      return data.result.map(({ metric }) => metric.job);
    };
    await expect.poll(() => jobsOf("quorate_cluster_has_quorum == 1"), { timeout: 40_000 }).toEqual(["quorate"]);
    await expect
      .poll(() => jobsOf('ALERTS{alertname=~"Quorate(MemberDown|AllMembersDown)"}'), { timeout: 40_000 })
      .toEqual(["quorate-backup"]);
  },
  120_000,
);

const promtool = realBinary("promtool");

test.skipIf(promtool === undefined)(
  "Prometheus accepts all queries, and raises one alert after each loss of a member, and for an alarm",
  async () => {
    const dir = scope.dir();
    const rules = dashboardQueries().map((expr, at) => ({
      record: `panel${at}`,
      expr: expr.replaceAll("$__rate_interval", "1m"),
    }));
    writeFileSync(join(dir, "panels.yaml"), JSON.stringify({ groups: [{ name: "panels", rules }] }));
    const series = (name: string, values: string): object => ({
      series: `quorate_cluster_${name}{job="quorate",instance="m1"}`,
      values,
    });
    const firing = (minute: number, ...names: string[]): object => ({
      expr: 'count by (alertname) (ALERTS{alertstate="firing"})',
      eval_time: `${minute}m`,
      exp_samples: names.map((name) => ({ labels: `{alertname="${name}"}`, value: 1 })),
    });
    const story = {
      interval: "1m",
      input_series: [
        series("has_quorum", "1+0x9 0+0x4"),
        series("can_lose_members", "1+0x4 0+0x9"),
        series("can_lose_zones", "1+0x4 0+0x9"),
      ],
      promql_expr_test: [firing(4), firing(9, "QuorateCanLoseNoMember"), firing(14, "QuorateNoQuorum")],
    };
    const outages = {
      interval: "1m",
      input_series: [
        { series: 'etcd_debugging_server_alarms{job="quorate",alarm_type="CORRUPT"}', values: "_ 1 stale" },
        { series: 'up{job="quorate",instance="m1"}', values: "1+0x2 0+0x11" },
        { series: 'up{job="quorate",instance="m2"}', values: "1+0x3 0+0x10" },
      ],
      promql_expr_test: [firing(0), firing(1, "QuorateAlarm"), firing(4), firing(5, "QuorateAllMembersDown")],
    };
    const machines = {
      interval: "1m",
      input_series: [
        { series: 'quorate_standby_lag_seconds{job="quorate",instance="m1",member="m4"}', values: "0+60x10" },
        { series: 'quorate_machine_waiting{job="quorate",instance="m5"}', values: "1+0x5 0+0x4" },
        { series: 'quorate_choice_waiting{job="quorate",instance="m1"}', values: "1+0x2 0+0x7" },
      ],
      promql_expr_test: [
        firing(1, "QuorateChoiceWaits"),
        firing(4),
        firing(5, "QuorateMachineWaiting"),
        firing(7, "QuorateStandbyLags"),
      ],
    };
    const keys = {
      interval: "1m",
      input_series: [
        { series: 'quorate_cluster_key_revocations_checksum{job="quorate",instance="m1"}', values: "7+0x15" },
        { series: 'quorate_cluster_key_revocations_checksum{job="quorate",instance="m2"}', values: "0+0x6 7+0x8" },
        { series: 'quorate_cluster_key_revocations_checksum{job="quorate-2",instance="n1"}', values: "0+0x15" },
        { series: 'quorate_cluster_key_file_refused{job="quorate",instance="m1"}', values: "0+0x6 1+0x8" },
      ],
      promql_expr_test: [
        firing(4),
        firing(6, "QuorateRevocationsDiffer"),
        firing(8),
        firing(13, "QuorateClusterKeyRefused"),
      ],
    };
    const ofCertificate = (name: string, seconds: number): object => ({
      series: `quorate_tls_certificate_${name}_seconds{job="quorate",instance="m1",file="/m.pem"}`,
      values: `${seconds}+0x1440`,
    });
    const shortCertificate = {
      interval: "1m",
      input_series: [ofCertificate("expiry_timestamp", 86_400), ofCertificate("lifetime", 86_400)],
      promql_expr_test: [firing(19 * 60), firing(20 * 60, "QuorateCertificateEnds")],
    };
    const longCertificate = {
      interval: "1m",
      input_series: [ofCertificate("expiry_timestamp", 14 * 86_400 + 600), ofCertificate("lifetime", 365 * 86_400)],
      promql_expr_test: [firing(10), firing(20, "QuorateCertificateEnds")],
    };
    const clientEnd = 'quorate_client_certificate_expiry_timestamp_seconds{job="quorate",instance="m1",soon=';
    const clientCertificates = {
      interval: "1m",
      input_series: [
        { series: `${clientEnd}"false"}`, values: "86400+0x20" },
        { series: `${clientEnd}"true"}`, values: "_x10 172800+0x10" },
      ],
      promql_expr_test: [firing(9), firing(20, "QuorateClientCertificateEnds")],
    };
    const disks = {
      interval: "1m",
      input_series: [
        { series: 'quorate_disk_free_bytes{job="quorate",instance="m1",path="/d"}', values: "1000000000+0x19 0" },
        { series: 'etcd_mvcc_db_total_size_in_bytes{job="quorate",instance="m1"}', values: "1+0x4 600000000+0x15" },
        { series: 'quorate_disk_stalled{job="quorate",instance="m1"}', values: "0 1 0+0x18" },
      ],
      promql_expr_test: [
        firing(1, "QuorateDiskHangs"),
        firing(14),
        firing(15, "QuorateDiskNearlyFull"),
        firing(20, "QuorateDiskNearlyFull", "QuorateDiskFull"),
      ],
    };
    const slowness = {
      interval: "1m",
      input_series: [
        series("writes_stalled", "0 1 1 0+0x17"),
        { series: 'quorate_member_slow{job="quorate",instance="m1",cause="cpu"}', values: "1+0x14 0+0x5" },
        {
          series: 'etcd_disk_wal_fsync_duration_seconds_bucket{job="quorate",instance="m1",le="0.5"}',
          values: "0+0x30",
        },
        {
          series: 'etcd_disk_wal_fsync_duration_seconds_bucket{job="quorate",instance="m1",le="+Inf"}',
          values: "0+9x30",
        },
      ],
      promql_expr_test: [
        firing(2, "QuorateWritesStalled"),
        firing(3),
        firing(14, "QuorateMemberSlow"),
        firing(20),
        firing(26, "QuorateSlowDisk"),
      ],
    };
    const nearlyFull = ["QuorateDatabaseNearlyFull", "QuorateMemoryNearlyFull"];
    const space = {
      interval: "1m",
      input_series: [
        { series: 'quorate_compaction_keeps_room{job="quorate",instance="m1"}', values: "1+0x9 0+0x9 1+0x19" },
        { series: 'etcd_mvcc_db_total_size_in_bytes{job="quorate",instance="m2"}', values: "85+0x29 96+0x9" },
        { series: 'quorate_memory_index_used_bytes{job="quorate",instance="m2"}', values: "85+0x29 96+0x9" },
        { series: 'etcd_server_quota_backend_bytes{job="quorate",instance="m2"}', values: "100+0x39" },
        { series: 'quorate_memory_index_limit_bytes{job="quorate",instance="m2"}', values: "100+0x39" },
      ],
      promql_expr_test: [firing(9), firing(19, ...nearlyFull), firing(29), firing(39, ...nearlyFull)],
    };
    const audit = {
      interval: "1m",
      input_series: [
        { series: 'quorate_audit_log_dropped_lines_total{job="quorate",instance="m1"}', values: "1+0x19 3+0x20" },
      ],
      promql_expr_test: [
        firing(1, "QuorateAuditLogDropsLines"),
        firing(19),
        firing(21, "QuorateAuditLogDropsLines"),
        firing(39),
      ],
    };
    // The agent works for ten minutes, once with a wrong clock, and is then gone.
    const backups = {
      interval: "1m",
      input_series: [
        { series: 'quorate_backup_complete_timestamp_seconds{job="backup"}', values: "0 2000000 120+60x8 stale" },
        { series: 'quorate_backup_holes_total{job="backup"}', values: "0+0x9 1 stale" },
        { series: 'quorate_backup_held_histories{job="backup"}', values: "0 1 0 stale" },
        { series: 'quorate_backup_shortening_wait_seconds{job="backup"}', values: "0+0x4 86400 0 stale" },
        { series: 'quorate_backup_snapshot_overdue{job="backup"}', values: "0+0x70 1+0x16 stale" },
      ],
      promql_expr_test: [
        firing(1, "QuorateClusterLeftBackup"),
        firing(5, "QuorateBackupWillBeShortened"),
        firing(87, "QuorateBackupIsOld", "QuorateBackupSnapshotsFail"),
        firing(9),
        firing(11, "QuorateBackupHasHole"),
        firing(90, "QuorateBackupIsOld"),
      ],
    };
    writeFileSync(
      join(dir, "story.yaml"),
      JSON.stringify({
        rule_files: [pathOf("alerts.yaml"), "panels.yaml"],
        tests: [
          story,
          outages,
          machines,
          keys,
          shortCertificate,
          longCertificate,
          clientCertificates,
          disks,
          slowness,
          space,
          audit,
          backups,
        ],
      }),
    );
    const { code, stdout, stderr } = await runProgram(promtool as string, ["test", "rules", join(dir, "story.yaml")]);
    expect(code, stdout + stderr).toBe(0);
  },
);
