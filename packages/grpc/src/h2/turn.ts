/** Flushes all connections with new output together, once at the end of each turn of the event loop. */
import { budgets, type Clock, TurnBudget } from "@quorate/base";

/** Connections to flush between two checks of the clock. */
const flushesPerCheck = 4;

export interface Flushable {
  flushTurn(): void;
}

export class TurnFlusher {
  readonly #clock: Clock;
  #waiting: Flushable[] = [];
  #spare: Flushable[] = [];
  readonly #run = (): void => this.#flushAll();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Flushes `item` at the end of this turn. Add it only once in each turn. */
  add(item: Flushable): void {
    this.#waiting.push(item);
    if (this.#waiting.length === 1) this.#clock.nextTurn(this.#run);
  }

  #flushAll(): void {
    const budget = new TurnBudget(this.#clock, budgets.socketWrites);
    const items = this.#waiting;
    this.#waiting = this.#spare;
    let at = 0;
    while (at < items.length) {
      (items[at++] as Flushable).flushTurn();
      if (at % flushesPerCheck === 0 && budget.isOver) break;
    }
    // The remaining connections come before those that were added meanwhile. If there are new ones, `add` has already
    // scheduled the next turn.
    if (at < items.length) {
      if (this.#waiting.length === 0) this.#clock.nextTurn(this.#run);
      this.#waiting = [...items.slice(at), ...this.#waiting];
    }
    items.length = 0;
    this.#spare = items;
  }
}
