/** A *branch* is a timeline with its members. A recovery or a restore can leave two of them, which is a split brain. */
import type { LogIndex, MemberId } from "@quorate/base";
import * as v from "valibot";
import {
  type Ancestor,
  ancestorSchema,
  boolean,
  count,
  type DropRecord,
  dropRecordSchema,
  type JsonSchema,
  listOrEmpty,
  maybe,
  memberId,
  memberIdList,
  object,
  type RecoveryRecord,
  recoveryRecordSchema,
  type RemoteMember,
  strings,
} from "@quorate/datadir";

/** The part of a handshake that decides between two branches. */
export interface Branch {
  /** The index after which the log has no client write. */
  readonly writtenAt: LogIndex;
  readonly members: readonly Pick<RemoteMember, "id" | "name" | "peerUrls">[];
  readonly recovery: RecoveryRecord | undefined;
  readonly ancestor: Ancestor | undefined;
  /** The seed peers that an operator has named in `quorate init --without`. */
  readonly evictedPeers: readonly string[];
  readonly drops: readonly DropRecord[];
  /** Of the members of other branches that the sender has met, those that an operator has removed on its branch. */
  readonly removedMembers: readonly MemberId[];
  /** The sender's `--peers`, and the peer URLs of the members that answer there. Undefined with etcd's flags. */
  readonly seedPeers: readonly string[] | undefined;
  /** See `clone-guard.ts`. */
  readonly leftUrls: readonly string[];
  readonly isStopped: boolean;
  /**
   * Whether the sender has lost the connections to its leader or quorum. Raft notices that an election timeout or two
   * later.
   */
  readonly isQuorumDisconnected: boolean;
}

/** The writes that a member has, and another branch lacks. */
export interface DivergentWrites {
  readonly count: number;
  /** The first keys that these writes have changed. Long keys are truncated. */
  readonly keys: readonly string[];
  readonly hasMoreKeys: boolean;
  /** The branches share no log, so only their revisions were compared. */
  readonly isOnlyOfKeys?: boolean;
  /** A checksum of all users, roles and passwords, and of whether they apply. */
  readonly access?: number;
}

export const branchSchema: JsonSchema<Branch> = object({
  writtenAt: count,
  members: v.array(object({ id: memberId, name: v.string(), peerUrls: strings })),
  recovery: maybe(recoveryRecordSchema),
  ancestor: maybe(ancestorSchema),
  evictedPeers: listOrEmpty(v.string()),
  drops: v.array(dropRecordSchema),
  removedMembers: memberIdList,
  seedPeers: maybe(strings),
  leftUrls: strings,
  isStopped: boolean,
  isQuorumDisconnected: boolean,
});

export const divergentWritesSchema: JsonSchema<DivergentWrites> = object({
  count,
  keys: strings,
  hasMoreKeys: boolean,
  isOnlyOfKeys: boolean,
  access: v.exactOptional(count),
});
