import { type Clock, TurnBudget } from "@quorate/base";

/** Time budget for stream requests in one turn. */
const turnBudgetMs = 4;

/** Spreads the requests of streams over several turns of the loop, because thousands can arrive in one. */
export class TurnQueue {
  readonly #clock: Clock;
  #waiting: (() => void)[] = [];
  #isScheduled = false;
  /** The time for the requests of this turn, from the first one on. */
  #budget: TurnBudget | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** True if this turn has used its time budget, or other requests already wait. */
  get isFull(): boolean {
    return this.#waiting.length > 0 || this.#budgetOfTurn().isOver;
  }

  #budgetOfTurn(): TurnBudget {
    if (this.#budget === undefined) {
      this.#budget = new TurnBudget(this.#clock, { ms: turnBudgetMs });
      this.#clock.nextTurn(() => {
        this.#budget = undefined;
      });
    }
    return this.#budget;
  }

  /** Calls `run` in a later turn, after all waiting requests. */
  add(run: () => void): void {
    this.#waiting.push(run);
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    this.#clock.nextTurn(() => this.#run());
  }

  #run(): void {
    this.#isScheduled = false;
    const budget = this.#budgetOfTurn();
    const waiting = this.#waiting;
    this.#waiting = [];
    let done = 0;
    do waiting[done++]?.();
    while (done < waiting.length && !budget.isOver);
    for (const run of this.#waiting.splice(0)) waiting.push(run);
    for (const run of waiting.slice(done)) this.add(run);
  }
}
