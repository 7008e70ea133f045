import type { EventScheduler } from "../time/scheduler.ts";

/** The link from one machine to another, with its faults. All of them can change at any time. */
export class Link {
  /** Messages are lost, and no side is notified. */
  cut = false;
  /** Messages are lost, but both sides consider the connection alive. */
  halfOpen = false;
  /** Lost messages per 1,000. */
  loss = 0;
  duplicate = 0;
  reorder = 0;
  delayUs = 0;
  delayJitterUs = 0;
  /** Bandwidth; 0 for no limit. */
  bytesPerMs = 0;
  /** Times of the last cut, and of the last repair or reset. */
  cutUs = 0;
  repairedUs = 0;
  /** Number of the connection. Messages of earlier connections are lost. */
  connection = 0;
  readonly #scheduler: EventScheduler;
  /** Arrival time of the last message in each stream. Appends have their own stream. */
  readonly #lastUs: [number, number] = [0, 0];
  #busyUntilUs = 0;

  constructor(scheduler: EventScheduler) {
    this.#scheduler = scheduler;
  }

  setCut(cut: boolean): void {
    if (cut === this.cut) return;
    this.cut = cut;
    if (cut) this.cutUs = this.#scheduler.nowUs;
    else this.repairedUs = this.#scheduler.nowUs;
  }

  /** Breaks the connection. Messages on their way are lost, and both sides know it. */
  reset(): void {
    this.connection += 1;
    this.repairedUs = this.#scheduler.nowUs;
  }

  /**
   * Returns the arrival time of a message that is sent now. It arrives after all earlier messages of its stream, unless
   * it is `outOfOrder`.
   */
  arrivalUs(travelUs: number, bytes: number, stream: 0 | 1, outOfOrder: boolean): number {
    const { nowUs } = this.#scheduler;
    let startUs = nowUs;
    if (this.bytesPerMs > 0) {
      startUs = Math.max(nowUs, this.#busyUntilUs) + Math.ceil((bytes * 1000) / this.bytesPerMs);
      this.#busyUntilUs = startUs;
    }
    const atUs = startUs + travelUs;
    if (outOfOrder) return atUs;
    const orderedUs = Math.max(atUs, this.#lastUs[stream] + 1);
    this.#lastUs[stream] = orderedUs;
    return orderedUs;
  }

  /** Ends all faults of the link. */
  repair(): void {
    this.setCut(false);
    this.halfOpen = false;
    this.loss = 0;
    this.duplicate = 0;
    this.reorder = 0;
    this.delayUs = 0;
    this.delayJitterUs = 0;
    this.bytesPerMs = 0;
    this.#busyUntilUs = 0;
    this.#lastUs[0] = 0;
    this.#lastUs[1] = 0;
  }
}
