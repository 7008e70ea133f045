import { durationText, hideSecret } from "@quorate/base";
import { processors } from "@quorate/platform";
import { featureGates, type MemberUrl, quorateCommit, type ServerConfig } from "@quorate/config";
import { localAddress } from "@quorate/server";

const textsOf = (urls: readonly MemberUrl[]): string[] => urls.map((url) => url.text);

/** In revision mode, etcd prints the number of revisions as a duration in nanoseconds. */
function compaction({ autoCompaction }: ServerConfig): Record<string, string> {
  const { mode } = autoCompaction;
  const retentionMs =
    mode === "off" ? 0 : mode === "revision" ? autoCompaction.retention / 1e6 : autoCompaction.retentionMs;
  return {
    "auto-compaction-mode": mode === "off" ? "periodic" : mode,
    "auto-compaction-retention": durationText(retentionMs),
    "auto-compaction-interval": durationText(retentionMs),
  };
}

function discovery({ discovery: d }: ServerConfig): Record<string, string | boolean> {
  return {
    "discovery-url": "",
    "discovery-proxy": "",
    "discovery-token": d.token,
    "discovery-endpoints": d.endpoints.join(","),
    "discovery-dial-timeout": durationText(d.dialTimeoutMs),
    "discovery-request-timeout": durationText(d.requestTimeoutMs),
    "discovery-keepalive-time": durationText(d.keepaliveTimeMs),
    "discovery-keepalive-timeout": durationText(d.keepaliveTimeoutMs),
    "discovery-insecure-transport": d.insecureTransport,
    "discovery-insecure-skip-tls-verify": d.insecureSkipTlsVerify,
    "discovery-cert": d.certFile,
    "discovery-key": d.keyFile,
    "discovery-cacert": d.caCertFile,
    "discovery-user": hideSecret("user", d.user),
  };
}

/** Returns the feature gates that differ from their defaults. Requested lease checkpoints appear as in etcd. */
const changedGates = ({ featureGates: gates, areLeaseCheckpointsRequested }: ServerConfig): string =>
  Object.entries(gates)
    .filter(([name, isOn]) =>
      areLeaseCheckpointsRequested && name.startsWith("LeaseCheckpoint")
        ? isOn
        : isOn !== (featureGates.get(name) ?? false),
    )
    .map(([name, isOn]) => `${name}=${isOn}`)
    .sort()
    .join(",");

/**
 * Returns the settings in force, with the names and the order of etcd's log line "starting an etcd server".
 *
 * @param isInitialized the data directory has a WAL, so the `--initial-cluster*` flags have no effect.
 */
export function startFields(config: ServerConfig, isInitialized: boolean): Record<string, unknown> {
  const { usable, all } = processors();
  return {
    "etcd-version": config.etcdVersion,
    "git-sha": quorateCommit,
    "go-version": `none (Node ${process.version})`,
    "go-os": process.platform,
    "go-arch": process.arch === "x64" ? "amd64" : process.arch,
    "max-cpu-set": usable,
    "max-cpu-available": all,
    "member-initialized": isInitialized,
    name: config.name,
    "data-dir": config.dataDir,
    "wal-dir": config.walDir,
    "wal-dir-dedicated": config.walDir,
    "member-dir": `${config.dataDir}/member`,
    "force-new-cluster": config.forceNewCluster,
    "heartbeat-interval": durationText(config.heartbeatIntervalMs),
    "election-timeout": durationText(config.electionTimeoutMs),
    "initial-election-tick-advance": config.initialElectionTickAdvance,
    "snapshot-count": config.snapshotCount,
    "max-wals": config.maxWals,
    "max-snapshots": config.maxSnapshots,
    "snapshot-catchup-entries": config.snapshotCatchupEntries,
    "initial-advertise-peer-urls": textsOf(config.initialAdvertisePeerUrls),
    "listen-peer-urls": textsOf(config.listenPeerUrls),
    "advertise-client-urls": textsOf(config.advertiseClientUrls),
    "listen-client-urls": textsOf(config.listenClientUrls),
    "listen-metrics-urls": textsOf(config.listenMetricsUrls),
    "experimental-local-address": localAddress(config) ?? "",
    cors: [...config.cors].sort(),
    "host-whitelist": [...config.hostWhitelist].sort(),
    "initial-cluster": isInitialized ? "" : config.initialCluster,
    "initial-cluster-state": config.initialClusterState,
    "initial-cluster-token": isInitialized ? "" : config.initialClusterToken,
    "quota-backend-bytes": Number.isFinite(config.quotaBackendBytes) ? config.quotaBackendBytes : -1,
    "max-request-bytes": config.maxRequestBytes,
    "max-concurrent-streams": config.maxConcurrentStreams,
    "pre-vote": config.preVote,
    "feature-gates": changedGates(config),
    "initial-corrupt-check": config.featureGates.InitialCorruptCheck,
    "corrupt-check-time-interval": durationText(config.corruptCheckTimeMs),
    "compact-check-time-interval": durationText(config.compactHashCheckTimeMs),
    ...compaction(config),
    ...discovery(config),
    "downgrade-check-interval": durationText(config.downgradeCheckTimeMs),
    "max-learners": config.maxLearners,
    "v2-deprecation": "write-only",
  };
}
