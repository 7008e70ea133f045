import type { AnswerReservation, Answers, Lane, UnaryCall } from "@quorate/base";

/**
 * The memory for the response of a read that is not built in slices. If the budget is full, the read drops its result,
 * and runs again when the memory is reserved. A later result is as linearizable as the first one.
 */
export class ReadBudget {
  readonly #reservation: AnswerReservation;
  readonly #call: UnaryCall;
  #bytes = 0;

  constructor(call: UnaryCall, answers: Answers, lane: Lane, readAgain: () => void) {
    const resume = (): void => {
      if (!call.cancelled) readAgain();
    };
    this.#call = call;
    this.#reservation = answers.open(() => lane.start(resume, call.peer), call.peer);
    call.onCancel(() => this.close());
  }

  /** @returns false if the caller must drop its result of `bytes`. */
  admits(bytes: number): boolean {
    if (this.#call.cancelled) return false;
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
