import { KvError, type KvErrorCode } from "@quorate/api";
import {
  budgets,
  type Clock,
  type Lane,
  type LogIndex,
  type MemberId,
  noMember,
  type Scheduler,
  TurnBudget,
} from "@quorate/base";
import type { RequestIds } from "@quorate/datadir";

/** A read that waits until this member has applied all entries that were committed at the start of the read. */
export interface ReadWaiter {
  ready(): void;
  fail(error: KvError): void;
}

/** Waits only until a majority has confirmed the leader, and not for entries. It fails with its leader. */
interface ConfirmationWaiter {
  confirmed(): void;
  fail(error: KvError): void;
}

type BatchWaiter = ReadWaiter | ConfirmationWaiter;

const isRead = (waiter: BatchWaiter): waiter is ReadWaiter => "ready" in waiter;

/** A read index that Raft has confirmed. */
export interface ConfirmedRead {
  readonly index: LogIndex;
  readonly context: Uint8Array;
}

interface Batch {
  readonly waiters: BatchWaiter[];
  readonly startedMs: number;
  /** The leader at the last request for the read index. */
  lead: MemberId;
  /** Serial numbers of the requests. Each retry has its own. */
  readonly contexts: Set<number>;
  requestedMs: number;
  /** Since when the leader was connected at the last request, or 0. */
  connectedMs: number;
}

const retryMs = 500;
/** Maximum number of reads in one turn. Those that wait for a promise continue after the time was measured. */
const readsPerTurn = 1024;

/**
 * Linearizable reads. All reads of a batch share one read index. While one batch waits for its index, new reads join
 * the next batch.
 */
export class LinearizableReads {
  readonly #clock: Clock;
  readonly #lane: Lane;
  readonly #ids: RequestIds;
  readonly #timeoutMs: number;
  #next: BatchWaiter[] = [];
  #nextSinceMs = 0;
  #requested: Batch | undefined;
  /** Counters for metrics: requests that were lost with a leader, and read indexes that came too late or not at all. */
  failed = 0;
  slow = 0;
  /** Reads that can be answered, starting at `#readyAt`. */
  #ready: ReadWaiter[] = [];
  #readyAt = 0;
  /** Confirmed batches that wait until their index is applied, in order of their index. */
  #confirmed: { readonly index: LogIndex; readonly waiters: ReadWaiter[]; readonly startedMs: number }[] = [];

  constructor({ clock, clients }: Scheduler, ids: RequestIds, timeoutMs: number) {
    this.#clock = clock;
    this.#lane = clients;
    this.#ids = ids;
    this.#timeoutMs = timeoutMs;
  }

  add(waiter: BatchWaiter): void {
    if (this.#next.length === 0) this.#nextSinceMs = this.#clock.nowMs();
    this.#next.push(waiter);
  }

  /** Number of reads in the next batch. */
  get nextCount(): number {
    return this.#next.length;
  }

  /** Whether `ask` would request a read index. */
  get wantsToAsk(): boolean {
    return this.#requested === undefined && this.#next.length > 0;
  }

  /**
   * Requests the read index of the next batch, or repeats a request whose answer is late or was lost with a connection.
   *
   * @param connectedMs since when the leader is connected, or 0.
   * @param ask passes the context of a request to Raft.
   */
  ask(lead: MemberId, connectedMs: number, ask: (context: Uint8Array) => void): void {
    const now = this.#clock.nowMs();
    if (this.#requested === undefined) {
      if (this.#next.length === 0) return;
      const waiters = this.#next;
      this.#next = [];
      this.#requested = {
        waiters,
        startedMs: this.#nextSinceMs,
        lead: noMember,
        contexts: new Set(),
        requestedMs: Number.NEGATIVE_INFINITY,
        connectedMs,
      };
    }
    const batch = this.#requested;
    const hasReconnected = connectedMs !== 0 && connectedMs !== batch.connectedMs;
    if (now - batch.requestedMs < retryMs && batch.lead !== noMember && !hasReconnected) return;
    if (lead === noMember) return;
    batch.lead = lead;
    batch.requestedMs = now;
    batch.connectedMs = connectedMs;
    const serial = this.#ids.nextSerial();
    batch.contexts.add(serial);
    ask(this.#context(serial));
  }

  #context(serial: number): Uint8Array {
    const context = new DataView(new ArrayBuffer(8));
    context.setBigUint64(0, this.#ids.whole(serial));
    return new Uint8Array(context.buffer);
  }

  onConfirmed(states: readonly ConfirmedRead[], applied: LogIndex): void {
    for (const state of states) {
      const batch = this.#requested;
      if (batch === undefined || state.context.length !== 8) continue;
      const view = new DataView(state.context.buffer, state.context.byteOffset, 8);
      const serial = Number(view.getBigUint64(0) & 0xffffffffffffn);
      if (view.getUint16(0) !== this.#ids.origin || !batch.contexts.has(serial)) {
        this.slow += 1;
        continue;
      }
      this.#requested = undefined;
      const reads: ReadWaiter[] = [];
      for (const waiter of batch.waiters) {
        if (isRead(waiter)) reads.push(waiter);
        else waiter.confirmed();
      }
      if (reads.length === 0) continue;
      if (state.index <= applied) this.#answer(reads);
      else this.#confirmed.push({ index: state.index, waiters: reads, startedMs: batch.startedMs });
    }
  }

  onApplied(applied: LogIndex): void {
    while (this.#confirmed.length > 0 && (this.#confirmed[0] as { index: LogIndex }).index <= applied) {
      this.#answer(this.#confirmed.shift()?.waiters ?? []);
    }
  }

  #answer(waiters: ReadWaiter[]): void {
    if (this.#ready.length > 0) {
      for (const waiter of waiters) this.#ready.push(waiter);
      return;
    }
    this.#ready = waiters;
    this.#answerSome();
  }

  /** Answers reads in the order of their confirmation until the turn is over. */
  readonly #answerSome = (): void => {
    const budget = new TurnBudget(this.#clock, budgets.reads);
    const end = this.#readyAt + readsPerTurn;
    while (this.#readyAt < this.#ready.length) {
      const waiter = this.#ready[this.#readyAt] as ReadWaiter;
      this.#readyAt += 1;
      waiter.ready();
      if (this.#readyAt < end && !budget.isOver) continue;
      if (this.#readyAt === this.#ready.length) break;
      // Drop the answered reads, because under constant load the list never becomes empty.
      this.#ready = this.#ready.slice(this.#readyAt);
      this.#readyAt = 0;
      this.#clock.nextTurn(this.#answerSome);
      return;
    }
    this.#ready = [];
    this.#readyAt = 0;
  };

  /** Called when the leader changes. The reads that wait for the old one ask the next one, and keep their time limit. */
  onLeadChanged(lead: MemberId): void {
    const batch = this.#requested;
    if (batch === undefined || batch.lead === noMember || batch.lead === lead) return;
    this.failed += 1;
    const reads = batch.waiters.filter(isRead);
    const confirmations = batch.waiters.filter((waiter) => !isRead(waiter));
    this.#requested = { ...batch, waiters: reads, lead: noMember };
    this.#fail(confirmations, "leaderChanged");
  }

  #fail(waiters: readonly BatchWaiter[], code: KvErrorCode): void {
    this.#lane.each(waiters, (waiter) => waiter.fail(new KvError(code)));
  }

  expire(): void {
    const limit = this.#clock.nowMs() - this.#timeoutMs;
    if (this.#requested !== undefined && this.#requested.startedMs <= limit) {
      const { waiters } = this.#requested;
      this.#requested = undefined;
      this.slow += 1;
      this.#fail(waiters, "timeout");
    }
    if (this.#next.length > 0 && this.#nextSinceMs <= limit) {
      const waiters = this.#next;
      this.#next = [];
      this.#fail(waiters, "timeout");
    }
    while (this.#confirmed.length > 0 && (this.#confirmed[0] as { startedMs: number }).startedMs <= limit) {
      this.#fail(this.#confirmed.shift()?.waiters ?? [], "timeout");
    }
  }

  /** Fails the reads that wait for the leader or for entries. */
  failWaiting(code: KvErrorCode): void {
    this.#fail(this.#takeWaiting(), code);
  }

  #takeWaiting(): BatchWaiter[] {
    const waiters = [
      ...this.#next,
      ...(this.#requested?.waiters ?? []),
      ...this.#confirmed.flatMap((batch) => batch.waiters),
    ];
    this.#next = [];
    this.#requested = undefined;
    this.#confirmed = [];
    return waiters;
  }

  failAll(error: KvError): void {
    const waiters = [...this.#takeWaiting(), ...this.#ready.slice(this.#readyAt)];
    this.#ready = [];
    this.#readyAt = 0;
    for (const waiter of waiters) waiter.fail(error);
  }
}
