import { invariant, type LogIndex, type MemberId, type Term } from "@quorate/base";
import { ApplyFeed } from "./apply-feed.ts";
import type { RaftConfig } from "./config.ts";
import type { InputFault, RaftEvent } from "./events.ts";
import { EntryLog } from "./log.ts";
import { type MemberTable, toConfState, toMemberTable } from "./member-table.ts";
import { type MessageDraft, newMessage } from "./message.ts";
import type { InitialState, Recovered } from "./recovery.ts";
import type { Message, MessageType, Snapshot } from "./types.ts";

/** A confirmed read. It is linearizable after the member has applied `index`. */
export interface ReadState {
  readonly index: LogIndex;
  readonly context: Uint8Array;
}

/** Everything that outlives a role. */
export class NodeState {
  readonly config: RaftConfig;
  readonly id: MemberId;
  readonly log: EntryLog;
  readonly feed: ApplyFeed;
  term: Term;
  vote: MemberId;
  members: MemberTable;
  /** Ticks since the start. */
  now = 0;

  // Output for the next batch.
  messages: Message[] = [];
  messagesAfterAppend: Message[] = [];
  readStates: ReadState[] = [];
  snapshot: Snapshot | undefined;

  constructor(config: RaftConfig, initial: InitialState, { hardState, applied }: Recovered) {
    invariant(config.heartbeatTicks > 0, "the heartbeat interval is not positive");
    invariant(config.electionTicks > config.heartbeatTicks, "the election timeout ends before the next heartbeat");
    this.config = config;
    this.id = config.id;
    this.log = new EntryLog(initial.snapshotIndex, initial.snapshotTerm, initial.entries);
    this.log.raiseCommit(hardState.commit);
    this.feed = new ApplyFeed(this.log, applied, config.committedBytesPerReadyMax);
    this.term = hardState.term;
    this.vote = hardState.vote;
    this.members = toMemberTable(initial.confState);
  }

  drawTimeout(): number {
    return this.config.electionTicks + this.config.random.below(this.config.electionTicks);
  }

  setMembers(members: MemberTable): void {
    this.members = members;
    this.emit({ kind: "configured", config: toConfState(members) });
  }

  /** Queues a message that promises nothing about this member's disk. The caller fills in its fields. */
  send(type: MessageType, to: MemberId): MessageDraft {
    const message = newMessage(type, to, this.id, this.term);
    this.messages.push(message);
    return message;
  }

  /** Queues a message that leaves when the present term, vote and log are durable (rule 1). */
  sendWhenDurable(type: MessageType, to: MemberId): MessageDraft {
    const message = newMessage(type, to, this.id, this.term);
    this.messagesAfterAppend.push(message);
    return message;
  }

  emit(event: RaftEvent): void {
    this.config.onEvent?.(event);
  }

  ignore({ from, type }: Message, fault: InputFault): void {
    this.emit({ kind: "inputIgnored", from, type, fault });
  }
}
