import { KvError, unproposed } from "@quorate/api";
import { type CallPeer, type Clock, IntegerMap, invariant, type Lane, type Scheduler, type Term } from "@quorate/base";
import type { MemberObserver, RequestIds } from "@quorate/datadir";
import type { Author } from "./author.ts";
import { hasGivenUp, type WriteCaller } from "./caller.ts";

/** The number of timed-out proposals whose authors are remembered. */
const lateAuthorsMax = 10_000;

/** Receives the outcome of a proposal. Either `settle` or `fail` is called, once. */
export interface Waiter<T> {
  /** The client that waits, for the log. */
  readonly peer?: CallPeer;
  /** Undefined if no client has made the request. */
  readonly author?: Author | undefined;
  /** Without it, a proposal that is lost with its leader fails, and the member decides again with the new facts. */
  readonly caller?: WriteCaller | undefined;
  /** When the request began, if it has waited before its proposal. For the metrics. */
  readonly startedMs?: number;
  /** Returns an error if the proposal should rather fail with it than wait. Asked only if Raft has never seen it. */
  withdrawal?(): Error | undefined;
  settle(outcome: T): void;
  fail(error: Error): void;
}

/** A proposal without an outcome. */
export interface Proposal<T> {
  readonly serial: number;
  /** Its `RequestKind`, or 0 if it is not measured. */
  readonly kind: number;
  readonly data: Uint8Array;
  readonly waiter: Waiter<T>;
  /** Time at which the proposal was first queued. */
  readonly startedMs: number;
  /** The term in which Raft last accepted it. It can enter the log only in this term (rule 15). */
  term: Term;
  /** Counts the proposals that Raft has accepted, up to this one. A repetition gets a new number. */
  ordinal: number;
  /** If not 0, only the leader of this term may append the proposal. */
  readonly onlyTerm: Term;
}

/** Returns the error for a proposal without an outcome in time. */
export type TimeoutReason = (startedMs: number) => KvError;

/**
 * Proposals without an outcome. Each tick checks their time limit, so they need no timers.
 *
 * ```
 *   queued ── Raft accepts it ─▶ waiting ── its entry is applied ─▶ settled
 *      ▲                            │
 *      └── a later term is applied ─┘
 * ```
 */
export class PendingProposals<T> {
  readonly #clock: Clock;
  readonly #lane: Lane;
  readonly #ids: RequestIds;
  readonly #observer: MemberObserver | undefined;
  readonly #timeoutMs: number;
  readonly #waiting: IntegerMap<Proposal<T>> = new IntegerMap();
  /** The authors of failed proposals that may still be committed, by serial number. */
  readonly #lateAuthors: Map<number, Author> = new Map();
  #queued: Proposal<T>[] = [];
  #bytes = 0;
  #lastProposed = 0;
  /** Whether a queued proposal has `onlyTerm`. */
  #hasOnlyTerm = false;

  constructor({ clock, clients }: Scheduler, ids: RequestIds, timeoutMs: number, observer?: MemberObserver) {
    this.#observer = observer;
    this.#clock = clock;
    this.#lane = clients;
    this.#ids = ids;
    this.#timeoutMs = timeoutMs;
  }

  /** Queues a proposal for the next batch. */
  queue(serial: number, data: Uint8Array, waiter: Waiter<T>, onlyTerm: Term = 0, kind = 0): void {
    this.#bytes += data.length;
    if (onlyTerm > 0) this.#hasOnlyTerm = true;
    this.#queued.push({ serial, kind, data, waiter, startedMs: this.#clock.nowMs(), term: 0, ordinal: 0, onlyTerm });
  }

  /** Fails queued proposals for the leader of another term. @param term 0 if this member is not the leader. */
  failOtherTerms(term: Term): void {
    if (!this.#hasOnlyTerm) return;
    const failed = this.#queued.filter(({ onlyTerm }) => onlyTerm > 0 && onlyTerm !== term);
    this.#queued = this.#queued.filter(({ onlyTerm }) => onlyTerm === 0 || onlyTerm === term);
    this.#hasOnlyTerm = this.#queued.some(({ onlyTerm }) => onlyTerm > 0);
    for (const proposal of failed) this.#remove(proposal).fail(new KvError("notLeader"));
  }

  /** Fails the queued proposals that nobody waits for. Call this directly before `queuedData`. */
  failAbandoned(): void {
    const nowMs = this.#clock.nowMs();
    const isAbandoned = ({ startedMs, waiter: { caller } }: Proposal<T>): boolean =>
      startedMs <= nowMs - this.#timeoutMs || (caller !== undefined && hasGivenUp(caller, nowMs));
    if (!this.#queued.some(isAbandoned)) return;
    const failed = this.#queued.filter(isAbandoned);
    this.#queued = this.#queued.filter((proposal) => !isAbandoned(proposal));
    this.#fail(failed, () => unproposed("contextDeadlineExceeded"));
  }

  /** Fails the proposals that Raft has never accepted, if their waiters prefer that. */
  withdrawQueued(): void {
    const errors = new Map<Proposal<T>, Error>();
    for (const proposal of this.#queued) {
      const error = proposal.ordinal === 0 ? proposal.waiter.withdrawal?.() : undefined;
      if (error !== undefined) errors.set(proposal, error);
    }
    if (errors.size === 0) return;
    this.#queued = this.#queued.filter((proposal) => !errors.has(proposal));
    this.#fail([...errors.keys()], (proposal) => errors.get(proposal) as Error);
  }

  get queuedCount(): number {
    return this.#queued.length;
  }

  /** Size of all proposals without an outcome. */
  get bytes(): number {
    return this.#bytes;
  }

  #remove({ kind, data, waiter, startedMs }: Proposal<T>, isApplied = false): Waiter<T> {
    this.#bytes -= data.length;
    if (kind !== 0)
      this.#observer?.onProposalEnded?.(kind, isApplied, this.#clock.nowMs() - (waiter.startedMs ?? startedMs));
    return waiter;
  }

  get waitingCount(): number {
    return this.#waiting.size;
  }

  /** Returns the data of the oldest queued proposals: at most `max`, but at least one. */
  queuedData(max: { readonly bytes: number; readonly count: number }): Uint8Array[] {
    const some: Uint8Array[] = [];
    let bytes = 0;
    for (const { data } of this.#queued) {
      bytes += data.length;
      if ((bytes > max.bytes && some.length > 0) || some.length === max.count) break;
      some.push(data);
    }
    return some;
  }

  /** Called after Raft accepted the first `count` queued proposals. They now wait until their entries are applied. */
  markProposed(term: Term, count: number): void {
    const proposed = count === this.#queued.length ? this.#queued : this.#queued.slice(0, count);
    for (const proposal of proposed) {
      proposal.term = term;
      this.#waiting.set(proposal.serial, proposal);
      this.#lastProposed += 1;
      proposal.ordinal = this.#lastProposed;
    }
    this.#queued = proposed === this.#queued ? [] : this.#queued.slice(count);
  }

  /** The ordinal of the last proposal that Raft accepted, or 0. */
  get lastProposed(): number {
    return this.#lastProposed;
  }

  /** Returns the waiting time of the oldest queued proposal, or 0 if there is none. */
  queuedForMs(): number {
    const oldest = this.#queued[0];
    return oldest === undefined ? 0 : this.#clock.nowMs() - oldest.startedMs;
  }

  /** Fails some of the proposals that Raft has accepted, the oldest first. */
  #failWaiting(isFailed: (proposal: Proposal<T>) => boolean, error: (proposal: Proposal<T>) => KvError): void {
    this.#fail(this.#takeWaiting(isFailed), error);
  }

  #takeWaiting(isTaken: (proposal: Proposal<T>) => boolean): Proposal<T>[] {
    const taken = this.#waiting.values().filter(isTaken);
    taken.sort((a, b) => a.serial - b.serial);
    for (const { serial, waiter } of taken) {
      this.#waiting.delete(serial);
      if (waiter.author !== undefined) this.#lateAuthors.set(serial, waiter.author);
    }
    for (const oldest of this.#lateAuthors.keys()) {
      if (this.#lateAuthors.size <= lateAuthorsMax) break;
      this.#lateAuthors.delete(oldest);
    }
    return taken;
  }

  /** Fails proposals that were taken from their list. If there are very many, this takes several turns. */
  #fail(proposals: readonly Proposal<T>[], error: (proposal: Proposal<T>) => Error): void {
    for (const proposal of proposals) this.#remove(proposal);
    this.#lane.each(proposals, (proposal) => proposal.waiter.fail(error(proposal)));
  }

  /**
   * Call this after an entry of `term` was applied. Terms never fall along a log, so the proposals of earlier terms that
   * still wait can never be applied. Those with a caller are queued again (rule 16), and the others fail.
   */
  repeatBefore(term: Term): void {
    const lost = this.#waiting.values().filter((proposal) => proposal.term < term);
    const repeated = lost.filter(({ waiter, onlyTerm }) => waiter.caller !== undefined && onlyTerm === 0);
    for (const { serial } of repeated) this.#waiting.delete(serial);
    this.#queued = [...repeated, ...this.#queued].sort((a, b) => a.serial - b.serial);
    this.#failWaiting(
      (proposal) => proposal.term < term,
      () => new KvError("timeoutDueToLeaderFail"),
    );
  }

  /**
   * Fails the proposals up to `ordinal` after a snapshot was installed. Their entries may be in the snapshot, so their
   * outcome is unknown.
   *
   * @param error creates the error of each proposal.
   */
  failUpTo(ordinal: number, error: () => KvError): void {
    this.#failWaiting((proposal) => proposal.ordinal <= ordinal, error);
  }

  /** Fails the queued proposals after Raft refused them. */
  failQueued(error: KvError): void {
    const failed = this.#queued;
    this.#queued = [];
    this.#fail(failed, () => error);
  }

  /** Returns the waiter of an entry, or undefined if another member proposed it or if it has timed out. */
  take(origin: number, serial: number): Waiter<T> | undefined {
    if (origin !== this.#ids.origin) return undefined;
    const proposal = this.#waiting.get(serial);
    if (proposal === undefined) return undefined;
    this.#waiting.delete(serial);
    return this.#remove(proposal, true);
  }

  /** Returns the author of an entry whose proposal has failed with an unknown outcome. */
  takeLateAuthor(origin: number, serial: number): Author | undefined {
    if (origin !== this.#ids.origin) return undefined;
    const author = this.#lateAuthors.get(serial);
    this.#lateAuthors.delete(serial);
    return author;
  }

  /** Fails timed-out proposals. @param reason returns the error of proposals that Raft had accepted. */
  expire(reason: TimeoutReason): void {
    if (this.waitingCount === 0 && this.queuedCount === 0) return;
    const limit = this.#clock.nowMs() - this.#timeoutMs;
    this.#failWaiting(
      (proposal) => proposal.startedMs <= limit,
      (proposal) => reason(proposal.startedMs),
    );
    this.failAbandoned();
  }

  /** Checks the byte counter. For tests and simulation. */
  verify(): void {
    let bytes = 0;
    for (const { data } of this.#queued) bytes += data.length;
    for (const { data } of this.#waiting.values()) bytes += data.length;
    invariant(bytes === this.#bytes, "the bytes of proposals are miscounted", () => ({ bytes, counted: this.#bytes }));
  }

  /** Fails all proposals at once, because the member stops. */
  failAll(error: KvError): void {
    const failed = [...this.#queued, ...this.#takeWaiting(() => true)];
    this.#queued = [];
    for (const proposal of failed) this.#remove(proposal).fail(error);
  }
}
