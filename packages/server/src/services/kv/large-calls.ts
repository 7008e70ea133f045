import { type Call, type Lane, type Steps, unfinished } from "@quorate/base";

/** Number of waiting requests that keep the result of their first part, which can be megabytes. The others begin again. */
const begunMax = 64;
/** While this number of large outcomes waits, no further ones should be made. Each can have a gigabyte. */
const outcomesMax = 4;

/** Further entries wait for the responses to committed ones. Other responses have their data in memory already. */
const ranks = { outcome: 0, response: 1, request: 2 } as const;

/**
 * Does the work of large calls in parts. Each call starts at once, so small ones do not wait. The rest is done one call
 * after the other, so that only one large response is built at a time.
 */
export class LargeCalls {
  readonly #lane: Lane;
  readonly #fail: (call: Call, error: unknown) => void;
  readonly #onFull: (isFull: boolean) => void;
  readonly #waiting = { outcome: 0, response: 0, request: 0 };

  /**
   * @param fail receives an error of the work or of its `done`.
   * @param onFull called when too many large outcomes wait, and again when they do not any more.
   */
  constructor(lane: Lane, fail: (call: Call, error: unknown) => void, onFull: (isFull: boolean) => void) {
    this.#lane = lane;
    this.#fail = fail;
    this.#onFull = onFull;
  }

  /** @param begin starts the work. For a request, it is called again if many others wait. */
  start<T>(kind: keyof typeof ranks, call: Call, begin: () => Steps<T>, done: (result: T) => void): void {
    let steps = begin();
    if (this.#step(call, steps, done)) return;
    if (kind === "request" && this.#waiting.request >= begunMax) {
      steps.return(undefined as T);
      steps = begin();
    }
    if (++this.#waiting[kind] === outcomesMax && kind === "outcome") this.#onFull(true);
    this.#lane.finish(() => {
      if (!this.#step(call, steps, done)) return unfinished;
      if (this.#waiting[kind]-- === outcomesMax && kind === "outcome") this.#onFull(false);
      return undefined;
    }, ranks[kind]);
  }

  /** Does the next part. @returns whether the work is complete. */
  #step<T>(call: Call, steps: Steps<T>, done: (result: T) => void): boolean {
    if (call.cancelled) {
      steps.return(undefined as T);
      // Tells the call that nothing runs for it any more. Otherwise it would count as abandoned for ever.
      call.onCancel(() => undefined);
      return true;
    }
    try {
      const part = steps.next();
      if (part.done === true) done(part.value);
      return part.done === true;
    } catch (error) {
      this.#fail(call, error);
      return true;
    }
  }
}
