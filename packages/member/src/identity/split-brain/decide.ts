/**
 * Decides what a running member does when it meets another timeline of its cluster, or learns that its own disk was
 * replaced. `decideSplitBrain` is the only way to a decision. The table below has four parts:
 *
 *   D  the own disk is lost or older     conditions in `fencing/disk-rules.ts`
 *   A  a fork by accident                conditions in `accident-rules.ts`
 *   R  a recovery or a restore           conditions in `recovery-rules.ts`
 *   S  the step that follows from R      in this file
 *
 * This file has the order of the rules, and nothing else may import their conditions.
 *
 * A *branch* is a timeline with its members. A *branch peer* is another member of this member's branch. A *conflicting
 * peer* is a member with which this one exchanges no Raft messages (`handshake/conflict.ts`).
 *
 * ## Why one branch goes on, and no write is lost
 *
 * 1. Branches exchange no Raft messages. So each member decides alone, from the same two handshakes.
 * 2. One part of the table decides for a pair of members: R if an operator has recovered or restored one of the two
 *    branches, and A otherwise. Between members with etcd's flags, a forced start and a restore belong to A.
 * 3. R has exactly one loser. A row fits only if it holds for one member of the pair, whatever their order, and `rank`
 *    or `no-quorum` always fits. The loser stops. Or it has no quorum, and is judged again when it gets one.
 * 4. In A, a branch that the other one has removed stops. So does a claimed branch without writes or with one voter.
 *    `outranked` never stops the opponent of these. Of any other two branches with quorums, the lower one stops, and
 *    both compute the same rank.
 * 5. In R, a member stops in the turn in which it decides, so its last handshake has all its writes. It stores the stop,
 *    and neither votes nor acknowledges until it resumes. The other branch goes on when it sees that.
 * 6. Handshakes can be old, and the members of a branch do not stop at the same moment. Then both branches may stop, as
 *    two do that have removed each other. That loses nothing, because a member that stops keeps its files.
 * 7. Two rules give up files. `rejoin` discards a directory that holds no write of a client. `join` quarantines one
 *    whose writes the other branch has, or an operator has seen. After a final exit, `lifecycle` decides about the files.
 *
 * `decide.test.ts` checks 3, 4 and 7 for random pairs. The code that executes a decision asserts 2, 5 and 7.
 *
 * ## The rules
 *
 * The first row that fits decides. `ConflictFacts` go through D and A. `BranchFacts` go through R for each member that
 * was heard, and then through S.
 *
 * |   | rule          | situation of this member                                                         | result           |
 * | - | ------------- | -------------------------------------------------------------------------------- | ---------------- |
 * | D | `moved`       | a branch peer knows a later copy of its disk at other URLs                       | exit             |
 * | D | `replaced`    | it is the only voter, and a branch peer knows of its removal                     | final exit       |
 * | D | `rejoin`      | it has `--rejoin`, no writes, and a conflicting peer with a leader expects it    | join as new      |
 * | A | `forced-out`  | a conflicting peer removed it after the fork, and shares its past or is stronger | final exit (1)   |
 * | A | `may-rejoin`  | it has `--rejoin`, and is empty                                                  | stay             |
 * | A | `claimed`     | a stronger, unknown conflicting peer counts it as a member that has run          | exit             |
 * | A | `outnumbered` | it has no leader, and most of its voters are conflicting peers with data         | exit             |
 * | A | `outranked`   | both branches could take writes, and its own ranks lower                         | exit             |
 * | R | `dropped`     | an operator has seen its writes, and has kept the other branch                   | must join        |
 * | R | `removed`     | it was recovered from a member that an operator had removed                      | must stop        |
 * | R | `contained`   | it is old, and the new branch has all its writes and has not stopped             | must join        |
 * | R | `stopped`     | it has stopped, and the other member has not                                     | must stop        |
 * | R | `chosen`      | an operator has kept the other branch, but has not seen all its writes           | must stop        |
 * | R | `rank`        | both are new, and it ranks lower: by writes, then by an earlier recovery         | must stop        |
 * | R | `written`     | it is old, and a client has written to the new branch                            | must stop        |
 * | R | `unwritten`   | it is new, and the old branch has a quorum                                       | must stop        |
 * | R | `no-quorum`   | it is old                                                                        | wait             |
 * | R | `apart`       | another cluster shares a machine with it, and only that one has a leader         | wait (2)         |
 * | S | `join`        | it must join, a quorum confirms the other, and it has asked branch peers (3)     | quarantine, join |
 * | S | `stop`        | it must stop, or it cannot join yet and a write would fork the branches          | stop serving     |
 * | S | `abstain`     | as the second case of `stop`, but it has no quorum and must ask branch peers     | elect no leader  |
 * | S | `resume`      | it has stopped, but its branch loses against nobody and can serve                | serve again      |
 *
 * If no row fits, the member stays: it serves if it has a quorum, and waits otherwise. A branch is *new* if an operator
 * has recovered or restored it. In S, the branch peer with the newest log can overrule the result of R for this member.
 *
 * (1) Not final if `quorate start` would then quarantine divergent writes. Skipped while `mayHaveSuccessor`.
 * (2) A decides for this pair too. (3) A member that was `dropped` need not ask.
 *
 * Together with D and A, a member may store a fence. That keeps it out of Raft, also after a restart.
 *
 * | fence       | situation of this member                                                                            |
 * | ----------- | --------------------------------------------------------------------------------------------------- |
 * | `lost-disk` | its cluster knew another disk for it, or it is empty and would bootstrap next to a member with data |
 * | `stray`     | it exits by A, no operator has asked for its timeline, and it has no writes or is alone and claimed |
 */
import type { LogIndex } from "@quorate/base";
import { byNewestLog, type Handshake, isEmpty, showsQuorum } from "../../peer-rpc/handshake.ts";
import { canRejoinAt, hasMoved, isDiskLost, wasReplaced } from "../fencing/disk-rules.ts";
import { hasDivergentWrites, haveDiverged, listsMember, forkPointOf, runsStart } from "../handshake/divergence.ts";
import type { ConflictingPeer } from "../handshake/conflicting-peer.ts";
import {
  compareWithPeer,
  type TimelineComparison,
  isForcedOutBy,
  isStray,
  isVoterAgainst,
  losesByRank,
  yieldsToClaim,
} from "./accident-rules.ts";
import {
  type BranchRole,
  hasOtherQuorum,
  hasStopped,
  isChosenAgainst,
  isContained,
  isDropped,
  isFromRemovedMember,
  isLeaderless,
  isLowerRecovery,
  isOtherWritten,
  onlyOne,
  rolesOf,
} from "./recovery-rules.ts";
import type {
  BranchDecision,
  BranchFacts,
  ConflictDecision,
  ConflictFacts,
  ConflictStep,
  ExitRule,
  PairDecision,
} from "./facts.ts";

export function decideSplitBrain(facts: ConflictFacts): ConflictDecision;
export function decideSplitBrain(facts: BranchFacts): BranchDecision;
export function decideSplitBrain(facts: ConflictFacts | BranchFacts): ConflictDecision | BranchDecision {
  return facts.kind === "conflict" ? decideConflict(facts) : decideBranch(facts);
}

// Parts D and A: disks and accidents

type ComparedPeer = ConflictingPeer & TimelineComparison;

function decideConflict(facts: ConflictFacts): ConflictDecision {
  const { own, branchPeers } = facts;
  const accidental = facts.conflictingPeers.filter(({ handshake }) => !isRecoverySplit(own, handshake));
  const removed = accidental.flatMap((one) => (one.conflict.hasCommonPast ? one.removedVoters : []));
  const conflictingPeers = accidental.map((peer) => ({ ...peer, ...compareWithPeer(own, peer, removed) }));
  const step = conflictStep(facts, conflictingPeers);
  const isStrayFor = (peer: ComparedPeer): boolean =>
    step.kind === "exit" && step.conflictingPeers.includes(peer) && isStray(own, peer, step.rule === "claimed");
  return { ...step, fencedBy: conflictingPeers.find((peer) => isDiskLost(own, peer, branchPeers) || isStrayFor(peer)) };
}

function conflictStep(facts: ConflictFacts, conflictingPeers: readonly ComparedPeer[]): ConflictStep {
  const { own, branchPeers, storedUrls, voters, hasLeader, mayRejoin, mayHaveSuccessor } = facts;
  const exit = (rule: ExitRule, [first, ...more]: readonly ConflictingPeer[]): ConflictStep | undefined => {
    if (first === undefined) return undefined;
    const isFinal = rule === "forced-out" && !(runsStart(own) && hasDivergentWrites(own, first.handshake));
    return { kind: "exit", rule, conflictingPeers: [first, ...more], isFinal };
  };

  const mover = branchPeers.find((branchPeer) => hasMoved(own, branchPeer, storedUrls));
  if (mover !== undefined) return { kind: "moved", witness: mover };
  const remover = branchPeers.find((branchPeer) => wasReplaced(own, branchPeer));
  if (remover !== undefined) return { kind: "replaced", witness: remover };
  const host = conflictingPeers.find((peer) => mayRejoin && canRejoinAt(own, peer));
  if (host !== undefined) return { kind: "rejoin", peer: host };

  const forcing = conflictingPeers.filter((peer) => !mayHaveSuccessor && isForcedOutBy(own, peer, branchPeers));
  const claiming = conflictingPeers.filter((peer) => yieldsToClaim(own, peer, branchPeers));
  const against = conflictingPeers.filter((peer) => isVoterAgainst(own, peer, voters));
  const higher = conflictingPeers.filter((peer) => losesByRank(own, peer, hasLeader));
  const stay = { kind: "stay" } as const;
  return (
    exit("forced-out", forcing) ??
    (mayRejoin && isEmpty(own) ? stay : undefined) ??
    exit("claimed", claiming) ??
    exit("outnumbered", !hasLeader && against.length * 2 > voters.length ? against : []) ??
    exit("outranked", higher) ??
    stay
  );
}

// Part R: the loser of a pair after a recovery

interface Row extends Omit<PairDecision, "loser"> {
  /** The roles that the loser may have. */
  readonly roles: readonly BranchRole[];
  readonly loses: (one: Handshake, other: Handshake, at: LogIndex) => boolean;
}

const parted = ["old", "new", "both-new"] as const;

const recoveryRules: readonly Row[] = [
  { rule: "dropped", roles: [...parted, "neighbour", "unrelated"], loses: isDropped, outcome: "joins" },
  { rule: "removed", roles: parted, loses: isFromRemovedMember, outcome: "stops" },
  { rule: "contained", roles: ["old"], loses: isContained, outcome: "joins" },
  { rule: "stopped", roles: parted, loses: hasStopped, outcome: "stops" },
  { rule: "chosen", roles: parted, loses: isChosenAgainst, outcome: "stops" },
  { rule: "rank", roles: ["both-new"], loses: isLowerRecovery, outcome: "stops" },
  { rule: "written", roles: ["old"], loses: isOtherWritten, outcome: "stops" },
  { rule: "unwritten", roles: ["new"], loses: hasOtherQuorum, outcome: "stops" },
  { rule: "no-quorum", roles: ["old"], loses: () => true, outcome: "waits" },
  { rule: "apart", roles: ["neighbour"], loses: isLeaderless, outcome: "waits" },
];

/** Returns the row of R for a pair, in either order. Undefined if none fits. Commands use it to foresee what members do. */
export function decisionOf(a: Handshake, b: Handshake): PairDecision | undefined {
  if (!haveDiverged(a, b)) return undefined;
  const at = forkPointOf(a, b);
  const [roleOfA, roleOfB] = rolesOf(a, b, at);
  for (const { rule, roles, loses, outcome } of recoveryRules) {
    const loser = onlyOne(a, b, (one, other) => roles.includes(one === a ? roleOfA : roleOfB) && loses(one, other, at));
    if (loser !== undefined) return { rule, loser, outcome };
  }
  // `rank` tells any two processes apart, so these handshakes name the same one.
  return roleOfA === "both-new" ? { rule: "rank", loser: b, outcome: "stops" } : undefined;
}

/** Returns what R demands of `own`. Undefined if it goes on. */
export function branchOutcomeOf(own: Handshake, other: Handshake): PairDecision["outcome"] | undefined {
  const decision = decisionOf(own, other);
  return decision?.loser === own ? decision.outcome : undefined;
}

/** Tells whether R decides for a pair, and not A. */
export const isRecoverySplit = (a: Handshake, b: Handshake): boolean => (decisionOf(a, b)?.rule ?? "apart") !== "apart";

// Part S: the step of this member

function decideBranch(facts: BranchFacts): BranchDecision {
  const speaker = speakerOf(facts);
  const steps = facts.heard.map((other) => stepAgainst(facts, speaker, other));
  const first = (kind: BranchDecision["kind"]): BranchDecision | undefined => steps.find((step) => step.kind === kind);
  if (!facts.own.branch.isStopped) return first("join") ?? first("stop") ?? first("abstain") ?? { kind: "stay" };
  return (
    first("join") ?? (goesOn(speaker, facts.remembered) ? { kind: "resume", branchPeer: speaker } : { kind: "stay" })
  );
}

/**
 * Returns the member with the newest log of this branch, which decides for the branch. A member that lags may lack the
 * deciding writes, removal or choice.
 */
function speakerOf({ own, heard }: Pick<BranchFacts, "own" | "heard">): Handshake {
  const branchPeers = heard
    .map(({ handshake }) => handshake)
    .filter((one) => !haveDiverged(own, one) && listsMember(one, own));
  const order = (a: Handshake, b: Handshake): number =>
    byNewestLog(a, b) || Number(a.branch.isStopped) - Number(b.branch.isStopped) || b.applied - a.applied;
  return [own, ...branchPeers].toSorted(order)[0] ?? own;
}

function stepAgainst(
  { own, hasAskedBranchPeers }: Pick<BranchFacts, "own" | "hasAskedBranchPeers">,
  speaker: Handshake,
  { handshake: other, isConfirmed }: BranchFacts["heard"][number],
): BranchDecision {
  const decision = decisionOf(own, other);
  if (decision?.loser !== own) return { kind: "stay" };
  const wasDropped = decision.rule === "dropped";
  const ofSpeaker = wasDropped ? decision : (decisionOf(speaker, other) ?? decision);
  if (ofSpeaker.loser === other) return { kind: "stay" };
  const outcome = decision.outcome === "joins" ? ofSpeaker.outcome : decision.outcome;
  if (outcome === "waits") return { kind: "stay" };
  if (outcome === "stops") return { kind: "stop", other };
  if (isConfirmed && (hasAskedBranchPeers || wasDropped)) return { kind: "join", other };
  // This member cannot join yet. If the other branch has divergent writes, a write here would fork them for good.
  if (!wasDropped && !hasDivergentWrites(other, own)) return { kind: "stay" };
  return hasAskedBranchPeers || showsQuorum(own) ? { kind: "stop", other } : { kind: "abstain" };
}

function goesOn(speaker: Handshake, remembered: readonly Handshake[]): boolean {
  const decisions = remembered.flatMap((other) => decisionOf(speaker, other) ?? []);
  if (speaker.branch.isStopped || decisions.some(({ loser }) => loser === speaker)) return false;
  // The branch may need this member for its quorum.
  return showsQuorum(speaker) || (decisions.length > 0 && decisions.every(({ rule }) => rule === "removed"));
}
