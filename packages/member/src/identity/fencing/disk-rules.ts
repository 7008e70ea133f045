/**
 * Detects that this member runs on a wiped disk or an outdated copy. These are the conditions of part D of the table in
 * `split-brain/decide.ts`.
 *
 * Raft assumes that a voter never forgets an entry that it has acknowledged. Suppose that m1 and m2 commit a write
 * while m3 is down. Then both lose power, and m2 restarts with an empty disk and its old ID. If m2 voted for m3, m3
 * would become the leader without the write.
 *
 * So each member remembers the disk identities of its peers. If m3 knows another disk for m2, m2 is fenced: it takes no
 * part in Raft. With `--rejoin`, m2 returns under a new ID once the cluster has a leader. An outdated copy exits if its
 * member has moved to another address, or was the only voter and has been removed since.
 *
 * The price is availability: m2 and m3 are a majority, but the cluster waits for m1.
 */
import { noMember } from "@quorate/base";
import { supersedes } from "@quorate/datadir";
import { isAlone, isBlank, isEmpty } from "../../peer-rpc/handshake.ts";
import type { EmptyFields, HandshakeFields } from "../handshake/fields.ts";
import {
  areOneCluster,
  isBootstrapBlockedBy,
  isClaimedBy,
  type ConflictingPeer,
} from "../handshake/conflicting-peer.ts";

/**
 * Rule `moved`: a peer knows a later copy of this disk at other URLs.
 *
 * @param storedUrls the peer URLs that this directory records for its member.
 */
export function hasMoved(
  own: HandshakeFields<"disk" | "peerUrls">,
  { receiver }: HandshakeFields<"receiver">,
  storedUrls: readonly string[],
): boolean {
  if (receiver === undefined || receiver.peerUrls.length === 0 || !supersedes(receiver.disk, own.disk)) return false;
  return !receiver.peerUrls.some((url) => own.peerUrls.includes(url) || storedUrls.includes(url));
}

/**
 * Rule `replaced`: this directory lists its member as the only voter, but a peer knows of its removal. Any other member
 * learns of its removal from the voters that it knows.
 */
export const wasReplaced = (
  own: HandshakeFields<"id" | "voters">,
  { receiver }: HandshakeFields<"receiver">,
): boolean => isAlone(own) && receiver?.membership === "removed";

/** Rule `rejoin`: the peer has a leader, and its cluster knew this member with other data. */
export function canRejoinAt(
  own: HandshakeFields<"id" | "voters" | EmptyFields>,
  peer: ConflictingPeer<HandshakeFields<"receiver" | "lead" | "hasWrites">>,
): boolean {
  const { handshake, conflict } = peer;
  const isLost = conflict.isOwnDiskLost && handshake.receiver?.isPublished === true;
  const isEmptyFork =
    isEmpty(own) && !conflict.isOtherCluster && conflict.forkedAt !== undefined && !conflict.isForcedOut;
  return handshake.lead !== noMember && (isLost || isEmptyFork || isClaimedBy(own, peer));
}

/**
 * Fence `lost-disk`: the cluster knew another disk for this member, or this empty member would start a second cluster.
 */
export function isDiskLost(
  own: HandshakeFields<"id" | "voters" | EmptyFields>,
  peer: ConflictingPeer<HandshakeFields<"receiver" | "voters" | EmptyFields>>,
  branchPeers: readonly HandshakeFields<"lastTerm">[],
): boolean {
  const { conflict } = peer;
  const peerKnowsOtherDisk = conflict.isOwnDiskLost && !conflict.isOtherCluster;
  // m2 restarts with an empty directory, and m3 remembers its earlier disk.
  const isWiped = peerKnowsOtherDisk && isEmpty(own);
  // m2 has the cluster's log, but on another disk than m3 remembers. If m2 says the same of m3, either may be wrong.
  const hasLogOnOtherDisk = peerKnowsOtherDisk && conflict.isRelated && !conflict.isOtherDiskLost;
  // m2 restarts empty with another `--initial-cluster`, and so with another cluster ID. m3 still counts it as a member.
  const isEmptyAndClaimed = isEmpty(own) && isClaimedBy(own, peer) && areOneCluster(own, peer);
  // The empty m1 and m2 list m3, which has other data. If their own cluster has had a leader, m2 is only late.
  const wouldBootstrapAgain = isBootstrapBlockedBy(own, peer) && branchPeers.every(isBlank);
  return isWiped || hasLogOnOtherDisk || isEmptyAndClaimed || wouldBootstrapAgain;
}
