import type { LogIndex } from "@quorate/base";

/** The number of samples that triggers thinning. About 600 samples remain for one year of commits. */
const samplesMax = 1024;
/** Samples are merged if their ages differ by less than this share. */
const precision = 1 / 32;

/** Remembers when this member saw the commit index rise. Older samples are thinned out, so an old age may be too high. */
export class CommitTimes {
  /** The entries after those of the sample before, up to `index`, were committed at `atMs` or later. */
  #samples: { readonly atMs: number; readonly index: LogIndex }[] = [];

  onTick(index: LogIndex, atMs: number): void {
    if (index <= (this.#samples.at(-1)?.index ?? -1)) return;
    if (this.#samples.push({ atMs, index }) > samplesMax) this.#thinOut(atMs);
  }

  /** Merges samples of similar age. The first sample stays unchanged, because it stands for all earlier time. */
  #thinOut(nowMs: number): void {
    const kept = this.#samples.slice(0, 2);
    for (const sample of this.#samples.slice(2)) {
      const { atMs } = kept.at(-1) ?? sample;
      if (sample.atMs - atMs >= precision * (nowMs - atMs)) kept.push(sample);
      else kept[kept.length - 1] = { atMs, index: sample.index };
    }
    this.#samples = kept;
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
