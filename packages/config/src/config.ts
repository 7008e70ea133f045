/** The server's configuration: all options, typed and immutable. */
import type { Rotation } from "@quorate/platform";
import type { MemberUrl } from "./urls.ts";

/** TLS settings for clients or for peers. An empty string means "not set". */
export interface TlsConfig {
  readonly certFile: string;
  readonly keyFile: string;
  readonly clientCertFile: string;
  readonly clientKeyFile: string;
  /** Require certificates from clients or peers. `trustedCaFile` alone does so too. */
  readonly clientCertAuth: boolean;
  readonly trustedCaFile: string;
  readonly crlFile: string;
  readonly allowedCommonNames: readonly string[];
  readonly allowedHostnames: readonly string[];
  readonly autoTls: boolean;
  readonly skipClientSanVerification: boolean;
}

/** The history that automatic compaction keeps. */
export type AutoCompaction =
  | { readonly mode: "off" }
  | { readonly mode: "periodic"; readonly retentionMs: number }
  | { readonly mode: "revision"; readonly retention: number };

export type AuthToken =
  | { readonly kind: "simple"; readonly ttlSeconds: number }
  | { readonly kind: "jwt"; readonly options: ReadonlyMap<string, string> };

/** How a new cluster finds its first members. */
export interface DiscoveryConfig {
  readonly srv: string;
  readonly srvName: string;
  readonly token: string;
  readonly endpoints: readonly string[];
  readonly dialTimeoutMs: number;
  readonly requestTimeoutMs: number;
  readonly keepaliveTimeMs: number;
  readonly keepaliveTimeoutMs: number;
  readonly insecureTransport: boolean;
  readonly insecureSkipTlsVerify: boolean;
  readonly certFile: string;
  readonly keyFile: string;
  readonly caCertFile: string;
  readonly user: string;
  readonly password: string;
}

export interface LogConfig {
  readonly level: "debug" | "info" | "warn" | "error" | "panic" | "fatal";
  readonly format: "json" | "console";
  /** `default`, `stderr`, `stdout`, `systemd/journal` or file names. */
  readonly outputs: readonly string[];
  /** Undefined without `--enable-log-rotation`. */
  readonly rotation: Rotation | undefined;
  /** The value of `--audit-log`. Empty: no audit log. */
  readonly auditLog: string;
}

/** etcd's feature gates. `AllAlpha` and `AllBeta` switch all gates of a stage. */
export type FeatureGate =
  | "AllAlpha"
  | "AllBeta"
  | "StopGRPCServiceOnDefrag"
  | "InitialCorruptCheck"
  | "CompactHashCheck"
  | "TxnModeWriteWithSharedBuffer"
  | "LeaseCheckpoint"
  | "LeaseCheckpointPersist"
  | "SetMemberLocalAddr";

/** Fields have the names of the flags in camel case. Times are in milliseconds unless the name says otherwise. */
export interface ServerConfig {
  readonly name: string;
  /** Never empty. The default is `<name>.etcd`. */
  readonly dataDir: string;
  /** Empty means `<dataDir>/member/wal`. */
  readonly walDir: string;
  readonly listenPeerUrls: readonly MemberUrl[];
  readonly listenClientUrls: readonly MemberUrl[];
  /** If not empty, these URLs serve HTTP, and the client URLs serve only gRPC. */
  readonly listenClientHttpUrls: readonly MemberUrl[];
  readonly listenMetricsUrls: readonly MemberUrl[];
  readonly initialAdvertisePeerUrls: readonly MemberUrl[];
  readonly advertiseClientUrls: readonly MemberUrl[];
  /** The text of the flag. Empty if discovery is used. Parse it with `parseInitialCluster`. */
  readonly initialCluster: string;
  readonly initialClusterState: "new" | "existing";
  readonly initialClusterToken: string;
  readonly heartbeatIntervalMs: number;
  readonly electionTimeoutMs: number;
  readonly initialElectionTickAdvance: boolean;
  readonly preVote: boolean;
  readonly strictReconfigCheck: boolean;
  readonly maxLearners: number;
  readonly snapshotCount: number;
  readonly snapshotCatchupEntries: number;
  readonly maxSnapshots: number;
  readonly maxWals: number;
  /** 2 GiB by default. Negative means no limit. */
  readonly quotaBackendBytes: number;
  readonly backendBatchIntervalMs: number;
  /** The interval for changes of only keys and leases. */
  readonly keyBatchIntervalMs: number;
  readonly backendBatchLimit: number;
  readonly maxTxnOps: number;
  readonly maxRequestBytes: number;
  readonly maxConcurrentStreams: number;
  readonly grpcKeepaliveMinTimeMs: number;
  readonly grpcKeepaliveIntervalMs: number;
  readonly grpcKeepaliveTimeoutMs: number;
  readonly enableGrpcGateway: boolean;
  readonly enableV2: boolean;
  readonly autoCompaction: AutoCompaction;
  readonly discovery: DiscoveryConfig;
  readonly clientTls: TlsConfig;
  readonly peerTls: TlsConfig;
  readonly selfSignedCertValidityYears: number;
  /** IANA names. `opensslCipher` translates them. */
  readonly cipherSuites: readonly string[];
  readonly tlsMinVersion: "TLS1.2" | "TLS1.3";
  /** Undefined means the highest version that Node supports. */
  readonly tlsMaxVersion: "TLS1.2" | "TLS1.3" | undefined;
  readonly cors: readonly string[];
  readonly hostWhitelist: readonly string[];
  readonly authToken: AuthToken;
  readonly bcryptCost: number;
  readonly log: LogConfig;
  readonly warningApplyDurationMs: number;
  readonly hasExtensiveMetrics: boolean;
  readonly warningUnaryRequestDurationMs: number;
  readonly corruptCheckTimeMs: number;
  readonly compactHashCheckTimeMs: number;
  readonly compactionBatchLimit: number;
  readonly compactionSleepIntervalMs: number;
  readonly watchProgressNotifyIntervalMs: number;
  readonly downgradeCheckTimeMs: number;
  readonly bootstrapDefragThresholdMegabytes: number;
  readonly featureGates: Readonly<Record<FeatureGate, boolean>>;
  /** The operator has turned the gate `LeaseCheckpoint` on, so that it also applies next to members of etcd. */
  readonly areLeaseCheckpointsRequested: boolean;
  readonly unsafeNoFsync: boolean;
  readonly forceNewCluster: boolean;
  readonly jumpRevision: boolean;
  readonly bootstrapsWithMajority: boolean;
  readonly ignoreOpenPorts: boolean;
  readonly memoryLimitBytes: number;
  /** With its patch number, such as `3.6.14`. */
  readonly etcdVersion: string;
  readonly isEtcdVersionGiven: boolean;
  /** Empty means that the member is a zone of its own. */
  readonly zone: string;
  /** Empty without `quorate start`. */
  readonly peers: string;
  readonly clusterKey: string;
  readonly isInsecure: boolean;
  readonly isStandby: boolean;
  readonly autoDefrag: boolean;
  readonly rejoin: boolean;
  readonly rejoinsRemoved: boolean;
  readonly certificateHosts: readonly string[];
  readonly restored: boolean;
  readonly trustCopy: boolean;
  readonly addressesChanged: boolean;
  readonly memberAddPolicy: "learner-first" | "immediate";
}
