import { type LogIndex, type MemberId, type Random, type Term, utf8Decode, utf8Encode } from "@quorate/base";
import {
  ConfChangeType,
  type Entry,
  EntryType,
  type Message,
  type RaftConfig,
  RawNode,
  type Snapshot,
} from "@quorate/raft";
import { changeOfEntry, contentOf, editsIn, type Voters, votersAfterEntry, votersText } from "./changes.ts";
import { type UnsyncedBatch, disksDuring, type StoredState } from "./disk.ts";

/** An entry as the judge compares it. */
export interface JudgedEntry {
  readonly term: Term;
  readonly content: string;
}

/** The index of the first entry after the bootstrap. */
export const firstEntryIndex = 2;

export const ticksPerElection = 10;

/** No time passes in the search, so the timeouts need not differ. */
const noRandom: Random = { below: () => 0, u64: () => 0n };

/** Each append has one entry, and waits for its answer. So a run can stop between any two entries. */
class HostConfig implements RaftConfig {
  readonly id: MemberId;
  readonly electionTicks: number = ticksPerElection;
  readonly heartbeatTicks = 1;
  readonly sizePerMessageMax = 1;
  readonly inflightMessagesMax = 1;
  readonly inflightBytesMax: number = Number.POSITIVE_INFINITY;
  readonly uncommittedBytesMax: number = Number.POSITIVE_INFINITY;
  readonly committedBytesPerReadyMax: number = Number.POSITIVE_INFINITY;
  random: Random = noRandom;
  preVote: boolean;
  checkQuorum = false;
  readonly #host: RaftHost;

  constructor(host: RaftHost, id: MemberId, preVote: boolean) {
    this.#host = host;
    this.id = id;
    this.preVote = preVote;
  }

  allowsVote(term: Term, lastIndex: LogIndex, lastTerm: Term): boolean {
    return this.#host.fence?.allowsVote(term, { term: lastTerm, index: lastIndex }) ?? true;
  }

  snapshot(): Snapshot {
    return this.#host.snapshot();
  }
}

/** One process: the production core, its disk, and a state machine that lists the applied entries. */
export class RaftHost {
  readonly raw: RawNode;
  disk: StoredState;
  /** The batches that wait for an fsync. Undefined while each batch is durable at once. */
  unsynced: UnsyncedBatch[] | undefined;
  fence: { allowsVote(term: Term, log: { term: Term; index: LogIndex }): boolean } | undefined;
  readonly #config: HostConfig;
  /** The snapshot on which the log in memory builds. It may not be durable yet. */
  #base: Snapshot;
  /** The committed entries from the first membership change on. Other entries are applied at once. */
  #waiting: Entry[] = [];

  constructor(id: MemberId, disk: StoredState, preVote: boolean) {
    const { index, term, confState } = disk.snapshot.metadata;
    const { hardState, entries } = disk;
    this.disk = disk;
    this.#base = disk.snapshot;
    this.#config = new HostConfig(this, id, preVote);
    const initial = { hardState, confState, snapshotIndex: index, snapshotTerm: term, entries, applied: index };
    this.raw = new RawNode(this.#config, initial);
  }

  get hasWaitingChange(): boolean {
    return this.#waiting.length > 0;
  }

  /** The whole log from `firstEntryIndex` on, with the entries that a snapshot has replaced. */
  get log(): JudgedEntry[] {
    const { data, metadata } = this.#base;
    const replaced = data.length === 0 ? [] : (JSON.parse(utf8Decode(data)) as JudgedEntry[]);
    const later = this.raw.entriesAfter(metadata.index);
    return [...replaced, ...later.map((entry) => ({ term: entry.term, content: contentOf(entry) }))];
  }

  /** Returns the voters after the entry at `index`, which no snapshot may have replaced. */
  votersAt(index: LogIndex): Voters {
    const { metadata } = this.#base;
    const entries = this.raw.entriesAfter(metadata.index).slice(0, index - metadata.index);
    return entries.map(contentOf).reduce<Voters>(votersAfterEntry, metadata.confState);
  }

  /** Gives the core the settings of production, for a run in which time passes. */
  startTimers(random: Random): void {
    Object.assign(this.#config, { random, preVote: true, checkQuorum: true });
  }

  snapshot(): Snapshot {
    const { applied: index } = this.raw;
    const data = utf8Encode(JSON.stringify(this.log.slice(0, index - firstEntryIndex + 1)));
    return { data, metadata: { confState: this.raw.status().config, index, term: this.raw.termAt(index) ?? 0 } };
  }

  compact(): void {
    const { applied } = this.raw;
    this.#base = this.snapshot();
    this.disk = { ...this.disk, snapshot: this.#base, entries: this.raw.entriesAfter(applied) };
    this.raw.compact(applied);
  }

  /** Applies the oldest committed change. */
  applyChange(): void {
    const entry = this.#waiting.shift() as Entry;
    const before = this.raw.status().progress.map(({ id }) => id);
    this.raw.applyConfChange(changeOfEntry(entry));
    this.raw.onApplied(entry.index);
    this.#checkProgress(before, contentOf(entry));
    this.#checkVoters();
  }

  /** Rule 8: a member that returns may have another disk. @param before the members that the leader knew. */
  #checkProgress(before: readonly MemberId[], change: string): void {
    const removed = editsIn(change).flatMap(({ type, nodeId }) => (type === ConfChangeType.removeNode ? nodeId : []));
    const { config, progress } = this.raw.status();
    const staying = [...config.voters, ...config.learners, ...config.learnersNext];
    for (const { id, match } of progress) {
      const isNew = !before.includes(id) || (removed.includes(id) && staying.includes(id));
      if (isNew && id !== this.raw.id && match > 0)
        throw new Error(`the leader counts what m${id} has acknowledged before its removal`);
    }
  }

  /** Makes the waiting batches durable, and each later one at once. @returns the messages that have waited. */
  sync(): Message[] {
    const batches = this.unsynced ?? [];
    this.unsynced = undefined;
    return batches.flatMap((batch) => this.#store(batch));
  }

  #store(batch: UnsyncedBatch): readonly Message[] {
    this.disk = disksDuring(this.disk, [batch]).at(-1) as StoredState;
    if (batch.snapshot !== undefined) this.#waiting = [];
    return this.raw.onAppended(batch.token);
  }

  /** Handles all output of the core. @returns the messages that leave. */
  drain(): Message[] {
    const { raw } = this;
    const sent: Message[] = [];
    for (this.#applyPuts(); raw.hasReady(); this.#applyPuts()) {
      const { token, snapshot, entries, hardState, committedEntries, messages } = raw.ready();
      this.#base = snapshot ?? this.#base;
      if (snapshot !== undefined) this.#checkVoters();
      this.#waiting.push(...committedEntries);
      sent.push(...messages);
      if (token === 0) continue;
      const batch = { token, snapshot, entries, hardState };
      if (this.unsynced === undefined) sent.push(...this.#store(batch));
      else this.unsynced.push(batch);
    }
    return sent;
  }

  #applyPuts(): void {
    while (this.#waiting[0]?.type === EntryType.normal) this.raw.onApplied((this.#waiting.shift() as Entry).index);
  }

  #checkVoters(): void {
    const { raw } = this;
    const used = votersText(raw.status().config);
    const logged = votersText(this.votersAt(Math.max(raw.applied, raw.pendingSnapshotIndex)));
    if (used !== logged) throw new Error(`m${raw.id} uses the voters ${used}, but has applied the voters ${logged}`);
  }
}
