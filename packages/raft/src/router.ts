import { type MemberId, noMember } from "@quorate/base";
import { messageEntriesMax } from "./codec/index.ts";
import type { NodeState } from "./node-state.ts";
import type { ProposeResult } from "./proposals.ts";
import type { RoleMachine } from "./roles.ts";
import { type Entry, EntryType, type Message, MessageType, newEntry } from "./types.ts";

export type ReadIndexResult = "accepted" | "noLeader" | "tooManyReads";

/** Brings each message to the role that handles it, and each request of a client to the leader. */
export class InputRouter {
  readonly #node: NodeState;
  readonly #roles: RoleMachine;

  constructor(node: NodeState, roles: RoleMachine) {
    this.#node = node;
    this.#roles = roles;
  }

  /** Answers count only from members. Leaders and candidates can be strangers, because this member's table may be old. */
  onMessage(message: Message): void {
    const roles = this.#roles;
    const { from, term, entries } = message;
    // The wire can bring any number.
    const type: number = message.type;
    if (from === noMember) return;
    if (type === MessageType.prop || type === MessageType.readIndex || type === MessageType.transferLeader) {
      return this.#onForwarded(message);
    }
    if (term === 0 || from === this.#node.id) return;
    switch (type) {
      case MessageType.app:
        return roles.follow(message)?.onAppend(message);
      case MessageType.heartbeat:
        return roles.follow(message)?.onHeartbeat(message);
      case MessageType.snap:
        return roles.follow(message)?.onSnapshot(message);
      case MessageType.appResp:
      case MessageType.heartbeatResp:
        if (this.#isMember(from) && this.#joinTermOf(message)) roles.leader?.onAnswer(message);
        return;
      case MessageType.vote:
      case MessageType.preVote:
        return roles.onVoteRequest(message);
      case MessageType.voteResp:
      case MessageType.preVoteResp:
        if (this.#isMember(from)) roles.onVoteAnswer(message);
        return;
      case MessageType.timeoutNow:
        if (this.#joinTermOf(message) && roles.current.name === "follower") roles.campaign("transfer");
        return;
      case MessageType.readIndexResp:
        if (!this.#isMember(from) || !this.#joinTermOf(message) || roles.current.name !== "follower") return;
        if (isSingle(entries)) this.#node.readStates.push({ index: message.index, context: entries[0].data });
        return;
      default:
      // The other types never cross the network.
    }
  }

  #isMember(id: MemberId): boolean {
    return this.#node.members.seats.has(id);
  }

  /** Adopts a newer term. Returns false for an older one (§3.3). */
  #joinTermOf({ term }: Message): boolean {
    this.#roles.raiseTerm(term);
    return term === this.#node.term;
  }

  /** A forwarded request needs no term. A read or a transfer can travel on, also back to the member that made it. */
  #onForwarded(message: Message): void {
    const { type, from, entries } = message;
    if (message.term !== 0 && !this.#joinTermOf(message)) return;
    // Rule 15: a proposal never travels on, because it would arrive after its sender has given it up.
    if (type === MessageType.prop) this.#roles.leader?.propose(entries);
    else if (type === MessageType.transferLeader) this.transfer(from);
    else if (isSingle(entries)) this.read(from, entries[0].data);
  }

  propose(proposals: readonly Entry[]): ProposeResult {
    const { leader, current } = this.#roles;
    if (leader !== undefined) return leader.propose(proposals);
    if (!this.#hasLeaderFor("proposal")) return { kind: "dropped", reason: "noLeader" };
    for (let at = 0; at < proposals.length; at += messageEntriesMax) {
      // Rule 15: unlike in etcd, the message has the term. Each program ignores it in a later one.
      const message = this.#node.send(MessageType.prop, current.lead);
      message.entries = proposals.slice(at, at + messageEntriesMax);
    }
    return { kind: "accepted", forwarded: true, replaced: undefined };
  }

  read(from: MemberId, context: Uint8Array): ReadIndexResult {
    const { leader, current } = this.#roles;
    if (leader !== undefined) return leader.read(from, context);
    if (!this.#hasLeaderFor("read")) return "noLeader";
    const message = this.#node.send(MessageType.readIndex, current.lead);
    message.from = from;
    message.term = 0;
    message.entries = [newEntry(EntryType.normal, 0, 0, context)];
    return "accepted";
  }

  transfer(target: MemberId): void {
    const { leader, current } = this.#roles;
    if (leader !== undefined) return leader.transferTo(target);
    // The protocol names the target in the place of the sender.
    if (this.#hasLeaderFor("transfer")) this.#node.send(MessageType.transferLeader, current.lead).from = target;
  }

  #hasLeaderFor(request: "proposal" | "read" | "transfer"): boolean {
    if (this.#roles.current.lead !== noMember) return true;
    this.#node.emit({ kind: "noLeader", term: this.#node.term, dropped: request });
    return false;
  }
}

const isSingle = (entries: readonly Entry[]): entries is readonly [Entry] => entries.length === 1;
