import type { LogIndex } from "@quorate/base";

const samplesMax = 256;

/** Remembers when this member saw the commit index rise. Older samples are thinned out, so an old age may be too high. */
export class CommitTimes {
  /** The entries after those of the sample before, up to `index`, were committed at `atMs` or later. */
  readonly #samples: { readonly atMs: number; readonly index: LogIndex }[] = [];

  onTick(index: LogIndex, atMs: number): void {
    if (index <= (this.#samples.at(-1)?.index ?? -1)) return;
    if (this.#samples.push({ atMs, index }) > samplesMax) this.#thinOut(atMs);
  }

  /** Merges the two neighbours whose ages differ by the smallest share. The first sample stands for all earlier time. */
  #thinOut(nowMs: number): void {
    const ageOf = (at: number): number => nowMs + 1 - (this.#samples[at + 1]?.atMs ?? nowMs);
    const shares = this.#samples.slice(3).map((_sample, at) => ageOf(at) / ageOf(at + 2));
    const at = 1 + shares.indexOf(Math.min(...shares));
    const [older, newer] = this.#samples.slice(at, at + 2);
    if (older !== undefined && newer !== undefined) this.#samples.splice(at, 2, { ...older, index: newer.index });
  }

  /**
   * Returns when the entry after `reached` was committed, or undefined if it is not.
   * With `isEarlier`, that was before this member's start, and the time is that of the start.
   */
  after(reached: LogIndex): { readonly atMs: number; readonly isEarlier: boolean } | undefined {
    const at = 1 + this.#samples.findLastIndex(({ index }) => index <= reached);
    const sample = this.#samples[at];
    return sample && { atMs: sample.atMs, isEarlier: at === 0 };
  }
}
