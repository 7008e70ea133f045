import type { RpcResult, ClusterId, MemberId } from "@quorate/base";
import type { Message } from "@quorate/raft";
import type {
  DroppedLog,
  ProfileOptions,
  RemoteMember,
  Sha256,
  Storage,
  StorageOptions,
  StoragePorts,
} from "@quorate/datadir";

/** Settings of a member. Durations are in milliseconds, sizes in bytes. */
export interface MemberOptions extends StorageOptions, ProfileOptions {
  readonly advertiseClientUrls: readonly string[];
  readonly initialClusterState: "new" | "existing";
  /** The first start does not wait until every member of `initialCluster` has answered. */
  readonly bootstrapsWithMajority?: boolean;
  readonly initialElectionTickAdvance: boolean;
  readonly preVote: boolean;
  readonly snapshotCount: number;
  readonly snapshotCatchUpEntries: number;
  /** The memory budget of the key index, for `compact-near-quota`. Default: no limit. */
  readonly indexBytesMax?: number;
  /** With so many leases, this member refuses to grant more. Default: no limit. */
  readonly leasesMax?: number;
  readonly requestBytesMax: number;
  readonly txnOpsMax: number;
  /**
   * The leader sends the remaining time of long leases to the other members. With `without-etcd`, it does so only while no
   * member runs etcd, or is about to. Default: false.
   */
  readonly leaseCheckpoints?: boolean | "without-etcd";
  /** How often the leader looks whether a downgrade is complete. Undefined or 0: never. */
  readonly downgradeCheckMs?: number;
  /** Interval of the checkpoints of leases. Only longer leases have checkpoints. Default: 5 minutes. */
  readonly leaseCheckpointMs?: number;
  readonly strictReconfigCheck: boolean;
  /** With `forceNewCluster`: goes on although the port of another member accepts connections. */
  readonly ignoreOpenPorts?: boolean;
  /** With `forceNewCluster`: raises the revision, and marks all older ones as compacted. */
  readonly jumpRevision?: boolean;
  /** The failure domain of this member. Undefined or empty: it is a zone of its own. */
  readonly zone?: string;
  /** Replaces this member by a new one if the cluster knows another disk for it. */
  readonly rejoin?: boolean;
  /** For advice: the flags with which `quorate recover` reaches the peer ports from this machine. */
  readonly accessFlags?: readonly string[];
  /** For advice: the flags of `quorate start` that protect its ports. */
  readonly startFlags?: readonly string[];
  /** Set with `--cluster-key`. The file can change while the machine runs. */
  readonly clusterKey?: { readonly file: string; trust(): KeyTrust } | undefined;
  /** Defragments the database when that pays, and ends the alarm NOSPACE when all members have room. */
  readonly autoDefrag?: boolean;
  /** The members are now at the addresses in `initialCluster`. */
  readonly addressesChanged?: boolean;
  /** How etcd's `MemberAdd` adds a voter. Default: `learner-first`. */
  readonly memberAddPolicy?: "learner-first" | "immediate";
}

/** The open files of a member, with the options that a start has chosen for it. */
export type MemberStorage = Storage<MemberOptions>;

export interface RecoverySettings {
  /** All other members are removed. Undefined removes nobody. */
  readonly kept: readonly MemberId[] | undefined;
  /** The highest term of the survivors. */
  readonly term: number;
  /** The members whose logs the command has compared. */
  readonly survivors: readonly MemberId[];
  readonly dropped: readonly DroppedLog[];
}

/** The interfaces through which a member uses the outside world. */
export interface MemberPorts extends StoragePorts {
  readonly peerRpc: PeerRpcPort;
  readonly mode: StartMode;
  /** Opens the ports of a machine that runs no member yet. */
  readonly listen?: (host: WaitingHost) => Promise<{ close(): Promise<void> }>;
  /** Called in each round of a bootstrap that waits for listed members. Its ports are open by then. */
  readonly onMissingMembers?: (missing: MissingMembers) => void;
}

/** How a machine finds its cluster: by etcd's flags, by `quorate join`, or by `quorate start`. */
export type StartMode =
  | { readonly kind: "flags" }
  | { readonly kind: "join"; readonly joiner: Joiner }
  | { readonly kind: "start"; readonly peers: PeersPort };

/** The members in `--initial-cluster` that have not answered. */
export interface MissingMembers {
  readonly names: readonly string[];
  /** The others are a majority, so members of etcd would serve by now. */
  readonly hasMajority: boolean;
}

/** `quorate start`: the member finds its cluster through seed peers, and never bootstraps one by itself. */
export interface PeersPort {
  /** A removed member applies like a new machine, instead of staying out. Not after this process has served clients. */
  readonly rejoinsRemoved?: boolean;
  /** The hosts in `--peers`, as they were written. */
  readonly hosts?: readonly string[];
  /** Returns the peer URLs that `--peers` stands for now. Never rejects. */
  seedPeers(): Promise<readonly string[]>;
  sha256(): Sha256;
}

/** What answers on the ports of a machine that runs no member. */
export interface WaitingHost {
  /** What it waits for, in whole sentences. */
  readonly reason: string;
  /** It waits for the bootstrap of `--initial-cluster`, where etcd runs a member without a leader. */
  readonly awaitsBootstrap?: boolean;
  /** Answers `/quorate/identity`. */
  answer(body: string): Promise<string>;
  /** Takes a chunk of a backup. */
  receive(chunk: Uint8Array): Promise<LeaseAnswer>;
}

/** `quorate join`: the identity and the members come from the cluster, not from `initialCluster`. */
export interface Joiner {
  /**
   * Asks the cluster once to admit this machine. Called only without a log. Rejects with a `BootError`.
   *
   * @param machine answers with its token on the peer port. `checkItself` calls it there, and throws a `KvError`.
   */
  apply(machine: {
    readonly token: string;
    checkItself(): Promise<void>;
    /** Returns why the cluster version is unknown, if it is. @throws BootError if it is too new. */
    checkVersion(members: readonly RemoteMember[]): Promise<string | undefined>;
  }): Promise<(RemoteCluster & { readonly memberId: MemberId }) | { readonly waitsFor: string }>;
  /** Returns the members, for a log that has no entries yet. */
  members(): Promise<readonly RemoteMember[]>;
  /** Tells whether the cluster that has removed this member waits for this machine again. False if it does not answer. */
  isAddedAgain(clusterId: bigint, removed: RemovedMember): Promise<boolean>;
}

export interface RemovedMember {
  readonly id: MemberId;
  /** Whether this process has served clients. Otherwise it was started after the removal, or has never caught up. */
  readonly hasServed: boolean;
}

/** A database that is being sent to another member. Always call `close` at the end. */
export interface OutgoingDatabase {
  readonly size: number;
  /** The receiver reads a database in frames, which the link may compress. */
  readonly isFramed: boolean;
  chunks(): Iterable<Uint8Array> | AsyncIterable<Uint8Array>;
  close(): void;
}

/** Sends messages to other members. The methods never throw or wait. Failures are reported to the member. */
export interface PeerLink {
  addPeer(id: MemberId, urls: readonly string[]): void;
  updatePeer(id: MemberId, urls: readonly string[]): void;
  removePeer(id: MemberId): void;
  send(messages: readonly Message[]): void;
  sendSnapshot(message: Message, database: OutgoingDatabase): void;
  /** Returns the time since which the peer is reachable without a failure, or 0 if it is not reachable. */
  activeSince(id: MemberId): number;
  /** Returns why the peer cannot be dialled, for messages. Undefined if it can, or if nothing listens at its port. */
  dialError?(id: MemberId): string | undefined;
  /** Tells whether the peer has a connection that it has dialled. Absent if no link can work in only one direction. */
  isReachedBy?(id: MemberId): boolean;
}

/** The response of `GET /members`. */
export interface RemoteCluster {
  readonly clusterId: bigint;
  readonly members: readonly RemoteMember[];
}

/** The response of `GET /version`. */
export interface RemoteVersions {
  readonly server: string;
  readonly cluster: string;
  /** See `features.ts`. Absent if the server announces none, like etcd. */
  readonly features?: readonly string[];
}

/**
 * Sends requests to the peer URLs of members, outside the Raft streams. Methods with the result `RpcResult` never reject. Call
 * them through `PeerRpcClient`, which chooses their deadlines.
 */
export interface PeerRpcPort {
  /** Returns the first usable response from any of `urls`. */
  members(urls: readonly string[], timeoutMs: number): Promise<RpcResult<RemoteCluster>>;
  versions(urls: readonly string[], timeoutMs: number): Promise<RpcResult<RemoteVersions>>;
  /** Tells whether two lists of URLs mean the same addresses. Resolves host names if the texts differ. */
  sameUrls(a: readonly string[], b: readonly string[]): Promise<SameUrls>;
  /** Tells whether a server runs at one of `urls` as this member of this cluster. It uses new connections. */
  runsAs(
    urls: readonly string[],
    who: { readonly clusterId: ClusterId; readonly memberId: MemberId },
    timeoutMs: number,
  ): Promise<RpcResult<boolean>>;
  /** Asks the leader at `urls` to promote a learner. */
  promote(urls: readonly string[], id: MemberId, timeoutMs: number, token?: string): Promise<PromoteAnswer>;
  /**
   * Posts JSON to `/quorate/identity` of one machine. With several URLs or a kept connection, it may arrive twice.
   *
   * @param member prefers its answer to that of another member at one of `urls`.
   */
  identity(
    urls: readonly string[],
    body: string,
    timeoutMs: number,
    over: ConnectionUse,
    member?: MemberId,
  ): Promise<IdentityAnswer>;
  /** Posts bytes, such as a request about a lease, over a connection that stays open. */
  lease(urls: readonly string[], path: string, body: Uint8Array, timeoutMs: number): Promise<LeaseAnswer>;
}

export type ConnectionUse = "kept" | "new";

/** The response at `/quorate/identity`. etcd has the status 404 there, and the previous release 400 for a later method. */
export type IdentityAnswer = RpcResult<{ readonly status: number; readonly body: string }>;

/** The leader's response about a lease: status 200 with a protobuf message, or an HTTP error with a text. */
export interface LeaseAnswer {
  readonly status: number;
  readonly body: Uint8Array | string;
}

export type SameUrls = { readonly same: true } | { readonly same: false; readonly reason: string };

/** The leader's response to a promotion: status 200, or an HTTP error with a text. */
export interface PromoteAnswer {
  readonly status: number;
  readonly body: string;
}

/** What the certificate of a connection to the peer port proves. `client`: clients get such certificates too. */
export type PeerCaller =
  | { readonly kind: "anonymous" | "member" }
  | { readonly kind: "client"; readonly name: string; readonly isRevoked: boolean };

/** The generations of a cluster key, oldest first. A revocation also counts for the generations before its own. */
export type KeyTrust = readonly { readonly fingerprint: string; readonly revocations: readonly string[] }[];
