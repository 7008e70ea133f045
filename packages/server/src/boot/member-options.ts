import { type Disk, indexBytesMax, memoryLimits, txnResponseBytesMax, utf8Decode } from "@quorate/base";
import { BootError, toBootError } from "@quorate/datadir";
import type { MemberOptions } from "@quorate/member";
import { heapBytesMax } from "@quorate/platform";
import type { CheckpointStorage } from "@quorate/state";
import { type MemberUrl, parseInitialCluster, type ServerConfig, ValueError } from "@quorate/config";
import { hashPassword } from "../auth/bcrypt.ts";
import { accessFlagsOf, startFlagsOf } from "../status/advised-flags.ts";

/**
 * The quota permits more leases than fit into the heap. A leader needs up to 700 bytes for each, and they may use a third
 * of the heap.
 */
const heapBytesPerLease = 3 * 700;

const textsOf = (urls: readonly MemberUrl[]): string[] => urls.map((url) => url.text).sort();

/**
 * Tells whether the member already has a WAL. Then it knows its cluster, and ignores the `--initial-cluster*` flags.
 *
 * @throws BootError if this process may not read the directory.
 */
export function hasWalFiles(config: Pick<ServerConfig, "dataDir" | "walDir">, disk: Disk): boolean {
  const walDir = config.walDir === "" ? `${config.dataDir}/member/wal` : config.walDir;
  try {
    return disk.info(walDir)?.kind === "directory" && disk.list(walDir).some((name) => name.endsWith(".wal"));
  } catch (error) {
    throw toBootError(config, error);
  }
}

function initialCluster(text: string, isBootstrapped: () => boolean): Map<string, readonly string[]> {
  const cluster = new Map<string, readonly string[]>();
  try {
    for (const [name, urls] of parseInitialCluster(text)) cluster.set(name, textsOf(urls));
  } catch (error) {
    if (!(error instanceof ValueError)) throw error;
    if (!isBootstrapped()) {
      const message = `error setting up initial cluster: ${error.message} (--initial-cluster)`;
      throw new BootError(message, { cause: error });
    }
    cluster.clear();
  }
  return cluster;
}

/** Gates that the operator has turned on may be shared with members of etcd, so they mean the same as there. */
function checkpointStorageOf({ featureGates, areLeaseCheckpointsRequested }: ServerConfig): CheckpointStorage {
  if (featureGates.LeaseCheckpointPersist) return "always";
  return areLeaseCheckpointsRequested ? "from-3.6" : "never";
}

/**
 * Converts the configuration to the member's options.
 *
 * @param disk used to find out whether the member has a WAL: only a new member needs a valid `--initial-cluster`.
 * @throws BootError, one line for the operator.
 */
export function memberOptions(config: ServerConfig, disk: Disk): MemberOptions {
  const walDir = config.walDir === "" ? undefined : config.walDir;
  return {
    name: config.name,
    dataDir: config.dataDir,
    walDir,
    advertisePeerUrls: textsOf(config.initialAdvertisePeerUrls),
    advertiseClientUrls: textsOf(config.advertiseClientUrls),
    initialCluster: initialCluster(config.initialCluster, () => hasWalFiles(config, disk)),
    initialClusterState: config.initialClusterState,
    initialClusterToken: config.initialClusterToken,
    heartbeatMs: config.heartbeatIntervalMs,
    electionMs: config.electionTimeoutMs,
    initialElectionTickAdvance: config.initialElectionTickAdvance,
    preVote: config.preVote,
    snapshotCount: config.snapshotCount,
    snapshotCatchUpEntries: config.snapshotCatchupEntries,
    snapshotFilesMax: config.maxSnapshots,
    walFilesMax: config.maxWals,
    backendBatchMs: config.backendBatchIntervalMs,
    keyBatchMs: config.keyBatchIntervalMs,
    backendBatchLimit: config.backendBatchLimit,
    compactionBatchLimit: config.compactionBatchLimit,
    compactionSleepMs: config.compactionSleepIntervalMs,
    memory: memoryLimits(config.memoryLimitBytes, config.maxRequestBytes),
    txnResponseBytesMax: txnResponseBytesMax(config.memoryLimitBytes, config.maxRequestBytes),
    quotaBytes: config.quotaBackendBytes,
    indexBytesMax: indexBytesMax(config.memoryLimitBytes),
    leasesMax: Math.floor(Math.min(heapBytesMax(), config.memoryLimitBytes) / heapBytesPerLease),
    requestBytesMax: config.maxRequestBytes,
    txnOpsMax: config.maxTxnOps,
    leaseCheckpoints: config.areLeaseCheckpointsRequested || (config.featureGates.LeaseCheckpoint && "without-etcd"),
    leaseCheckpointStorage: checkpointStorageOf(config),
    learnersMax: config.maxLearners,
    strictReconfigCheck: config.strictReconfigCheck,
    downgradeCheckMs: config.downgradeCheckTimeMs,
    serverVersion: config.etcdVersion,
    forceNewCluster: config.forceNewCluster,
    jumpRevision: config.jumpRevision,
    bootstrapsWithMajority: config.bootstrapsWithMajority,
    ignoreOpenPorts: config.ignoreOpenPorts,
    zone: config.zone,
    // `quorate start` includes it.
    rejoin: config.rejoin && config.peers === "",
    accessFlags: accessFlagsOf(config),
    seedPeers: config.peers || undefined,
    startFlags: startFlagsOf(config),
    reserve: config.peers === "" ? undefined : config.isStandby ? "standby" : "spare",
    autoDefrag: config.autoDefrag,
    restored: config.restored,
    trustCopy: config.trustCopy,
    addressesChanged: config.addressesChanged,
    memberAddPolicy: config.memberAddPolicy,
    // 0 means the default, as in etcd.
    tokenTtlMs: 1000 * ((config.authToken.kind === "simple" && config.authToken.ttlSeconds) || 300),
    // This blocks the event loop, so a high cost would end the leadership.
    hashPassword: (password) => hashPassword(utf8Decode(password), Math.min(config.bcryptCost, 10)),
    unsafeNoFsync: config.unsafeNoFsync,
  };
}
