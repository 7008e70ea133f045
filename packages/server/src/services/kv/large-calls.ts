import { type Call, type Lane, type MemoryBudget, type Steps, unfinished } from "@quorate/base";

/** The estimated memory of a request after its first part. */
const firstPartBytes = 2 * 1024 * 1024;

/** Further entries wait for the responses to committed ones. Other responses have their data in memory already. */
const ranks = { outcome: 0, response: 1, request: 2 } as const;

/**
 * Does the work of large calls in parts. Each call starts at once, so small ones do not wait. The rest is done one call
 * after the other, so that only one large response is built at a time.
 *
 * The calls that wait share a memory budget. If it is full, a request drops its first part and begins again later,
 * and an outcome holds back further entries.
 */
export class LargeCalls {
  readonly #lane: Lane;
  readonly #fail: (call: Call, error: unknown) => void;
  readonly #onFull: (isFull: boolean) => void;
  readonly #memory: MemoryBudget;
  #outcomes = 0;
  #isFull = false;

  /**
   * @param fail receives an error of the work or of its `done`.
   * @param onFull called when outcomes wait while the memory budget is exceeded, and again when this has ended.
   */
  constructor(
    lane: Lane,
    memory: MemoryBudget,
    fail: (call: Call, error: unknown) => void,
    onFull: (isFull: boolean) => void,
  ) {
    this.#lane = lane;
    this.#memory = memory;
    this.#fail = fail;
    this.#onFull = onFull;
  }

  /**
   * @param begin starts the work. For a request, it is called again if the memory budget has no room.
   * @param bytes the memory that the work needs while it waits.
   */
  start<T>(
    kind: keyof typeof ranks,
    call: Call,
    begin: () => Steps<T>,
    done: (result: T) => void,
    bytes: number = firstPartBytes,
  ): void {
    let steps = begin();
    if (this.#step(call, steps, done)) return;
    const beginsAgain = kind === "request" && !this.#memory.hasRoom(bytes);
    if (beginsAgain) {
      steps.return(undefined as T);
      steps = begin();
    }
    const heldBytes = beginsAgain ? 0 : bytes;
    const outcomes = kind === "outcome" ? 1 : 0;
    this.#count(heldBytes, outcomes);
    this.#lane.finish(
      () => {
        if (!this.#step(call, steps, done)) return unfinished;
        this.#count(-heldBytes, -outcomes);
        return undefined;
      },
      ranks[kind],
      call.peer,
    );
  }

  #count(bytes: number, outcomes: number): void {
    this.#memory.add(bytes);
    this.#outcomes += outcomes;
    const isFull = this.#outcomes > 0 && this.#memory.bytes > this.#memory.bytesMax;
    if (isFull === this.#isFull) return;
    this.#isFull = isFull;
    this.#onFull(isFull);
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
