import type { Clock, Timer } from "../ports.ts";

interface Waiting {
  readonly dueMs: number;
  readonly fire: () => void;
  cancelled: boolean;
}

/** Microtask rounds between two turns. No chain of awaits in the tests is longer. */
const settleRounds = 200;
const defaultStartWallMs = 1_700_000_000_000;

export interface VirtualClockOptions {
  /** The first value of `nowMs`, by default 0. */
  readonly startMs?: number;
  /** The value of `wallMs` when `nowMs` is 0. */
  readonly startWallMs?: number;
  /** Returns the time that one call of `nowMs` takes. It uses up time budgets, but brings no timer nearer. */
  readonly readingMs?: () => number;
  /** Runs the callbacks of `nextTurn` in place of the test. With `setImmediate`, a test can simply await long work. */
  readonly scheduleTurn?: (run: () => void) => void;
}

/**
 * Virtual time for tests and checkers. Timers fire only when the test advances the time.
 *
 * The asynchronous methods let promises continue between all steps. Code without promises can use `runTurn`, `runTurns`
 * and `advanceSync`.
 */
export class VirtualClock implements Clock {
  readonly #options: VirtualClockOptions;
  readonly #spentMsByTurn = new Map<number, number>();
  #nowMs: number;
  #readingsMs = 0;
  #turnCount = 0;
  #timers: Waiting[] = [];
  #turns: (() => void)[] = [];

  constructor(options: VirtualClockOptions = {}) {
    this.#options = options;
    this.#nowMs = options.startMs ?? 0;
  }

  nowMs(): number {
    this.#readingsMs += this.#options.readingMs?.() ?? 0;
    return this.#nowMs + this.#readingsMs;
  }

  wallMs(): number {
    return (this.#options.startWallMs ?? defaultStartWallMs) + this.#nowMs;
  }

  startTimer(delayMs: number, fire: () => void): Timer {
    const waiting: Waiting = { dueMs: this.#nowMs + Math.max(0, delayMs), fire, cancelled: false };
    this.#timers.push(waiting);
    return {
      cancel: () => {
        waiting.cancelled = true;
      },
    };
  }

  nextTurn(run: () => void): void {
    const counted = (): void => {
      this.#turnCount += 1;
      run();
    };
    const { scheduleTurn } = this.#options;
    if (scheduleTurn === undefined) this.#turns.push(counted);
    else scheduleTurn(counted);
  }

  /** The number of callbacks of `nextTurn` that have run. */
  get turnCount(): number {
    return this.#turnCount;
  }

  /** The number of callbacks that `runTurn` would run. */
  get waitingTurns(): number {
    return this.#turns.length;
  }

  /** The sums of `spend` from one callback of `nextTurn` to the next. Turns without `spend` are left out. */
  get turnsMs(): number[] {
    return [...this.#spentMsByTurn.values()];
  }

  /** Lets time pass during a turn, as if the running code took so long. No timer fires. */
  spend(ms: number): void {
    this.#nowMs += ms;
    this.#spentMsByTurn.set(this.#turnCount, (this.#spentMsByTurn.get(this.#turnCount) ?? 0) + ms);
  }

  /** Runs the waiting callbacks of `nextTurn`, but not those that they add. Returns false if there were none. */
  runTurn(): boolean {
    const turns = this.#turns;
    this.#turns = [];
    for (const run of turns) run();
    return turns.length > 0;
  }

  /** Runs turns until none is left. */
  runTurns(): void {
    while (this.runTurn());
  }

  /** Resolves after `ms` of virtual time. */
  sleep(ms: number): Promise<void> {
    return new Promise((resolve) => this.startTimer(ms, resolve));
  }

  /**
   * Fires all timers that are due within the next `ms` milliseconds, in order. It ends exactly `ms` after its start, even
   * if `spend` or a concurrent call has moved the time further.
   */
  async advance(ms: number): Promise<void> {
    const endMs = this.#nowMs + ms;
    do await this.settle();
    while (this.#fireNext(endMs));
    this.#nowMs = endMs;
  }

  /** Like `advance`, but no promise continues in between. */
  advanceSync(ms: number): void {
    const endMs = this.#nowMs + ms;
    do this.runTurns();
    while (this.#fireNext(endMs));
    this.#nowMs = Math.max(this.#nowMs, endMs);
  }

  /** Advances in small steps until `condition` holds. Throws when `limitMs` have passed before. */
  async until(condition: () => boolean, limitMs = 30_000): Promise<void> {
    const endMs = this.#nowMs + limitMs;
    while (!condition()) {
      if (this.#nowMs >= endMs) throw new Error(`the condition did not hold within ${limitMs} ms of virtual time`);
      await this.advance(10);
    }
  }

  /**
   * Fires timers one by one until `condition` holds, which is checked between all steps.
   *
   * @throws Error with `about` when it does not hold within `limitMs`.
   */
  async runUntil(condition: () => boolean, about: string, limitMs = 60_000): Promise<void> {
    const endMs = this.#nowMs + limitMs;
    for (;;) {
      await this.settle(condition);
      if (condition()) return;
      if (!this.#fireNext(endMs)) throw new Error(`it did not happen within ${limitMs} ms of virtual time: ${about}`);
    }
  }

  /** Fires timers one by one until `promise` has settled. Returns its value or throws its error. */
  async finish<T>(promise: Promise<T>, limitMs = 60_000): Promise<T> {
    let isSettled = false;
    const settled = promise.finally(() => {
      isSettled = true;
    });
    // If the limit is reached first, nobody awaits the promise, and a later rejection must not end the process.
    settled.catch(() => undefined);
    await this.runUntil(() => isSettled, "a promise settles", limitMs);
    return await settled;
  }

  /** Fires the earliest timer. Returns false when none is due by `endMs`. */
  #fireNext(endMs: number): boolean {
    const next = this.#earliest();
    if (next === undefined || next.dueMs > endMs) return false;
    this.#timers.splice(this.#timers.indexOf(next), 1);
    this.#nowMs = Math.max(this.#nowMs, next.dueMs);
    next.fire();
    return true;
  }

  #earliest(): Waiting | undefined {
    let earliest: Waiting | undefined;
    this.#timers = this.#timers.filter((timer) => !timer.cancelled);
    for (const timer of this.#timers) {
      if (earliest === undefined || timer.dueMs < earliest.dueMs) earliest = timer;
    }
    return earliest;
  }

  /** Runs turns of the loop, and promises between them, until no turn is left or `stop` returns true. */
  async settle(stop: () => boolean = () => false): Promise<void> {
    for (;;) {
      for (let i = 0; i < settleRounds && !stop(); i++) await Promise.resolve();
      if (stop() || !this.runTurn()) return;
    }
  }
}
