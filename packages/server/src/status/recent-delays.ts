/** Tells a lasting slowness from a single pause, by the latest durations of one kind of operation. */

export interface DelayLimits {
  /** The number of durations that are judged. After a third as many fast ones in a row, the slow ones are forgotten. */
  readonly count: number;
  /** A duration is slow from this value on. */
  readonly slowMs: number;
  /** The slow durations must reach this sum without the longest one. */
  readonly totalMs: number;
}

interface Delay {
  readonly ms: number;
  readonly atMs: number;
}

/** Without further operations, a verdict ends after this time. */
const freshMs = 20_000;
/** Long delays that repeat count also if many fast operations lie between them. */
const spikes = { ms: 500, count: 3, withinMs: 30_000, freshMs: 10_000 } as const;

export class RecentDelays {
  readonly #limits: DelayLimits;
  #slow: (Delay & { readonly position: number })[] = [];
  #spikes: Delay[] = [];
  #position = 0;

  constructor(limits: DelayLimits) {
    this.#limits = limits;
  }

  /** @param allowedMs the part of `ms` that the load explains. */
  add(ms: number, atMs: number, allowedMs = 0): void {
    const { count, slowMs } = this.#limits;
    const position = ++this.#position;
    if (ms - allowedMs >= spikes.ms) this.#spikes = [...this.#spikes, { ms, atMs }].slice(-spikes.count);
    if (ms - allowedMs >= slowMs) this.#slow = [...this.#slow, { ms, atMs, position }].slice(-count);
    else if (position - (this.#slow.at(-1)?.position ?? position) >= count / 3) this.#slow = [];
  }

  /** Returns the median of the slow durations, or undefined if they are too few or too old. */
  slowMs(nowMs: number): number | undefined {
    const { count, totalMs } = this.#limits;
    const within = (delays: readonly Delay[], ageMs: number): number[] =>
      delays.flatMap(({ ms, atMs }) => (nowMs - atMs <= ageMs ? ms : [])).sort((a, b) => b - a);
    const latest = this.#slow.filter(({ position }) => this.#position - position < count);
    const slow = within(latest, freshMs);
    if (slow.slice(1).reduce((sum, ms) => sum + ms, 0) >= totalMs) return slow[slow.length >> 1];
    const long = within(this.#spikes, spikes.withinMs);
    const isRepeating = long.length === spikes.count && within(this.#spikes, spikes.freshMs).length > 0;
    return isRepeating ? long[long.length >> 1] : undefined;
  }
}
