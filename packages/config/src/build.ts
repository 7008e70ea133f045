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
  const mode = v.autoCompactionMode;
  const text = v.autoCompactionRetention || "0";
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
  const [kind, ...pairs] = settingItems(v.authToken);
  const options = new Map<string, string>();
  for (const pair of pairs) {
    const parts = pair.split("=");
    const key = parts[0] as string;
    if (parts.length !== 2 || options.has(key)) throw invalid;
    options.set(key, parts[1] as string);
  }
  if (kind === "simple") return { kind, ttlSeconds: v.authTokenTtl };
  if (kind !== "jwt" || !options.has("sign-method")) throw invalid;
  return { kind, options };
}

/** Returns what the operator has chosen for the gate `LeaseCheckpoint`. Undefined if that is left to its default. */
function chosenCheckpoints(v: FlagValues): boolean | undefined {
  const given = v.featureGates;
  return given.get("LeaseCheckpoint") ?? given.get("AllAlpha");
}

function gates(v: FlagValues): Record<FeatureGate, boolean> {
  const given = v.featureGates;
  const result = new Map(featureGates);
  // Such flags may be shared with members of etcd, so they mean the same as there.
  if (chosenCheckpoints(v) !== undefined) result.set("LeaseCheckpoint", false);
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
    certFile: v.get(`${prefix}cert-file`),
    keyFile: v.get(`${prefix}key-file`),
    clientCertFile: v.get(`${prefix}client-cert-file`),
    clientKeyFile: v.get(`${prefix}client-key-file`),
    clientCertAuth: v.get(`${prefix}client-cert-auth`) || v.clusterKey !== "",
    trustedCaFile: v.get(`${prefix}trusted-ca-file`),
    crlFile: v.get(portKind === "client" ? "client-crl-file" : "peer-crl-file"),
    allowedCommonNames: v.get(`${portKind}-cert-allowed-cn`),
    allowedHostnames: v.get(`${portKind}-cert-allowed-hostname`),
    autoTls: v.get(`${prefix}auto-tls`),
    skipClientSanVerification: portKind === "peer" && v.peerSkipClientSanVerification,
  };
}

function log(v: FlagValues): LogConfig {
  return {
    level: (v.logLevel.toLowerCase() || "info") as LogConfig["level"],
    format: v.logFormat as LogConfig["format"],
    outputs: v.logOutputs,
    rotation: v.enableLogRotation ? rotationOf(v) : undefined,
    auditLog: v.auditLog,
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
  const viaDiscovery = v.discoverySrv !== "" || v.discoverySrvName !== "" || v.discoveryEndpoints.length > 0;
  if (v.isGiven("initial-cluster")) return v.initialCluster;
  if (viaDiscovery) return "";
  const name = v.name === "" ? "default" : v.name;
  return v.initialAdvertisePeerUrls.map((url) => `${name}=${url.text}`).join(",");
}

function discovery(v: FlagValues): ServerConfig["discovery"] {
  return {
    srv: v.discoverySrv,
    srvName: v.discoverySrvName,
    token: v.discoveryToken,
    endpoints: v.discoveryEndpoints,
    dialTimeoutMs: v.discoveryDialTimeout,
    requestTimeoutMs: v.discoveryRequestTimeout,
    keepaliveTimeMs: v.discoveryKeepaliveTime,
    keepaliveTimeoutMs: v.discoveryKeepaliveTimeout,
    insecureTransport: v.discoveryInsecureTransport,
    insecureSkipTlsVerify: v.discoveryInsecureSkipTlsVerify,
    certFile: v.discoveryCert,
    keyFile: v.discoveryKey,
    caCertFile: v.discoveryCacert,
    user: v.discoveryUser,
    password: v.discoveryPassword,
  };
}

/** Builds the configuration. Throws `FlagFailure` for values that are invalid only in combination. */
export function buildConfig(v: FlagValues): ServerConfig {
  const name = v.name;
  const cost = v.bcryptCost;
  return Object.freeze<ServerConfig>({
    name,
    dataDir: v.dataDir === "" ? `${name}.etcd` : v.dataDir,
    walDir: withoutTrailingSeparator(v.walDir),
    listenPeerUrls: v.listenPeerUrls,
    listenClientUrls: v.listenClientUrls,
    listenClientHttpUrls: v.listenClientHttpUrls,
    listenMetricsUrls: v.listenMetricsUrls,
    initialAdvertisePeerUrls: v.initialAdvertisePeerUrls,
    advertiseClientUrls: v.advertiseClientUrls,
    initialCluster: clusterText(v),
    initialClusterState: v.initialClusterState as ServerConfig["initialClusterState"],
    initialClusterToken: v.initialClusterToken,
    heartbeatIntervalMs: v.heartbeatInterval,
    electionTimeoutMs: v.electionTimeout,
    initialElectionTickAdvance: v.initialElectionTickAdvance,
    preVote: v.preVote,
    strictReconfigCheck: v.strictReconfigCheck,
    maxLearners: v.maxLearners,
    snapshotCount: orElse(v.snapshotCount, 10_000),
    snapshotCatchupEntries: v.snapshotCatchupEntries,
    maxSnapshots: v.maxSnapshots,
    maxWals: v.maxWals,
    quotaBackendBytes: orElse(v.quotaBackendBytes, defaultQuotaBytes),
    backendBatchIntervalMs: orElse(v.backendBatchInterval, 100),
    keyBatchIntervalMs: orElse(v.backendBatchInterval, 2000),
    backendBatchLimit: orElse(v.backendBatchLimit, 10_000),
    maxTxnOps: v.maxTxnOps,
    maxRequestBytes: v.maxRequestBytes,
    maxConcurrentStreams: orElse(v.maxConcurrentStreams, 4_294_967_295),
    grpcKeepaliveMinTimeMs: v.grpcKeepaliveMinTime,
    grpcKeepaliveIntervalMs: v.grpcKeepaliveInterval,
    grpcKeepaliveTimeoutMs: v.grpcKeepaliveTimeout,
    enableGrpcGateway: v.enableGrpcGateway,
    enableV2: v.enableV2,
    autoCompaction: autoCompaction(v),
    discovery: discovery(v),
    clientTls: tls(v, "client"),
    peerTls: tls(v, "peer"),
    selfSignedCertValidityYears: v.selfSignedCertValidity,
    cipherSuites: v.cipherSuites,
    tlsMinVersion: v.tlsMinVersion === "TLS1.3" ? "TLS1.3" : "TLS1.2",
    tlsMaxVersion: v.tlsMaxVersion === "" ? undefined : (v.tlsMaxVersion as "TLS1.2" | "TLS1.3"),
    cors: v.cors,
    hostWhitelist: v.hostWhitelist,
    authToken: authToken(v),
    bcryptCost: cost >= 4 && cost <= 31 ? cost : 10,
    log: log(v),
    warningApplyDurationMs: v.warningApplyDuration,
    hasExtensiveMetrics: v.metrics === "extensive",
    warningUnaryRequestDurationMs: orElse(v.warningUnaryRequestDuration, 300),
    corruptCheckTimeMs: v.corruptCheckTime,
    compactHashCheckTimeMs: v.compactHashCheckTime,
    compactionBatchLimit: orElse(v.compactionBatchLimit, 1000),
    compactionSleepIntervalMs: orElse(v.compactionSleepInterval, 10),
    watchProgressNotifyIntervalMs: progressInterval(v.watchProgressNotifyInterval),
    downgradeCheckTimeMs: v.downgradeCheckTime,
    bootstrapDefragThresholdMegabytes: v.bootstrapDefragThresholdMegabytes,
    featureGates: gates(v),
    areLeaseCheckpointsRequested: chosenCheckpoints(v) === true,
    forceNewCluster: v.forceNewCluster,
    jumpRevision: v.jumpRevision,
    bootstrapsWithMajority: v.bootstrapWithMajority,
    ignoreOpenPorts: v.ignoreOpenPorts,
    memoryLimitBytes: parseMemoryLimit(v.memoryLimit) as number,
    etcdVersion: etcdVersionsByLine[v.etcdVersion] as string,
    isEtcdVersionGiven: v.isGiven("etcd-version"),
    zone: v.zone || zoneOfNode(v.node),
    peers: v.peers,
    clusterKey: v.clusterKey,
    isStandby: v.standby,
    autoDefrag: v.autoDefrag,
    isInsecure: v.insecure,
    rejoin: v.rejoin,
    rejoinsRemoved: v.rejoinRemoved,
    certificateHosts: settingItems(v.certificateHosts),
    restored: v.restored,
    trustCopy: v.trustCopy,
    addressesChanged: v.addressesChanged,
    memberAddPolicy: v.memberAddPolicy as ServerConfig["memberAddPolicy"],
    unsafeNoFsync: v.unsafeNoFsync,
  });
}
