import { type LogIndex, type MemberId, noMember } from "@quorate/base";
import type { InputFault } from "./events.ts";
import { isPossibleConfState, toMemberTable } from "./member-table.ts";
import type { MessageDraft } from "./message.ts";
import type { NodeState } from "./node-state.ts";
import { type Message, MessageType, type SnapshotMetadata } from "./types.ts";

/** Copies the log of one leader in one term (§3.5), or waits for a leader. */
export class FollowerRole {
  readonly name = "follower" as const;
  readonly #node: NodeState;
  readonly #timeout: number;
  #lead: MemberId;
  #waitsSince: number;
  /** The index of the newest acknowledgement. Up to here, the log equals that of the leader. */
  #matched: LogIndex = 0;
  #owesAcknowledgement = false;

  constructor(node: NodeState, lead: MemberId) {
    this.#node = node;
    this.#lead = lead;
    this.#timeout = node.drawTimeout();
    this.#waitsSince = node.now;
  }

  get lead(): MemberId {
    return this.#lead;
  }

  get hasLiveLeader(): boolean {
    return this.#lead !== noMember && this.#node.now < this.#waitsSince + this.#node.config.electionTicks;
  }

  get isExpired(): boolean {
    return this.#node.now >= this.#waitsSince + this.#timeout;
  }

  get needsFlush(): boolean {
    return this.#owesAcknowledgement;
  }

  restartTimer(): void {
    this.#waitsSince = this.#node.now;
  }

  forgetLeader(): void {
    this.flush();
    this.#lead = noMember;
  }

  /** Sends one acknowledgement for all appends of the turn. */
  flush(): void {
    if (!this.#owesAcknowledgement) return;
    this.#owesAcknowledgement = false;
    this.#node.sendWhenDurable(MessageType.appResp, this.#lead).index = this.#matched;
  }

  onAppend(message: Message): void {
    const { log } = this.#node;
    const { index, logTerm, entries } = message;
    const fault = appendFault(message);
    if (fault !== undefined) return this.#node.ignore(message, fault);
    if (index < log.commit) return this.#acknowledge(log.commit);
    if (log.termAt(index) !== logTerm) {
      this.#refuse(index, log.lastPossibleMatch(index, logTerm));
      return;
    }
    for (const entry of entries) log.merge(entry);
    const last = index + entries.length;
    const commit = Math.min(message.commit, last);
    // The answer would only repeat the last one. If this is a probe, the leader repeats it, and gets its answer as soon
    // as the commit index is no news.
    const bringsOnlyCommit = entries.length === 0 && last === this.#matched && commit > log.commit;
    log.raiseCommit(commit);
    if (!bringsOnlyCommit) this.#acknowledge(last);
  }

  onHeartbeat({ commit, context }: Message): void {
    const node = this.#node;
    const { log } = node;
    if (commit > log.lastIndex) {
      // This member has lost acknowledged entries, and perhaps a vote with them. So it must not confirm the leader.
      node.emit({ kind: "entriesLost", member: node.id, acknowledged: commit });
      this.#refuse(commit, log.lastIndex).commit = commit;
      return;
    }
    // Rule 10. An entry of the leader's term proves the match also after a restart.
    log.raiseCommit(log.lastTerm === node.term ? commit : Math.min(commit, this.#matched));
    node.send(MessageType.heartbeatResp, this.#lead).context = context;
  }

  onSnapshot(message: Message): void {
    const node = this.#node;
    const { log } = node;
    const { snapshot } = message;
    if (snapshot !== undefined && snapshot.metadata.index > log.commit) {
      const { index, term, confState } = snapshot.metadata;
      const fault = snapshotFault(node, snapshot.metadata);
      if (fault !== undefined) node.ignore(message, fault);
      else if (log.termAt(index) === term) log.raiseCommit(index);
      else {
        log.restartAfter(index, term);
        node.feed.awaitSnapshot(index);
        node.snapshot = snapshot;
        node.setMembers(toMemberTable(confState));
      }
    }
    // Rule 11: a snapshot proves nothing about later entries.
    this.#acknowledge(log.commit);
  }

  #acknowledge(index: LogIndex): void {
    this.#matched = this.#owesAcknowledgement ? Math.max(this.#matched, index) : index;
    this.#owesAcknowledgement = true;
  }

  #refuse(index: LogIndex, hint: LogIndex): MessageDraft {
    // The leader must see the answers in the order of its appends.
    this.flush();
    const refusal = this.#node.sendWhenDurable(MessageType.appResp, this.#lead);
    refusal.reject = true;
    refusal.index = index;
    refusal.rejectHint = hint;
    refusal.logTerm = this.#node.log.termAt(hint) ?? 0;
    return refusal;
  }
}

function appendFault(message: Message): InputFault | undefined {
  let index = message.index;
  let term = Math.max(1, message.logTerm);
  for (const entry of message.entries) {
    if (entry.index !== ++index) return "gap";
    if (entry.term < term || entry.term > message.term) return "termOrder";
    term = entry.term;
  }
  return undefined;
}

function snapshotFault(node: NodeState, { term, confState }: SnapshotMetadata): InputFault | undefined {
  if (term < Math.max(1, node.log.termAt(node.log.commit) ?? 0) || term > node.term) return "termOrder";
  if (!isPossibleConfState(confState)) return "configuration";
  return toMemberTable(confState).seats.has(node.id) ? undefined : "withoutReceiver";
}
