/**
 * Who may campaign, and who gets a vote (§3.4, §3.6.1).
 *
 * A membership change takes effect when it is applied. So an election can depend on a member that has the change, but does
 * not know that it is committed. Therefore requests and refusals name a committed entry, in fields that etcd ignores:
 *
 * ```
 *              index     term
 *   request    commit    rejectHint
 *   refusal    commit    logTerm
 * ```
 */
import { type MemberId, noMember, utf8Encode } from "@quorate/base";
import type { CampaignObstacle, VoteRefusal } from "./events.ts";
import { hasVote } from "./member-table.ts";
import type { NodeState } from "./node-state.ts";
import { type Message, MessageType } from "./types.ts";

/** `transfer` is a real vote that the leader has asked for. */
export type BallotKind = "preVote" | "vote" | "transfer";

const transferMark = utf8Encode("CampaignTransfer");

export function isTransferVote({ type, context }: Message): boolean {
  if (type !== MessageType.vote || context.length !== transferMark.length) return false;
  return transferMark.every((byte, i) => byte === context[i]);
}

/** Returns why this member must not campaign for the next term (rules 4 and 12). */
export function campaignObstacle({ id, term, members, log, feed, config }: NodeState): CampaignObstacle | undefined {
  if (!hasVote(members.seats.get(id))) return "notVoter";
  if (feed.awaitedSnapshot > 0) return "installingSnapshot";
  if (feed.hasUnappliedChange()) return "unappliedChange";
  if (term === Number.MAX_SAFE_INTEGER) return "lastTerm";
  return config.allowsVote?.(term + 1, log.lastIndex, log.lastTerm) === false ? "fenced" : undefined;
}

/**
 * Asks for a vote. A real request waits for the disk. Otherwise the others could elect a candidate that then loses its
 * term in a power cut. It could win that term again, and write different entries in it.
 */
export function requestVote(node: NodeState, to: MemberId, kind: BallotKind): void {
  const { log } = node;
  const request = kind === "preVote" ? node.send(MessageType.preVote, to) : node.sendWhenDurable(MessageType.vote, to);
  if (kind === "preVote") request.term += 1;
  if (kind === "transfer") request.context = transferMark;
  request.index = log.lastIndex;
  request.logTerm = log.lastTerm;
  request.commit = log.commit;
  request.rejectHint = log.termAt(log.commit) ?? 0;
}

/** Returns why a candidate gets no vote. Membership plays no part: the candidate may know a newer configuration. */
export function voteRefusal(node: NodeState, lead: MemberId, request: Message): VoteRefusal | undefined {
  const { from, term, index, logTerm } = request;
  const { lastIndex, lastTerm } = node.log;
  if (term < node.term) return "oldTerm";
  if (term === node.term && node.vote !== from) {
    if (node.vote !== noMember) return "alreadyVoted";
    if (lead !== noMember) return "hasLeader";
  }
  if (logTerm < lastTerm || (logTerm === lastTerm && index < lastIndex)) return "logBehind";
  return node.config.allowsVote?.(term, index, logTerm) === false ? "fenced" : undefined;
}

export function answerVote(node: NodeState, request: Message, isGranted: boolean): void {
  const type = request.type === MessageType.vote ? MessageType.voteResp : MessageType.preVoteResp;
  const answer = node.sendWhenDurable(type, request.from);
  answer.reject = !isGranted;
  if (isGranted) answer.term = request.term;
  if (isGranted) return;
  const commit = Math.min(node.log.commit, request.index);
  answer.logTerm = node.log.termAt(commit) ?? 0;
  if (answer.logTerm > 0) answer.commit = commit;
}
