import type { LogIndex, MemberId, Term } from "@quorate/base";

/**
 * The data types of Raft. They have the same fields as in `raftpb`, and the same numbers for types.
 */

/** Types of entries. `normal` entries are proposals, and the empty entry of a new leader. The others change members. */
export const EntryType = { normal: 0, confChange: 1, confChangeV2: 2 } as const;
export type EntryType = (typeof EntryType)[keyof typeof EntryType];

/** One entry of the replicated log. */
export interface Entry {
  readonly type: EntryType;
  readonly term: Term;
  readonly index: LogIndex;
  /** Its content never changes, but the codec moves it into `encoded`. */
  data: Uint8Array;
  /**
   * The encoded `raftpb.Entry`, after the codec has created it. The log file and the messages to other members share
   * it.
   */
  encoded: Uint8Array | undefined;
}

/** Creates an entry. All entries are created here, so that they share one hidden class. `data` is not copied. */
export function newEntry(type: EntryType, term: Term, index: LogIndex, data: Uint8Array): Entry {
  return { type, term, index, data, encoded: undefined };
}

export const isConfChange = (entry: Entry): boolean => entry.type !== EntryType.normal;

/** The state that Raft must find after a restart. */
export interface HardState {
  readonly term: Term;
  readonly vote: MemberId;
  readonly commit: LogIndex;
}

/** The voters and learners. `votersOutgoing` and `learnersNext` are empty unless the configuration is joint. */
export interface ConfState {
  readonly voters: readonly MemberId[];
  readonly learners: readonly MemberId[];
  readonly votersOutgoing: readonly MemberId[];
  readonly learnersNext: readonly MemberId[];
  readonly autoLeave: boolean;
}

export interface SnapshotMetadata {
  readonly confState: ConfState;
  readonly index: LogIndex;
  readonly term: Term;
}

/** A Raft snapshot. In etcd, `data` is the v2 store as JSON. The database is sent separately. */
export interface Snapshot {
  readonly data: Uint8Array;
  readonly metadata: SnapshotMetadata;
}

/** Wire numbers of `raftpb.MessageType`. */
export const MessageType = {
  hup: 0,
  beat: 1,
  prop: 2,
  app: 3,
  appResp: 4,
  vote: 5,
  voteResp: 6,
  snap: 7,
  heartbeat: 8,
  heartbeatResp: 9,
  unreachable: 10,
  snapStatus: 11,
  checkQuorum: 12,
  transferLeader: 13,
  timeoutNow: 14,
  readIndex: 15,
  readIndexResp: 16,
  preVote: 17,
  preVoteResp: 18,
  storageAppend: 19,
  storageAppendResp: 20,
  storageApply: 21,
  storageApplyResp: 22,
  forgetLeader: 23,
} as const;
export type MessageType = (typeof MessageType)[keyof typeof MessageType];

/**
 * A message between members. All fields are always set. Unused ones are 0, empty or false.
 */
export interface Message {
  readonly type: MessageType;
  readonly to: MemberId;
  readonly from: MemberId;
  readonly term: Term;
  readonly logTerm: Term;
  readonly index: LogIndex;
  readonly entries: readonly Entry[];
  readonly commit: LogIndex;
  readonly snapshot: Snapshot | undefined;
  readonly reject: boolean;
  readonly rejectHint: LogIndex;
  readonly context: Uint8Array;
  /** Used only by storage messages of etcd 3.6 and later. */
  readonly vote: MemberId;
}

/** How a message arrived. Anybody can post one. Streams lead to the URLs of known members. */
export type MessageChannel = "posted" | "streamed";

export const ConfChangeType = { addNode: 0, removeNode: 1, updateNode: 2, addLearnerNode: 3 } as const;
export type ConfChangeType = (typeof ConfChangeType)[keyof typeof ConfChangeType];

/** `raftpb.ConfChange`: one change of members. etcd's servers use this type. */
export interface ConfChange {
  readonly id: bigint;
  readonly type: ConfChangeType;
  readonly nodeId: MemberId;
  readonly context: Uint8Array;
}

export interface ConfChangeSingle {
  readonly type: ConfChangeType;
  readonly nodeId: MemberId;
}

export const ConfChangeTransition = { auto: 0, jointImplicit: 1, jointExplicit: 2 } as const;
export type ConfChangeTransition = (typeof ConfChangeTransition)[keyof typeof ConfChangeTransition];

/** `raftpb.ConfChangeV2`: several changes. An empty list leaves a joint configuration. */
export interface ConfChangeV2 {
  readonly transition: ConfChangeTransition;
  readonly changes: readonly ConfChangeSingle[];
  readonly context: Uint8Array;
}
