/** Healthy disks have pauses too, so a shorter election timeout counts as this one. */
const timeoutMsMin = 500;

/**
 * Measures how long one operation of a disk has been running. It counts heartbeat intervals, so that a pause of the process
 * does not look like a fault of the disk.
 */
export class DiskWait {
  ms = 0;
  /** An operation is *overdue* after this time, which is an election timeout. */
  readonly timeoutMs: number;
  readonly #heartbeatMs: number;
  #operation: unknown;

  constructor({ electionMs, heartbeatMs }: Readonly<Record<"electionMs" | "heartbeatMs", number>>) {
    this.timeoutMs = Math.max(timeoutMsMin, electionMs);
    this.#heartbeatMs = heartbeatMs;
  }

  get isOverdue(): boolean {
    return this.ms >= this.timeoutMs;
  }

  /** @param operation any value that identifies the running operation, or undefined if none runs. */
  onTick(operation: unknown): void {
    this.ms = operation !== undefined && operation === this.#operation ? this.ms + this.#heartbeatMs : 0;
    this.#operation = operation;
  }
}
