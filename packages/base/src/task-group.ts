import type { Clock, Timer } from "./ports.ts";

/** One run of a job. @returns the pause in milliseconds before the next run may start. */
export type JobRun = () => Promise<number | void>;

/** Work that has at most one run at a time for each key (single flight). */
export interface Job<Key = void> {
  /** Starts a run, unless the last one for this key is still running or pausing. */
  run(work: JobRun, key: Key): void;
  /** Tells whether `run` would start a run now. */
  isDue(key: Key): boolean;
  /** Ends the pauses of all keys. A run that has not ended yet still gets its pause. */
  wake(): void;
}

function rethrow(error: unknown): never {
  throw error;
}

/**
 * Owns background work: timers, loops and jobs (structured concurrency).
 *
 * `stop` cancels all timers, and no job starts afterwards. Work that is already running continues until its next `sleep`,
 * which then never resolves. So a loop needs no flag of its own, but it must not hold a resource while it sleeps.
 */
export class TaskGroup {
  readonly #clock: Clock;
  readonly #onFailure: (error: unknown) => void;
  readonly #timers: Set<Timer> = new Set();
  #isStopped = false;

  /** @param onFailure gets each error with which a task or a job rejects. By default, that is an unhandled rejection. */
  constructor(clock: Clock, onFailure: (error: unknown) => void = rethrow) {
    this.#clock = clock;
    this.#onFailure = onFailure;
  }

  get isStopped(): boolean {
    return this.#isStopped;
  }

  stop(): void {
    this.#isStopped = true;
    for (const timer of this.#timers) timer.cancel();
    this.#timers.clear();
  }

  /** Lets `task` run in the background, and reports its failure. */
  spawn(task: Promise<unknown>): void {
    task.catch(this.#onFailure);
  }

  /** Calls `fire` once, unless the timer is cancelled or the group stops before. */
  after(delayMs: number, fire: () => void): Timer {
    if (this.#isStopped) return { cancel: () => undefined };
    const timer = this.#clock.startTimer(delayMs, () => {
      this.#timers.delete(timer);
      fire();
    });
    this.#timers.add(timer);
    return {
      cancel: () => {
        this.#timers.delete(timer);
        timer.cancel();
      },
    };
  }

  /** Calls `fire` with a pause of `intervalMs` before each call. A call that is late is not made up for. */
  every(intervalMs: number, fire: () => void): void {
    this.after(intervalMs, () => {
      fire();
      this.every(intervalMs, fire);
    });
  }

  /** Like `every`, but the pause starts when the last run has ended. A failure is reported, and the next run follows. */
  repeat(intervalMs: number, work: () => Promise<unknown>): void {
    this.after(intervalMs, () => this.spawn(work().finally(() => this.repeat(intervalMs, work))));
  }

  sleep(ms: number): Promise<void> {
    return new Promise((resolve) => void this.after(ms, resolve));
  }

  /** Polls a condition. Never resolves if the group stops before the condition holds. */
  async until(isDone: () => boolean, pollMs: number): Promise<void> {
    while (!isDone()) await this.sleep(pollMs);
  }

  /** Returns a new job. After a run has failed, the job starts no further run for that key. */
  job<Key = void>(): Job<Key> {
    const running = new Set<Key>();
    const pausedUntilMs = new Map<Key, number>();
    const isDue = (key: Key): boolean =>
      !this.#isStopped && !running.has(key) && this.#clock.nowMs() >= (pausedUntilMs.get(key) ?? 0);
    const runOnce = async (work: JobRun, key: Key): Promise<void> => {
      running.add(key);
      const pauseMs = (await work()) ?? 0;
      running.delete(key);
      const nowMs = this.#clock.nowMs();
      // Some keys never run again, for example the ID of a removed member.
      for (const [other, untilMs] of pausedUntilMs) if (untilMs <= nowMs) pausedUntilMs.delete(other);
      if (pauseMs > 0) pausedUntilMs.set(key, nowMs + pauseMs);
    };
    return {
      run: (work, key) => {
        if (isDue(key)) this.spawn(runOnce(work, key));
      },
      isDue,
      wake: () => pausedUntilMs.clear(),
    };
  }
}
