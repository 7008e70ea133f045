/**
 * Fair queuing of writes among connections.
 *
 * All members apply the log in its order, so a write waits for all that were proposed before it. Therefore only a window
 * of writes is proposed at a time. The others wait here, in one queue for each connection (round robin). A connection
 * with few small writes in flight never waits.
 *
 * The window also has a limit in bytes, for large writes of many connections. A waiting write is in memory once. A
 * proposed one has several copies on each member, and its timeout runs.
 */
import { budgets, type CallPeer, Fifo, type Scheduler, type Timer, TurnBudget } from "@quorate/base";

/** The work for a write without its data, as a number of bytes that cause as much. */
const writeCost = 1024;
/** Keeps a member busy for about `roundMsMin`. */
const windowCost = 768 * 1024;
/** Each connection may have this much in flight. */
const ownCost = 32 * 1024;
/** With a slow disk or distant members, the window grows with the time that a single write takes. */
const roundMsMin = 10;
const roundMsMax = 200;
/** If no write succeeds for this time, the cause is not the load. Then all go on, and meet the usual timeouts. */
const stallMs = 1000;
/** The limit in bytes holds for longer, because a busy member can need seconds for a window of large writes. */
const largeStallMs = 5000;

export interface Write {
  readonly peer: CallPeer;
  readonly bytes: number;
  /** Must not throw. `WriteTurns.end` must follow once, now or later. */
  begin(): void;
}

interface Writer {
  /** Of the writes in flight. */
  cost: number;
  readonly waiting: Fifo<Write>;
}

/** Several of the largest writes fit into the window, so that one is received while another one waits for its fsync. */
const costOf = ({ bytes }: Write): number => Math.min(writeCost + bytes, windowCost / 8);

/** @param own what a connection has in flight. @param all the same for all connections. */
export function mayWrite(own: number, all: number, roundMs: number): boolean {
  return own < ownCost || all < (windowCost * roundMs) / roundMsMin;
}

/** Follows a faster write at once, and a slower one in steps, because that may have met an election. */
export function nextRoundMs(roundMs: number, tookMs: number): number {
  return Math.max(roundMsMin, Math.min(tookMs, 2 * roundMs, roundMsMax));
}

/** The memory budgets for open calls and requests limit the queues. */
export class FairWriteQueue {
  readonly #scheduler: Scheduler;
  readonly #writers: WeakMap<CallPeer, Writer> = new WeakMap();
  /** The connections with waiting writes, the next one first. */
  readonly #waiting: Set<Writer> = new Set();
  readonly #bytesMax: number;
  #bytes = 0;
  #cost = 0;
  #roundMs = roundMsMin;
  /** A write that had no other before it. A flood after it also delays it, so it does not count then. */
  #probe: { readonly write: Write; readonly startedMs: number } | undefined;
  #isScheduled = false;
  #stallTimer: Timer | undefined;
  #hasProgress = false;
  #stalledMs = 0;

  /** @param bytesMax large writes wait while more than this is in flight. */
  constructor(scheduler: Scheduler, bytesMax: number = Number.POSITIVE_INFINITY) {
    this.#bytesMax = bytesMax;
    this.#scheduler = scheduler;
  }

  /** Begins the write, now or when its connection is next. */
  add(write: Write): void {
    const writer = this.#writerOf(write);
    // A free part of the window belongs to the connections that wait already.
    const all = this.#waiting.size === 0 ? this.#cost : Number.POSITIVE_INFINITY;
    const bytes = this.#isScheduled ? Number.POSITIVE_INFINITY : this.#bytes;
    if (writer.waiting.length === 0 && this.#fits(writer, write, all, bytes)) return this.#begin(writer, write);
    writer.waiting.push(write);
    this.#waiting.add(writer);
    this.#probe = undefined;
    if (this.#stallTimer === undefined) this.#awaitProgress();
  }

  /** The applier calls this, so waiting writes begin in a later turn. */
  end(write: Write, hasSucceeded: boolean): void {
    const { clock } = this.#scheduler;
    this.#writerOf(write).cost -= costOf(write);
    this.#cost -= costOf(write);
    this.#bytes -= write.bytes;
    this.#hasProgress ||= hasSucceeded;
    if (this.#probe?.write === write) {
      if (hasSucceeded) this.#roundMs = nextRoundMs(this.#roundMs, clock.nowMs() - this.#probe.startedMs);
      this.#probe = undefined;
    }
    if (this.#waiting.size > 0) this.#schedule();
  }

  /** @param cost and `bytes` are the used parts of the window. */
  #fits(writer: Writer, write: Write, cost: number, bytes: number): boolean {
    return mayWrite(writer.cost, cost, this.#roundMs) && (write.bytes <= ownCost || bytes <= this.#bytesMax);
  }

  #writerOf({ peer }: Write): Writer {
    let writer = this.#writers.get(peer);
    if (writer === undefined) this.#writers.set(peer, (writer = { cost: 0, waiting: new Fifo() }));
    return writer;
  }

  #begin(writer: Writer, write: Write): void {
    if (this.#cost === 0 && this.#waiting.size === 0) this.#probe = { write, startedMs: this.#scheduler.clock.nowMs() };
    writer.cost += costOf(write);
    this.#cost += costOf(write);
    this.#bytes += write.bytes;
    write.begin();
  }

  #schedule(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    this.#scheduler.clock.nextTurn(() => this.#beginSome());
  }

  #beginSome(): void {
    this.#isScheduled = false;
    const time = new TurnBudget(this.#scheduler.clock, budgets.delivery);
    // The loop visits a connection again if it is added again.
    for (const writer of this.#waiting) {
      const write = writer.waiting.first as Write;
      const cost = this.#stalledMs < stallMs ? this.#cost : 0;
      const bytes = this.#stalledMs < largeStallMs ? this.#bytes : 0;
      if (!this.#fits(writer, write, cost, bytes)) continue;
      writer.waiting.shift();
      this.#waiting.delete(writer);
      if (writer.waiting.length > 0) this.#waiting.add(writer);
      this.#begin(writer, write);
      if (time.isOver) return this.#schedule();
    }
    if (this.#waiting.size > 0) return;
    this.#stalledMs = 0;
    this.#stallTimer?.cancel();
    this.#stallTimer = undefined;
  }

  #awaitProgress(): void {
    this.#hasProgress = false;
    this.#stallTimer = this.#scheduler.clock.startTimer(stallMs, () => {
      this.#stalledMs = this.#hasProgress ? 0 : this.#stalledMs + stallMs;
      this.#schedule();
      this.#awaitProgress();
    });
  }
}
