import type { AnswerReservation, ResponseLimiter, StreamCall } from "@quorate/base";
import type { EventBatch } from "@quorate/watch";

/** Smaller batches never wait. A stream takes only a few of them while its client does not read. */
const smallBatchBytes = 16 * 1024;

/**
 * Lets the events of one stream wait while there is no memory for responses.
 *
 * Each watcher that catches up gets its own batches of about 1 MiB, and hundreds of clients can resume together. A batch
 * that must wait is dropped. Its watcher reads it from the history again when the memory is reserved.
 */
export class EventBudget {
  readonly #stream: StreamCall;
  readonly #answers: ResponseLimiter;
  readonly #resume: () => void;
  /** Defined from the refusal of a batch until the next batch. */
  #reservation: AnswerReservation | undefined;
  /** True until the memory is reserved. */
  isWaiting = false;

  /** @param resume called when the next batch will be admitted. */
  constructor(stream: StreamCall, answers: ResponseLimiter, resume: () => void) {
    this.#stream = stream;
    this.#answers = answers;
    this.#resume = resume;
  }

  admits(batch: EventBatch): boolean {
    if (this.#reservation === undefined && this.#lacksMemory(batch)) {
      this.#reservation = this.#answers.open(() => {
        this.isWaiting = false;
        this.#resume();
      }, this.#stream.peer);
      this.isWaiting = !this.#reservation.grow(batch.byteLength);
      if (this.isWaiting) this.#reservation.wait();
    }
    return !this.isWaiting;
  }

  #lacksMemory(batch: EventBatch): boolean {
    if (batch.byteLength <= smallBatchBytes || !this.#answers.isFull) return false;
    return this.#stream.copiesMessages === true || !this.#answers.holds(batch.parts);
  }

  /** Frees the reservation. Call this when a batch was sent, and when the expected batch may never come. */
  release(): void {
    this.#reservation?.close();
    this.#reservation = undefined;
    this.isWaiting = false;
  }
}
