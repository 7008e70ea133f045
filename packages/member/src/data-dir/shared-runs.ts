import { KvError } from "@quorate/api";
import { type Clock, SharedResult } from "@quorate/base";

/** Default for the maximum number of different runs that wait. */
const waitingMaxDefault = 16;

/**
 * Runs expensive reads one after the other. Equal requests share one run that has not started yet. So any number of
 * requests needs no more time in a turn than one.
 */
export class SharedRuns<Key extends bigint | number | string, Result> {
  readonly #clock: Clock;
  readonly #run: (key: Key) => Promise<Result>;
  readonly #waitingMax: number;
  /** By the text of the key. Clients could choose numbers that make a `Map` slow. */
  readonly #waiting: Map<string, SharedResult<Result>> = new Map();
  #last: Promise<unknown> = Promise.resolve();

  constructor(clock: Clock, run: (key: Key) => Promise<Result>, waitingMax: number = waitingMaxDefault) {
    this.#clock = clock;
    this.#run = run;
    this.#waitingMax = waitingMax;
  }

  /** Returns the result of a run that starts after this call. Rejects with `KvError` if too many are waiting. */
  async request(key: Key): Promise<Result> {
    const id = `#${key}`;
    const shared = this.#waiting.get(id);
    if (shared !== undefined) return await shared.wait();
    if (this.#waiting.size >= this.#waitingMax) throw new KvError("tooManyRequests");
    const result = this.#last.then(() => {
      this.#waiting.delete(id);
      return this.#run(key);
    });
    const run = new SharedResult(this.#clock, result);
    this.#waiting.set(id, run);
    this.#last = result.catch(() => undefined);
    return await run.wait();
  }
}
