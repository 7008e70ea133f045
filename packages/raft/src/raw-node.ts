// Derived from etcd-io/raft. Copyright 2015 The etcd Authors, Apache License 2.0. See NOTICE.
import { Fifo, invariant, type LogIndex, type MemberId, noMember, type Term } from "@quorate/base";
import { encodeConfChange, encodeConfChangeV2 } from "./codec/conf.ts";
import type { RaftConfig } from "./config.ts";
import { campaignAfterTimeout } from "./election.ts";
import { forwardRead } from "./follower.ts";
import { requestRead } from "./leader.ts";
import { applyConfChange, confChangeFault, onApplied, onSnapshotApplied } from "./membership.ts";
import { type ProposeResult, propose, proposeChange } from "./proposal.ts";
import { Raft, type Role } from "./raft.ts";
import type { ReadState } from "./read-only.ts";
import type { InitialState } from "./recovery.ts";
import { broadcastHeartbeat } from "./replication.ts";
import { type RaftStatus, raftStatusOf } from "./status.ts";
import { step, stepFromNetwork, tick } from "./step.ts";
import {
  type ConfChange,
  type ConfChangeV2,
  type ConfState,
  type Entry,
  EntryType,
  type HardState,
  type Message,
  MessageType,
  newEntry,
  type Snapshot,
} from "./types.ts";

/** The current leader and the role of this member. It is not stored on disk. */
export interface SoftState {
  readonly lead: MemberId;
  readonly role: Role;
}

/**
 * The output of Raft. The caller handles its parts in parallel, but each kind in the order of the batches:
 *
 * ```
 *   messages ─────────────────────────────▶ send
 *   snapshot, entries, hardState ─▶ disk ─▶ onAppended(token) ─▶ send what it returns
 *   committedEntries ─▶ state machine ────▶ onApplied(index)
 * ```
 *
 * The caller owns the arrays, but must not change the entries in them.
 */
export interface Ready {
  /** Set if it has changed. */
  readonly softState: SoftState | undefined;
  /** Set if it has changed. Write it after `entries`. */
  readonly hardState: HardState | undefined;
  /** Append these to the log on disk. They replace all entries with the same or a higher index. */
  readonly entries: readonly Entry[];
  /**
   * Install it before handling the rest of this batch and later batches. The log on disk then starts after it. Earlier
   * `committedEntries` may be skipped. They must not be applied after `onAppended` of this batch.
   */
  readonly snapshot: Snapshot | undefined;
  /** Apply these in order. They are durable on this member. */
  readonly committedEntries: readonly Entry[];
  readonly readStates: readonly ReadState[];
  /** Can be sent at once, before this batch is durable. */
  readonly messages: readonly Message[];
  /** Send these only after this batch and all earlier ones are durable. `onAppended` returns the same list. */
  readonly messagesAfterAppend: readonly Message[];
  /** Whether a sync is necessary. Otherwise the batch counts as durable when it is written. */
  readonly mustSync: boolean;
  /** Pass it to `onAppended`, in order. 0 if there is nothing to append and no message waits for it. */
  readonly token: number;
}

/** A batch that is being made durable, and the messages that wait for it. */
interface PendingAppend {
  readonly token: number;
  readonly term: Term;
  /** Last index of the log at the time of the batch, or 0 if all entries were already durable. */
  readonly lastIndex: LogIndex;
  readonly lastTerm: Term;
  readonly snapshotIndex: LogIndex;
  readonly messages: readonly Message[];
  readonly selfMessages: readonly Message[];
}

/** The result of a read request. An accepted request may still get no answer. */
export type ReadIndexResult = "accepted" | "noLeader" | "tooManyReads";

/**
 * One member of a Raft group as a state machine without I/O. Inputs are method calls, and `ready` returns the output.
 *
 * The methods never wait, and throw only for bugs. The same calls with the same random numbers give the same output.
 *
 * Source: Raft dissertation. The messages are those of etcd's Raft library 3.6 with asynchronous storage writes.
 */
export class RawNode {
  readonly #raft: Raft;
  #softState: SoftState;
  #hardState: HardState;
  #lastToken = 0;
  /** Oldest first. There are very many at the end of the installation of a snapshot. */
  readonly #appends: Fifo<PendingAppend> = new Fifo();

  /** @throws CorruptError if the log lacks committed or applied entries. */
  constructor(config: RaftConfig, initial: InitialState) {
    this.#raft = new Raft(config, initial);
    this.#softState = { lead: this.#raft.lead, role: this.#raft.role };
    this.#hardState = this.#raft.durable;
  }

  get id(): MemberId {
    return this.#raft.id;
  }

  get lead(): MemberId {
    return this.#raft.lead;
  }

  get role(): Role {
    return this.#raft.role;
  }

  get term(): Term {
    return this.#raft.term;
  }

  /** Whether the current term began with a leadership transfer, as far as this member knows. */
  get wasTransferred(): boolean {
    return this.#raft.transferTerm === this.#raft.term;
  }

  /** Whether there is no leader for proposals, but soon will be, because the last one hands over or has handed over. */
  get isTransferring(): boolean {
    const { role, leadTransferee, lead } = this.#raft;
    return role === "leader" ? leadTransferee !== noMember : lead === noMember && this.wasTransferred;
  }

  get commit(): LogIndex {
    return this.#raft.log.committed;
  }

  get applied(): LogIndex {
    return this.#raft.log.applied;
  }

  /** The index of a received snapshot that is not installed yet. 0 if there is none. */
  get pendingSnapshotIndex(): LogIndex {
    return this.#raft.log.pendingSnapshot?.metadata.index ?? 0;
  }

  get firstIndex(): LogIndex {
    return this.#raft.log.firstIndex;
  }

  get lastIndex(): LogIndex {
    return this.#raft.log.lastIndex;
  }

  /** Returns the term of the entry at `index`, or undefined if it is not in memory. */
  termAt(index: LogIndex): Term | undefined {
    return this.#raft.log.term(index);
  }

  /** Returns the entries after `index`, which must not be before `firstIndex - 1`. Do not change them. */
  entriesAfter(index: LogIndex): readonly Entry[] {
    return this.#raft.log.entries(index + 1, this.lastIndex + 1, Number.POSITIVE_INFINITY);
  }

  status(): RaftStatus {
    return raftStatusOf(this.#raft);
  }

  // ── Inputs ────────────────────────────────────────────────────────────────────────────────────────────────────

  tick(): void {
    tick(this.#raft);
  }

  /** Starts an election now if this member can become leader. */
  campaign(): void {
    campaignAfterTimeout(this.#raft);
  }

  /** Proposes one entry for each element of `data`, together and in order. The data is not copied. */
  propose(data: readonly Uint8Array[]): ProposeResult {
    return propose(this.#raft, data);
  }

  /**
   * Proposes a change of members. If it is refused, it becomes an empty entry. The leader's result contains the reason.
   */
  proposeConfChange(change: ConfChange | ConfChangeV2): ProposeResult {
    return "changes" in change
      ? proposeChange(this.#raft, EntryType.confChangeV2, encodeConfChangeV2(change))
      : proposeChange(this.#raft, EntryType.confChange, encodeConfChange(change));
  }

  /** Handles a message from another member. Ignores types that members send only to themselves. */
  step(message: Message): void {
    stepFromNetwork(this.#raft, message);
  }

  /**
   * Requests the read index: a read at this index sees all writes that were acknowledged before this call. The answer
   * is a read state with the same context. If it does not arrive, repeat the request with another context.
   */
  readIndex(context: Uint8Array): ReadIndexResult {
    const raft = this.#raft;
    const entries = [newEntry(EntryType.normal, 0, 0, context)];
    if (raft.role === "leader") return requestRead(raft, raft.id, entries) ? "accepted" : "tooManyReads";
    return forwardRead(raft, raft.id, entries) ? "accepted" : "noLeader";
  }

  /** Requests a leadership transfer from the leader, which can be this member. */
  transferLeader(to: MemberId): void {
    this.#report(MessageType.transferLeader, to, false);
  }

  /** Call this when a message to the member `id` was probably lost. */
  reportUnreachable(id: MemberId): void {
    this.#report(MessageType.unreachable, id, false);
  }

  /** Call this after each sent snapshot, even if it failed. Before, the leader sends no entries to the member `id`. */
  reportSnapshot(id: MemberId, ok: boolean): void {
    this.#report(MessageType.snapStatus, id, !ok);
  }

  /** Continues as a follower in `term` if it is higher. Call this when a member has told its term outside of Raft. */
  raiseTerm(term: Term): void {
    if (term > this.#raft.term) this.#raft.becomeFollower(term, noMember);
  }

  /** Lets a leader forget the acknowledgements of the member `id`, which has started again, perhaps with an older log. */
  forgetProgress(id: MemberId): void {
    const progress = this.#raft.role === "leader" && id !== this.id ? this.#raft.tracker.get(id) : undefined;
    if (progress !== undefined && progress.match > 0) progress.probeAfter(progress.match);
  }

  /** Lets a leader send its next heartbeats now. */
  hurryHeartbeat(): void {
    if (this.#raft.role === "leader") this.#raft.readHeartbeatDue = true;
  }

  /** Lets a follower forget its leader, so that it votes before the election timeout. */
  forgetLeader(): void {
    this.#report(MessageType.forgetLeader, this.#raft.id, false);
  }

  #report(type: MessageType, from: MemberId, reject: boolean): void {
    const message = this.#raft.draft(type, this.#raft.id);
    message.from = from;
    message.term = 0;
    message.reject = reject;
    step(this.#raft, message);
  }

  // ── Output ────────────────────────────────────────────────────────────────────────────────────────────────────

  #softStateChanged(): boolean {
    return this.#softState.role !== this.#raft.role || this.#softState.lead !== this.#raft.lead;
  }

  #hardStateChanged(): boolean {
    const { term, vote, commit } = this.#hardState;
    const raft = this.#raft;
    return commit !== raft.log.committed || term !== raft.term || vote !== raft.vote;
  }

  #hasSnapshot(): boolean {
    const { log } = this.#raft;
    return log.pendingSnapshot !== undefined && !log.snapshotInProgress;
  }

  /** Tells whether there is output. */
  hasReady(): boolean {
    const raft = this.#raft;
    return (
      raft.messages.length > 0 ||
      raft.readHeartbeatDue ||
      raft.messagesAfterAppend.length > 0 ||
      raft.selfMessages.length > 0 ||
      raft.log.hasEntriesToAppend() ||
      raft.log.hasCommittedEntries() ||
      raft.readStates.length > 0 ||
      this.#hardStateChanged() ||
      this.#softStateChanged() ||
      this.#hasSnapshot()
    );
  }

  /** Returns the next output. The caller can get more batches before it has completed the earlier ones. */
  ready(): Ready {
    const raft = this.#raft;
    if (raft.readHeartbeatDue) broadcastHeartbeat(raft);
    const snapshot = this.#hasSnapshot() ? raft.log.pendingSnapshot : undefined;
    const committedEntries = raft.log.takeCommittedEntries();
    const entries = raft.log.takeEntriesToAppend();
    const previous = this.#hardState;
    const hardState = this.#hardStateChanged() ? raft.hardState() : undefined;
    if (hardState !== undefined) this.#hardState = hardState;
    const softState = this.#softStateChanged() ? { lead: raft.lead, role: raft.role } : undefined;
    if (softState !== undefined) this.#softState = softState;
    const { messages, messagesAfterAppend, selfMessages, readStates } = raft;
    if (messages.length > 0) raft.messages = [];
    if (readStates.length > 0) raft.readStates = [];
    const appends = entries.length > 0 || hardState !== undefined || snapshot !== undefined;
    let token = 0;
    if (appends || messagesAfterAppend.length > 0 || selfMessages.length > 0) {
      raft.messagesAfterAppend = [];
      raft.selfMessages = [];
      token = this.#expectAppend(snapshot, messagesAfterAppend, selfMessages);
    }
    return {
      softState,
      hardState,
      entries,
      snapshot,
      committedEntries,
      readStates,
      messages,
      messagesAfterAppend,
      mustSync: entries.length > 0 || raft.term !== previous.term || raft.vote !== previous.vote,
      token,
    };
  }

  #expectAppend(
    snapshot: Snapshot | undefined,
    messages: readonly Message[],
    selfMessages: readonly Message[],
  ): number {
    const { term, log } = this.#raft;
    this.#lastToken += 1;
    // This batch also confirms the entries of earlier batches, whose own confirmation is ignored if the term has
    // changed.
    this.#appends.push({
      token: this.#lastToken,
      term,
      lastIndex: log.hasUnstableEntries() ? log.lastIndex : 0,
      lastTerm: log.lastTerm,
      snapshotIndex: snapshot?.metadata.index ?? 0,
      messages,
      selfMessages,
    });
    return this.#lastToken;
  }

  /**
   * Call this when the batch with this token and its snapshot are durable, in the order of the batches.
   *
   * @returns `messagesAfterAppend` of this batch. The caller must send them.
   */
  onAppended(token: number): readonly Message[] {
    const raft = this.#raft;
    const append = this.#appends.shift();
    invariant(append !== undefined && append.token === token, "batches became durable out of order", () => ({
      token,
      expected: append?.token,
    }));
    for (const message of append.selfMessages) step(raft, message);
    // In a later term, the log may have other entries at these indexes. A batch of that term will confirm them.
    if (append.lastIndex > 0 && append.term === raft.term) raft.log.stableTo(append.lastIndex, append.lastTerm);
    // A snapshot contains only committed entries, so it is valid in all terms.
    if (append.snapshotIndex > 0) onSnapshotApplied(raft, append.snapshotIndex);
    return append.messages;
  }

  /**
   * Call this when all entries up to `index` are applied, and their changes of members were passed to
   * `applyConfChange`.
   */
  onApplied(index: LogIndex): void {
    onApplied(this.#raft, index);
  }

  /** Returns why a committed change of members is impossible, or undefined. The result is the same on all members. */
  confChangeFault(change: ConfChange | ConfChangeV2): string | undefined {
    return confChangeFault(this.#raft, change);
  }

  /**
   * Applies a change of members. Call this when its entry is applied, before `onApplied`.
   *
   * @param change "none" if the state machine refused the change, or if `confChangeFault` returns a reason.
   * @returns the new configuration.
   */
  applyConfChange(change: ConfChange | ConfChangeV2 | "none"): ConfState {
    return applyConfChange(this.#raft, change);
  }

  /** Removes the entries up to `index` from memory. They must be applied. */
  compact(index: LogIndex): void {
    this.#raft.log.compact(index);
  }

  /** Estimated memory of the entries in the log. */
  get logBytes(): number {
    return this.#raft.log.bytes;
  }

  /** Returns the index for `compact`, so that the log needs at most `bytesMax` of memory. */
  excessIndex(bytesMax: number): LogIndex {
    return this.#raft.log.excessIndex(bytesMax);
  }
}
