import { indexBytesMax } from "@quorate/base";
import { compactsNearQuota } from "@quorate/datadir";
import type { Member } from "@quorate/member";
import type { PeerTransport } from "@quorate/peer";
import { quorateVersion, type ServerConfig, unenforcedNotices } from "@quorate/config";
import type { StatusMonitor } from "../status/monitor.ts";
import type { CertificateWatch } from "../tls/certificate-watch.ts";
import type { PortAccess } from "../tls/port-access.ts";
import { ApplyMetrics, type SlowListener } from "./applies.ts";
import { CallMetrics } from "./calls.ts";
import { certificateMetrics } from "./certificates.ts";
import type { DiskMetrics } from "./disk.ts";
import { MetricsWriter, type Sample } from "./exposition.ts";
import { membershipMetrics } from "./fault-tolerance.ts";
import { HealthCounters } from "./health-counters.ts";
import { leaseMetrics } from "./leases.ts";
import { LoopMonitor } from "./loop.ts";
import { serverMetrics } from "./member.ts";
import { memoryMetrics } from "./memory.ts";
import { PeerMetrics } from "./peers.ts";
import { processMetrics } from "./process.ts";
import { RequestMetrics } from "./requests.ts";
import { SnapshotMetrics } from "./snapshots.ts";
import { StoreMetrics } from "./store.ts";
import { watchMetrics } from "./watches.ts";

/** What the metrics are read from. */
export interface MetricsSources {
  readonly member: Member;
  readonly transport: PeerTransport;
  readonly config: ServerConfig;
  readonly certificates: CertificateWatch;
  readonly access: PortAccess;
  readonly status: StatusMonitor;
  readonly disk: DiskMetrics;
  readonly auditDropped: number;
}

/** All metrics of a server: etcd's, and Quorate's own for the event loop and certificates. */
export class ServerMetrics {
  readonly calls: CallMetrics = new CallMetrics();
  readonly health: HealthCounters = new HealthCounters();
  readonly applies: ApplyMetrics;
  readonly store: StoreMetrics;
  readonly requests: RequestMetrics;
  readonly snapshots: SnapshotMetrics = new SnapshotMetrics();
  readonly peers: PeerMetrics = new PeerMetrics();
  readonly loop: LoopMonitor = new LoopMonitor();
  #scrapes = 0;

  /** @param slowApplyMs entries that take longer to apply count as slow and are reported. */
  constructor(slowApplyMs: number, onSlowApply: SlowListener) {
    this.applies = new ApplyMetrics(slowApplyMs, onSlowApply);
    this.store = new StoreMetrics(this.applies);
    this.store.observer.onProposalEnded = (kind, isApplied, ms) =>
      this.calls.durations.onProposalEnded(kind, isApplied, ms);
    this.calls.onSnapshot = (ms) => this.snapshots.onDatabaseRead(ms);
    this.requests = new RequestMetrics(this.applies);
  }

  /** Returns the metrics in Prometheus' text format. */
  text(sources: MetricsSources): string {
    const { member, transport, config, certificates, access, status, disk } = sources;
    const w = new MetricsWriter();
    serverMetrics(w, member, config);
    membershipMetrics(w, member, status.latest);
    this.store.write(w, member);
    w.own("quorate_auto_compaction_enabled", [[{}, Number(config.autoCompaction.mode !== "off")]]);
    w.own(
      "quorate_compact_near_quota",
      config.peers === "" ? [] : [[{}, Number(compactsNearQuota(member.stateMachine.extension))]],
    );
    w.own("quorate_compaction_keeps_room", Number(member.compactionKeepsUp));
    w.own("quorate_memory_index_used_bytes", member.stateMachine.store.index.usedBytes);
    w.own("quorate_memory_index_limit_bytes", indexBytesMax(config.memoryLimitBytes));
    w.own("quorate_version_info", [[{ version: quorateVersion }, 1]]);
    w.own("quorate_audit_log_dropped_lines_total", sources.auditDropped);
    disk.write(w);
    watchMetrics(w, member.watches);
    leaseMetrics(w, member);
    this.applies.write(w);
    this.calls.write(w);
    this.peers.write(w, member.id, transport);
    this.requests.write(w);
    this.snapshots.write(w);
    this.health.write(w);
    this.#writeScrapes(w);
    const used = { ...member.memoryUsed(), ...transport.memoryUsed() };
    memoryMetrics(w, config.memoryLimitBytes, { limits: member.options.memory, used, pool: member.pool });
    w.gauge(
      "etcd_debugging_auth_revision",
      "Revision of the users, roles and permissions. It grows when they change.",
      member.stateMachine.auth.revision,
    );
    processMetrics(w);
    this.loop.write(w);
    certificateMetrics(w, certificates);
    const unenforced = unenforcedNotices(config).map(({ message }): Sample => [{ message }, 1]);
    w.own("quorate_tls_flag_not_enforced", unenforced);
    w.own("quorate_ports_info", [[access.openTo(member.stateMachine.auth.isEnabled), 1]]);
    return w.text();
  }

  /** The current scrape is counted in the next one. */
  #writeScrapes(w: MetricsWriter): void {
    w.metric(
      "promhttp_metric_handler_requests_total",
      "counter",
      "Earlier requests for this page. All count as status 200.",
      [
        [{ code: "200" }, this.#scrapes],
        [{ code: "500" }, 0],
        [{ code: "503" }, 0],
      ],
    );
    w.gauge(
      "promhttp_metric_handler_requests_in_flight",
      "Always 1, because this member writes one metrics page at a time.",
      1,
    );
    this.#scrapes += 1;
  }
}
