/**
 * Decides who gives way when this member meets another disk or history. `docs/reference/fencing.md` explains the rules.
 *
 * Why exactly one side goes on:
 *
 * 1. Two histories exchange no Raft messages (`conflict.ts`), so each member decides alone, from the same two cards.
 * 2. If an operator has recovered or restored one side, `ruleOnSides` decides, and this file does not. Each of its rows
 *    names one of the two cards, whatever their order, and the last row always fits. So there is exactly one loser. It
 *    stops, or it has no quorum, and is judged again when it gets one.
 * 3. Otherwise the fork is an accident. A side that the other one has removed stops. So does a side that the other one
 *    claims, and that has no writes or one voter. The rank never stops the opponent of these. Of any other two sides
 *    with quorums, the lower one stops, and both compute the same rank.
 * 4. A member stops in the turn in which it decides, so its last card has all its writes. It stores the stop, and the
 *    other side goes on when it sees that.
 * 5. Cards can be old, and the members of a side do not stop at the same moment. Then both sides may stop, as two
 *    do that have removed each other. That loses nothing,
 *    because only a member without a write at stake, or an operator, moves files.
 *
 * `sides-verdict.test.ts` checks the points 2 and 3 for random pairs of cards.
 */
import { invariant, type MemberId, noMember } from "@quorate/base";
import { supersedes } from "../../data-dir/identity-file.ts";
import { type Handshake, isAlone, isBlank, isEmpty, type Knowledge } from "../../asking/handshake.ts";
import type { Conflict } from "../handshake/conflict.ts";

/** A reachable member with which this one is in conflict. */
export interface Rival {
  readonly handshake: Handshake;
  readonly conflict: Conflict;
  /** What this member knows about it. */
  readonly known: Pick<Knowledge, "standing" | "claim">;
  /** This directory has given way to it before. */
  readonly hasWon: boolean;
}

export interface Situation {
  readonly own: Handshake;
  /** The peer URLs that the own directory records for this member. */
  readonly storedUrls: readonly string[];
  /** For a member that has applied nothing yet, these are all members that it calls. */
  readonly voters: readonly MemberId[];
  /** The voters of the rivals that this member's history has removed. They stop when they meet it. */
  readonly removed: readonly MemberId[];
  readonly hasLeader: boolean;
  /** It has `--rejoin`, and its directory holds no write of a client. */
  readonly mayRejoin: boolean;
  /** See `RejoinWatch`. */
  readonly mayHaveSuccessor: boolean;
  /** The reachable members of its own history. */
  readonly allies: readonly Handshake[];
  readonly rivals: readonly Rival[];
}

export type StopRule = "removed" | "claimed" | "outranked" | "outnumbered";

export type Action =
  /** The member serves if it has a quorum, and waits otherwise. */
  | { readonly kind: "stay" }
  | { readonly kind: "rejoin"; readonly rival: Rival }
  | { readonly kind: "stop"; readonly rule: StopRule; readonly rivals: readonly [Rival, ...Rival[]] }
  /** In its own history, a copy at other URLs has taken its place, or another member has. */
  | { readonly kind: "moved" | "replaced"; readonly witness: Handshake };

export interface Verdict {
  readonly action: Action;
  /** This rival has shown that the directory must take no part in Raft, also after a restart. */
  readonly fencedBy: Rival | undefined;
}

/** Tells whether an operator has asked for this history: by a restore, or by a forced start, since it parted from the other. */
const isIntended = ({ bootstrapIndex }: Handshake, { forkedAt = 1 }: Conflict): boolean => bootstrapIndex >= forkedAt;

/** A restored backup may be an attempt to repair one member. It counts as a cluster from its first own write on. */
function isSettled(handshake: Handshake, conflict: Conflict): boolean {
  const restoredRevision = handshake.spans.find(({ term }) => term > 1)?.revision ?? handshake.revision;
  return isIntended(handshake, conflict) && (handshake.bootstrapIndex > 1 || handshake.revision > restoredRevision);
}

function rankOf(handshake: Handshake, conflict: Conflict): number[] {
  const revision = isIntended(handshake, conflict) && !isSettled(handshake, conflict) ? 1 : handshake.revision;
  // The last one only breaks a tie.
  const mark = handshake.spans.findLast(({ markIndex }) => markIndex > 0)?.mark ?? 0;
  return [Number(handshake.hasWrites), Number(isSettled(handshake, conflict)), revision, handshake.voters.length, mark];
}

/** Tells whether the rival's history ranks above the own one. The rival gets the opposite result. */
export function isOutranked(own: Handshake, { handshake, conflict }: Pick<Rival, "handshake" | "conflict">): boolean {
  const ours = rankOf(own, conflict);
  const theirs = rankOf(handshake, conflict);
  const at = ours.findIndex((value, i) => value !== theirs[i]);
  return (theirs[at] ?? 0) > (ours[at] ?? 0);
}

/** A learner never forgets its leader, so only a voter proves a quorum. */
function hasQuorum({ handshake }: Rival, { removed, own }: Situation): boolean {
  const staying = handshake.voters.filter((id) => id !== own.id && !removed.includes(id));
  return (
    handshake.lead !== noMember &&
    handshake.voters.includes(handshake.id) &&
    staying.length * 2 > handshake.voters.length
  );
}

/** Tells whether two histories are versions of one cluster. Otherwise they have only used the same address. */
const areAkin = (own: Handshake, { handshake, conflict }: Rival): boolean =>
  !conflict.isOtherCluster ||
  handshake.about?.standing === "member" ||
  handshake.voters.some((id) => own.voters.includes(id));

/** Tells whether a rival that this member's history never contained counts this member as one of its own that has run. */
function isClaimedBy(own: Handshake, { handshake, conflict, known, hasWon }: Rival): boolean {
  // The rival may be an older copy by now, which has forgotten its claim. A blank log is of a member that is joining.
  const hasClaimed = hasWon && handshake.hasWrites && !own.hasWrites && !isBlank(own);
  // A member that is joining has its ID from a quorum. An older cluster that had its name and URL does not matter.
  const isMeant =
    handshake.about?.claim === "started" && (handshake.about.standing === "member" || own.voters.includes(own.id));
  return (
    (isMeant || hasClaimed) &&
    known.standing === "unknown" &&
    (conflict.isOwnDiskLost || conflict.forkedAt !== undefined)
  );
}

/** Tells whether this member is too weak to resist a rival that counts it as its own, or as removed. */
function yieldsTo(rival: Rival, situation: Situation): boolean {
  const { own, allies } = situation;
  if (!own.hasWrites) return !allies.some(({ hasWrites }) => hasWrites);
  if (isAlone(own)) return hasQuorum(rival, situation) || isOutranked(own, rival);
  return areAkin(own, rival) && hasQuorum(rival, situation) && isOutranked(own, rival);
}

/** Tells whether both sides could take writes, and this one must end. */
function losesContest(rival: Rival, situation: Situation): boolean {
  const { own, hasLeader } = situation;
  const { handshake, conflict, known, hasWon } = rival;
  if (conflict.forkedAt === undefined || (known.standing === "removed" && conflict.hasCommonPast)) return false;
  // That one stops by the rule about claims.
  if (isAlone(handshake) && known.claim === "started" && handshake.about?.standing === "unknown") return false;
  const awaitsRival = known.claim === "awaited" && handshake.about?.claim === "none";
  const isAwaited = handshake.about?.claim === "awaited" && isAlone(own);
  // The only voter needs nobody for a write, so it does not wait until the rival has its quorum.
  const isUrgent =
    ((hasLeader || awaitsRival) && hasQuorum(rival, situation)) || hasWon || (isAwaited && handshake.hasWrites);
  return (areAkin(own, rival) || isAwaited || awaitsRival) && isUrgent && isOutranked(own, rival);
}

/** An empty directory is no history. A member that never published may yet be accepted with its new disk. */
function isDecidedAgainst(own: Handshake, { handshake, conflict }: Rival): boolean {
  if (isEmpty(handshake)) return false;
  return (
    !isEmpty(own) ||
    handshake.about?.isPublished === true ||
    (conflict.forkedAt !== undefined && !conflict.isOtherCluster)
  );
}

function offersPlace(own: Handshake, rival: Rival): boolean {
  const { handshake, conflict } = rival;
  const isLost = conflict.isOwnDiskLost && handshake.about?.isPublished === true;
  const isMisplaced =
    isEmpty(own) && !conflict.isOtherCluster && conflict.forkedAt !== undefined && !conflict.isForcedOut;
  return handshake.lead !== noMember && (isLost || isMisplaced || isClaimedBy(own, rival));
}

function knowsOfMove({ about }: Handshake, { own, storedUrls }: Situation): boolean {
  if (about === undefined || about.peerUrls.length === 0 || !supersedes(about.disk, own.disk)) return false;
  return !about.peerUrls.some((url) => own.peerUrls.includes(url) || storedUrls.includes(url));
}

function stopFor(rule: StopRule, [first, ...more]: readonly Rival[]): Action | undefined {
  return first && { kind: "stop", rule, rivals: [first, ...more] };
}

function actionOf(situation: Situation): Action {
  const { own, voters, hasLeader, mayRejoin, mayHaveSuccessor, allies, rivals } = situation;
  const witness = allies.find((handshake) => knowsOfMove(handshake, situation));
  if (witness !== undefined) return { kind: "moved", witness };
  // Other members learn of their removal from the voters that they know.
  const remover = isAlone(own) ? allies.find(({ about }) => about?.standing === "removed") : undefined;
  if (remover !== undefined) return { kind: "replaced", witness: remover };
  const host = mayRejoin ? rivals.find((rival) => offersPlace(own, rival)) : undefined;
  if (host !== undefined) return { kind: "rejoin", rival: host };
  const removers = rivals.filter(
    (rival) => rival.conflict.isForcedOut && (rival.conflict.hasCommonPast || yieldsTo(rival, situation)),
  );
  const removal = stopFor("removed", mayHaveSuccessor ? [] : removers);
  if (removal !== undefined) return removal;
  if (mayRejoin && isEmpty(own)) return { kind: "stay" };
  const against = rivals.filter((rival) => voters.includes(rival.handshake.id) && isDecidedAgainst(own, rival));
  return (
    stopFor(
      "claimed",
      rivals.filter((rival) => isClaimedBy(own, rival) && yieldsTo(rival, situation)),
    ) ??
    stopFor("outnumbered", !hasLeader && against.length * 2 > voters.length ? against : []) ??
    stopFor("outranked", isEmpty(own) ? [] : rivals.filter((rival) => losesContest(rival, situation))) ?? {
      kind: "stay",
    }
  );
}

/** Tells whether an empty founder would found a second cluster next to the data of a member in its list. */
export const isInTheWay = (own: Handshake, { handshake, conflict, known }: Rival): boolean =>
  isEmpty(own) && known.claim === "awaited" && !isEmpty(handshake) && conflict.forkedAt !== undefined;

function isFencedBy(rival: Rival, { own, allies }: Situation, action: Action): boolean {
  const { conflict } = rival;
  const isSameLog = conflict.isRelated && !conflict.isOtherDiskLost;
  if (conflict.isOwnDiskLost && !conflict.isOtherCluster && (isEmpty(own) || isSameLog)) return true;
  if (isEmpty(own) && isClaimedBy(own, rival) && areAkin(own, rival)) return true;
  if (isInTheWay(own, rival) && allies.every(isBlank)) return true;
  // Such a directory would serve again as soon as the rival is down.
  const hasLost = action.kind === "stop" && action.rivals.includes(rival) && areAkin(own, rival);
  return hasLost && !isIntended(own, conflict) && (!own.hasWrites || (isAlone(own) && action.rule === "claimed"));
}

export function decideGivingWay(situation: Situation): Verdict {
  invariant(!situation.mayRejoin || !situation.own.hasWrites, "--rejoin would discard a write");
  const action = actionOf(situation);
  return { action, fencedBy: situation.rivals.find((rival) => isFencedBy(rival, situation, action)) };
}
