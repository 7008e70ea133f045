/** Maximum weight of a run. Sorting a run takes a millisecond or two at most. */
const runWeight = 1024;

/**
 * A merge sort in short steps. It sorts the numbers 0, 1, 2, …, which stand for items of the caller. `add` sorts a run
 * when it is full, and adds the run to a heap. `next` merges the runs, one item for each call. Both make a logarithmic
 * number of comparisons for each run. Equal items keep their order.
 */
export class SortedRuns {
  readonly #compare: (a: number, b: number) => number;
  readonly #runs: Uint32Array[] = [];
  #filling: number[] = [];
  /** Weight of the items in `#filling`. */
  #weight = 0;
  #added = 0;
  /** A binary heap of the runs, ordered by their next item. */
  readonly #heap: number[] = [];
  readonly #next: number[] = [];

  /** @param compare returns a negative number if item `a` comes before item `b`. */
  constructor(compare: (a: number, b: number) => number) {
    this.#compare = compare;
  }

  /**
   * Adds the next number. Returns true if this has sorted a run, which is a good moment to pause.
   *
   * @param weight 1, or more if comparing this item takes longer.
   */
  add(weight = 1): boolean {
    this.#filling.push(this.#added++);
    this.#weight += weight;
    if (this.#weight < runWeight) return false;
    this.#closeRun();
    return true;
  }

  /** Returns the next number in sorted order, or -1 at the end. After the first call, `add` must not be called. */
  next(): number {
    this.#closeRun();
    const heap = this.#heap;
    if (heap.length === 0) return -1;
    const run = heap[0] as number;
    const items = this.#runs[run] as Uint32Array;
    const at = this.#next[run] as number;
    this.#next[run] = at + 1;
    if (at + 1 === items.length) this.#removeFirst(heap);
    else this.#siftDown(heap);
    return items[at] as number;
  }

  #closeRun(): void {
    if (this.#filling.length === 0) return;
    const run = new Uint32Array(this.#filling.sort(this.#compare));
    this.#next.push(0);
    this.#siftUp(this.#heap, this.#heap.length, this.#runs.push(run) - 1);
    this.#filling = [];
    this.#weight = 0;
  }

  /** Moves a run up from the free place `free`. */
  #siftUp(heap: number[], free: number, run: number): void {
    let at = free;
    while (at > 0) {
      const parent = (at - 1) >> 1;
      if (!this.#before(run, heap[parent] as number)) break;
      heap[at] = heap[parent] as number;
      at = parent;
    }
    heap[at] = run;
  }

  /**
   * Moves the free place down to a leaf, and then the last run there. This run almost always belongs near the leaves, so
   * that takes half of the comparisons of `siftDown`. Heavy items have a run each, and always leave in this way.
   */
  #removeFirst(heap: number[]): void {
    const last = heap.pop() as number;
    if (heap.length === 0) return;
    let free = 0;
    for (let child = 1; child < heap.length; child = free * 2 + 1) {
      if (child + 1 < heap.length && this.#before(heap[child + 1] as number, heap[child] as number)) child += 1;
      heap[free] = heap[child] as number;
      free = child;
    }
    this.#siftUp(heap, free, last);
  }

  /** Moves the first run to its place after its next item has changed. */
  #siftDown(heap: number[]): void {
    let parent = 0;
    for (;;) {
      let child = parent * 2 + 1;
      if (child >= heap.length) return;
      if (child + 1 < heap.length && this.#before(heap[child + 1] as number, heap[child] as number)) child += 1;
      if (!this.#before(heap[child] as number, heap[parent] as number)) return;
      const moved = heap[parent] as number;
      heap[parent] = heap[child] as number;
      heap[child] = moved;
      parent = child;
    }
  }

  #before(run: number, other: number): boolean {
    const a = (this.#runs[run] as Uint32Array)[this.#next[run] as number] as number;
    const b = (this.#runs[other] as Uint32Array)[this.#next[other] as number] as number;
    return (this.#compare(a, b) || a - b) < 0;
  }
}
