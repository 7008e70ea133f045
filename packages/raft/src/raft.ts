// Derived from etcd-io/raft. Copyright 2015 The etcd Authors, Apache License 2.0. See NOTICE.
import { hexId, type LogIndex, type LogLevel, type MemberId, noMember, type Term } from "@quorate/base";
import { checkConfig, type RaftConfig } from "./config.ts";
import { type Configuration, describeConfiguration, fromConfState, memberIds, voterIds } from "./configuration.ts";
import { RaftLog } from "./log.ts";
import { type MessageDraft, newMessage } from "./message.ts";
import { ReadOnly, type ReadState } from "./read-only.ts";
import { type InitialState, type Recovered, recoverHardState } from "./recovery.ts";
import { Tracker } from "./tracker.ts";
import { type Entry, EntryType, type HardState, type Message, MessageType, newEntry } from "./types.ts";

export type Role = "follower" | "preCandidate" | "candidate" | "leader";

/** A read that waits until the leader has committed an entry of its term. */
export interface PostponedRead {
  readonly from: MemberId;
  readonly entries: readonly Entry[];
}

/**
 * The state of one member, and the transitions between its roles. The modules `follower.ts`, `leader.ts` and so on
 * handle messages.
 *
 * ```
 *             timeout            quorum of pre-votes       quorum of votes
 *   follower ─────────▶ preCandidate ─────────▶ candidate ─────────▶ leader
 *      ▲                     │                      │                  │
 *      └─────────────────────┴──────────────────────┴──────────────────┘
 *        higher term, another leader in this term, a lost vote, no active quorum
 * ```
 */
export class Raft {
  readonly config: RaftConfig;
  readonly id: MemberId;
  readonly log: RaftLog;
  readonly tracker: Tracker;
  readonly readOnly: ReadOnly = new ReadOnly();
  /** The hard state that was on disk at the start. */
  readonly durable: HardState;

  term: Term = 0;
  vote: MemberId = noMember;
  role: Role = "follower";
  lead: MemberId = noMember;
  isLearner = false;

  /** The target of the current leadership transfer. */
  leadTransferee: MemberId = noMember;
  /** The newest term that began with a leadership transfer, as far as this member knows. */
  transferTerm: Term = 0;
  /** No change of members may be proposed before this index is applied. */
  pendingConfIndex: LogIndex = 0;
  uncommittedBytes = 0;

  electionElapsed = 0;
  heartbeatElapsed = 0;
  randomizedElectionTimeout = 0;

  /** Messages that can be sent at once. */
  messages: Message[] = [];
  /** Messages that acknowledge data which is not durable yet. */
  messagesAfterAppend: Message[] = [];
  /** The same kind of messages to this member itself. */
  selfMessages: Message[] = [];
  readStates: ReadState[] = [];
  /** Whether the next output needs a round of heartbeats for reads. */
  readHeartbeatDue = false;
  postponedReads: PostponedRead[] = [];

  constructor(config: RaftConfig, initial: InitialState) {
    checkConfig(config);
    this.config = config;
    this.id = config.id;
    this.log = new RaftLog(
      initial.snapshotIndex,
      initial.snapshotTerm,
      initial.entries,
      config.committedBytesPerReadyMax,
    );
    this.tracker = new Tracker(config.inflightMessagesMax, config.inflightBytesMax);
    const recovered = recoverHardState(initial);
    this.durable = recovered.durable;
    this.setConfiguration(fromConfState(initial.confState), undefined);
    this.term = recovered.hardState.term;
    this.vote = recovered.hardState.vote;
    this.log.commitTo(recovered.hardState.commit);
    this.log.appliedTo(recovered.applied);
    this.becomeFollower(this.term, noMember);
    this.#logStart(recovered);
  }

  #logStart({ hardState, durable }: Recovered): void {
    const { log, tracker } = this;
    if (hardState.commit > durable.commit || hardState.term > durable.term) {
      this.note("warn", "recovered term or commit index from the log, because the hard state is older", {
        "commit-from": durable.commit,
        commit: hardState.commit,
        "term-from": durable.term,
        term: hardState.term,
      });
    }
    const peers = voterIds(tracker.configuration).map(hexId).join(",");
    const indexes = `commit: ${log.committed}, applied: ${log.applied}, lastindex: ${log.lastIndex}`;
    this.note("info", `newRaft [peers: [${peers}], term: ${this.term}, ${indexes}, lastterm: ${log.lastTerm}]`);
  }

  /** Logs a message about this member. Too slow for frequent operations. */
  note(level: LogLevel, message: string, fields?: Readonly<Record<string, unknown>>): void {
    this.config.logger.log(level, `${hexId(this.id)} ${message}`, fields);
  }

  hardState(): HardState {
    return { term: this.term, vote: this.vote, commit: this.log.committed };
  }

  /**
   * Changes the configuration.
   *
   * @param fresh members whose progress is reset. Undefined means all.
   */
  setConfiguration(configuration: Configuration, fresh: ReadonlySet<MemberId> | undefined): void {
    this.tracker.switchTo(configuration, fresh ?? new Set(memberIds(configuration)), this.log.lastIndex);
    this.isLearner = configuration.learners.has(this.id);
    this.note("info", `switched to configuration ${describeConfiguration(configuration)}`);
  }

  // ── Messages ──────────────────────────────────────────────────────────────────────────────────────────────────

  /** Creates a message from this member with the current term. */
  draft(type: MessageType, to: MemberId): MessageDraft {
    return newMessage(type, to, this.id, this.term);
  }

  /** Sends a message that does not depend on unsynced data. */
  send(message: Message): void {
    this.messages.push(message);
  }

  /** Sends a message after all earlier entries, the term and the vote are durable. */
  sendAfterAppend(message: Message): void {
    if (message.to === this.id) this.selfMessages.push(message);
    else this.messagesAfterAppend.push(message);
  }

  // ── The log ───────────────────────────────────────────────────────────────────────────────────────────────────

  /**
   * Appends entries of this leader's term, and acknowledges them to itself when they are durable.
   *
   * @param entries must follow the last entry.
   */
  appendEntries(entries: readonly Entry[]): void {
    this.log.append(entries);
    const ack = this.draft(MessageType.appResp, this.id);
    ack.index = this.log.lastIndex;
    this.sendAfterAppend(ack);
  }

  /**
   * Adds proposals with `bytes` of data to the uncommitted size.
   *
   * @returns false if this exceeds the limit. Empty proposals are always accepted, and so is any size if the
   *   uncommitted size is 0.
   */
  maybeTakeUncommitted(bytes: number): boolean {
    const waiting = this.uncommittedBytes;
    if (waiting > 0 && bytes > 0 && waiting + bytes > this.config.uncommittedBytesMax) {
      this.note("warn", "appending new entries to log would exceed uncommitted entry size limit; dropping proposal");
      return false;
    }
    this.uncommittedBytes = waiting + bytes;
    return true;
  }

  /** Reduces the uncommitted size. It does not include entries of earlier leaders, so it stops at 0. */
  releaseUncommitted(bytes: number): void {
    this.uncommittedBytes = Math.max(0, this.uncommittedBytes - bytes);
  }

  maybeCommit(): boolean {
    return this.log.maybeCommit(this.tracker.committedIndex(), this.term);
  }

  /** A leader knows the commit index only after it has committed an entry of its own term (§6.4). */
  hasCommittedInTerm(): boolean {
    return this.log.term(this.log.committed) === this.term;
  }

  // ── Roles ─────────────────────────────────────────────────────────────────────────────────────────────────────

  /** Tells whether this member can become leader. */
  isPromotable(): boolean {
    const progress = this.tracker.get(this.id);
    return progress !== undefined && !progress.isLearner && this.log.pendingSnapshot === undefined;
  }

  #reset(term: Term): void {
    if (this.term !== term) {
      this.term = term;
      this.vote = noMember;
    }
    this.lead = noMember;
    this.electionElapsed = 0;
    this.heartbeatElapsed = 0;
    const { electionTicks, random } = this.config;
    this.randomizedElectionTimeout = electionTicks + random.below(electionTicks);
    this.leadTransferee = noMember;
    this.tracker.resetVotes();
    const last = this.log.lastIndex;
    for (const progress of this.tracker.members) progress.reset(progress.id === this.id ? last : 0, last + 1);
    this.pendingConfIndex = 0;
    this.uncommittedBytes = 0;
    this.readOnly.reset();
    this.readHeartbeatDue = false;
  }

  becomeFollower(term: Term, lead: MemberId): void {
    this.#reset(term);
    this.lead = lead;
    this.role = "follower";
    this.note("info", `became follower at term ${term}`);
  }

  becomePreCandidate(): void {
    // A pre-vote does not change the term and the vote.
    this.tracker.resetVotes();
    this.lead = noMember;
    this.role = "preCandidate";
    this.note("info", `became pre-candidate at term ${this.term}`);
  }

  becomeCandidate(): void {
    this.#reset(this.term + 1);
    this.vote = this.id;
    this.role = "candidate";
    this.note("info", `became candidate at term ${this.term}`);
  }

  becomeLeader(): void {
    this.#reset(this.term);
    this.lead = this.id;
    this.role = "leader";
    const own = this.tracker.get(this.id);
    if (own !== undefined) {
      own.becomeReplicate();
      own.recentActive = true;
    }
    // Uncommitted entries may contain a change of members. Waiting until they are applied is cheaper than a search.
    this.pendingConfIndex = this.log.lastIndex;
    this.appendEntries([newEntry(EntryType.normal, this.term, this.log.lastIndex + 1, new Uint8Array(0))]);
    this.note("info", `became leader at term ${this.term}`);
  }
}
