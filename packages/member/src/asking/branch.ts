/** A *side* is a history with its members. Two sides of one cluster exist after a recovery or a restore. */
import type { LogIndex, MemberId } from "@quorate/base";
import type { RemoteMember } from "../options.ts";
import type { Fields } from "../records/json.ts";
import {
  type Ancestor,
  type DropRecord,
  readAncestor,
  readDrop,
  readRecoveryRecord,
  type RecoveryRecord,
} from "../records/recoveries.ts";

/** The part of a card that decides between two sides. */
export interface Branch {
  /** No later entry of the log is the write of a client. */
  readonly writtenAt: LogIndex;
  readonly members: readonly Pick<RemoteMember, "id" | "name" | "peerUrls">[];
  readonly recovery: RecoveryRecord | undefined;
  readonly ancestor: Ancestor | undefined;
  /** The contacts that an operator has named in `quorate init --without`. */
  readonly evictedPeers: readonly string[];
  readonly drops: readonly DropRecord[];
  /** Of the members of other sides that the sender has met, those that an operator has removed on its side. */
  readonly removedMembers: readonly MemberId[];
  /** Its `--peers`, and the peer URLs of those that answer there. Undefined with etcd's flags. */
  readonly seedPeers: readonly string[] | undefined;
  /** See `left-urls.ts`. */
  readonly leftUrls: readonly string[];
  readonly isStopped: boolean;
  /** The connections for its quorum have closed. Raft notices that only after an election timeout or two. */
  readonly isQuorumDisconnected: boolean;
}

/** The writes that a member has, and another side lacks. */
export interface DivergentWrites {
  readonly count: number;
  /** The first ones, shortened. */
  readonly keys: readonly string[];
  readonly hasMoreKeys: boolean;
  /** The sides share no log, so only their revisions were compared. */
  readonly isOnlyOfKeys?: boolean;
  /** A checksum of all users, roles and passwords, and of whether they apply. */
  readonly access?: number;
}

/** The card of an earlier release has no side. Each of its entries may be a write. */
export const unknownBranch = (lastIndex: LogIndex): Branch => ({
  writtenAt: lastIndex,
  members: [],
  recovery: undefined,
  ancestor: undefined,
  evictedPeers: [],
  drops: [],
  removedMembers: [],
  seedPeers: undefined,
  leftUrls: [],
  isStopped: false,
  isQuorumDisconnected: false,
});

export const readBranch = (f: Fields): Branch => ({
  writtenAt: f.count("writtenAt"),
  members: f.objects("members", (one) => ({
    id: one.id("id"),
    name: one.text("name"),
    peerUrls: one.texts("peerUrls"),
  })),
  recovery: f.optional("recovery", readRecoveryRecord),
  ancestor: f.optional("ancestor", readAncestor),
  evictedPeers: f.has("givenUp") ? f.texts("givenUp") : [],
  drops: f.objects("drops", readDrop),
  removedMembers: f.ids("disowned"),
  seedPeers: f.has("contacts") ? f.texts("contacts") : undefined,
  leftUrls: f.texts("leftUrls"),
  isStopped: f.flag("isStopped"),
  isQuorumDisconnected: f.flag("isDeserted"),
});

export const readDivergentWrites = (f: Fields): DivergentWrites => ({
  count: f.count("count"),
  keys: f.texts("keys"),
  hasMoreKeys: f.flag("hasMoreKeys"),
  isOnlyOfKeys: f.flag("isOnlyOfKeys"),
  ...(f.has("access") && { access: f.count("access") }),
});
