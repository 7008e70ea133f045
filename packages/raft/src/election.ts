// Derived from etcd-io/raft. Copyright 2015 The etcd Authors, Apache License 2.0. See NOTICE.
import { emptyBytes, equalBytes, hexId, noMember, type Term, utf8Encode } from "@quorate/base";
import { voterIds } from "./configuration.ts";
import { type MessageDraft, messageTypeName } from "./message.ts";
import type { Raft } from "./raft.ts";
import { broadcastAppend } from "./replication.ts";
import { type Message, MessageType } from "./types.ts";

/** Elections (§3.4), with pre-votes (§9.6) and leadership transfers (§3.10). */

/** The kinds of elections. Members accept a `transfer` although they have a leader, because the leader requested it. */
export type Campaign = "preElection" | "election" | "transfer";

const transferContext = utf8Encode("CampaignTransfer");

/** Tells whether a vote request belongs to a leadership transfer. */
export const isTransferVote = (message: Message): boolean => equalBytes(message.context, transferContext);

/** Starts an election if this member can become leader. */
export function campaignIfAllowed(raft: Raft, kind: Campaign): void {
  if (raft.role === "leader") {
    raft.note("debug", "ignoring MsgHup because already leader");
  } else if (!raft.isPromotable()) {
    raft.note("warn", "is unpromotable and can not campaign");
  } else if (raft.config.allowsVote?.(raft.term + 1, raft.log.lastIndex, raft.log.lastTerm) === false) {
    raft.note("debug", "may not vote for itself");
    // The election timeout starts again. The node forgets its silent leader, or it would refuse to vote for others.
    if (kind !== "transfer") raft.lead = noMember;
  } else if (raft.log.hasUnappliedConfChange()) {
    // It would count votes with an outdated configuration.
    const pending = "since there are still pending configuration changes to apply";
    raft.note("warn", `cannot campaign at term ${raft.term} ${pending}`);
  } else {
    raft.note("info", `is starting a new election at term ${raft.term}`);
    campaign(raft, kind);
  }
}

/** Starts an election, with pre-votes if they are enabled. */
export function campaignAfterTimeout(raft: Raft): void {
  campaignIfAllowed(raft, raft.config.preVote ? "preElection" : "election");
}

function campaign(raft: Raft, kind: Campaign): void {
  let term: Term;
  if (kind === "preElection") {
    raft.becomePreCandidate();
    term = raft.term + 1;
  } else {
    raft.becomeCandidate();
    term = raft.term;
    if (kind === "transfer") raft.transferTerm = term;
  }
  const request = kind === "preElection" ? MessageType.preVote : MessageType.vote;
  const response = kind === "preElection" ? MessageType.preVoteResp : MessageType.voteResp;
  const { lastIndex, lastTerm } = raft.log;
  for (const id of voterIds(raft.tracker.configuration)) {
    // The member's own vote counts only after it is durable.
    const message = raft.draft(id === raft.id ? response : request, id);
    message.term = term;
    if (id === raft.id) {
      raft.sendAfterAppend(message);
      continue;
    }
    message.index = lastIndex;
    message.logTerm = lastTerm;
    message.context = kind === "transfer" ? transferContext : emptyBytes;
    if (raft.config.tellsCommitToCandidates === true) {
      message.commit = raft.log.committed;
      message.rejectHint = raft.log.term(raft.log.committed) ?? 0;
    }
    const position = `[logterm: ${lastTerm}, index: ${lastIndex}]`;
    raft.note("info", `${position} sent ${messageTypeName(request)} request to ${hexId(id)} at term ${raft.term}`);
    raft.send(message);
  }
}

/**
 * Tells whether to ignore a vote request with a higher term because there is an active leader. So removed or
 * disconnected members cannot depose it (§4.2.3, §6.2).
 */
export function isInLease(raft: Raft, message: Message): boolean {
  const { checkQuorum, electionTicks } = raft.config;
  if (!checkQuorum || raft.lead === noMember || raft.electionElapsed >= electionTicks) return false;
  if (isTransferVote(message)) return false;
  raft.note(
    "info",
    `${describeVote(raft, "ignored", message)}: lease is not expired (remaining ticks: ${electionTicks - raft.electionElapsed})`,
  );
  return true;
}

function describeVote(raft: Raft, verb: string, message: Message): string {
  const { log, vote, term } = raft;
  const ours = `[logterm: ${log.lastTerm}, index: ${log.lastIndex}, vote: ${hexId(vote)}]`;
  const theirs = `[logterm: ${message.logTerm}, index: ${message.index}]`;
  return `${ours} ${verb} ${messageTypeName(message.type)} from ${hexId(message.from)} ${theirs} at term ${term}`;
}

/**
 * Answers a vote request with the current or a higher term.
 *
 * Learners vote too, because the candidate may have a newer configuration in which this member is a voter. A learner with
 * the longest log refuses all candidates, so it must learn of its promotion from them. The request has the commit index for
 * this, and its term in `rejectHint`.
 */
export function onVoteRequest(raft: Raft, message: Message): void {
  if (raft.config.tellsCommitToCandidates === true && raft.isLearner && raft.role === "follower") {
    const { commit, rejectHint } = message;
    if (commit > raft.log.committed && raft.log.matchTerm(commit, rejectHint)) raft.log.commitTo(commit);
  }
  const isPreVote = message.type === MessageType.preVote;
  const canVote =
    raft.vote === message.from ||
    (raft.vote === noMember && raft.lead === noMember) ||
    (isPreVote && message.term > raft.term);
  const granted =
    canVote &&
    raft.log.isUpToDate(message.index, message.logTerm) &&
    raft.config.allowsVote?.(message.term, message.index, message.logTerm) !== false;
  raft.note("info", describeVote(raft, granted ? "cast" : "rejected", message));
  const answer = raft.draft(isPreVote ? MessageType.preVoteResp : MessageType.voteResp, message.from);
  // A granted pre-vote has the requested term. With the current one, the candidate would ignore it as an old message.
  if (granted) answer.term = message.term;
  else {
    answer.reject = true;
    if (raft.config.tellsCommitToCandidates === true) addCommitIndex(raft, message, answer);
  }
  raft.sendAfterAppend(answer);
  if (granted && !isPreVote) {
    raft.electionElapsed = 0;
    raft.vote = message.from;
  }
}

/**
 * Adds the commit index to a refused vote, up to the end of the candidate's log. With the term of this entry, the
 * candidate can check that it has the same entries.
 *
 * For example, of two voters one was removed, but the other one does not know that the removal is committed. If the
 * removed member has more entries, it cannot vote for the other one. Without this commit index, the other one could
 * never continue.
 */
function addCommitIndex(raft: Raft, request: Message, answer: MessageDraft): void {
  const index = Math.min(raft.log.committed, request.index);
  const term = raft.log.term(index);
  if (term === undefined) return;
  answer.commit = index;
  answer.logTerm = term;
}

/**
 * Applies the commit index of a refused vote. If both logs have the same entry at this index, all entries before are
 * the same too.
 *
 * @returns whether this commits a change of members. The candidate then gives up, because it counts votes with the old
 *   configuration.
 */
function learnsMembershipChange(raft: Raft, { commit, logTerm }: Message): boolean {
  const { log } = raft;
  if (commit <= log.committed || !log.matchTerm(commit, logTerm)) return false;
  log.commitTo(commit);
  if (!log.hasUnappliedConfChange()) return false;
  raft.note(
    "info",
    `gives up its election at term ${raft.term}, because a committed change of members is not applied yet`,
  );
  raft.becomeFollower(raft.term, noMember);
  return true;
}

/** Refuses a pre-vote with an old term, so that the candidate learns the current one. */
export function refuseOldPreVote(raft: Raft, message: Message): void {
  raft.note("info", describeVote(raft, "rejected", message));
  const answer = raft.draft(MessageType.preVoteResp, message.from);
  answer.reject = true;
  raft.sendAfterAppend(answer);
}

/** Counts a vote for this candidate, including its own. */
export function onVoteResponse(raft: Raft, message: Message): void {
  const expected = raft.role === "preCandidate" ? MessageType.preVoteResp : MessageType.voteResp;
  if (message.type !== expected) return;
  const name = messageTypeName(message.type);
  const kind = message.reject ? `${name} rejection` : name;
  raft.note("info", `received ${kind} from ${hexId(message.from)} at term ${raft.term}`);
  if (message.reject && learnsMembershipChange(raft, message)) return;
  raft.tracker.recordVote(message.from, !message.reject);
  const { granted, rejected, result } = raft.tracker.countVotes();
  raft.note("info", `has received ${granted} ${name} votes and ${rejected} vote rejections`);
  if (result === "lost") {
    raft.becomeFollower(raft.term, noMember);
  } else if (result === "won") {
    if (raft.role === "preCandidate") {
      campaign(raft, "election");
    } else {
      raft.becomeLeader();
      broadcastAppend(raft);
    }
  }
}
