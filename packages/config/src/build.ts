/** Builds the typed configuration from checked values. */
import { quoteSetting, settingItems } from "@quorate/base";
import { parseMemoryLimit, withoutTrailingSeparator } from "@quorate/platform";
import type { AuthToken, AutoCompaction, FeatureGate, LogConfig, ServerConfig, TlsConfig } from "./config.ts";
import { parseDurationMs, ValueError } from "./go-values.ts";
import { FlagFailure } from "./outcome.ts";
import { rotationOf } from "./rotation.ts";
import { featureGates, stageGates } from "./table-service.ts";
import type { FlagValues } from "./values.ts";
import { zoneOfNode } from "./verify-own.ts";
import { etcdVersionsByLine } from "./version.ts";

const defaultQuotaBytes = 2 * 1024 * 1024 * 1024;

function startFailure(flag: string, message: string): FlagFailure {
  return new FlagFailure({ stage: "start", flag, message });
}

/** Combines `--auto-compaction-mode` and `--auto-compaction-retention`. */
export function autoCompaction(v: FlagValues): AutoCompaction {
  const mode = v.string("auto-compaction-mode");
  const text = v.string("auto-compaction-retention") || "0";
  const flag = "--auto-compaction-retention";
  if (/^\+?\d+$/.test(text)) {
    const count = Number(text);
    if (count === 0) return { mode: "off" };
    if (mode === "revision") return { mode: "revision", retention: count };
    return { mode: "periodic", retentionMs: count * 3_600_000 };
  }
  try {
    const retentionMs = parseDurationMs(text);
    if (mode === "revision") throw new ValueError(`revision mode needs a whole number, not ${quoteSetting(text)}`);
    if (retentionMs < 0) throw new ValueError(`time: invalid duration ${quoteSetting(text)}`);
    return retentionMs === 0 ? { mode: "off" } : { mode: "periodic", retentionMs };
  } catch (error) {
    if (!(error instanceof ValueError)) throw error;
    throw startFailure(flag, `error parsing CompactionRetention: ${error.message}`);
  }
}

/** Parses `simple`, or `jwt` followed by comma-separated `key=value` options. */
export function authToken(v: FlagValues): AuthToken {
  const invalid = startFailure("--auth-token", "auth: invalid auth options");
  const [kind, ...pairs] = settingItems(v.string("auth-token"));
  const options = new Map<string, string>();
  for (const pair of pairs) {
    const parts = pair.split("=");
    const key = parts[0] as string;
    if (parts.length !== 2 || options.has(key)) throw invalid;
    options.set(key, parts[1] as string);
  }
  if (kind === "simple") return { kind, ttlSeconds: v.number("auth-token-ttl") };
  if (kind !== "jwt" || !options.has("sign-method")) throw invalid;
  return { kind, options };
}

/** Returns what the operator has chosen for the gate `LeaseCheckpoint`. Undefined if that is left to its default. */
function chosenCheckpoints(v: FlagValues): boolean | undefined {
  const given = v.gates("feature-gates");
  return given.get("LeaseCheckpoint") ?? given.get("AllAlpha");
}

function gates(v: FlagValues): Record<FeatureGate, boolean> {
  const given = v.gates("feature-gates");
  const result = new Map(featureGates);
  // Such flags may be shared with members of etcd, so they mean the same as there.
  if (chosenCheckpoints(v) !== undefined) result.set("LeaseCheckpoint", false).set("LeaseCheckpointPersist", false);
  for (const [stage, members] of stageGates) {
    result.set(stage, given.get(stage) === true);
    if (given.get(stage) !== true) continue;
    for (const name of members) result.set(name, true);
  }
  for (const [name, on] of given) if (result.has(name)) result.set(name, on);
  return Object.fromEntries(result) as Record<FeatureGate, boolean>;
}

function tls(v: FlagValues, portKind: "client" | "peer"): TlsConfig {
  const prefix = portKind === "client" ? "" : "peer-";
  return {
    certFile: v.string(`${prefix}cert-file`),
    keyFile: v.string(`${prefix}key-file`),
    clientCertFile: v.string(`${prefix}client-cert-file`),
    clientKeyFile: v.string(`${prefix}client-key-file`),
    clientCertAuth: v.bool(`${prefix}client-cert-auth`) || v.string("cluster-key") !== "",
    trustedCaFile: v.string(`${prefix}trusted-ca-file`),
    crlFile: v.string(portKind === "client" ? "client-crl-file" : "peer-crl-file"),
    allowedCommonNames: v.strings(`${portKind}-cert-allowed-cn`),
    allowedHostnames: v.strings(`${portKind}-cert-allowed-hostname`),
    autoTls: v.bool(`${prefix}auto-tls`),
    skipClientSanVerification: portKind === "peer" && v.bool("peer-skip-client-san-verification"),
  };
}

function log(v: FlagValues): LogConfig {
  return {
    level: (v.string("log-level").toLowerCase() || "info") as LogConfig["level"],
    format: v.string("log-format") as LogConfig["format"],
    outputs: v.strings("log-outputs"),
    rotation: v.bool("enable-log-rotation") ? rotationOf(v) : undefined,
    auditLog: v.string("audit-log"),
  };
}

/** Replaces zero by etcd's default. */
function orElse(value: number, whenZero: number): number {
  return value === 0 ? whenZero : value;
}

/** 10 minutes if the value is not positive. At least 100 ms, because shorter intervals would keep the member busy. */
function progressInterval(valueMs: number): number {
  return valueMs > 0 ? Math.max(valueMs, 100) : 600_000;
}

function clusterText(v: FlagValues): string {
  const viaDiscovery =
    v.string("discovery-srv") !== "" ||
    v.string("discovery-srv-name") !== "" ||
    v.strings("discovery-endpoints").length > 0;
  if (v.isGiven("initial-cluster")) return v.string("initial-cluster");
  if (viaDiscovery) return "";
  const name = v.string("name") === "" ? "default" : v.string("name");
  return v
    .urls("initial-advertise-peer-urls")
    .map((url) => `${name}=${url.text}`)
    .join(",");
}

function discovery(v: FlagValues): ServerConfig["discovery"] {
  return {
    srv: v.string("discovery-srv"),
    srvName: v.string("discovery-srv-name"),
    token: v.string("discovery-token"),
    endpoints: v.strings("discovery-endpoints"),
    dialTimeoutMs: v.number("discovery-dial-timeout"),
    requestTimeoutMs: v.number("discovery-request-timeout"),
    keepaliveTimeMs: v.number("discovery-keepalive-time"),
    keepaliveTimeoutMs: v.number("discovery-keepalive-timeout"),
    insecureTransport: v.bool("discovery-insecure-transport"),
    insecureSkipTlsVerify: v.bool("discovery-insecure-skip-tls-verify"),
    certFile: v.string("discovery-cert"),
    keyFile: v.string("discovery-key"),
    caCertFile: v.string("discovery-cacert"),
    user: v.string("discovery-user"),
    password: v.string("discovery-password"),
  };
}

/** Builds the configuration. Throws `FlagFailure` for values that are invalid only in combination. */
export function buildConfig(v: FlagValues): ServerConfig {
  const name = v.string("name");
  const cost = v.number("bcrypt-cost");
  return Object.freeze<ServerConfig>({
    name,
    dataDir: v.string("data-dir") === "" ? `${name}.etcd` : v.string("data-dir"),
    walDir: withoutTrailingSeparator(v.string("wal-dir")),
    listenPeerUrls: v.urls("listen-peer-urls"),
    listenClientUrls: v.urls("listen-client-urls"),
    listenClientHttpUrls: v.urls("listen-client-http-urls"),
    listenMetricsUrls: v.urls("listen-metrics-urls"),
    initialAdvertisePeerUrls: v.urls("initial-advertise-peer-urls"),
    advertiseClientUrls: v.urls("advertise-client-urls"),
    initialCluster: clusterText(v),
    initialClusterState: v.string("initial-cluster-state") as ServerConfig["initialClusterState"],
    initialClusterToken: v.string("initial-cluster-token"),
    heartbeatIntervalMs: v.number("heartbeat-interval"),
    electionTimeoutMs: v.number("election-timeout"),
    initialElectionTickAdvance: v.bool("initial-election-tick-advance"),
    preVote: v.bool("pre-vote"),
    strictReconfigCheck: v.bool("strict-reconfig-check"),
    maxLearners: v.number("max-learners"),
    snapshotCount: orElse(v.number("snapshot-count"), 10_000),
    snapshotCatchupEntries: v.number("snapshot-catchup-entries"),
    maxSnapshots: v.number("max-snapshots"),
    maxWals: v.number("max-wals"),
    quotaBackendBytes: orElse(v.number("quota-backend-bytes"), defaultQuotaBytes),
    backendBatchIntervalMs: orElse(v.number("backend-batch-interval"), 100),
    keyBatchIntervalMs: orElse(v.number("backend-batch-interval"), 2000),
    backendBatchLimit: orElse(v.number("backend-batch-limit"), 10_000),
    maxTxnOps: v.number("max-txn-ops"),
    maxRequestBytes: v.number("max-request-bytes"),
    maxConcurrentStreams: orElse(v.number("max-concurrent-streams"), 4_294_967_295),
    grpcKeepaliveMinTimeMs: v.number("grpc-keepalive-min-time"),
    grpcKeepaliveIntervalMs: v.number("grpc-keepalive-interval"),
    grpcKeepaliveTimeoutMs: v.number("grpc-keepalive-timeout"),
    enableGrpcGateway: v.bool("enable-grpc-gateway"),
    enableV2: v.bool("enable-v2"),
    autoCompaction: autoCompaction(v),
    discovery: discovery(v),
    clientTls: tls(v, "client"),
    peerTls: tls(v, "peer"),
    selfSignedCertValidityYears: v.number("self-signed-cert-validity"),
    cipherSuites: v.strings("cipher-suites"),
    tlsMinVersion: v.string("tls-min-version") === "TLS1.3" ? "TLS1.3" : "TLS1.2",
    tlsMaxVersion:
      v.string("tls-max-version") === "" ? undefined : (v.string("tls-max-version") as "TLS1.2" | "TLS1.3"),
    cors: v.strings("cors"),
    hostWhitelist: v.strings("host-whitelist"),
    authToken: authToken(v),
    bcryptCost: cost >= 4 && cost <= 31 ? cost : 10,
    log: log(v),
    warningApplyDurationMs: v.number("warning-apply-duration"),
    hasExtensiveMetrics: v.string("metrics") === "extensive",
    warningUnaryRequestDurationMs: orElse(v.number("warning-unary-request-duration"), 300),
    corruptCheckTimeMs: v.number("corrupt-check-time"),
    compactHashCheckTimeMs: v.number("compact-hash-check-time"),
    compactionBatchLimit: orElse(v.number("compaction-batch-limit"), 1000),
    compactionSleepIntervalMs: orElse(v.number("compaction-sleep-interval"), 10),
    watchProgressNotifyIntervalMs: progressInterval(v.number("watch-progress-notify-interval")),
    downgradeCheckTimeMs: v.number("downgrade-check-time"),
    bootstrapDefragThresholdMegabytes: v.number("bootstrap-defrag-threshold-megabytes"),
    featureGates: gates(v),
    areLeaseCheckpointsRequested: chosenCheckpoints(v) === true,
    forceNewCluster: v.bool("force-new-cluster"),
    jumpRevision: v.bool("jump-revision"),
    bootstrapsWithMajority: v.bool("bootstrap-with-majority"),
    ignoreOpenPorts: v.bool("ignore-open-ports"),
    memoryLimitBytes: parseMemoryLimit(v.string("memory-limit")) as number,
    etcdVersion: etcdVersionsByLine[v.string("etcd-version")] as string,
    isEtcdVersionGiven: v.isGiven("etcd-version"),
    zone: v.string("zone") || zoneOfNode(v.string("node")),
    peers: v.string("peers"),
    clusterKey: v.string("cluster-key"),
    isStandby: v.bool("standby"),
    autoDefrag: v.bool("auto-defrag"),
    isInsecure: v.bool("insecure"),
    rejoin: v.bool("rejoin"),
    rejoinsRemoved: v.bool("rejoin-removed"),
    certificateHosts: settingItems(v.string("certificate-hosts")),
    restored: v.bool("restored"),
    trustCopy: v.bool("trust-copy"),
    addressesChanged: v.bool("addresses-changed"),
    memberAddPolicy: v.string("member-add-policy") as ServerConfig["memberAddPolicy"],
    unsafeNoFsync: v.bool("unsafe-no-fsync"),
  });
}
