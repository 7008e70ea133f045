import type { AnswerReservation, ResponseLimiter, Lane, UnaryCall } from "@quorate/base";

/**
 * The memory for a response that is not built in slices. If the budget is full, a read drops its result, and runs again
 * when the memory is reserved. A later result is as linearizable as the first one. A write waits before it is proposed.
 */
export class ResponseBudget {
  readonly #reservation: AnswerReservation;
  #bytes = 0;

  /** @param resume called when a call that was not admitted has its memory. It may be cancelled by then. */
  constructor({ peer }: UnaryCall, answers: ResponseLimiter, lane: Lane, resume: () => void) {
    this.#reservation = answers.open(() => lane.start(resume, peer), peer);
  }

  /** @returns false if a response of `bytes` must wait. */
  admits(bytes: number): boolean {
    // A result that grows a little each time must not wait for ever.
    if (bytes <= 2 * this.#bytes) return true;
    const hasRoom = this.#reservation.grow(bytes - this.#bytes);
    this.#bytes = bytes;
    if (!hasRoom) this.#reservation.wait();
    return hasRoom;
  }

  close(): void {
    this.#reservation.close();
  }
}
