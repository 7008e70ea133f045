/** Flushes all connections with new output together, once at the end of each turn of the event loop. */
import { budgets, type Clock, Fifo, TurnBudget } from "@quorate/base";

/** Connections of each queue to flush between two checks of the clock. */
const flushesPerCheck = 4;

export interface Flushable {
  flushTurn(): void;
}

/**
 * Connections with the response to a unary call have their own queue, and the two queues alternate. So a writer does
 * not wait until thousands of watchers have its event, and those then get several events in one write.
 */
export class TurnFlusher {
  readonly #clock: Clock;
  readonly #responses: Fifo<Flushable> = new Fifo();
  readonly #others: Fifo<Flushable> = new Fifo();
  #isScheduled = false;
  readonly #run = (): void => this.#flushAll();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Flushes `item` at the end of this turn. Add it only once until it is flushed. */
  add(item: Flushable, isResponse = false): void {
    (isResponse ? this.#responses : this.#others).push(item);
    this.#schedule();
  }

  #schedule(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    this.#clock.nextTurn(this.#run);
  }

  #flushAll(): void {
    const budget = new TurnBudget(this.#clock, budgets.socketWrites);
    const shortBudget = new TurnBudget(this.#clock, budgets.streamWrites);
    this.#isScheduled = false;
    // Connections that are added meanwhile wait for the next turn.
    let responses = this.#responses.length;
    let others = this.#others.length;
    for (let round = 1; responses > 0 || others > 0; round++) {
      if (responses-- > 0) this.#responses.shift()?.flushTurn();
      if (others-- > 0) this.#others.shift()?.flushTurn();
      if (round % flushesPerCheck === 0 && (responses > 0 ? budget : shortBudget).isOver) break;
    }
    if (responses > 0 || others > 0) this.#schedule();
  }
}
