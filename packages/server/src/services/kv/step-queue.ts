import { type Clock, Fifo, type Steps, TurnBudget, type UnaryCall } from "@quorate/base";

/** Time budget for large requests in one turn. */
const turnBudgetMs = 2;
/** The part of this time that they get even if other work has already used up the turn. Finished responses free memory. */
const guaranteedMs = 1;
/** Number of waiting requests that keep the result of their first part, which can be megabytes. The others begin again. */
const begunMax = 64;
/** While this number of large outcomes waits, no further ones should be made. Each can have a gigabyte. */
const outcomesMax = 4;

/** The work for one call. */
class Work<T> {
  readonly #call: UnaryCall;
  readonly #done: (result: T) => void;
  readonly #fail: (error: unknown) => void;
  #steps: Steps<T>;

  constructor(call: UnaryCall, steps: Steps<T>, done: (result: T) => void, fail: (error: unknown) => void) {
    this.#call = call;
    this.#steps = steps;
    this.#done = done;
    this.#fail = fail;
  }

  /** Drops what was done so far. */
  beginAgain(steps: Steps<T>): void {
    this.#steps.return(undefined as T);
    this.#steps = steps;
  }

  /** Does the next part. @returns whether the work is complete. */
  next(): boolean {
    if (this.#call.cancelled) {
      this.#steps.return(undefined as T);
      // Tells the call that nothing runs for it any more. Otherwise it would count as abandoned for ever.
      this.#call.onCancel(() => undefined);
      return true;
    }
    try {
      const part = this.#steps.next();
      if (part.done === true) this.#done(part.value);
      return part.done === true;
    } catch (error) {
      this.#fail(error);
      return true;
    }
  }
}

/**
 * Does the work of large requests in parts, over several turns of the loop. Each request starts at once, so small ones
 * do not wait. The rest is done one request after the other, so that only one large response is built at a time.
 */
export class StepQueue {
  readonly #clock: Clock;
  readonly #requests: Fifo<Pick<Work<unknown>, "next">> = new Fifo();
  /** They come before requests, because their data is in memory already. */
  readonly #responses: Fifo<Pick<Work<unknown>, "next">> = new Fifo();
  /** The responses to committed entries. They come first, because further entries wait for them. */
  readonly #outcomes: Fifo<Pick<Work<unknown>, "next">> = new Fifo();
  #isScheduled = false;
  readonly #onFull: (isFull: boolean) => void;

  /** @param onFull called when too many large outcomes wait, and again when they do not any more. */
  constructor(clock: Clock, onFull: (isFull: boolean) => void = () => undefined) {
    this.#clock = clock;
    this.#onFull = onFull;
  }

  /**
   * Checks or reads a request.
   *
   * @param begin starts the work. May be called again, if many other requests wait.
   * @param done receives the result. @param fail receives an error of the work or of `done`.
   */
  start<T>(call: UnaryCall, begin: () => Steps<T>, done: (result: T) => void, fail: (error: unknown) => void): void {
    const work = new Work(call, begin(), done, fail);
    if (work.next()) return;
    if (this.#requests.length >= begunMax) work.beginAgain(begin());
    this.#requests.push(work);
    this.#schedule();
  }

  /**
   * Encodes a response. The other parameters are those of `start`.
   *
   * @param isOutcome whether it is the outcome of a committed entry.
   */
  encode<T>(
    call: UnaryCall,
    steps: Steps<T>,
    isOutcome: boolean,
    done: (result: T) => void,
    fail: (error: unknown) => void,
  ): void {
    const work = new Work(call, steps, done, fail);
    if (work.next()) return;
    (isOutcome ? this.#outcomes : this.#responses).push(work);
    if (isOutcome && this.#outcomes.length === outcomesMax) this.#onFull(true);
    this.#schedule();
  }

  #schedule(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    this.#clock.nextTurn(() => this.#run());
  }

  #run(): void {
    this.#isScheduled = false;
    const budget = new TurnBudget(this.#clock, { ms: turnBudgetMs, leastMs: guaranteedMs });
    do {
      const queue = [this.#outcomes, this.#responses].find(({ length }) => length > 0) ?? this.#requests;
      if (queue.first === undefined) return;
      if (queue.first.next()) {
        queue.shift();
        if (queue === this.#outcomes && queue.length === outcomesMax - 1) this.#onFull(false);
      }
    } while (!budget.isOver);
    if (this.#outcomes.length + this.#responses.length + this.#requests.length > 0) this.#schedule();
  }
}
