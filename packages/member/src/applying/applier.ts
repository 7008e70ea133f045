import { KvError } from "@quorate/api";
import { budgets, CorruptError, Fifo, invariant, type LogIndex, sleepOn, type Term, TurnBudget } from "@quorate/base";
import { changesOnlyKeys } from "@quorate/datadir";
import { EntryType, type Entry } from "@quorate/raft";
import {
  type LongChange,
  type MembershipEffect,
  type ApplyResult,
  parseRaftRequest,
  type RaftRequest,
  type StateMachine,
} from "@quorate/state";
import { ApplyTimes } from "./apply-times.ts";
import { Authors, authorWithoutClient } from "./authors.ts";
import type { Author } from "../requests/author.ts";
import { ChangeApplier } from "../membership/4-effect/change-applier.ts";
import type { ChangeQueue } from "../membership/3-proposal/change-queue.ts";
import type { MemberContext } from "../context.ts";
import type { Effect } from "./effects.ts";
import type { Waiter } from "../requests/pending-proposals.ts";
import type { Requests } from "../requests/requests.ts";

/** Gives the applier access to the waiters for the outcomes of entries. */
export interface OutcomeWaiters {
  readonly requests: {
    readonly proposals: Pick<Requests["proposals"], "take" | "takeLateAuthor">;
    readonly errors: Pick<Requests["errors"], "unknownAfterSnapshot">;
  };
  readonly changes: Pick<ChangeQueue, "onApplied">;
}

/** Observes changes while they are applied, for the audit log. Its methods must not throw. */
export interface ApplyListener {
  /**
   * A request that this member has proposed was applied.
   *
   * @param revision the revision that it has created, or 0 if it has changed no key.
   */
  onRequest(request: RaftRequest, outcome: ApplyResult, author: Author, revision: number): void;
  /** The entry at `index` has changed the members. All members apply it. */
  onMembersChanged(index: LogIndex, change: MembershipEffect): void;
}

/** An entry whose change takes several turns. */
interface UnfinishedEntry {
  readonly change: LongChange;
  readonly waiter: Waiter<ApplyResult> | undefined;
  /** Ends the entry and settles its waiter. */
  readonly end: (outcome: ApplyResult) => void;
}

/** The time is checked after this amount of work. An entry counts as one unit, plus one for every 512 bytes of data. */
const workPerTimeCheck = 4;
const bytesPerWorkShift = 9;
/** Pause between two checks whether an entry is still partly applied. */
const entryCheckMs = 10;
const noEffects: readonly Effect[] = [];

/**
 * Applies committed entries in order, in short turns. `takeEffects` returns the changes that other parts of the member
 * must know about. The waiters of requests receive their outcomes at once.
 */
export class Applier {
  readonly authors: Authors;
  listener: ApplyListener | undefined;
  readonly #context: MemberContext;
  readonly #changes: ChangeApplier;
  readonly #waiters: OutcomeWaiters;
  /** The current batch of entries, and the position of the next one. */
  #queue: readonly Entry[] = [];
  #at = 0;
  readonly #laterBatches: Fifo<readonly Entry[]> = new Fifo();
  #laterEntries = 0;
  #pauses = 0;
  /** Number of callers that wait for the end of an entry. Until they have paused, no further entry begins. */
  #pausesWanted = 0;
  /** An entry that is partly applied. */
  #unfinished: UnfinishedEntry | undefined;
  /** Measures requests if there is an observer. */
  readonly #times: ApplyTimes | undefined;
  #stateMachine: StateMachine;
  #applied: LogIndex;
  #appliedTerm: Term;
  /** The revision of the store before the current entry. */
  #revisionBefore = 0;
  #effects: Effect[] = [];
  /** The index of the last effect "applied". */
  #reported: LogIndex;

  constructor(context: MemberContext, waiters: OutcomeWaiters) {
    const { clock, observer, storage } = context;
    this.#context = context;
    this.#waiters = waiters;
    this.authors = new Authors(clock, context.options.memory.authors);
    this.#changes = new ChangeApplier(context, waiters.changes);
    this.#stateMachine = storage.stateMachine;
    this.#applied = storage.initial.applied;
    this.#reported = this.#applied;
    this.#appliedTerm = storage.appliedTerm;
    const onApplied = observer?.onApplied?.bind(observer);
    this.#times = onApplied === undefined ? undefined : new ApplyTimes(clock, onApplied);
  }

  get applied(): LogIndex {
    return this.#applied;
  }

  get appliedTerm(): Term {
    return this.#appliedTerm;
  }

  /** Number of committed entries that are not applied yet. */
  get backlog(): number {
    return this.#queue.length - this.#at + this.#laterEntries;
  }

  /** Queues committed entries. They must follow the entries that were queued before. */
  queue(entries: readonly Entry[]): void {
    this.#laterBatches.push(entries);
    this.#laterEntries += entries.length;
    if (this.#at === this.#queue.length) this.#nextBatch();
  }

  /** Called after the last entry of a batch. */
  #nextBatch(): void {
    this.#queue = this.#laterBatches.shift() ?? [];
    this.#laterEntries -= this.#queue.length;
    this.#at = 0;
  }

  /**
   * Called after a snapshot replaced the state. The new state contains all entries up to `index`. Call `pause` before.
   */
  replaceState(stateMachine: StateMachine, index: LogIndex, term: Term): void {
    invariant(this.#pauses > 0, "the state was replaced while entries are being applied");
    invariant(index >= this.#applied, "a snapshot is older than the applied entries", () => ({
      index,
      applied: this.#applied,
    }));
    // The new state contains the unfinished entry completely, so the rest of it must not be applied.
    const unfinished = this.#unfinished;
    this.#unfinished = undefined;
    unfinished?.waiter?.fail(this.#waiters.requests.errors.unknownAfterSnapshot());
    this.authors.onSnapshot(this.#stateMachine, stateMachine);
    this.#stateMachine = stateMachine;
    this.#applied = index;
    this.#appliedTerm = term;
    // `#apply` ignores the entries in the queue that the new state contains.
  }

  /** Pauses between two entries, so that the database can be committed. */
  async pauseAfterEntry(): Promise<void> {
    const { clock, storage } = this.#context;
    this.#pausesWanted += 1;
    try {
      while (this.isInEntry && !storage.isClosed) await sleepOn(clock, entryCheckMs);
    } finally {
      this.#pausesWanted -= 1;
    }
    this.pause();
  }

  /** Applies nothing until the matching `resume`. */
  pause(): void {
    this.#pauses += 1;
  }

  resume(): void {
    this.#pauses -= 1;
  }

  /** Returns the effects since the last call. */
  takeEffects(): readonly Effect[] {
    if (this.#applied !== this.#reported) {
      this.#reported = this.#applied;
      this.#effects.push({ kind: "applied", index: this.#applied });
    }
    if (this.#effects.length === 0) return noEffects;
    const effects = this.#effects;
    this.#effects = [];
    return effects;
  }

  /** Applies entries for one turn. Returns true if more entries wait. */
  run(): boolean {
    if (this.#pauses > 0) return false;
    // `resume` schedules the next turn after the pause.
    if (this.#unfinished === undefined && this.#pausesWanted > 0) return false;
    // If the database cannot keep up, new entries wait. An unfinished entry normally continues, because the database may
    // need its end.
    const { isHeld, isOverfull } = this.#context.storage.backend;
    if (this.#unfinished === undefined ? this.backlog === 0 || isOverfull : isHeld) return false;
    const budget = new TurnBudget(this.#context.clock, budgets.apply);
    const wasInEntry = this.isInEntry;
    if (!this.#continueEntry(() => budget.isOver)) return true;
    if (wasInEntry && this.#mustWait()) return this.backlog > 0;
    let work = 0;
    this.#times?.begin();
    // The outcome of an entry can cause a pause.
    while (this.#at < this.#queue.length && this.#pauses === 0) {
      const entry = this.#queue[this.#at] as Entry;
      this.#at += 1;
      if (this.#at === this.#queue.length) this.#nextBatch();
      this.#apply(entry);
      if (this.#unfinished !== undefined) break;
      work += 1 + (entry.data.length >> bytesPerWorkShift);
      if (work < workPerTimeCheck) continue;
      work = 0;
      if (budget.isOver) break;
    }
    this.#times?.end();
    return this.backlog > 0 || this.#unfinished !== undefined;
  }

  /** Called after a long entry. Wakes the commits that wait for its end. @returns whether the next entry must wait. */
  #mustWait(): boolean {
    const { backend } = this.#context.storage;
    const { isAwaited } = backend;
    if (isAwaited) backend.onFree();
    return isAwaited || this.#pausesWanted > 0 || backend.isOverfull;
  }

  /** Whether an entry is partly applied. */
  get isInEntry(): boolean {
    return this.#unfinished !== undefined;
  }

  /** Applies the rest of an unfinished entry at once. The last commit of the database must contain complete entries. */
  finishEntry(): void {
    if (this.#unfinished === undefined) return;
    this.#continueEntry(() => false);
    this.#context.schedule();
  }

  /** @returns false if the entry needs another turn. */
  #continueEntry(isOver: () => boolean): boolean {
    const unfinished = this.#unfinished;
    if (unfinished === undefined) return true;
    try {
      for (;;) {
        const outcome = unfinished.change.step();
        if (outcome !== undefined) {
          this.#unfinished = undefined;
          unfinished.end(outcome);
          return true;
        }
        if (isOver()) return false;
      }
    } catch (error) {
      this.#unfinished = undefined;
      unfinished.waiter?.fail(new KvError("stopped"));
      this.#context.storage.discardUncommitted(error);
      throw error;
    }
  }

  #apply(entry: Entry): void {
    if (entry.index <= this.#applied) return;
    try {
      if (entry.type === EntryType.normal) this.#applyNormal(entry);
      else {
        this.#times?.end();
        this.#applyChange(entry);
        this.#times?.begin();
      }
    } catch (error) {
      this.#context.storage.discardUncommitted(error);
      throw error;
    }
    if (this.#unfinished === undefined) this.#onEntryApplied(entry);
  }

  #onEntryApplied(entry: Entry): void {
    invariant(entry.index > this.#applied, "an entry is applied twice", () => ({
      index: entry.index,
      applied: this.#applied,
    }));
    this.#applied = entry.index;
    this.#appliedTerm = entry.term;
    // The first entry of a term changes no key.
    this.#stateMachine.extension.lineage.add(entry, this.#stateMachine.store.revision);
  }

  #applyNormal(entry: Entry): void {
    if (entry.data.length === 0) {
      this.#stateMachine.advance(entry.index, entry.term);
      this.#context.storage.commitSoon();
      // A leader writes an empty entry at the start of its term. Forged ones may follow.
      if (entry.term > this.#appliedTerm) this.#effects.push({ kind: "leaderEntryApplied", term: entry.term });
      return;
    }
    let request: RaftRequest;
    try {
      request = parseRaftRequest(entry.data);
    } catch (error) {
      throw new CorruptError("raft log", `entry ${entry.index} cannot be decoded`, { cause: error });
    }
    if (!changesOnlyKeys(request)) this.#context.storage.commitSoon();
    const waiter = this.#waiters.requests.proposals.take(request.origin, request.serial);
    let result: ApplyResult | LongChange;
    this.#times?.before(request.kind);
    this.#revisionBefore = this.#stateMachine.store.revision;
    try {
      result = this.#stateMachine.begin(entry.index, entry.term, request, waiter !== undefined);
    } catch (error) {
      waiter?.fail(new KvError("stopped"));
      throw error;
    }
    if ("kind" in result) {
      this.#settle(request, result, waiter);
      return;
    }
    this.#unfinished = {
      change: result,
      waiter,
      end: (outcome) => {
        this.#onEntryApplied(entry);
        this.#settle(request, outcome, waiter);
      },
    };
  }

  #settle(request: RaftRequest, outcome: ApplyResult, waiter: Waiter<ApplyResult> | undefined): void {
    this.#times?.after(request.kind, outcome.kind !== "refused" || outcome.code === "compacted", request, waiter?.peer);
    this.#recordAuthor(request, outcome, waiter);
    waiter?.settle(outcome);
  }

  #recordAuthor(request: RaftRequest, outcome: ApplyResult, waiter: Waiter<ApplyResult> | undefined): void {
    const author =
      waiter === undefined
        ? this.#waiters.requests.proposals.takeLateAuthor(request.origin, request.serial)
        : (waiter.author ?? authorWithoutClient(request));
    if (author === undefined) return;
    const { revision } = this.#stateMachine.store;
    this.authors.onApplied(author, this.#revisionBefore, revision);
    this.listener?.onRequest(request, outcome, author, revision > this.#revisionBefore ? revision : 0);
  }

  #applyChange(entry: Entry): void {
    const { index } = entry;
    this.#context.storage.commitSoon();
    for (const change of this.#changes.apply(this.#stateMachine, entry)) {
      this.#effects.push({ kind: "membersChanged", index, change });
      this.listener?.onMembersChanged(index, change);
    }
    if (entry.type === EntryType.confChangeV2) this.#effects.push({ kind: "jointEntryApplied", index });
  }
}
