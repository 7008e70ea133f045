import { budgetFactor, budgets, type Clock, TurnBudget } from "@quorate/base";

/** After this time, data that arrives in the same turn waits in the queue. */
const pollBudgetMs = 3;

/** A connection that receives data. */
export interface SocketReceiver {
  /** @param chunk undefined means that the peer has closed its side. */
  receive(chunk: Buffer | undefined): void;
  /** Stops reading from the socket until `resumeReading`. */
  pauseReading(): void;
  resumeReading(): void;
}

/**
 * Limits the time that received data takes in one turn of the event loop.
 *
 * Node processes all sockets with data before it runs anything else. With thousands of active connections, this would
 * delay heartbeats. So after a time budget, received data waits in this queue and is processed in the next turns, first
 * in, first out. If the clock supports `turnNow`, these turns run between the events of the sockets.
 */
export class SocketReadQueue {
  readonly #clock: Clock;
  /** `#runTurn` is scheduled for the next turn. */
  #scheduled = false;
  #startedMs = 0;
  #waiting: { readonly receiver: SocketReceiver; readonly chunk: Buffer | undefined }[] = [];
  #at = 0;
  /** The budget of the turn that is processing the queue. */
  #turn: TurnBudget | undefined;
  readonly #run = (): void => this.#runTurn();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /**
   * Gives `chunk` to the receiver, now or in a later turn. Until then, the receiver does not read from its socket.
   *
   * @param chunk undefined means that the peer has closed its side.
   */
  push(receiver: SocketReceiver, chunk: Buffer | undefined): void {
    this.onSocketEvent();
    if (this.#waiting.length > 0 || this.#isOverBudget) {
      receiver.pauseReading();
      this.#waiting.push({ receiver, chunk });
      return;
    }
    receiver.receive(chunk);
  }

  /** Whether receivers should stop processing data, and put back the rest. */
  get isOverdue(): boolean {
    return this.#turn?.isOver ?? this.#isOverBudget;
  }

  /**
   * Keeps the rest of a chunk that its receiver could not process in this turn. Data of other connections comes before
   * it. Otherwise, one client with very many requests would delay all others.
   */
  putBack(receiver: SocketReceiver, chunk: Buffer): void {
    receiver.pauseReading();
    let at = this.#at;
    while (at < this.#waiting.length && this.#waiting[at]?.receiver !== receiver) at += 1;
    this.#waiting.splice(at, 0, { receiver, chunk });
    if (!this.#scheduled) this.#schedule();
  }

  /** Call this for socket events without data, too. They also take time, and `turnNow` may have to run in between. */
  onSocketEvent(): void {
    if (this.#isOverBudget) this.#clock.turnNow?.();
    if (!this.#scheduled) this.#schedule();
  }

  get #isOverBudget(): boolean {
    return this.#scheduled && this.#clock.nowMs() - this.#startedMs > pollBudgetMs * budgetFactor(this.#clock);
  }

  #schedule(): void {
    this.#scheduled = true;
    this.#startedMs = this.#clock.nowMs();
    this.#clock.nextTurn(this.#run);
  }

  #runTurn(): void {
    this.#scheduled = false;
    if (this.#waiting.length === 0) return;
    const budget = new TurnBudget(this.#clock, budgets.socketReads);
    this.#turn = budget;
    while (this.#at < this.#waiting.length) {
      const { receiver, chunk } = this.#waiting[this.#at] as { receiver: SocketReceiver; chunk: Buffer | undefined };
      this.#at += 1;
      receiver.resumeReading();
      receiver.receive(chunk);
      if (!budget.isOver || this.#at === this.#waiting.length) continue;
      // Under constant load the queue is never empty, so remove the processed part here.
      this.#waiting = this.#waiting.slice(this.#at);
      this.#at = 0;
      this.#turn = undefined;
      if (!this.#scheduled) this.#schedule();
      return;
    }
    this.#waiting = [];
    this.#at = 0;
    this.#turn = undefined;
  }
}
