import { budgets, type Clock, CorruptError, type LongStep, TurnBudget } from "@quorate/base";
import { decodeBucket, type Page, type PageMemory, pageMemory } from "./page.ts";
import type { Store } from "./store.ts";

const bytesPerStep = 256 * 1024;
const pagesPerStep = 20_000;

interface SearchOptions {
  /** Receives the progress. */
  readonly step?: LongStep;
  /** See `BackendOptions`. */
  readonly isFlat?: boolean;
}

/**
 * Finds the free pages: all pages that no tree refers to. Does not trust a freelist that bbolt stored in the file. Its
 * pages become free after a meta page without it is durable.
 *
 * This reads every used page, so it finds damage before the database answers requests.
 *
 * @throws CorruptError if a page is damaged or has two parents, or if its keys are out of order or outside the range of
 *   its branch.
 */
export async function findFreePages(
  store: Store,
  clock: Clock,
  { step, isFlat = false }: SearchOptions = {},
): Promise<void> {
  const walk = new ReachWalk(store, isFlat);
  let budget = new TurnBudget(clock, budgets.restore);
  const endTurn = async (): Promise<void> => {
    if (!budget.isOver) return;
    step?.progress(walk.visited, store.highWaterMark);
    await new Promise<void>((resolve) => clock.nextTurn(resolve));
    budget = new TurnBudget(clock, budgets.restore);
  };
  for (let page = 0; page < store.highWaterMark; page += pagesPerStep) {
    store.makeRoom(Math.min(page + pagesPerStep, store.highWaterMark));
    await endTurn();
  }
  while (walk.step(bytesPerStep)) await endTurn();
  if (walk.allHaveChecksums) store.requireChecksums();
  freeStoredFreelist(store, walk.reached);
  addUnusedPages(store, walk.reached);
}

/** One page on the path from the root to the current position. */
interface Level {
  /** Memory for the page. The next page on this level reuses it. */
  readonly memory: PageMemory;
  page: Page;
  /** The next element to visit. */
  next: number;
  /** The page's keys are in [low, high) according to its branch. Both are parts of pages above. */
  low: Uint8Array | undefined;
  high: Uint8Array | undefined;
  /** Whether the page belongs to the root bucket. */
  isTop: boolean;
}

/** Visits all trees in the order of their keys, because neighbours in this order are mostly neighbours in the file. */
class ReachWalk {
  /** One bit per page. */
  readonly reached: Uint32Array;
  /** Whether all visited pages have checksums. */
  allHaveChecksums = true;
  readonly #store: Store;
  readonly #isFlat: boolean;
  readonly #levels: Level[] = [];
  /** Number of levels in use. */
  #depth = 0;
  #visited = 0;
  #visitedBytes = 0;

  constructor(store: Store, isFlat: boolean) {
    this.#store = store;
    this.#isFlat = isFlat;
    this.reached = new Uint32Array((store.highWaterMark + 31) >>> 5);
    mark(store, this.reached, 0, 2);
    this.#enter(store.meta.root, undefined, undefined, true);
  }

  /** Number of visited pages. */
  get visited(): number {
    return this.#visited;
  }

  /** Visits pages of about `bytes`, and at least one. Returns false after the last one. */
  step(bytes: number): boolean {
    const stop = this.#visitedBytes + bytes;
    while (this.#visitedBytes < stop && this.#depth > 0) {
      const level = this.#levels[this.#depth - 1] as Level;
      if (level.next === level.page.count) this.#depth -= 1;
      else if (level.page.leaf) this.#enterBucket(level);
      else this.#enterChild(level);
    }
    return this.#depth > 0;
  }

  #enter(id: number, low: Uint8Array | undefined, high: Uint8Array | undefined, isTop: boolean): void {
    const store = this.#store;
    const memory = this.#levels[this.#depth]?.memory ?? pageMemory(store.pageSize);
    const page = store.readPage(id, memory);
    this.#visited += 1;
    this.#visitedBytes += page.length;
    if (!page.hasChecksum) this.allHaveChecksums = false;
    mark(store, this.reached, id, page.overflow + 1);
    const problem = page.orderProblem(low, high);
    if (problem !== undefined) {
      const at = id * store.pageSize + problem.at;
      throw new CorruptError(store.path, `page ${id}: element ${problem.element} at byte ${at}: ${problem.message}`);
    }
    if (page.leaf) this.#checkKinds(page, isTop);
    this.#levels[this.#depth] = { memory, page, next: page.leaf ? page.firstBucket(0) : 0, low, high, isTop };
    this.#depth += 1;
  }

  /** Checks that a leaf of a flat database has only buckets, if it belongs to the root bucket, or else only rows. */
  #checkKinds(leaf: Page, isTop: boolean): void {
    if (!this.#isFlat) return;
    for (let i = 0; i < leaf.count; i++) {
      if (leaf.isBucket(i) === isTop) continue;
      const kind = isTop ? "a row that is in no bucket" : "a bucket in another one";
      throw new CorruptError(this.#store.path, `page ${leaf.id}: element ${i} is ${kind}`);
    }
  }

  #enterChild(level: Level): void {
    const { page, next, isTop } = level;
    level.next += 1;
    this.#enter(page.child(next), page.key(next), level.next < page.count ? page.key(level.next) : level.high, isTop);
  }

  /** Visits the next nested bucket of a leaf. */
  #enterBucket(level: Level): void {
    const { page, next } = level;
    level.next = page.firstBucket(next + 1);
    const { path, highWaterMark } = this.#store;
    const { root } = decodeBucket(page.value(next), path, highWaterMark);
    if (typeof root === "number") {
      this.#enter(root, undefined, undefined, false);
      return;
    }
    this.#checkKinds(root, false);
    const message = root.orderProblem(undefined, undefined)?.message;
    if (message !== undefined) throw new CorruptError(path, `page ${page.id}: inline bucket ${next}: ${message}`);
  }
}

function mark(store: Store, reached: Uint32Array, first: number, count: number): void {
  for (let page = first; page < first + count; page++) {
    const word = page >>> 5;
    const bit = 1 << (page & 31);
    if (((reached[word] as number) & bit) !== 0) {
      throw new CorruptError(store.path, `page ${page}: multiple references`);
    }
    reached[word] = (reached[word] as number) | bit;
  }
}

function freeStoredFreelist(store: Store, reached: Uint32Array): void {
  const first = store.meta.freelist;
  if (first === undefined) return;
  const pages = store.storedFreelistPages();
  mark(store, reached, first, pages);
  store.freelist.free(store.meta.txid + 1, first, pages);
}

function addUnusedPages(store: Store, reached: Uint32Array): void {
  let first = 0;
  for (let page = 2; page <= store.highWaterMark; page++) {
    const free = page < store.highWaterMark && ((reached[page >>> 5] as number) & (1 << (page & 31))) === 0;
    if (free && first === 0) first = page;
    if (free || first === 0) continue;
    store.freelist.add(first, page - first);
    first = 0;
  }
}
