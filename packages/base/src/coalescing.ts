import type { Lane, Scheduler } from "./scheduler.ts";

export interface RunCaller<Result, Question = undefined> {
  readonly question: Question;
  resolve(result: Result): void;
  reject(error: unknown): void;
}

/** One run. It gets the callers that still wait for it. */
export type CoalescedRun<Result, Question = undefined> = (
  callers: ReadonlySet<RunCaller<Result, Question>>,
) => Promise<Result>;

/**
 * Runs expensive work for many callers. A run starts after all its callers have come, so its result is new enough for each
 * of them. Callers with the same key that come meanwhile share the next run.
 */
export class Coalescer<Result, Question = undefined> {
  readonly #lane: Lane;
  readonly #isSerial: boolean;
  /** The callers of the runs that have not started, by key. */
  readonly #waiting: Map<string, Set<RunCaller<Result, Question>>> = new Map();
  /** The end of the last run of each queue. */
  readonly #last: Map<string, Promise<void>> = new Map();

  /** @param order whether runs with different keys wait for each other too. */
  constructor(scheduler: Scheduler, order: "serial" | "parallel" = "serial") {
    this.#lane = scheduler.waiters;
    this.#isSerial = order === "serial";
  }

  get isRunning(): boolean {
    return this.#last.size > 0;
  }

  /** Tells whether a caller with this key would need a further run, although `runsMax` of them wait. */
  isFull(key: string, runsMax: number): boolean {
    return this.#waiting.size >= runsMax && !this.#waiting.has(key);
  }

  /** @param run used if this caller is the first one of its run. */
  ask(key: string, run: CoalescedRun<Result, Question>, question?: Question): Promise<Result> {
    return new Promise((resolve, reject) => this.join(key, run, { question: question as Question, resolve, reject }));
  }

  /** Like `ask`. @returns a function that ends the wait, and frees its memory. */
  join(key: string, run: CoalescedRun<Result, Question>, caller: RunCaller<Result, Question>): () => void {
    const waiting = this.#waiting.get(key);
    const callers = (waiting ?? new Set()).add(caller);
    if (waiting === undefined) {
      const queue = this.#isSerial ? "" : key;
      const start = (): Promise<void> => this.#run(key, run, callers);
      this.#waiting.set(key, callers);
      const last = (this.#last.get(queue)?.then(start) ?? start()).then(() => {
        if (this.#last.get(queue) === last) this.#last.delete(queue);
      });
      this.#last.set(queue, last);
    }
    return () => callers.delete(caller);
  }

  async #run(
    key: string,
    run: CoalescedRun<Result, Question>,
    callers: Set<RunCaller<Result, Question>>,
  ): Promise<void> {
    this.#waiting.delete(key);
    let settle: (caller: RunCaller<Result, Question>) => void;
    try {
      const result = await run(callers);
      settle = (caller) => caller.resolve(result);
    } catch (error) {
      settle = (caller) => caller.reject(error);
    }
    for (const caller of callers) this.#lane.start(() => callers.delete(caller) && settle(caller));
  }
}
