import { equalBytes, invariant, type LogIndex, type MemberId, type Term, utf8Decode, utf8Encode } from "@quorate/base";
import { type ConfState, type Entry, encodeConfState, type Message, MessageType } from "@quorate/raft";
import { type Disk, holds, lastIndexOf, termAt } from "./disk.ts";
import type { Library } from "./library.ts";
import type { Batch } from "./library-core.ts";

/** What the judge sees of a running core. A restart makes a new one. */
interface Core {
  readonly role: string;
  readonly term: Term;
  readonly commit: LogIndex;
}

/** What a run has reached. A count of 0 means that a check had nothing to judge. */
export const noCounts = {
  "leaders of Quorate": 0,
  "leaders of the library": 0,
  "committed entries": 0,
  "answered reads": 0,
  "membership changes": 0,
  "joint configurations": 0,
  "installed snapshots": 0,
  "losses of durable entries": 0,
  "elections that the library could not finish": 0,
};
export type Counts = typeof noCounts;

/** Checks Raft's safety properties (§3.2), reads and configurations. It throws an `InvariantError` for a violation. */
export class Judge {
  readonly counts: Counts = { ...noCounts };
  /** The newest configuration that any member has applied. */
  confState: ConfState;
  /** The index of the entry that has set `confState`. */
  confIndex: LogIndex = 0;
  readonly #library: Library;
  readonly #leaders = new Map<Term, Core>();
  readonly #votes = new Map<string, MemberId>();
  readonly #entries = new Map<string, { readonly entry: Entry; readonly previousTerm: Term | undefined }>();
  /** The term of each committed entry, and a term in which it was known as committed. */
  readonly #committed = new Map<LogIndex, { readonly term: Term; readonly knownIn: Term }>();
  readonly #confStates = new Map<LogIndex, ConfState>();
  /** The highest commit index at the start of each read. */
  readonly #readFloors: LogIndex[] = [];
  #commitMax: LogIndex = 0;

  constructor(library: Library, confState: ConfState) {
    this.#library = library;
    this.confState = confState;
  }

  /** Called after each input of a core. */
  observe(core: Core, isLibrary: boolean): void {
    this.#commitMax = Math.max(this.#commitMax, core.commit);
    if (core.role !== "leader" || this.#leaders.get(core.term) === core) return;
    invariant(!this.#leaders.has(core.term), "one term has two leaders");
    this.#leaders.set(core.term, core);
    this.counts[isLibrary ? "leaders of the library" : "leaders of Quorate"] += 1;
  }

  /** Returns the context of a new read. */
  beginRead(): Uint8Array {
    return utf8Encode(String(this.#readFloors.push(this.#commitMax) - 1));
  }

  /** Called for each output. `before` and `after` are the member's log without and with it. */
  onBatch(core: Core, batch: Batch, before: Disk, after: Disk): void {
    invariant(after.hardState.term >= before.hardState.term, "a term went back");
    invariant(after.hardState.commit >= before.hardState.commit, "a commit index went back");
    for (const entry of batch.entries) {
      invariant(entry.index > before.hardState.commit, "a committed entry was replaced");
      this.#checkMatching(entry, termAt(after, entry.index - 1));
    }
    const first = Math.max(before.hardState.commit + 1, after.snapshot.metadata.index);
    for (let index = first; index <= core.commit; index++) this.#onCommitted(index, termAt(after, index), core.term);
    if (core.role === "leader") {
      for (const [index, { term, knownIn }] of this.#committed) {
        invariant(knownIn > core.term || holds(after, index, term), "a leader lacks a committed entry");
      }
    }
    for (const { index, context } of batch.readStates) {
      invariant(index >= (this.#readFloors[Number(utf8Decode(context))] as number), "a read misses a committed entry");
      invariant(index <= Math.max(this.#commitMax, core.commit), "a read waits for an uncommitted entry");
      this.counts["answered reads"] += 1;
    }
  }

  #checkMatching(entry: Entry, previousTerm: Term | undefined): void {
    const key = `${entry.index}/${entry.term}`;
    const known = this.#entries.get(key) ?? { entry, previousTerm };
    const isEqual = known.entry.type === entry.type && equalBytes(known.entry.data, entry.data);
    invariant(isEqual && known.previousTerm === previousTerm, "two logs differ up to an equal index and term");
    this.#entries.set(key, known);
  }

  #onCommitted(index: LogIndex, term: Term | undefined, knownIn: Term): void {
    invariant(term !== undefined, "a commit index is beyond the log");
    const known = this.#committed.get(index) ?? { term, knownIn };
    invariant(known.term === term, "two members committed different entries at one index");
    this.#committed.set(index, known);
    this.counts["committed entries"] = this.#committed.size;
  }

  /** Called for each message. A power cut at this moment must not break its promise. */
  onSent({ type, from, to, term, index, reject }: Message, disk: Disk): void {
    const isOutdated = disk.hardState.term > term;
    if (reject) return;
    if (type === MessageType.appResp) {
      invariant(isOutdated || index <= lastIndexOf(disk), "an acknowledged entry is not durable");
    } else if (type === MessageType.vote || type === MessageType.voteResp) {
      const candidate = type === MessageType.vote ? from : to;
      const isStored = disk.hardState.term === term && disk.hardState.vote === candidate;
      invariant(isOutdated || isStored, "a vote is not durable");
      invariant((this.#votes.get(`${from}/${term}`) ?? candidate) === candidate, "a member voted twice in one term");
      this.#votes.set(`${from}/${term}`, candidate);
    }
  }

  onApplied({ index, term }: Entry, disk: Disk): void {
    invariant(this.#committed.get(index)?.term === term, "an applied entry is not committed");
    invariant(holds(disk, index, term), "an applied entry is not durable");
  }

  /** Returns the configuration after a committed change, as the library computes it. */
  confAfter(change: Entry): ConfState {
    const known = this.#confStates.get(change.index);
    if (known !== undefined) return known;
    const confState = this.#library.confAfter(this.confState, change);
    invariant(confState !== undefined, "a committed membership change makes the library panic");
    this.#confStates.set(change.index, confState);
    this.confState = confState;
    this.confIndex = change.index;
    this.counts["membership changes"] += 1;
    if (confState.votersOutgoing.length > 0) this.counts["joint configurations"] += 1;
    return confState;
  }

  checkConf(actual: ConfState, expected: ConfState): void {
    invariant(equalBytes(encodeConfState(actual), encodeConfState(expected)), "two configurations differ", () => ({
      actual,
      expected,
    }));
  }
}
