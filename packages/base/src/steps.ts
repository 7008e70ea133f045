/** Work in parts. It yields after each part, so that other work can run before the next one. */
export type Steps<T> = Generator<undefined, T, undefined>;

/** Does all parts of the work at once. */
export function runAtOnce<T>(steps: Steps<T>): T {
  for (;;) {
    const next = steps.next();
    if (next.done === true) return next.value;
  }
}

const itemsPerGroup = 1000;

/** Converts many small items in groups. Each group is one part of the work. */
export function* inGroups<Item, Result>(
  items: readonly Item[],
  convert: (group: readonly Item[]) => Result,
): Steps<Result[]> {
  const results: Result[] = [];
  for (let from = 0; from < items.length; from += itemsPerGroup) {
    if (from > 0) yield;
    results.push(convert(items.slice(from, from + itemsPerGroup)));
  }
  return results;
}

/** Measures work, and tells when a part is large enough. */
export class PartMeter {
  readonly #size: number;
  #done = 0;

  /** @param size the amount of work in one part. */
  constructor(size: number) {
    this.#size = size;
  }

  /** Counts work at a place where the caller cannot yield. The next `add` returns whether it should. */
  count(work: number): void {
    this.#done += work;
  }

  /** Counts work. @returns whether the caller should yield now. */
  add(work = 1): boolean {
    this.#done += work;
    if (this.#done < this.#size) return false;
    this.#done = 0;
    return true;
  }
}
