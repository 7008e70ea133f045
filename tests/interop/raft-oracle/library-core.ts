import { emptyBytes, type LogIndex, type MemberId, noMember, utf8Encode } from "@quorate/base";
import {
  type ConfChange,
  type ConfChangeV2,
  type ConfState,
  type Entry,
  EntryType,
  encodeConfChange,
  encodeConfChangeV2,
  type InitialState,
  type Message,
  MessageType,
  newEntry,
  newMessage,
  type RaftConfig,
  type Ready,
  type Snapshot,
} from "@quorate/raft";
import { Call, type Library, type Reply } from "./library.ts";

/** The output of either core. */
export type Batch = Omit<Ready, "softState" | "messagesAfterAppend" | "mustSync">;

const entryOf = (change: ConfChange | ConfChangeV2): Entry =>
  "changes" in change
    ? newEntry(EntryType.confChangeV2, 0, 0, encodeConfChangeV2(change))
    : newEntry(EntryType.confChange, 0, 0, encodeConfChange(change));

const settingsOf = (config: RaftConfig): string =>
  JSON.stringify({
    ElectionTick: config.electionTicks,
    HeartbeatTick: config.heartbeatTicks,
    PreVote: config.preVote,
    CheckQuorum: config.checkQuorum,
    MaxSizePerMsg: config.sizePerMessageMax,
    MaxInflightMsgs: config.inflightMessagesMax,
    MaxInflightBytes: config.inflightBytesMax,
    MaxUncommittedEntriesSize: config.uncommittedBytesMax,
    MaxCommittedSizePerReady: config.committedBytesPerReadyMax,
  });

/** A member of the Go library, with the methods of `RawNode`. The README explains the inputs that it leaves out. */
export class LibraryCore {
  readonly #library: Library;
  readonly #slot: number;
  readonly #config: RaftConfig;
  #reply: Reply;
  #offered: Snapshot | undefined;
  #confState: ConfState;
  /** The requests for votes of each unfinished batch. etcd's server sends them only after its own vote is durable. */
  readonly #voteRequests: Message[][] = [];

  constructor(library: Library, slot: number, config: RaftConfig, initial: InitialState) {
    const { hardState, confState, entries, applied } = initial;
    this.#library = library;
    this.#slot = slot;
    this.#config = config;
    this.#confState = confState;
    this.#reply = library.call(slot, Call.start, {
      ...hardState,
      commit: Math.max(hardState.commit, applied),
      to: config.id,
      index: applied,
      entries,
      snapshot: { data: emptyBytes, metadata: { confState, index: initial.snapshotIndex, term: initial.snapshotTerm } },
      context: utf8Encode(settingsOf(config)),
      rejectHint: config.random.below(2 ** 32),
    });
  }

  #call(call: number, argument?: Partial<Message>): readonly Message[] {
    const snapshot = this.role === "leader" ? this.#config.snapshot(noMember) : this.#offered;
    if (snapshot !== this.#offered) this.#library.call(this.#slot, Call.offer, { snapshot });
    this.#offered = snapshot;
    this.#reply = this.#library.call(this.#slot, call, argument);
    return this.#reply.results;
  }

  get role(): Reply["role"] {
    return this.#reply.role;
  }

  get term(): number {
    return this.#reply.term;
  }

  get commit(): LogIndex {
    return this.#reply.commit;
  }

  get #mayReadStale(): boolean {
    return this.role === "leader" && this.#confState.voters.length === 1;
  }

  #wouldPanic(proposal: Entry): boolean {
    if (this.role !== "leader" || proposal.type === EntryType.normal) return false;
    return this.#library.confAfter(this.#confState, proposal) === undefined;
  }

  step(message: Message): void {
    if (message.type === MessageType.readIndex && this.#mayReadStale) return;
    if (message.type === MessageType.prop && message.entries.some((entry) => this.#wouldPanic(entry))) return;
    this.#call(Call.step, message);
  }

  #propose(entries: readonly Entry[]): void {
    this.step({ ...newMessage(MessageType.prop, noMember, this.#config.id, 0), entries });
  }

  propose(data: readonly Uint8Array[]): void {
    this.#propose(data.map((bytes) => newEntry(EntryType.normal, 0, 0, bytes)));
  }

  proposeConfChange(change: ConfChange | ConfChangeV2): void {
    this.#propose([entryOf(change)]);
  }

  readIndex(context: Uint8Array): void {
    if (!this.#mayReadStale) this.#call(Call.read, { context });
  }

  tick(): void {
    this.#call(Call.tick);
  }

  campaign(): void {
    this.#call(Call.campaign);
  }

  transferLeader(to: MemberId): void {
    this.#call(Call.transfer, { to });
  }

  reportUnreachable(to: MemberId): void {
    this.#call(Call.unreachable, { to });
  }

  reportSnapshot(to: MemberId, ok: boolean): void {
    this.#call(Call.snapshotSent, { to, reject: !ok });
  }

  forgetLeader(): void {
    this.#call(Call.forget);
  }

  compact(index: LogIndex): void {
    this.#call(Call.compact, { index });
  }

  hasReady(): boolean {
    return this.#reply.hasReady;
  }

  ready(): Batch {
    const all = this.#call(Call.ready);
    const append = all.find(({ type }) => type === MessageType.storageAppend);
    const apply = all.find(({ type }) => type === MessageType.storageApply);
    if (append !== undefined) this.#voteRequests.push(all.filter(({ type }) => type === MessageType.vote));
    this.#confState = append?.snapshot?.metadata.confState ?? this.#confState;
    return {
      hardState: append?.term ? { term: append.term, vote: append.vote, commit: append.commit } : undefined,
      entries: append?.entries ?? [],
      snapshot: append?.snapshot,
      committedEntries: apply?.entries ?? [],
      readStates: all.filter(({ to }) => to === noMember),
      messages: all.filter((m) => m !== append && m !== apply && m.to !== noMember && m.type !== MessageType.vote),
      token: append === undefined ? 0 : 1,
    };
  }

  onAppended(): readonly Message[] {
    return [...(this.#voteRequests.shift() ?? []), ...this.#call(Call.appended)];
  }

  applyConfChange(change: ConfChange | ConfChangeV2 | "none"): ConfState {
    if (change === "none") return this.#confState;
    const [result] = this.#call(Call.change, { entries: [entryOf(change)] });
    this.#confState = result?.snapshot?.metadata.confState as ConfState;
    return this.#confState;
  }

  onApplied(): void {
    this.#call(Call.applied);
  }
}
