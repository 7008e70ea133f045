import type { Socket } from "node:net";
import type { ClusterId, DatabaseSink, MemberId, Term, SnapshotFailure } from "@quorate/base";
import type { Message, MessageChannel } from "@quorate/raft";

/** A response from the host. */
export interface PeerAnswer {
  readonly status: number;
  /** With `contentType`, it is sent unchanged. Without, it is the text of an error, and gets a newline. */
  readonly body: string;
  readonly contentType?: string;
}

/** A response to `/leases` in protobuf. */
export interface PeerBinaryAnswer {
  readonly status: number;
  /** A string is the text of an error. */
  readonly body: Uint8Array | string;
}

/** The path at which a member tells how it sees the cluster. etcd does not have it. */
export const statusPath = "/quorate/status";

/** What the transport needs from its member. */
export interface PeerHost {
  readonly memberId: MemberId;
  readonly clusterId: ClusterId;
  /** `MAJOR.MINOR.PATCH`. Read again for each connection. */
  readonly serverVersion: string;
  /** The features that this member announces. */
  readonly features?: readonly string[];
  /** Names this process. Its receivers get it with each message. */
  readonly runId?: string;
  /** The current term of this member. 0 if it has not heard of any. */
  readonly term: Term;
  /** Returns the advertised peer URLs of this member. */
  peerUrls(): readonly string[];
  /** Returns whether a member was removed at any time. */
  isRemoved(id: MemberId): boolean;
  /**
   * Passes a message to Raft. The bytes of its entries belong to the message. If Raft cannot process it at once,
   * returns a promise. Throws or rejects if Raft has stopped or refuses the message.
   */
  step(message: Message, channel: MessageChannel, runId?: string): Promise<void> | void;
  /** Reports that a message to a member may be lost. */
  reportUnreachable(id: MemberId): void;
  /** Reports that all URLs of a member refuse connections. Called after each attempt. */
  reportGone(id: MemberId): void;
  /** Reports whether a snapshot has arrived. */
  reportSnapshot(id: MemberId, ok: boolean, failure?: SnapshotFailure): void;
  /** Called if a known member says that this one was removed from the cluster. */
  onRemovedFromCluster(): void;
  /** Returns the body of `/members`: a JSON array sorted by ID. */
  membersJson(): string;
  /** Returns the body of `/version`. */
  versionJson(): string;
  /** Promotes a learner, if this member is the leader. */
  promote(id: MemberId, authorization?: string): Promise<PeerAnswer>;
  /** Returns `true` or `false` after a linearizable read. The peer gets an error if it rejects. */
  downgradeEnabled(): Promise<string>;
  /** Answers `/members/hashkv`. 0 means the current revision. */
  hashKv(revision: number): Promise<PeerAnswer>;
  /** Stores the database of a received snapshot as `<index>.snap.db`. */
  receiveSnapshotDb(index: number): DatabaseSink;
  /**
   * Answers `statusPath` in protobuf. Without this method, it has the status 404.
   *
   * @param report what the asking member tells about itself. It can be empty.
   */
  statusView?(report: Uint8Array): Uint8Array;
  /** Answers `/quorate/identity` with JSON, or with undefined if the request is malformed. */
  identity?(body: string, socket: Socket): Promise<string | undefined>;
  /** Answers `/leases` and the paths below it. Without this method, they have the status 404. */
  leases?(path: string, body: Uint8Array): Promise<PeerBinaryAnswer>;
}
