import { performance } from "node:perf_hooks";
import { type Clock, type Timer, timerMsMax } from "@quorate/base";

/** The running timers. */
class Timers {
  readonly #running: Set<NodeTimer> = new Set();
  /** No timer is due before this time. */
  #earliestMs = Number.POSITIVE_INFINITY;

  add(timer: NodeTimer): void {
    this.#running.add(timer);
    if (timer.dueMs < this.#earliestMs) this.#earliestMs = timer.dueMs;
  }

  delete(timer: NodeTimer): void {
    this.#running.delete(timer);
  }

  /** Fires all timers that are due, in the order of their times. */
  fireDue(nowMs: number): void {
    if (nowMs < this.#earliestMs) return;
    this.#earliestMs = Number.POSITIVE_INFINITY;
    const due: NodeTimer[] = [];
    for (const timer of this.#running) {
      if (timer.dueMs <= nowMs) due.push(timer);
      else if (timer.dueMs < this.#earliestMs) this.#earliestMs = timer.dueMs;
    }
    due.sort((a, b) => a.dueMs - b.dueMs);
    // A timer may cancel another one. If one throws, Node fires the remaining ones.
    for (const timer of due) if (this.#running.has(timer)) timer.fireNow();
  }
}

class NodeTimer implements Timer {
  readonly dueMs: number;
  readonly #fire: () => void;
  readonly #timers: Timers;
  #handle: NodeJS.Timeout;

  constructor(delayMs: number, fire: () => void, timers: Timers) {
    this.dueMs = performance.now() + delayMs;
    this.#fire = fire;
    this.#timers = timers;
    this.#handle = this.#wait(delayMs);
    timers.add(this);
  }

  #wait(delayMs: number): NodeJS.Timeout {
    // Node rounds delays down to whole milliseconds, but the port promises the full delay.
    if (delayMs <= timerMsMax) return setTimeout(() => this.fireNow(), Math.ceil(delayMs));
    return setTimeout(() => {
      this.#handle = this.#wait(delayMs - timerMsMax);
    }, timerMsMax);
  }

  fireNow(): void {
    this.cancel();
    this.#fire();
  }

  cancel(): void {
    clearTimeout(this.#handle);
    this.#timers.delete(this);
  }
}

/**
 * The clock of this machine. A running timer keeps the process alive until it fires or is cancelled.
 *
 * The clock also measures the turns of the event loop. A turn lasts from the first call of `nextTurn` until its work
 * has ended, including garbage collection in between. Timers count as turns too. Waiting for input does not count.
 */
export class NodeClock implements Clock {
  /** Called with the duration of each turn. */
  onTurn: ((ms: number) => void) | undefined;
  /** Called with the delay of each timer. */
  onTimer: ((lateMs: number) => void) | undefined;
  longTurnMs: number | undefined;
  #runs: (() => void)[] = [];
  #spare: (() => void)[] = [];
  #requestedMs = 0;
  readonly #timers: Timers = new Timers();
  #turnMs: number | undefined;
  /**
   * A `setImmediate` is pending. There is never more than one: several would run turns without timers and I/O between
   * them.
   */
  #isScheduled = false;
  readonly #turn = (): void => {
    this.#isScheduled = false;
    this.#runTurn();
  };

  get turnStartedMs(): number | undefined {
    return this.#turnMs;
  }

  nowMs(): number {
    return performance.now();
  }

  wallMs(): number {
    return Date.now();
  }

  startTimer(delayMs: number, fire: () => void): Timer {
    const measured = (): void => {
      const startedMs = performance.now();
      this.onTimer?.(startedMs - timer.dueMs);
      fire();
      this.onTurn?.(performance.now() - startedMs);
    };
    const timer = new NodeTimer(delayMs, measured, this.#timers);
    return timer;
  }

  nextTurn(run: () => void): void {
    if (this.#runs.length === 0) this.#requestedMs = performance.now();
    this.#runs.push(run);
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    setImmediate(this.#turn);
  }

  turnNow(): void {
    if (this.#turnMs !== undefined) return;
    this.#timers.fireDue(performance.now());
    this.#runTurn();
  }

  #runTurn(): void {
    if (this.#runs.length === 0) return;
    const runs = this.#runs;
    const requestedMs = this.#requestedMs;
    this.#runs = this.#spare;
    this.#turnMs = requestedMs;
    let at = 0;
    try {
      while (at < runs.length) (runs[at++] as () => void)();
    } finally {
      // If one function throws, the remaining ones run in the next turn.
      for (; at < runs.length; at++) this.nextTurn(runs[at] as () => void);
      runs.length = 0;
      this.#spare = runs;
      this.#turnMs = undefined;
    }
    this.onTurn?.(performance.now() - requestedMs);
  }
}
