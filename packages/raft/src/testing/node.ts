import { emptyBytes, invariant, type LogIndex, type MemberId, noMember, SeededRandom } from "@quorate/base";
import { decodeConfChange, decodeConfChangeV2 } from "../codec/conf.ts";
import {
  type ConfState,
  type Entry,
  EntryType,
  type HardState,
  type Message,
  type RaftConfig,
  RawNode,
  type ReadState,
  type Ready,
  type Snapshot,
} from "../index.ts";

/** Settings of a member in tests. The defaults are small, so that tests reach the limits. */
export type NodeOptions = Partial<Omit<RaftConfig, "id" | "snapshot">>;

/** The durable state of a member. */
export interface TestDisk {
  hardState: HardState;
  snapshot: Snapshot;
  entries: Entry[];
}

export const emptyConf: ConfState = {
  voters: [],
  learners: [],
  votersOutgoing: [],
  learnersNext: [],
  autoLeave: false,
};

export const member = (id: number | bigint): MemberId => BigInt(id) as MemberId;

export function confOf(voters: readonly number[], learners: readonly number[] = []): ConfState {
  return { ...emptyConf, voters: voters.map(member), learners: learners.map(member) };
}

/** Returns a disk with a snapshot of a configuration at index 1. With an empty configuration, the disk is empty. */
export function bootstrapDisk(confState: ConfState): TestDisk {
  const knowsGroup = confState.voters.length > 0;
  const at = knowsGroup ? 1 : 0;
  return {
    hardState: { term: at, vote: noMember, commit: at },
    snapshot: { data: emptyBytes, metadata: { confState, index: at, term: at } },
    entries: [],
  };
}

/** A batch that is not durable yet. */
interface Append {
  readonly ready: Ready;
}

/** One member with a disk and a state machine. The test decides when each operation ends. */
export class TestNode {
  readonly id: MemberId;
  readonly disk: TestDisk;
  raw: RawNode;
  /** Batches that are not durable yet, oldest first. */
  readonly appends: Append[] = [];
  /** Batches that are not applied yet, oldest first. */
  readonly applies: (readonly Entry[])[] = [];
  readonly readStates: ReadState[] = [];
  /** The last applied index of the state machine, and the configuration at this index. */
  applied: LogIndex;
  confState: ConfState;
  /** Called for each entry that is applied. */
  onEntry: (node: TestNode, entry: Entry) => void = () => undefined;
  /** Called with sent messages. */
  onSend: (messages: readonly Message[]) => void = () => undefined;
  readonly #options: NodeOptions;
  #starts = 0;

  constructor(id: MemberId, disk: TestDisk, options: NodeOptions) {
    this.id = id;
    this.disk = disk;
    this.#options = options;
    this.applied = disk.snapshot.metadata.index;
    this.confState = disk.snapshot.metadata.confState;
    this.raw = this.#start();
  }

  #start(): RawNode {
    const { index, term, confState } = this.disk.snapshot.metadata;
    this.applied = index;
    this.confState = confState;
    this.#starts += 1;
    const config: RaftConfig = {
      electionTicks: 10,
      heartbeatTicks: 1,
      random: new SeededRandom(Number(this.id) * 1000 + this.#starts),
      preVote: true,
      checkQuorum: true,
      sizePerMessageMax: 1024,
      inflightMessagesMax: 16,
      inflightBytesMax: 16 * 1024,
      uncommittedBytesMax: 64 * 1024,
      committedBytesPerReadyMax: 1024,
      ...this.#options,
      id: this.id,
      snapshot: () => this.makeSnapshot(),
    };
    return new RawNode(config, {
      hardState: this.disk.hardState,
      confState,
      snapshotIndex: index,
      snapshotTerm: term,
      entries: this.disk.entries,
      applied: index,
    });
  }

  /** Restarts the member with its durable state. */
  restart(): void {
    this.appends.length = 0;
    this.applies.length = 0;
    this.readStates.length = 0;
    this.raw = this.#start();
  }

  /** Returns a snapshot of the state machine. */
  makeSnapshot(): Snapshot | undefined {
    const term = this.raw.termAt(this.applied);
    if (this.applied === 0 || term === undefined) return undefined;
    return { data: emptyBytes, metadata: { confState: this.confState, index: this.applied, term } };
  }

  /** Takes all output of Raft, and sends the messages that need not wait. */
  drain(): void {
    while (this.raw.hasReady()) {
      const ready = this.raw.ready();
      if (ready.token > 0) this.appends.push({ ready });
      this.readStates.push(...ready.readStates);
      if (ready.committedEntries.length > 0) this.applies.push(ready.committedEntries);
      this.onSend(ready.messages);
    }
  }

  /** Makes the oldest batch durable. Returns false if there is none. */
  finishAppend(): boolean {
    const append = this.appends.shift();
    if (append === undefined) return false;
    this.write(append.ready);
    this.onSend(this.raw.onAppended(append.ready.token));
    this.drain();
    return true;
  }

  /** Writes a batch to the disk. For a torn write, pass only a part of it. */
  write(ready: Pick<Ready, "snapshot" | "entries" | "hardState">): void {
    const { disk } = this;
    if (ready.snapshot !== undefined) {
      disk.snapshot = ready.snapshot;
      disk.entries = [];
      this.applied = ready.snapshot.metadata.index;
      this.confState = ready.snapshot.metadata.confState;
      this.applies.length = 0;
    }
    const [first] = ready.entries;
    if (first !== undefined) {
      disk.entries = disk.entries.filter((entry) => entry.index < first.index);
      const last = disk.entries.at(-1)?.index ?? disk.snapshot.metadata.index;
      invariant(first.index === last + 1, "the log on disk has a gap", () => ({ first: first.index, last }));
      disk.entries.push(...ready.entries);
    }
    if (ready.hardState !== undefined) disk.hardState = ready.hardState;
  }

  /** Applies the oldest committed batch. Returns false if there is none. */
  finishApply(): boolean {
    const entries = this.applies.shift();
    if (entries === undefined) return false;
    for (const entry of entries) {
      invariant(entry.index === this.applied + 1, "an entry was skipped or applied twice", () => ({ entry }));
      this.onEntry(this, entry);
      if (entry.type === EntryType.confChange) {
        this.confState = this.raw.applyConfChange(decodeConfChange(entry.data));
      } else if (entry.type === EntryType.confChangeV2) {
        this.confState = this.raw.applyConfChange(decodeConfChangeV2(entry.data));
      }
      this.applied = entry.index;
    }
    this.raw.onApplied(this.applied);
    this.drain();
    return true;
  }

  /** Completes all work of the disk and the state machine. */
  work(): void {
    this.drain();
    for (let busy = true; busy;) {
      const appended = this.finishAppend();
      busy = this.finishApply() || appended;
    }
  }

  /** Saves a snapshot, and removes all entries from the log except the last `keep` ones before the snapshot. */
  compact(keep = 0): void {
    const snapshot = this.makeSnapshot();
    const index = this.applied - keep;
    if (snapshot === undefined || index <= this.disk.snapshot.metadata.index) return;
    if (this.appends.some(({ ready }) => ready.snapshot !== undefined)) return;
    if (this.raw.applied < this.applied) return;
    this.disk.snapshot = snapshot;
    this.disk.entries = this.disk.entries.filter((entry) => entry.index > this.applied);
    this.raw.compact(index);
  }
}
