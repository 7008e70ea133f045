// Derived from etcd-io/raft. Copyright 2015 The etcd Authors, Apache License 2.0. See NOTICE.
import { hexId, type LogIndex, noMember, type Term } from "@quorate/base";
import { configurationFault, fromConfState } from "./configuration.ts";
import { campaignIfAllowed, onVoteRequest, onVoteResponse } from "./election.ts";
import { type Handler, type Handlers, ignore } from "./handler.ts";
import { onProposal } from "./proposal.ts";
import type { Raft } from "./raft.ts";
import { type ConfState, type Entry, type Message, MessageType, type Snapshot } from "./types.ts";

/** Messages to followers and candidates. They take the leader's entries, and forward requests to the leader. */

// ── Messages from the leader ────────────────────────────────────────────────────────────────────────────────────

function acknowledge(raft: Raft, to: Message["from"], index: LogIndex): void {
  const answer = raft.draft(MessageType.appResp, to);
  answer.index = index;
  raft.sendAfterAppend(answer);
}

/**
 * Tells whether a leader of the term `leaderTerm` can send these entries after the one with `index` and `term`: without a
 * gap, and with terms that never decrease. A member could not start again with any others in its log.
 */
function canFollow(entries: readonly Entry[], index: LogIndex, term: Term, leaderTerm: Term): boolean {
  let previous = Math.max(term, 1);
  for (let i = 0; i < entries.length; i++) {
    const entry = entries[i] as Entry;
    if (entry.index !== index + i + 1 || entry.term < previous) return false;
    previous = entry.term;
  }
  return entries.length === 0 || previous <= leaderTerm;
}

function onAppend(raft: Raft, message: Message): void {
  const { log } = raft;
  if (message.index < log.committed) {
    acknowledge(raft, message.from, log.committed);
    return;
  }
  if (!canFollow(message.entries, message.index, message.logTerm, raft.term)) {
    raft.note("warn", `ignored an append with impossible entries from ${hexId(message.from)}`, {
      index: message.index,
    });
    return;
  }
  const last = log.maybeAppend(message.index, message.logTerm, message.entries, message.commit);
  if (last !== undefined) {
    acknowledge(raft, message.from, last);
    return;
  }
  // Entries with a higher term than the leader's previous entry cannot match, so skip them.
  const hint = log.findConflictByTerm(Math.min(message.index, log.lastIndex), message.logTerm);
  const answer = raft.draft(MessageType.appResp, message.from);
  answer.index = message.index;
  answer.reject = true;
  answer.rejectHint = hint.index;
  answer.logTerm = hint.term;
  raft.sendAfterAppend(answer);
}

/**
 * Applies the commit index of a heartbeat. The leader sends at most the index that this member has acknowledged.
 *
 * If the log is shorter, this member has lost entries. Then it commits nothing, and does not confirm the heartbeat,
 * because this could confirm a read. It answers with a refusal instead, which contains the end of the log and the
 * commit index of the heartbeat. Other implementations treat this as an old refusal.
 */
function onHeartbeat(raft: Raft, message: Message): void {
  const { log } = raft;
  if (message.commit > log.lastIndex) {
    raft.note("warn", `has lost entries that ${hexId(message.from)} has committed`, {
      commit: message.commit,
      lastindex: log.lastIndex,
    });
    const answer = raft.draft(MessageType.appResp, message.from);
    answer.index = message.commit;
    answer.reject = true;
    answer.rejectHint = log.lastIndex;
    answer.logTerm = log.lastTerm;
    answer.commit = message.commit;
    raft.sendAfterAppend(answer);
    return;
  }
  log.commitTo(message.commit);
  const answer = raft.draft(MessageType.heartbeatResp, message.from);
  answer.context = message.context;
  raft.send(answer);
}

function onSnapshot(raft: Raft, message: Message): void {
  const { log } = raft;
  const { snapshot } = message;
  const restored = snapshot !== undefined && restore(raft, snapshot);
  const at = `[index: ${snapshot?.metadata.index ?? 0}, term: ${snapshot?.metadata.term ?? 0}]`;
  raft.note("info", `[commit: ${log.committed}] ${restored ? "restored" : "ignored"} snapshot ${at}`);
  acknowledge(raft, message.from, restored ? log.lastIndex : log.committed);
}

function isIn(state: ConfState, id: Message["to"]): boolean {
  return state.voters.includes(id) || state.learners.includes(id) || state.votersOutgoing.includes(id);
}

/**
 * Replaces the log and the configuration by those of a snapshot.
 *
 * @returns false if the snapshot is old, does not contain this member, or if the log already has its last entry.
 */
function restore(raft: Raft, snapshot: Snapshot): boolean {
  const { log } = raft;
  const { index, term, confState } = snapshot.metadata;
  if (index <= log.committed) return false;
  // Terms never decrease. After a restart, the member would use the snapshot with the highest term.
  if (term < Math.max(log.term(log.committed) ?? 0, 1) || term > raft.term) {
    raft.note("warn", `ignored a snapshot with an impossible term: ${term}`);
    return false;
  }
  if (!isIn(confState, raft.id)) {
    raft.note("warn", "attempted to restore snapshot but it is not in the ConfState");
    return false;
  }
  const configuration = fromConfState(confState);
  const fault = configurationFault(configuration);
  if (fault !== undefined) {
    raft.note("warn", `ignored a snapshot with an impossible configuration: ${fault}`);
    return false;
  }
  if (log.matchTerm(index, term)) {
    raft.note("info", `fast-forwarded commit to snapshot [index: ${index}, term: ${term}]`);
    log.commitTo(index);
    return false;
  }
  log.restore(snapshot);
  raft.setConfiguration(configuration, undefined);
  return true;
}

/** Handles a message from the leader of a follower. */
const fromLeader =
  (take: Handler): Handler =>
  (raft, message) => {
    raft.electionElapsed = 0;
    raft.lead = message.from;
    take(raft, message);
  };

/** Handles a message from a leader while this member is a candidate: another member has won the election. */
const fromWinner =
  (take: Handler): Handler =>
  (raft, message) => {
    raft.becomeFollower(raft.term, message.from);
    take(raft, message);
  };

// ── Requests to the leader ──────────────────────────────────────────────────────────────────────────────────────

function forwardTransfer(raft: Raft, message: Message): void {
  if (raft.lead === noMember) {
    raft.note("info", `no leader at term ${raft.term}; dropping leader transfer msg`);
    return;
  }
  const forwarded = raft.draft(MessageType.transferLeader, raft.lead);
  forwarded.from = message.from;
  raft.send(forwarded);
}

/**
 * Forwards a read to the leader.
 *
 * @returns false if there is no leader.
 */
export function forwardRead(raft: Raft, from: Message["from"], entries: readonly Entry[]): boolean {
  if (raft.role !== "follower" || raft.lead === noMember) {
    raft.note("info", `no leader at term ${raft.term}; dropping index reading msg`);
    return false;
  }
  const forwarded = raft.draft(MessageType.readIndex, raft.lead);
  forwarded.from = from;
  forwarded.term = 0;
  forwarded.entries = entries;
  raft.send(forwarded);
  return true;
}

const onReadIndex: Handler = (raft, message) => {
  forwardRead(raft, message.from, message.entries);
};

function onReadIndexResp(raft: Raft, message: Message): void {
  const [entry] = message.entries;
  if (entry === undefined || message.entries.length !== 1) {
    raft.note("error", `invalid format of MsgReadIndexResp from ${hexId(message.from)}`);
    return;
  }
  raft.readStates.push({ index: message.index, context: entry.data });
}

function onTimeoutNow(raft: Raft, message: Message): void {
  const from = hexId(message.from);
  raft.note(
    "info",
    `[term ${raft.term}] received MsgTimeoutNow from ${from} and starts an election to get leadership.`,
  );
  // The leader has requested this election, so no pre-vote is needed.
  campaignIfAllowed(raft, "transfer");
}

function forgetLeader(raft: Raft): void {
  if (raft.lead === noMember) return;
  raft.note("info", `forgetting leader ${hexId(raft.lead)} at term ${raft.term}`);
  raft.lead = noMember;
}

export const followerHandlers: Handlers = {
  [MessageType.hup]: ignore,
  [MessageType.beat]: ignore,
  [MessageType.prop]: onProposal,
  [MessageType.app]: fromLeader(onAppend),
  [MessageType.appResp]: ignore,
  [MessageType.vote]: onVoteRequest,
  [MessageType.voteResp]: ignore,
  [MessageType.snap]: fromLeader(onSnapshot),
  [MessageType.heartbeat]: fromLeader(onHeartbeat),
  [MessageType.heartbeatResp]: ignore,
  [MessageType.unreachable]: ignore,
  [MessageType.snapStatus]: ignore,
  [MessageType.checkQuorum]: ignore,
  [MessageType.transferLeader]: forwardTransfer,
  [MessageType.timeoutNow]: onTimeoutNow,
  [MessageType.readIndex]: onReadIndex,
  [MessageType.readIndexResp]: onReadIndexResp,
  [MessageType.preVote]: onVoteRequest,
  [MessageType.preVoteResp]: ignore,
  [MessageType.storageAppend]: ignore,
  [MessageType.storageAppendResp]: ignore,
  [MessageType.storageApply]: ignore,
  [MessageType.storageApplyResp]: ignore,
  [MessageType.forgetLeader]: forgetLeader,
};

export const candidateHandlers: Handlers = {
  ...followerHandlers,
  [MessageType.app]: fromWinner(onAppend),
  [MessageType.snap]: fromWinner(onSnapshot),
  [MessageType.heartbeat]: fromWinner(onHeartbeat),
  [MessageType.voteResp]: onVoteResponse,
  [MessageType.preVoteResp]: onVoteResponse,
  [MessageType.transferLeader]: ignore,
  [MessageType.timeoutNow]: ignore,
  [MessageType.readIndex]: ignore,
  [MessageType.readIndexResp]: ignore,
  [MessageType.forgetLeader]: ignore,
};
