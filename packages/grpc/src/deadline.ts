/**
 * Deadlines of many calls with a single timer. This is a timing wheel: each slot is a doubly linked list of the calls
 * that end in the same tick. Adding and removing take constant time.
 */
import type { Clock, Lane, Scheduler, Timer } from "@quorate/base";

const tickMs = 10;
const slots = 512;

/** Something with a deadline. The fields `wheel…` belong to the wheel. */
export interface Expiring {
  /** Comparable with `nowMs()` of the clock. */
  deadlineAtMs: number;
  /** The slot that contains this item, or -1. */
  wheelSlot: number;
  wheelNext: Expiring | undefined;
  wheelPrevious: Expiring | undefined;
  onDeadline(): void;
}

export class DeadlineWheel {
  readonly #clock: Clock;
  /** Thousands of calls can have the same deadline. */
  readonly #lane: Lane;
  readonly #heads: (Expiring | undefined)[] = new Array<Expiring | undefined>(slots).fill(undefined);
  #count = 0;
  /** The last tick whose slot was checked. */
  #tick = 0;
  #timer: Timer | undefined = undefined;
  readonly #fire = (): void => this.#onTimer();

  constructor({ clock, clients }: Scheduler) {
    this.#clock = clock;
    this.#lane = clients;
  }

  get size(): number {
    return this.#count;
  }

  /** Calls `item.onDeadline()` at its deadline: never early, and up to one tick (10 ms) late if there are few. */
  add(item: Expiring): void {
    if (this.#count === 0) this.#tick = Math.floor(this.#clock.nowMs() / tickMs);
    let tick = Math.floor(item.deadlineAtMs / tickMs) + 1;
    if (tick <= this.#tick) tick = this.#tick + 1;
    const slot = tick % slots;
    const head = this.#heads[slot];
    item.wheelSlot = slot;
    item.wheelPrevious = undefined;
    item.wheelNext = head;
    if (head !== undefined) head.wheelPrevious = item;
    this.#heads[slot] = item;
    this.#count += 1;
    if (this.#timer === undefined) this.#timer = this.#clock.startTimer(tickMs, this.#fire);
  }

  /** Removes `item`. Does nothing if it is not in the wheel. */
  remove(item: Expiring): void {
    if (item.wheelSlot < 0) return;
    if (item.wheelPrevious === undefined) this.#heads[item.wheelSlot] = item.wheelNext;
    else item.wheelPrevious.wheelNext = item.wheelNext;
    if (item.wheelNext !== undefined) item.wheelNext.wheelPrevious = item.wheelPrevious;
    item.wheelSlot = -1;
    item.wheelNext = undefined;
    item.wheelPrevious = undefined;
    this.#count -= 1;
  }

  #onTimer(): void {
    this.#timer = undefined;
    const nowMs = this.#clock.nowMs();
    const last = Math.floor(nowMs / tickMs);
    const due: Expiring[] = [];
    // After a long pause, one full round is enough to check every slot.
    if (last - this.#tick > slots) this.#tick = last - slots;
    while (this.#tick < last) {
      this.#tick += 1;
      this.#collect(this.#tick % slots, nowMs, due);
    }
    this.#lane.each(due, (item) => item.onDeadline());
    if (this.#count > 0 && this.#timer === undefined) this.#timer = this.#clock.startTimer(tickMs, this.#fire);
  }

  /** Moves the expired items of a slot to `due`. The others belong to a later round of the wheel. */
  #collect(slot: number, nowMs: number, due: Expiring[]): void {
    let item = this.#heads[slot];
    while (item !== undefined) {
      const next: Expiring | undefined = item.wheelNext;
      if (item.deadlineAtMs <= nowMs) {
        this.remove(item);
        due.push(item);
      }
      item = next;
    }
  }
}

const unitMs: Readonly<Record<string, number>> = { H: 3_600_000, M: 60_000, S: 1000, m: 1, u: 1e-3, n: 1e-6 };

/**
 * Parses the header grpc-timeout: up to eight digits and a unit. Returns milliseconds, or -1 if the value is malformed.
 */
export function parseTimeout(value: string): number {
  const length = value.length - 1;
  if (length < 1 || length > 8) return -1;
  let amount = 0;
  for (let i = 0; i < length; i++) {
    const digit = value.charCodeAt(i) - 48;
    if (digit < 0 || digit > 9) return -1;
    amount = amount * 10 + digit;
  }
  const unit = unitMs[value.charAt(length)];
  return unit === undefined ? -1 : amount * unit;
}

/**
 * Formats a timeout for the header grpc-timeout. Uses the smallest unit that needs at most eight digits, and rounds up.
 */
export function formatTimeout(timeoutMs: number): string {
  if (timeoutMs <= 0) return "1n";
  for (const [unit, factor] of [
    ["u", 1e-3],
    ["m", 1],
    ["S", 1000],
    ["M", 60_000],
  ] as const) {
    const amount = Math.ceil(timeoutMs / factor);
    if (amount <= 99_999_999) return `${amount}${unit}`;
  }
  return `${Math.min(99_999_999, Math.ceil(timeoutMs / 3_600_000))}H`;
}
