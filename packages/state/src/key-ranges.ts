/** A range `[from, to)` of keys, with one character for each byte. */
export interface TextRange {
  readonly from: string;
  readonly to: string;
}

/** Adds a range to a sorted list. It must not start before the last one. Joins both if they overlap or touch. */
function append(list: TextRange[], range: TextRange): void {
  const last = list[list.length - 1];
  if (last === undefined || last.to < range.from) list.push(range);
  else if (last.to < range.to) list[list.length - 1] = { from: last.from, to: range.to };
}

/** Returns a sorted list. Removes empty ranges. */
function sort(ranges: readonly TextRange[]): TextRange[] {
  const list: TextRange[] = [];
  const sorted = ranges.filter(({ from, to }) => from < to).sort((a, b) => (a.from < b.from ? -1 : 1));
  for (const range of sorted) append(list, range);
  return list;
}

/** Merges two sorted lists. */
function merge(a: readonly TextRange[], b: readonly TextRange[]): TextRange[] {
  const list: TextRange[] = [];
  let atA = 0;
  let atB = 0;
  while (atA < a.length && atB < b.length) {
    const nextA = a[atA] as TextRange;
    const nextB = b[atB] as TextRange;
    if (nextA.from < nextB.from) atA += 1;
    else atB += 1;
    append(list, nextA.from < nextB.from ? nextA : nextB);
  }
  for (; atA < a.length; atA++) append(list, a[atA] as TextRange);
  for (; atB < b.length; atB++) append(list, b[atB] as TextRange);
  return list;
}

/**
 * A set of key ranges that can grow. To add or search a range takes logarithmic time on average: there are only a few
 * sorted lists, because a new one is merged with all lists that are not longer.
 *
 * Source: Bentley and Saxe, "Decomposable searching problems I" (1980).
 */
export class KeyRanges {
  /** The longest one is first. */
  readonly #lists: (readonly TextRange[])[] = [];

  add(ranges: readonly TextRange[]): void {
    this.#insert(sort(ranges));
  }

  addAll(other: KeyRanges): void {
    for (const list of other.#lists) this.#insert(list);
  }

  #insert(sorted: readonly TextRange[]): void {
    if (sorted.length === 0) return;
    let list = sorted;
    for (let last = this.#lists.at(-1); last !== undefined && last.length <= list.length; last = this.#lists.at(-1)) {
      this.#lists.pop();
      list = merge(last, list);
    }
    this.#lists.push(list);
  }

  has(key: string): boolean {
    return this.#lists.some((list) => isIn(list, key));
  }

  /** Number of ranges. */
  get size(): number {
    let size = 0;
    for (const list of this.#lists) size += list.length;
    return size;
  }
}

function isIn(list: readonly TextRange[], key: string): boolean {
  let low = 0;
  let high = list.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if ((list[middle] as TextRange).from <= key) low = middle + 1;
    else high = middle;
  }
  const candidate = list[low - 1];
  return candidate !== undefined && key < candidate.to;
}
