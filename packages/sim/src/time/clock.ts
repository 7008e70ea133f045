import type { Clock, Timer } from "@quorate/base";
import type { RandomStream } from "./random-stream.ts";
import { EventKind, type EventScheduler, type SimProcess } from "./scheduler.ts";

/** Initial time of all wall clocks: 2023-11-14. */
export const startWallMs = 1_700_000_000_000;

/**
 * The clocks of a machine. The monotonic clock can drift, the wall clock can be set, and both outlive the processes.
 */
export class MachineTime {
  readonly #scheduler: EventScheduler;
  #baseUs = 0;
  #baseLocalUs = 0;
  /** Microseconds of the local clock per real microsecond. */
  #rate: number;
  #wallOffsetMs = 0;
  #asleepUntilUs = 0;

  constructor(scheduler: EventScheduler, ratePpm: number) {
    this.#scheduler = scheduler;
    this.#rate = 1 + ratePpm / 1_000_000;
    this.#baseLocalUs = 1_000_000;
  }

  get rate(): number {
    return this.#rate;
  }

  localUs(atUs: number = this.#scheduler.nowUs): number {
    return this.#baseLocalUs + (atUs - this.#baseUs) * this.#rate;
  }

  wallMs(): number {
    return Math.floor(startWallMs + this.#wallOffsetMs + this.#scheduler.nowUs / 1000);
  }

  /** Changes the speed of the clock from now on. */
  setRate(ratePpm: number): void {
    this.#baseLocalUs = this.localUs();
    this.#baseUs = this.#scheduler.nowUs;
    this.#rate = 1 + ratePpm / 1_000_000;
  }

  /** Moves the wall clock forward or back. */
  jump(ms: number): void {
    this.#wallOffsetMs += ms;
  }

  /** Suspends the machine: its monotonic clock stops from now until `untilUs`. */
  sleep(untilUs: number): void {
    const fromUs = Math.max(this.#scheduler.nowUs, this.#asleepUntilUs);
    if (untilUs <= fromUs) return;
    this.#asleepUntilUs = untilUs;
    this.#baseLocalUs -= (untilUs - fromUs) * this.#rate;
  }
}

/** Duration of a turn of the event loop, and delay of its timers. */
export interface LoopSpeed {
  turnUs: number;
  readonly turnJitterUs: number;
  readonly timerJitterUs: number;
}

/** The clock of one process. */
export class ProcessClock implements Clock {
  readonly #scheduler: EventScheduler;
  readonly #process: SimProcess;
  readonly #time: MachineTime;
  readonly #random: RandomStream;
  readonly #speed: LoopSpeed;
  #lastMs = 0;

  constructor(
    scheduler: EventScheduler,
    process: SimProcess,
    time: MachineTime,
    random: RandomStream,
    speed: LoopSpeed,
  ) {
    this.#scheduler = scheduler;
    this.#process = process;
    this.#time = time;
    this.#random = random;
    this.#speed = speed;
  }

  nowMs(): number {
    // The clock of a process must not go back after the machine was suspended.
    this.#lastMs = Math.max(this.#lastMs, this.#time.localUs() / 1000);
    return this.#lastMs;
  }

  wallMs(): number {
    return this.#time.wallMs();
  }

  startTimer(delayMs: number, fire: () => void): Timer {
    const jitterUs = this.#speed.timerJitterUs === 0 ? 0 : this.#random.below(this.#speed.timerJitterUs + 1);
    const delayUs = Math.ceil((Math.max(0, delayMs) * 1000) / this.#time.rate) + 1 + jitterUs;
    const event = this.#scheduler.after(delayUs, EventKind.timer, this.#process, fire);
    return {
      cancel: () => {
        event.cancelled = true;
      },
    };
  }

  nextTurn(run: () => void): void {
    const { turnUs, turnJitterUs } = this.#speed;
    const delayUs = turnUs + (turnJitterUs === 0 ? 0 : this.#random.below(turnJitterUs + 1));
    this.#scheduler.after(delayUs, EventKind.turn, this.#process, run);
  }
}
