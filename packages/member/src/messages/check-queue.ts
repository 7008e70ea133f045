/** If messages of this size wait together, further ones are refused. */
const waitingBytesMax = 64 * 1024 * 1024;

/** Runs the checks of large messages one after the other, because each can need several turns. */
export class CheckQueue {
  #last: Promise<unknown> = Promise.resolve();
  #waitingBytes = 0;

  /**
   * @param bytes size of the message.
   * @param check called after all earlier checks. If it rejects, so does the returned promise.
   * @returns undefined if too many messages wait.
   */
  run<T>(bytes: number, check: () => Promise<T>): Promise<T> | undefined {
    if (this.#waitingBytes > 0 && this.#waitingBytes + bytes > waitingBytesMax) return undefined;
    this.#waitingBytes += bytes;
    const done = this.#last.then(check).finally(() => {
      this.#waitingBytes -= bytes;
    });
    // The next message does not depend on the outcome.
    this.#last = done.catch(() => undefined);
    return done;
  }
}
