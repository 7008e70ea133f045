/** Tells a lasting slowness from a single pause, by the latest durations of one kind of operation. */

export interface DelayLimits {
  /** The number of durations that are judged. After a third as many fast ones in a row, the slow ones are forgotten. */
  readonly count: number;
  /** A duration is slow from this value on. */
  readonly slowMs: number;
  /** The slow durations must reach this sum without the longest one, which may be an accident. */
  readonly totalMs: number;
}

/** A verdict ends this long after its newest evidence. That spans two writes of a client that writes every ten seconds. */
const freshMs = 20_000;
/** Three delays of half the usual election timeout count as slowness, even with many fast operations between them. */
const spikes = { ms: 500, count: 3 } as const;

type Delay = Readonly<Record<"ms" | "atMs", number>>;

const ifFresh = (delays: Delay[], nowMs: number): Delay[] =>
  nowMs - (delays.at(-1)?.atMs ?? 0) <= freshMs ? delays : [];
const longestFirst = (delays: Delay[]): number[] => delays.map(({ ms }) => ms).sort((a, b) => b - a);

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
    if (ms - allowedMs >= spikes.ms) this.#spikes = [...ifFresh(this.#spikes, atMs), { ms, atMs }].slice(-spikes.count);
    if (ms - allowedMs >= slowMs) this.#slow = [...this.#slow, { ms, atMs, position }].slice(-count);
    else if (position - (this.#slow.at(-1)?.position ?? position) >= count / 3) this.#slow = [];
  }

  /** Returns the median of the slow durations, or undefined if they are too few or too old. */
  slowMs(nowMs: number): number | undefined {
    const { count, totalMs } = this.#limits;
    const latest = this.#slow.filter(({ position }) => this.#position - position < count);
    const slow = longestFirst(ifFresh(latest, nowMs));
    if (slow.slice(1).reduce((sum, ms) => sum + ms, 0) >= totalMs) return slow[slow.length >> 1];
    const long = longestFirst(ifFresh(this.#spikes, nowMs));
    return long.length === spikes.count ? long[long.length >> 1] : undefined;
  }
}
