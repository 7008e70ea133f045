/** A model that can execute operations and undo them in reverse order. */
export interface SearchModel {
  /**
   * Executes operation `item` as the next one.
   *
   * @returns 0 when the response does not fit, and nothing has changed. 1 when it fits without changing the state. 2
   * when it fits and has changed the state.
   */
  step(item: number): 0 | 1 | 2;
  /** Undoes the last step that returned 2. */
  back(): void;
  /** Returns a hash of the state. Different states have different hashes with very high probability. */
  fingerprint(): string;
}

/** The operations of a search, numbered from 0. */
export interface SearchItems {
  readonly invokes: Float64Array;
  /** Infinity when the end is unknown. */
  readonly returns: Float64Array;
  /** 1 when the operation must take effect, 0 when it may. */
  readonly required: Uint8Array;
  /** Order in which possible operations are tried. All ranks differ. */
  readonly ranks: Int32Array;
}

export type SearchOutcome =
  | { readonly found: "order" }
  | { readonly found: "nothing"; readonly stuck: readonly number[] }
  | { readonly found: "bound" };

const none = -1;

/**
 * A linked list of the starts and ends of all operations, ordered by time. An operation is removed when it has its
 * place in the order. Entry `2 i` is the start of item `i`, and `2 i + 1` its end. The head comes after all entries.
 */
class EntryList {
  readonly #next: Int32Array;
  readonly #previous: Int32Array;
  readonly #head: number;

  constructor({ invokes, returns }: SearchItems) {
    const count = invokes.length;
    const order = new Int32Array(2 * count).map((_, i) => i);
    const time = (entry: number): number => ((entry & 1) === 0 ? invokes : returns)[entry >> 1] as number;
    // At equal times, starts come first, so such operations are concurrent.
    order.sort((a, b) => compareTimes(time(a), time(b)) || (a & 1) - (b & 1) || a - b);
    this.#head = 2 * count;
    this.#next = new Int32Array(2 * count + 1);
    this.#previous = new Int32Array(2 * count + 1);
    let last = this.#head;
    for (const entry of order) {
      if ((entry & 1) === 1 && returns[entry >> 1] === Number.POSITIVE_INFINITY) continue;
      this.#link(last, entry);
      last = entry;
    }
    this.#link(last, this.#head);
  }

  #link(a: number, b: number): void {
    this.#next[a] = b;
    this.#previous[b] = a;
  }

  first(): number {
    return this.after(this.#head);
  }

  /** Returns the next entry, or -1. */
  after(entry: number): number {
    const next = this.#next[entry] as number;
    return next === this.#head ? none : next;
  }

  #unlink(entry: number): void {
    this.#link(this.#previous[entry] as number, this.#next[entry] as number);
  }

  #relink(entry: number): void {
    this.#next[this.#previous[entry] as number] = entry;
    this.#previous[this.#next[entry] as number] = entry;
  }

  lift(item: number, returns: boolean): void {
    this.#unlink(2 * item);
    if (returns) this.#unlink(2 * item + 1);
  }

  /** Undoes the last removal that was not undone yet. */
  unlift(item: number, returns: boolean): void {
    if (returns) this.#relink(2 * item + 1);
    this.#relink(2 * item);
  }

  /**
   * Returns the possible next item with the lowest rank above `rank`. An item is possible when it started before the
   * first end in the list.
   */
  candidate(ranks: Int32Array, rank: number): number {
    let found = none;
    let lowest = Number.POSITIVE_INFINITY;
    for (let entry = this.first(); entry !== none && (entry & 1) === 0; entry = this.after(entry)) {
      const own = ranks[entry >> 1] as number;
      if (own <= rank || own >= lowest) continue;
      lowest = own;
      found = entry >> 1;
    }
    return found;
  }

  /** Returns the items that started before the first end, with the item of that end first. */
  open(): number[] {
    const items: number[] = [];
    let entry = this.first();
    for (; entry !== none && (entry & 1) === 0; entry = this.after(entry)) items.push(entry >> 1);
    if (entry === none) return items;
    return [entry >> 1, ...items.filter((item) => item !== entry >> 1)];
  }
}

function compareTimes(a: number, b: number): number {
  return a === b ? 0 : a < b ? -1 : 1; // Infinity minus infinity would not be a number.
}

function hashItem(item: number, seed: number): number {
  let hash = Math.imul(item + 1, seed);
  hash = Math.imul(hash ^ (hash >>> 16), 0x7feb352d);
  hash = Math.imul(hash ^ (hash >>> 15), 0x846ca68b);
  return hash ^ (hash >>> 16);
}

/**
 * Searches for an order of operations that agrees with their times and with a model.
 *
 * An operation can be the next one when no remaining operation ended before it started. The search remembers which sets
 * of operations led to which state, so it tries nothing twice. An operation that fits without changing the state keeps
 * its place, because any valid order can start with it.
 *
 * Source: Wing and Gong, "Testing and Verifying Concurrent Objects"; Lowe, "Testing for Linearizability".
 *
 * @param stepsMax maximum number of steps. Each placed operation counts as one, and so do 100 calls of the model.
 */
export function searchOrder(model: SearchModel, items: SearchItems, stepsMax: number): SearchOutcome {
  const { ranks } = items;
  const list = new EntryList(items);
  const returns = (item: number): boolean => items.returns[item] !== Number.POSITIVE_INFINITY;
  const required = (item: number): number => items.required[item] as number;
  const reached = new Set<string>();
  /** The placed items in order. An item that did not change the state is stored as its complement. */
  const placed: number[] = [];
  let left = items.required.reduce((sum, one) => sum + one, 0);
  let low = 0;
  let high = 0;
  const toggle = (item: number): void => {
    low ^= hashItem(item, 0x9e3779b1);
    high ^= hashItem(item, 0x85ebca77);
  };
  let stuck: { readonly left: number; readonly items: readonly number[] } | undefined;
  let rank = none;
  for (let steps = 0; left > 0;) {
    const item = list.candidate(ranks, rank);
    if (item !== none) {
      rank = ranks[item] as number;
      steps += 0.01;
      if (steps > stepsMax) return { found: "bound" };
      const change = model.step(item);
      if (change === 0) continue;
      toggle(item);
      if (change === 2 && !isNew(reached, `${low},${high},${model.fingerprint()}`)) {
        model.back();
        toggle(item);
        continue;
      }
      steps += 1;
      list.lift(item, returns(item));
      placed.push(change === 2 ? item : ~item);
      left -= required(item);
      rank = none;
      continue;
    }
    if (stuck === undefined || left < stuck.left) stuck = { left, items: list.open() };
    // No operation fits. Remove the last one that another could replace.
    for (;;) {
      const top = placed.pop();
      if (top === undefined) return { found: "nothing", stuck: stuck.items };
      const back = top < 0 ? ~top : top;
      list.unlift(back, returns(back));
      toggle(back);
      left += required(back);
      if (top < 0) continue;
      model.back();
      rank = ranks[back] as number;
      break;
    }
  }
  return { found: "order" };
}

function isNew(reached: Set<string>, key: string): boolean {
  if (reached.has(key)) return false;
  reached.add(key);
  return true;
}
