import type { CallPeer, Clock, Disk, Logger, MemberId, MemorySizes, Random, Scheduler } from "@quorate/base";
import type { CheckpointStorage, ExtensionRow, RaftRequest } from "@quorate/state";

/** The settings of a member that its files depend on. Durations are in milliseconds, sizes in bytes. */
export interface StorageOptions {
  readonly name: string;
  readonly dataDir: string;
  /** Undefined means `<dataDir>/member/wal`. */
  readonly walDir: string | undefined;
  /** Sorted and normalized. */
  readonly advertisePeerUrls: readonly string[];
  /** Peer URLs by name, from `--initial-cluster`. */
  readonly initialCluster: ReadonlyMap<string, readonly string[]>;
  readonly initialClusterToken: string;
  readonly heartbeatMs: number;
  readonly electionMs: number;
  /** The limits of the memory. Half of the one for the log is enough for members that lag behind. */
  readonly memory: MemorySizes;
  /** See `MachineOptions`. */
  readonly txnResponseBytesMax?: number;
  readonly snapshotFilesMax: number;
  readonly walFilesMax: number;
  /** Size of a WAL segment. Default: 64,000,000 bytes, as in etcd. */
  readonly walSegmentBytes?: number;
  /** Writes to the WAL of at least this size run in a thread. Default: 256 KiB. */
  readonly walThreadBytesMin?: number;
  readonly backendBatchMs: number;
  /** Changes of only keys and leases may wait this long for their commit. Default: `backendBatchMs`. */
  readonly keyBatchMs?: number;
  readonly backendBatchLimit: number;
  /** A compaction pauses after it has removed this many rows. Default: 1000. */
  readonly compactionBatchLimit?: number;
  /** Length of this pause. Default: 10 ms. */
  readonly compactionSleepMs?: number;
  readonly quotaBytes: number;
  /** The member publishes these if `quorate init` has created its files at this start. */
  readonly bootstrapRows?: readonly ExtensionRow[];
  /** A deletion of more keys takes several turns of the loop. Default: 1,000. */
  readonly keysAtOnce?: number;
  readonly learnersMax: number;
  /** Default: `never`. */
  readonly leaseCheckpointStorage?: CheckpointStorage;
  /** The version that this member reports, for example `3.6.14`. */
  readonly serverVersion: string;
  /** Removes all other members before the start, because they are lost. */
  readonly forceNewCluster?: boolean;
  /** For advice: `--peers` of `quorate start`. */
  readonly seedPeers?: string | undefined;
  /** The data directory is an older copy. */
  readonly restored?: boolean;
  /** The data directory is a copy that lacks no acknowledged write, so the member does not wait for the others. */
  readonly trustCopy?: boolean;
  /** A simple token ends after this time without a use. Default: 5 minutes. */
  readonly tokenTtlMs?: number;
  /** Hashes a password from an entry of etcd 3.4. Without this, no password of such a user matches. */
  readonly hashPassword?: (password: Uint8Array) => string;
  readonly unsafeNoFsync: boolean;
}

/** What the data directory needs of the outside world. It has no network. */
export interface StoragePorts {
  readonly clock: Clock;
  readonly scheduler: Scheduler;
  readonly random: Random;
  readonly disk: Disk;
  readonly logger: Logger;
  readonly observer?: MemberObserver;
}

/** Computes a SHA-256. The platform provides it. */
export interface Sha256 {
  update(bytes: Uint8Array): unknown;
  digest(): Uint8Array;
}

/** Receives measurements for metrics. */
export interface MemberObserver {
  onWalSync?(ms: number): void;
  /** A write to the WAL ended. */
  onWalWrite?(bytes: number, ms: number): void;
  /** A Raft snapshot file or a received database was fsynced. */
  onSnapshotSync?(what: "snapshot" | "database", ms: number): void;
  /**
   * Requests of one kind were applied.
   *
   * @param kind field number of `InternalRaftRequest`.
   * @param ms time that each of them took.
   * @param request the last of them.
   * @param peer its client, if that has called this member.
   */
  onApplied?(kind: number, succeeded: boolean, ms: number, count: number, request?: RaftRequest, peer?: CallPeer): void;
  /** A proposal of this member was applied or has failed, `ms` after its request. */
  onProposalEnded?(kind: number, isApplied: boolean, ms: number): void;
  /** The database was committed. */
  onBackendCommit?(ms: number): void;
  /** The database was defragmented. */
  onDefragmented?(ms: number): void;
}

/** A member in the member list of another member. */
export interface RemoteMember {
  readonly id: MemberId;
  readonly name: string;
  readonly peerUrls: readonly string[];
  readonly clientUrls: readonly string[];
  readonly isLearner: boolean;
}
