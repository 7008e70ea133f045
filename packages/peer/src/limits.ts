import { largestLimits, type MemorySizes } from "@quorate/base";

/** The limits and intervals of the peer protocol. They are the same as in etcd. */
export interface PeerLimits {
  /** A stream or request is closed if nothing arrives for this time. */
  readonly readTimeoutMs: number;
  /** A stream or upload is closed if the peer accepts nothing for this time. */
  readonly writeTimeoutMs: number;
  /** A connection is closed if it does not send its next request, without the body, in this time. */
  readonly idleTimeoutMs: number;
  /** After waiting this time for a body, its sender must have sent `bodyBytesPerSecondMin` on average. */
  readonly slowBodyMs: number;
  readonly bodyBytesPerSecondMin: number;
  /** The time limit for the response to a posted message or a query. */
  readonly postTimeoutMs: number;
  /** The time limit for a peer to store an uploaded snapshot. */
  readonly snapshotAnswerTimeoutMs: number;
  /** The receiver of a snapshot must accept `snapshotBytesMin` in each interval of this length. */
  readonly snapshotCheckMs: number;
  readonly snapshotBytesMin: number;
  /** The interval of heartbeats on each stream. */
  readonly streamHeartbeatMs: number;
  /** The shortest time between two attempts to open the same stream. */
  readonly redialMs: number;
  /** The interval for measuring the round trip time and the clock of each peer. */
  readonly probeIntervalMs: number;
  /** The number of messages that can wait for one stream. */
  readonly streamQueueMax: number;
  /** The number of bytes that a socket holds before messages wait in the queue. */
  readonly streamBufferBytesMax: number;
  /** The number of parallel posts to one peer, and of messages that can wait for one. */
  readonly pipelineWorkers: number;
  readonly pipelineQueueMax: number;
  /**
   * The size of the entries that wait for one stream or for posts to one peer. Appends on a stream do not count, because
   * Raft limits them.
   */
  readonly queuedBytesMax: number;
  /** The number of messages from one peer that can wait for Raft. Proposals have their own limit. */
  readonly receiveMax: number;
  /** The number of snapshots that are received at a time. */
  readonly snapshotsMax: number;
  /** The size of the message in a snapshot, without the database. */
  readonly snapshotMessageBytesMax: number;
  /** The size of a posted message, and of all that are being received. */
  readonly postBytesMax: number;
  /** The size of all responses about leases that have not been read. They can contain very many keys. */
  readonly leaseAnswerBytesMax: number;
  /** The size of a query about leases. */
  readonly queryBytesMax: number;
  /** The number of unknown senders that can get responses. */
  readonly remotesMax: number;
  /** The number of connections that each listener accepts. */
  readonly connectionsMax: number;
}

/** Returns the limits that depend on the memory. Queued entries are proposals, which their own budget has counted. */
export function peerMemory(
  memory: MemorySizes,
): Pick<PeerLimits, "queuedBytesMax" | "postBytesMax" | "leaseAnswerBytesMax"> {
  return {
    queuedBytesMax: memory.proposals,
    postBytesMax: memory.peerPosts,
    leaseAnswerBytesMax: memory.peerResponses,
  };
}

export const defaultLimits: PeerLimits = {
  readTimeoutMs: 5_000,
  writeTimeoutMs: 5_000,
  idleTimeoutMs: 10_000,
  slowBodyMs: 30_000,
  bodyBytesPerSecondMin: 4096,
  postTimeoutMs: 30_000,
  snapshotAnswerTimeoutMs: 600_000,
  snapshotCheckMs: 150_000,
  snapshotBytesMin: 5 * 1024 * 1024,
  streamHeartbeatMs: 5_000 / 3,
  redialMs: 100,
  probeIntervalMs: 4_000,
  streamQueueMax: 4096,
  streamBufferBytesMax: 256 * 1024,
  pipelineWorkers: 4,
  pipelineQueueMax: 64,
  ...peerMemory(largestLimits),
  receiveMax: 4096,
  snapshotsMax: 2,
  snapshotMessageBytesMax: 64 * 1024 * 1024,
  queryBytesMax: 64 * 1024,
  remotesMax: 64,
  connectionsMax: 4096,
};
