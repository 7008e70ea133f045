import { invariant, type MemberId, SeededRandom } from "@quorate/base";
import {
  type ConfState,
  decodeConfChange,
  decodeConfChangeV2,
  type Entry,
  EntryType,
  type Message,
  MessageType,
  type RaftConfig,
  RawNode,
  type Snapshot,
} from "@quorate/raft";
import { idOf, type ScheduleConfig } from "./commands.ts";
import { type Disk, lastIndexOf, newSnapshot, written } from "./disk.ts";
import type { Judge } from "./judge.ts";
import type { Library } from "./library.ts";
import { type Batch, LibraryCore } from "./library-core.ts";

/** What the members of a schedule share. */
export interface Group {
  readonly config: ScheduleConfig;
  readonly library: Library;
  readonly judge: Judge;
  readonly network: Message[];
}

/** One member with its disk and state machine. It writes and applies only when a command says so. */
export class Node {
  readonly id: MemberId;
  /** Whether the Go library runs this member. A change takes effect at the next start. */
  isLibrary: boolean;
  raw: RawNode | LibraryCore;
  disk: Disk;
  /** The disk after all unfinished batches. */
  log: Disk;
  /** The state machine. */
  state: Snapshot;
  /** Batches that are not finished yet, the oldest first. */
  appends: Batch[] = [];
  applies: (readonly Entry[])[] = [];
  offersSnapshots = true;
  /** Compacted entries that a leader can still send. Half of the schedules keep them. */
  readonly #compacted = new Map<number, readonly Entry[]>();
  readonly #group: Group;
  readonly #number: number;
  readonly #random: SeededRandom;

  constructor(group: Group, number: number, disk: Disk) {
    this.id = idOf(group.config, number);
    this.isLibrary = (group.config.library & (1 << (number - 1))) !== 0;
    this.disk = disk;
    this.log = disk;
    this.state = disk.snapshot;
    this.#group = group;
    this.#number = number;
    this.#random = new SeededRandom(group.config.seed + number);
    this.raw = this.#start();
  }

  #start(): RawNode | LibraryCore {
    const { flags, ...limits } = this.#group.config;
    const config: RaftConfig = {
      id: this.id,
      electionTicks: limits.electionTicks,
      heartbeatTicks: limits.heartbeatTicks,
      random: this.#random,
      preVote: (flags & 1) !== 0,
      checkQuorum: (flags & 2) !== 0,
      sizePerMessageMax: limits.sizePerMessage,
      inflightMessagesMax: limits.inflightMessages,
      inflightBytesMax: limits.inflightBytes,
      uncommittedBytesMax: limits.uncommitted,
      committedBytesPerReadyMax: limits.committedPerReady,
      snapshot: () => (this.offersSnapshots ? this.state : undefined),
      storedEntries: (_to, first) => this.#compacted.get(first),
    };
    const { hardState, entries, snapshot } = this.disk;
    const { index: snapshotIndex, term: snapshotTerm } = snapshot.metadata;
    const { index: applied, confState } = this.state.metadata;
    const initial = { hardState, confState, snapshotIndex, snapshotTerm, entries, applied };
    if (this.isLibrary) return new LibraryCore(this.#group.library, this.#number, config, initial);
    return new RawNode(config, initial);
  }

  step(message: Message): void {
    // The library would apply an earlier membership change to the configuration of the snapshot.
    if (this.isLibrary && message.type === MessageType.snap) while (this.finishApply()) continue;
    this.raw.step(message);
  }

  #send(messages: readonly Message[]): void {
    for (const message of messages) this.#group.judge.onSent(message, this.disk);
    this.#group.network.push(...messages);
  }

  /** Takes the next output. Returns false if there is none. */
  takeBatch(): boolean {
    if (!this.raw.hasReady()) return false;
    const batch = this.raw.ready();
    const before = this.log;
    this.log = written(before, batch);
    this.#group.judge.onBatch(this.raw, batch, before, this.log);
    if (batch.token > 0) this.appends.push(batch);
    if (batch.committedEntries.length > 0) this.applies.push(batch.committedEntries);
    this.#send(batch.messages);
    return true;
  }

  #write(batch: Batch): void {
    this.disk = written(this.disk, batch);
    if (batch.snapshot === undefined) return;
    this.state = batch.snapshot;
    this.applies = [];
    this.#group.judge.counts["installed snapshots"] += 1;
  }

  /** Makes the oldest batch durable. Returns false if there is none. */
  finishAppend(): boolean {
    const batch = this.appends.shift();
    if (batch === undefined) return false;
    this.#write(batch);
    this.#send(this.raw.onAppended(batch.token));
    return true;
  }

  /** Applies the oldest batch. Returns false if there is none. */
  finishApply(): boolean {
    const entries = this.applies.shift();
    if (entries === undefined) return false;
    for (const entry of entries) {
      const { index, confState } = this.state.metadata;
      invariant(entry.index === index + 1, "an entry was skipped or applied twice");
      this.#group.judge.onApplied(entry, this.disk);
      const next = entry.type === EntryType.normal ? confState : this.#applyChange(entry);
      this.state = newSnapshot(entry.index, entry.term, next);
    }
    this.raw.onApplied(this.state.metadata.index);
    return true;
  }

  #applyChange(entry: Entry): ConfState {
    const { config, judge } = this.#group;
    const change = entry.type === EntryType.confChange ? decodeConfChange(entry.data) : decodeConfChangeV2(entry.data);
    const isRefused = "nodeId" in change && change.nodeId === idOf(config, config.void);
    const expected = isRefused ? this.state.metadata.confState : judge.confAfter(entry);
    const { raw } = this;
    const ofSnapshot = raw instanceof RawNode && raw.pendingSnapshotIndex > 0 ? raw.status().config : undefined;
    judge.checkConf(raw.applyConfChange(isRefused ? "none" : change), ofSnapshot ?? expected);
    return expected;
  }

  /** Makes a snapshot durable, and removes the log except for the last `keep` entries before it. */
  compact(keep: number): void {
    const { index } = this.state.metadata;
    const count = index - this.disk.snapshot.metadata.index;
    if (count <= keep) return;
    if (this.#group.config.seed % 2 === 0) {
      for (const entry of this.disk.entries.slice(0, count)) this.#compacted.set(entry.index, [entry]);
    }
    this.disk = { ...this.disk, snapshot: this.state, entries: this.disk.entries.slice(count) };
    this.raw.compact(index - keep);
  }

  /**
   * Cuts the power after `full` of the unfinished batches were written.
   *
   * @param torn number of entries of the next batch that were written without its hard state, plus 1. 0 means none.
   */
  cutPower(full: number, torn: number): void {
    for (const batch of this.appends.slice(0, full)) this.#write(batch);
    const next = this.appends[full];
    // The library cannot recover a lost hard state from its log.
    if (next === undefined || torn === 0 || this.isLibrary) return;
    this.#write({ ...next, hardState: undefined, entries: next.entries.slice(0, torn - 1) });
  }

  /** Rolls the disk back by `count` entries, and the state machine to the snapshot. */
  loseEntries(count: number): void {
    const { hardState, snapshot, entries } = this.disk;
    const commit = Math.min(hardState.commit, lastIndexOf(this.disk) - count);
    this.disk = { hardState: { ...hardState, commit }, snapshot, entries: entries.slice(0, -count) };
    this.state = snapshot;
  }

  restart(keepsState: boolean): void {
    if (!keepsState) this.state = this.disk.snapshot;
    this.log = this.disk;
    this.appends = [];
    this.applies = [];
    this.raw = this.#start();
  }
}
