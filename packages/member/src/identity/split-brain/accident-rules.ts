/**
 * Tells which member exits when two timelines meet, and `quorate recover` has made neither. These are the conditions of
 * part A of the table in `decide.ts`.
 *
 * Suppose that m1 and m2 commit a write while m3 is partitioned. Then m1 is partitioned instead, and the disk of m2 is
 * rolled back without a trace. m2 and m3 elect a leader, and commit another write. When m1 returns, the logs have
 * different committed entries at one index. Raft cannot merge them.
 *
 * So one branch must stop. Here m1 is `outnumbered`: it has no leader, and most of its voters are on another timeline.
 * It exits, keeps its files, and names the keys that only it has. If both branches could take writes, both compute the
 * same rank, and the lower one exits. A member with writes does not yield to a claim without a quorum or a higher rank.
 * Otherwise one forgotten machine could stop a rebuilt cluster.
 *
 * The price is that the serving branch lacks an acknowledged write. An operator must salvage it from the files of m1.
 */
import { type MemberId, noMember } from "@quorate/base";
import { isAlone, isEmpty } from "../../peer-rpc/handshake.ts";
import type { Conflict } from "../handshake/conflict.ts";
import type { EmptyFields, HandshakeFields } from "../handshake/fields.ts";
import { areOneCluster, isClaimedBy, type ConflictingPeer } from "../handshake/conflicting-peer.ts";

type Fork = Pick<Conflict, "forkedAt">;
type RankFields = "hasWrites" | "bootstrapIndex" | "spans" | "revision" | "voters";

/** How a conflicting peer compares with this member. */
export interface TimelineComparison {
  readonly isOneCluster: boolean;
  readonly claimsMember: boolean;
  readonly hasQuorum: boolean;
  readonly ranksHigher: boolean;
}

/** Tells whether an operator has asked for this timeline since the fork: by a restore, or by a forced start. */
const isIntended = ({ bootstrapIndex }: HandshakeFields<"bootstrapIndex">, { forkedAt = 1 }: Fork): boolean =>
  bootstrapIndex >= forkedAt;

/**
 * Tells whether an operator has asked for this timeline, and it counts as a cluster. A restored backup counts only from
 * its first new write on, because it may be an attempt to repair one member.
 */
function isSettled(member: HandshakeFields<"bootstrapIndex" | "spans" | "revision">, fork: Fork): boolean {
  const restoredRevision = member.spans.find(({ term }) => term > 1)?.revision ?? member.revision;
  return isIntended(member, fork) && (member.bootstrapIndex > 1 || member.revision > restoredRevision);
}

/** Returns the values by which timelines rank. The first value that differs decides, and the higher one wins. */
function rankOf(member: HandshakeFields<RankFields>, fork: Fork): number[] {
  const revision = isIntended(member, fork) && !isSettled(member, fork) ? 1 : member.revision;
  const tieBreak = member.spans.findLast(({ markIndex }) => markIndex > 0)?.mark ?? 0;
  return [Number(member.hasWrites), Number(isSettled(member, fork)), revision, member.voters.length, tieBreak];
}

/** Tells whether the timeline of `other` ranks above that of this member. `other` gets the opposite result. */
export function isOutranked(own: HandshakeFields<RankFields>, other: HandshakeFields<RankFields>, fork: Fork): boolean {
  const ours = rankOf(own, fork);
  const theirs = rankOf(other, fork);
  const at = ours.findIndex((value, i) => value !== theirs[i]);
  return (theirs[at] ?? 0) > (ours[at] ?? 0);
}

/**
 * Tells whether a peer has a leader, and keeps a quorum without the voters in `leaving`. Only a voter counts as
 * proof. The previous release must reach the same decision, so this rule cannot change on one side.
 */
function hasQuorumWithout(
  leaving: readonly MemberId[],
  { id, lead, voters }: HandshakeFields<"id" | "lead" | "voters">,
): boolean {
  const staying = voters.filter((voter) => !leaving.includes(voter));
  return lead !== noMember && voters.includes(id) && staying.length * 2 > voters.length;
}

/** @param removed voters of other branches that this timeline has removed. They stop when they meet this timeline. */
export const compareWithPeer = (
  own: HandshakeFields<"id" | EmptyFields | RankFields>,
  peer: ConflictingPeer<HandshakeFields<"id" | "lead" | "receiver" | RankFields>>,
  removed: readonly MemberId[],
): TimelineComparison => ({
  isOneCluster: areOneCluster(own, peer),
  claimsMember: isClaimedBy(own, peer),
  hasQuorum: hasQuorumWithout([own.id, ...removed], peer.handshake),
  ranksHigher: isOutranked(own, peer.handshake, peer.conflict),
});

type Own = HandshakeFields<"id" | "voters" | "hasWrites">;
type BranchPeers = readonly HandshakeFields<"hasWrites">[];

/** Tells whether this member must yield to a conflicting peer that claims it, or has removed it. */
function isWeaker(
  own: Own,
  { isOneCluster, hasQuorum, ranksHigher }: TimelineComparison,
  branchPeers: BranchPeers,
): boolean {
  if (!own.hasWrites) return !branchPeers.some(({ hasWrites }) => hasWrites);
  if (isAlone(own)) return hasQuorum || ranksHigher;
  return isOneCluster && hasQuorum && ranksHigher;
}

/** Rule `forced-out`: the peer has removed this member after the fork, and shares its past or is stronger. */
export const isForcedOutBy = (
  own: Own,
  peer: Pick<ConflictingPeer, "conflict"> & TimelineComparison,
  branchPeers: BranchPeers,
): boolean => peer.conflict.isForcedOut && (peer.conflict.hasCommonPast || isWeaker(own, peer, branchPeers));

/** Rule `claimed`: a stronger peer counts this member as one of its own. */
export const yieldsToClaim = (own: Own, peer: TimelineComparison, branchPeers: BranchPeers): boolean =>
  peer.claimsMember && isWeaker(own, peer, branchPeers);

/**
 * For rule `outnumbered`: tells whether a conflicting peer counts as a voter against this member. An empty peer has no
 * timeline, and does not count. An empty member that has never published may yet be accepted with its new disk.
 */
export function isVoterAgainst(
  own: HandshakeFields<EmptyFields>,
  { handshake, conflict }: ConflictingPeer<HandshakeFields<"id" | "receiver" | EmptyFields>>,
  voters: readonly MemberId[],
): boolean {
  if (!voters.includes(handshake.id) || isEmpty(handshake)) return false;
  const isForked = conflict.forkedAt !== undefined && !conflict.isOtherCluster;
  return !isEmpty(own) || handshake.receiver?.isPublished === true || isForked;
}

/** Rule `outranked`: both branches could take writes, and the branch of this member ranks lower. */
export function losesByRank(
  own: HandshakeFields<"id" | "voters" | EmptyFields>,
  peer: ConflictingPeer<HandshakeFields<"id" | "voters" | "receiver" | "hasWrites">> & TimelineComparison,
  hasLeader: boolean,
): boolean {
  const { handshake, conflict, known, hasWon } = peer;
  if (isEmpty(own) || conflict.forkedAt === undefined) return false;

  // If both members stopped, no branch would serve. So this member stays if another rule stops the peer.
  const isPeerForcedOut = known.membership === "removed" && conflict.hasCommonPast;
  const isPeerClaimed = isAlone(handshake) && known.claim === "started" && handshake.receiver?.membership === "unknown";
  if (isPeerForcedOut || isPeerClaimed) return false;

  // This member lists the peer as an initial member, but the peer runs a cluster without this member.
  const awaitsPeer = known.claim === "awaited" && handshake.receiver?.claim === "none";
  // The reverse: this member runs alone, but the peer lists it as an initial member.
  const isAwaited = handshake.receiver?.claim === "awaited" && isAlone(own);
  // Any other two clusters have only used the same address, and both keep serving.
  const areRivals = peer.isOneCluster || isAwaited || awaitsPeer;

  // A member that awaits the peer counts even without a leader, because its other initial members can elect one.
  const canBothWrite = (hasLeader || awaitsPeer) && peer.hasQuorum;
  // The only voter needs nobody for a write, so it does not wait until the peer has its quorum.
  const isAloneNextToData = isAwaited && handshake.hasWrites;
  // With `hasWon`, a member that has lost against this peer exits again after a restart, even without any leader.
  const mustDecideNow = canBothWrite || isAloneNextToData || hasWon;

  return areRivals && mustDecideNow && peer.ranksHigher;
}

/**
 * Fence `stray`: tells whether a member that exits must also store a fence. Without the fence, its directory would
 * serve again as soon as the conflicting peer is down.
 */
export const isStray = (
  own: Own & HandshakeFields<"bootstrapIndex">,
  { conflict, isOneCluster }: Pick<ConflictingPeer, "conflict"> & TimelineComparison,
  isClaimed: boolean,
): boolean => isOneCluster && !isIntended(own, conflict) && (!own.hasWrites || (isAlone(own) && isClaimed));
