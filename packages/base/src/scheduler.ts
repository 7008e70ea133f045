import { FairQueue } from "./fair-queue.ts";
import { Fifo } from "./fifo.ts";
import type { Clock } from "./ports.ts";
import type { Steps } from "./steps.ts";
import { type Budget, budgets, type LaneBudget, TurnBudget } from "./turn-budget.ts";

/** `act` can resolve a promise. The work that waits for this promise is not part of the measured time. */
const itemsPerTurn = 256;

/** Work of a lower rank comes first. */
export type Rank = 0 | 1 | 2;
const lastRank = 2;
export const unfinished: unique symbol = Symbol("unfinished");

/**
 * Work that shares one budget in each turn, first in, first out. If each piece had a budget of its own, a thousand of them
 * would make one turn very long. Work can have an `owner`, such as its connection. Owners get fair queuing.
 */
export class Lane {
  readonly #clock: Clock;
  readonly #budget: LaneBudget;
  /** By rank. Work that returns `unfinished` stays first in its queue. */
  readonly #waiting: readonly FairQueue<() => unknown>[] = [new FairQueue(), new FairQueue(), new FairQueue()];
  #length = 0;
  /** How many of them may still run in this turn. Work that is added meanwhile waits for the next one. */
  #left = 0;
  readonly #waitingJobs: Fifo<() => void> = new Fifo();
  #jobs = 0;
  #isScheduled = false;
  /** The time and the number of starts since the first work of this turn. */
  #time: TurnBudget | undefined;
  #starts = 0;

  constructor(clock: Clock, budget: LaneBudget) {
    this.#clock = clock;
    this.#budget = budget;
  }

  /** Tells whether the caller may work now. Otherwise it calls `continue`. */
  tryStart(): boolean {
    if (this.#budget.ms !== undefined) this.#schedule();
    if (this.#length > 0 || this.#isUsedUp) return false;
    // A few callers need no turn. Their starts count until the next one.
    if (++this.#starts === this.#budget.startsMax) this.#schedule();
    return true;
  }

  /** Calls `run` now if this turn has room for it, otherwise in a later turn. */
  start(run: () => void, owner?: object): void {
    if (this.tryStart()) run();
    else this.continue(run, owner);
  }

  /** Calls `run` in a later turn, after all waiting work of its owner. */
  continue(run: () => void, owner?: object): void {
    this.finish(run, lastRank, owner);
  }

  /**
   * Calls `step` in later turns until it does not return `unfinished`. Later work of the same or a higher rank waits that
   * long, so only one piece has intermediate results.
   */
  finish(step: () => unknown, rank: Rank, owner?: object): void {
    this.#waiting[rank]?.push(step, owner);
    this.#length += 1;
    this.#schedule();
  }

  /** @returns undefined if the caller may work now. Otherwise it must wait for this promise. */
  enter(owner?: object): Promise<void> | undefined {
    return this.tryStart() ? undefined : new Promise((resolve) => this.continue(resolve, owner));
  }

  /** Does a job in as many turns as it needs. @param slice its time in one turn. */
  run<T>(steps: Steps<T>, slice: Budget = budgets.slice): Promise<T> {
    return new Promise((resolve, reject) => {
      const run = (): void => {
        try {
          const time = new TurnBudget(this.#clock, slice);
          let next = steps.next();
          while (next.done !== true && !time.isOver) next = steps.next();
          if (next.done !== true) return this.continue(run);
          resolve(next.value);
        } catch (error) {
          reject(error as Error);
        }
        this.#endJob();
      };
      if (this.#jobs === this.#budget.jobsMax) return this.#waitingJobs.push(run);
      this.#jobs += 1;
      this.start(run);
    });
  }

  /** Calls `act` for each item, in order: for the first ones at once, and for the others in later turns if it takes long. */
  each<T>(items: readonly T[], act: (item: T) => void): void {
    let done = 0;
    const run = (): void => {
      const time = new TurnBudget(this.#clock, budgets.slice);
      while (done < items.length) {
        act(items[done++] as T);
        if (done < items.length && (done % itemsPerTurn === 0 || time.isOver)) return this.continue(run);
      }
    };
    run();
  }

  #endJob(): void {
    const following = this.#waitingJobs.shift();
    if (following === undefined) this.#jobs -= 1;
    else {
      // It has waited already, so it may use the rest of this turn.
      this.#left += 1;
      this.continue(following);
    }
  }

  get #isUsedUp(): boolean {
    return this.#starts === this.#budget.startsMax || this.#time?.isOver === true;
  }

  /** Begins the budget of this turn, and ends it in the next one. */
  #schedule(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    if (this.#budget.ms !== undefined) this.#time = new TurnBudget(this.#clock, this.#budget as Budget);
    this.#clock.nextTurn(() => this.#runTurn());
  }

  #runTurn(): void {
    this.#isScheduled = false;
    this.#starts = 0;
    this.#left = this.#length;
    if (this.#left === 0) return;
    this.#schedule();
    do {
      this.#starts += 1;
      const queue = this.#waiting.find(({ isEmpty }) => !isEmpty);
      let result: unknown;
      // Running work does not wait, so it can start more if the turn has room.
      this.#length -= 1;
      try {
        result = queue?.first?.();
      } finally {
        if (result === unfinished) this.#length += 1;
        else {
          queue?.shift();
          this.#left -= 1;
        }
      }
    } while (this.#left > 0 && !this.#isUsedUp);
  }
}

type LaneName = keyof typeof budgets.lanes;

/** Spreads long work over the turns of one event loop, so that heartbeats are not late. A process has one of them. */
export type Scheduler = Readonly<Record<LaneName, Lane>> & { readonly clock: Clock };

export function newScheduler(clock: Clock): Scheduler {
  const lanes = Object.entries(budgets.lanes).map(([name, budget]) => [name, new Lane(clock, budget)]);
  return { ...(Object.fromEntries(lanes) as Record<LaneName, Lane>), clock };
}
