import { invariant, type LogIndex, type MemberId, noMember, type Term } from "@quorate/base";
import { OutputBatches, type Ready } from "./batches.ts";
import { encodeConfChange, encodeConfChangeV2 } from "./codec/index.ts";
import type { RaftConfig } from "./config.ts";
import { type ChangeFault, tableAfter, toChangeV2 } from "./member-change.ts";
import { toConfState } from "./member-table.ts";
import { NodeState } from "./node-state.ts";
import type { ProposeResult } from "./proposals.ts";
import { type InitialState, recoverHardState } from "./recovery.ts";
import { RoleMachine } from "./roles.ts";
import { InputRouter, type ReadIndexResult } from "./router.ts";
import type { RaftStatus, Role } from "./status.ts";
import {
  type ConfChange,
  type ConfChangeV2,
  type ConfState,
  type Entry,
  EntryType,
  type Message,
  newEntry,
} from "./types.ts";

const toProposal = (data: Uint8Array): Entry => newEntry(EntryType.normal, 0, 0, data);

/**
 * One member's Raft, without I/O. The same inputs give the same output. In each turn, the caller gives it any number of
 * inputs, and then takes `ready()`. It reports later what it has stored and applied.
 *
 * The node keeps the bytes that it gets, so the caller must not change them. Methods throw only for bugs.
 */
export class RawNode {
  readonly id: MemberId;
  readonly #node: NodeState;
  readonly #roles: RoleMachine;
  readonly #router: InputRouter;
  readonly #batches: OutputBatches;

  /** @throws CorruptError if the log lacks committed or applied entries. */
  constructor(config: RaftConfig, initial: InitialState) {
    const recovered = recoverHardState(initial);
    const { durable: stored, hardState: used } = recovered;
    this.id = config.id;
    this.#node = new NodeState(config, initial, recovered);
    this.#roles = new RoleMachine(this.#node);
    this.#router = new InputRouter(this.#node, this.#roles);
    this.#batches = new OutputBatches(this.#node, stored);
    if (used.term > stored.term || used.commit > stored.commit) this.#node.emit({ kind: "recovered", stored, used });
  }

  /** `noMember` if this member knows no leader. */
  get lead(): MemberId {
    return this.#roles.current.lead;
  }

  get role(): Role {
    return this.#roles.current.name;
  }

  get term(): Term {
    return this.#node.term;
  }

  /** At a leader, it rises only in `ready()`. */
  get commit(): LogIndex {
    return this.#node.log.commit;
  }

  get applied(): LogIndex {
    return this.#node.feed.applied;
  }

  /** The first index in memory, or `lastIndex + 1` if no entry is in memory. */
  get firstIndex(): LogIndex {
    return this.#node.log.firstIndex;
  }

  get lastIndex(): LogIndex {
    return this.#node.log.lastIndex;
  }

  /** The index of the newest accepted snapshot until it is installed, and otherwise 0. */
  get pendingSnapshotIndex(): LogIndex {
    return this.#node.feed.awaitedSnapshot;
  }

  /** The estimated memory of the entries. */
  get logBytes(): number {
    return this.#node.log.memoryAfter(this.firstIndex - 1);
  }

  /** Whether this member knows that its term began with a leadership transfer. */
  get wasTransferred(): boolean {
    return this.#roles.wasTransferred;
  }

  /** Whether this member transfers its leadership, or waits for the winner of a transfer. */
  get isTransferring(): boolean {
    return this.#roles.isTransferring;
  }

  /** Returns undefined outside of `firstIndex - 1` to `lastIndex`. */
  termAt(index: LogIndex): Term | undefined {
    return index < this.firstIndex - 1 ? undefined : this.#node.log.termAt(index);
  }

  /** @param index at least `firstIndex - 1`. */
  entriesAfter(index: LogIndex): readonly Entry[] {
    return this.#node.log.between(index, this.lastIndex);
  }

  /** Returns the lowest index whose compaction would bring `logBytes` down to `bytesMax`. */
  excessIndex(bytesMax: number): LogIndex {
    return this.#node.log.excessIndex(bytesMax);
  }

  /** Drops the entries up to `index` from memory. They must be applied. */
  compact(index: LogIndex): void {
    if (index < this.firstIndex) return;
    invariant(index <= this.applied, "only applied entries can be compacted", () => ({ index, applied: this.applied }));
    this.#node.log.compact(index);
  }

  status(): RaftStatus {
    const { id, role, term, lead, commit, applied, firstIndex, lastIndex } = this;
    const { vote, members } = this.#node;
    const leadTransferee = this.#roles.leader?.transferTarget ?? noMember;
    const progress = this.#roles.leader?.status() ?? [];
    const config = toConfState(members);
    return { id, role, term, vote, lead, commit, applied, firstIndex, lastIndex, leadTransferee, config, progress };
  }

  tick(): void {
    this.#roles.tick();
  }

  /** Starts an election now, if this member may. */
  campaign(): void {
    this.#roles.campaign("requested");
  }

  /** Takes a message from the network. Impossible ones are ignored. */
  step(message: Message): void {
    this.#router.onMessage(message);
  }

  /** A leader appends one entry for each item at once. A follower forwards them. They enter the log in this term or never. */
  propose(data: readonly Uint8Array[]): ProposeResult {
    return this.#router.propose(data.map(toProposal));
  }

  /** Proposes the entries of another member's proposal that has no term, as if they were this member's. */
  adopt({ term, entries }: Message): void {
    invariant(term === 0, "a proposal is moved to another term");
    this.#router.propose(entries);
  }

  proposeConfChange(change: ConfChange | ConfChangeV2): ProposeResult {
    const proposal =
      "changes" in change
        ? newEntry(EntryType.confChangeV2, 0, 0, encodeConfChangeV2(change))
        : newEntry(EntryType.confChange, 0, 0, encodeConfChange(change));
    return this.#router.propose([proposal]);
  }

  /** Asks for a read index, which arrives in `readStates` with `context`. An accepted request can still be lost. */
  readIndex(context: Uint8Array): ReadIndexResult {
    return this.#router.read(this.id, context);
  }

  /** Asks the leader to transfer the leadership to another voter. It gives up after `electionTicks`. */
  transferLeader(to: MemberId): void {
    this.#router.transfer(to);
  }

  /** A message to `id` was not sent. The leader sends at most one more append with entries until that member answers. */
  reportUnreachable(id: MemberId): void {
    this.#roles.leader?.touch(id)?.onUnreachable();
  }

  /** The snapshot for `id` was delivered, or has failed. */
  reportSnapshot(id: MemberId, ok: boolean): void {
    this.#roles.leader?.touch(id)?.onSnapshotReported(ok);
  }

  /** Lets the leader drop the acknowledgements of a member that may have restarted with an older disk. */
  forgetProgress(id: MemberId): void {
    this.#roles.leader?.touch(id)?.forget();
  }

  /** Call this when a read of `RaftConfig.storedEntries` has ended, also if it has failed. */
  onEntriesRead(): void {
    this.#roles.leader?.onEntriesRead();
  }

  /** Lets a leader send heartbeats with its next batch. */
  hurryHeartbeat(): void {
    this.#roles.leader?.hurryHeartbeat();
  }

  /** Makes this member a follower in `term`, if that is higher than its own. */
  raiseTerm(term: Term): void {
    this.#roles.raiseTerm(term);
  }

  /** Lets a follower grant votes at once. Its election timer runs on. */
  forgetLeader(): void {
    const role = this.#roles.current;
    if (role.name === "follower") role.forgetLeader();
  }

  /** Tells whether to call `ready()`, and changes nothing. A leader's batch can turn out to be empty. */
  hasReady(): boolean {
    const role = this.#roles.current;
    return role.needsFlush || this.#batches.hasNext(role.name, role.lead);
  }

  /** Takes the output. Earlier batches need not be durable or applied yet. */
  ready(): Ready {
    const role = this.#roles.current;
    role.flush();
    return this.#batches.take(role.name, role.lead);
  }

  /**
   * Reports that a batch is durable, and that its snapshot is installed. Report each token above 0, in order.
   *
   * @returns the batch's `messagesAfterAppend`.
   */
  onAppended(token: number): readonly Message[] {
    const { term, messages } = this.#batches.onDurable(token);
    this.#roles.onDurable(term);
    return messages;
  }

  /** Reports that the entries up to `index` are applied. It may be in the middle of a batch. */
  onApplied(index: LogIndex): void {
    this.#node.feed.onApplied(index);
  }

  /** Returns why a committed change cannot take effect. A change that a pending snapshot covers has no fault. */
  confChangeFault(change: ConfChange | ConfChangeV2): ChangeFault | undefined {
    if (this.pendingSnapshotIndex > 0) return undefined;
    const outcome = tableAfter(this.#node.members, toChangeV2(change));
    return typeof outcome === "string" ? outcome : undefined;
  }

  /**
   * Lets a committed change take effect, and returns the configuration. Call it before `onApplied` of its entry. It skips
   * a change with a fault, and one that a pending snapshot covers (rule 7).
   */
  applyConfChange(change: ConfChange | ConfChangeV2 | "none"): ConfState {
    if (change !== "none" && this.pendingSnapshotIndex === 0) this.#changeMembers(toChangeV2(change));
    return toConfState(this.#node.members);
  }

  #changeMembers(change: ConfChangeV2): void {
    const members = tableAfter(this.#node.members, change);
    if (typeof members === "string") return;
    this.#node.setMembers(members);
    // A leader that has lost its vote goes on, so that the others learn the commit. The caller ends its leadership.
    this.#roles.leader?.onMembersChanged(change.changes);
  }
}
