// Derived from etcd-io/raft. Copyright 2015 The etcd Authors, Apache License 2.0. See NOTICE.
import { hexId, noMember } from "@quorate/base";
import { campaignAfterTimeout, isInLease, isTransferVote, refuseOldPreVote } from "./election.ts";
import { candidateHandlers, followerHandlers } from "./follower.ts";
import type { Handlers } from "./handler.ts";
import { checkQuorum, leaderHandlers } from "./leader.ts";
import { isTermless, messageClass, messageTypeName } from "./message.ts";
import type { Raft, Role } from "./raft.ts";
import { broadcastHeartbeat } from "./replication.ts";
import { type Message, MessageType } from "./types.ts";

/** The inputs of Raft: messages and ticks. */

const handlers: Readonly<Record<Role, Handlers>> = {
  follower: followerHandlers,
  preCandidate: candidateHandlers,
  candidate: candidateHandlers,
  leader: leaderHandlers,
};

/** Handles a message from the network. Ignores invalid types and senders. */
export function stepFromNetwork(raft: Raft, message: Message): void {
  const kind = messageClass(message.type);
  if (kind === "local") return;
  if (kind === "response" && raft.tracker.get(message.from) === undefined) return;
  if (message.term === 0 && !isTermless(message.type)) return;
  // Only a forwarded request can return to its sender. Other messages would make this member follow itself.
  if (message.from === raft.id && !isTermless(message.type)) return;
  step(raft, message);
}

/** Handles a message from another member or from this one. Term 0 means the current term. */
export function step(raft: Raft, message: Message): void {
  const { term } = message;
  if (term !== 0 && term !== raft.term) {
    const isValid = term > raft.term ? onHigherTerm(raft, message) : onLowerTerm(raft, message);
    if (!isValid) return;
  }
  handlers[raft.role][message.type](raft, message);
}

/** Handles a higher term. @returns whether to handle the rest of the message. */
function onHigherTerm(raft: Raft, message: Message): boolean {
  const { type } = message;
  if ((type === MessageType.vote || type === MessageType.preVote) && isInLease(raft, message)) return false;
  // A pre-vote and its response do not start the term that they contain.
  if (type === MessageType.preVote) return true;
  if (type === MessageType.preVoteResp && !message.reject) return true;
  const from = `from ${hexId(message.from)} [term: ${message.term}]`;
  raft.note("info", `[term: ${raft.term}] received a ${messageTypeName(type)} message with higher term ${from}`);
  const leads = type === MessageType.app || type === MessageType.heartbeat || type === MessageType.snap;
  raft.becomeFollower(message.term, leads ? message.from : noMember);
  if (type === MessageType.vote && isTransferVote(message)) raft.transferTerm = message.term;
  return true;
}

/** Answers or ignores a message with a lower term. @returns false, because the rest of the message is ignored. */
function onLowerTerm(raft: Raft, message: Message): false {
  const { type } = message;
  const { checkQuorum: checksQuorum, preVote } = raft.config;
  if ((checksQuorum || preVote) && (type === MessageType.heartbeat || type === MessageType.app)) {
    // The sender must learn the higher term. Otherwise it would stay leader, and this member could never follow it.
    raft.sendAfterAppend(raft.draft(MessageType.appResp, message.from));
  } else if (type === MessageType.preVote) {
    refuseOldPreVote(raft, message);
  } else {
    const from = `from ${hexId(message.from)} [term: ${message.term}]`;
    raft.note("info", `[term: ${raft.term}] ignored a ${messageTypeName(type)} message with lower term ${from}`);
  }
  return false;
}

/** Called at each tick of the clock. */
export function tick(raft: Raft): void {
  raft.electionElapsed += 1;
  if (raft.role === "leader") tickLeader(raft);
  else if (raft.electionElapsed >= raft.randomizedElectionTimeout && raft.isPromotable()) {
    raft.electionElapsed = 0;
    campaignAfterTimeout(raft);
  }
}

function tickLeader(raft: Raft): void {
  raft.heartbeatElapsed += 1;
  if (raft.electionElapsed >= raft.config.electionTicks) {
    raft.electionElapsed = 0;
    if (raft.config.checkQuorum) checkQuorum(raft);
    if (raft.role !== "leader") return;
    // The leadership transfer has failed if the target is not leader by now.
    raft.leadTransferee = noMember;
  }
  if (raft.heartbeatElapsed >= raft.config.heartbeatTicks) {
    raft.heartbeatElapsed = 0;
    broadcastHeartbeat(raft);
  }
}
