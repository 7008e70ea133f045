declare global {
  /** How often the last input reached each branch. Its length is a multiple of 8. Only scripts/fuzz.mjs creates it. */
  var branchHits: Uint8Array | undefined;
}

/** Classes of repetitions: 1, 2, 3, 4–7, 8–15, 16–31, 32–127, and more. One bit for each. */
const classOf: Uint8Array = Uint8Array.from({ length: 256 }, (_, times) => {
  if (times < 4) return times === 0 ? 0 : 1 << (times - 1);
  return times < 8 ? 8 : times < 16 ? 16 : times < 32 ? 32 : times < 128 ? 64 : 128;
});

/** Remembers which branches the inputs have reached so far, and how often. */
export class Coverage {
  readonly #hits: Uint8Array = globalThis.branchHits ?? new Uint8Array(0);
  /** The same memory. Most counters are 0, and one comparison skips eight of them. */
  readonly #groups: Float64Array = new Float64Array(this.#hits.buffer);
  readonly #seen: Uint8Array = new Uint8Array(this.#hits.length);
  /** Number of reached branches. */
  branches = 0;

  /** Call this before an input runs. */
  start(): void {
    this.#hits.fill(0);
  }

  /** Returns whether the last input reached a branch for the first time, or in a new class of repetitions. */
  hasNew(): boolean {
    const groups = this.#groups;
    let isNew = false;
    for (let group = 0; group < groups.length; group++) {
      // `Object.is` sees the difference between 0 and -0.
      if (Object.is(groups[group], 0)) continue;
      for (let branch = group * 8; branch < group * 8 + 8; branch++) if (this.#remember(branch)) isNew = true;
    }
    return isNew;
  }

  /** Tells whether any input has reached the branch. */
  hasReached(branch: number): boolean {
    return this.#seen[branch] !== 0;
  }

  /** Returns whether the class of repetitions is new for this branch. */
  #remember(branch: number): boolean {
    const before = this.#seen[branch] as number;
    const after = before | (classOf[this.#hits[branch] as number] as number);
    if (after === before) return false;
    if (before === 0) this.branches += 1;
    this.#seen[branch] = after;
    return true;
  }
}
