import { budgets, type Clock, CorruptError, equalBytes, type ProgressLog, TurnBudget } from "@quorate/base";
import { decodeBucket, type Page, pageMemory } from "./page.ts";
import { PageRuns } from "./page-runs.ts";
import type { PageStore } from "./store.ts";
import type { BackendOptions, CheckedPages, FirstReader } from "./types.ts";

const bytesPerStep = 256 * 1024;
const pagesPerStep = 20_000;

interface SearchOptions extends Pick<BackendOptions, "isFlat" | "firstReader" | "checked"> {
  /** Receives the progress. */
  readonly step?: ProgressLog;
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
  store: PageStore,
  clock: Clock,
  options: SearchOptions = {},
): Promise<CheckedPages> {
  const { txid } = store.meta;
  let budget = new TurnBudget(clock, budgets.restore);
  const endTurn = async (visited: number): Promise<void> => {
    if (!budget.isOver) return;
    options.step?.progress(visited, store.highWaterMark);
    await new Promise<void>((resolve) => clock.nextTurn(resolve));
    budget = new TurnBudget(clock, budgets.restore);
  };
  for (let page = 0; page < store.highWaterMark; page += pagesPerStep) {
    store.makeRoom(Math.min(page + pagesPerStep, store.highWaterMark));
    await endTurn(0);
  }
  let { checked } = options;
  if (checked?.txid !== txid) {
    const walk = new ReachWalk(store, options);
    while (walk.step(bytesPerStep)) await endTurn(walk.visited);
    checked = { txid, reached: walk.reached, allHaveChecksums: walk.allHaveChecksums };
  }
  if (checked.allHaveChecksums) store.requireChecksums();
  const reached = checked.reached.slice();
  freeStoredFreelist(store, reached);
  addUnusedPages(store, reached);
  return checked;
}

/** The bucket of a page: the root bucket, that of the first reader, or another one. */
type Owner = "top" | "read" | "other";

/** One page on the path from the root to the current position. */
interface Level {
  readonly page: Page;
  /** The next element to visit. */
  next: number;
  /** The page's keys are below this one, according to its branch. */
  readonly high: Uint8Array | undefined;
  readonly owner: Owner;
}

/** Visits all trees in the order of their keys, because neighbours in this order are mostly neighbours in the file. */
class ReachWalk {
  /** One bit per page. */
  readonly reached: Uint32Array;
  /** Whether all visited pages have checksums. */
  allHaveChecksums = true;
  readonly #store: PageStore;
  readonly #isFlat: boolean;
  readonly #levels: Level[] = [];
  readonly #runs: PageRuns;
  readonly #reader: FirstReader | undefined;
  #visited = 0;

  constructor(store: PageStore, { isFlat = false, firstReader }: SearchOptions) {
    this.#runs = new PageRuns(store);
    this.#reader = firstReader;
    this.#store = store;
    this.#isFlat = isFlat;
    this.reached = new Uint32Array((store.highWaterMark + 31) >>> 5);
    mark(store, this.reached, 0, 2);
    this.#enter(store.meta.root, undefined, undefined, "top");
  }

  /** Number of visited pages. */
  get visited(): number {
    return this.#visited;
  }

  /** Visits pages of about `bytes`, and at least one. Returns false after the last one. */
  step(bytes: number): boolean {
    const stop = this.#visited + bytes / this.#store.pageSize;
    while (this.#visited < stop && this.#levels.length > 0) {
      const level = this.#levels.at(-1) as Level;
      if (level.next === level.page.count) this.#levels.pop();
      else if (level.page.leaf) this.#enterBucket(level);
      else this.#enterChild(level);
    }
    return this.#levels.length > 0;
  }

  #enter(id: number, low: Uint8Array | undefined, high: Uint8Array | undefined, owner: Owner): void {
    const store = this.#store;
    const page = this.#runs.read(id);
    this.#visited += page.overflow + 1;
    if (!page.hasChecksum) this.allHaveChecksums = false;
    mark(store, this.reached, id, page.overflow + 1);
    const problem = page.orderProblem(low, high);
    if (problem !== undefined) {
      const at = id * store.pageSize + problem.at;
      throw new CorruptError(store.path, `page ${id}: element ${problem.element} at byte ${at}: ${problem.message}`);
    }
    if (page.leaf) this.#onLeaf(page, owner);
    const next = page.leaf ? page.firstBucket(0) : 0;
    // The pages below this one will overwrite it.
    if (next < page.count) this.#levels.push({ page: page.copyTo(pageMemory(page.length)), next, high, owner });
  }

  #onLeaf(leaf: Page, owner: Owner): void {
    this.#checkKinds(leaf, owner === "top");
    if (owner !== "read") return;
    for (let i = 0; i < leaf.count; i++) if (!leaf.isBucket(i)) this.#reader?.visit(leaf.key(i), leaf.value(i));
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
    const { page, next, owner } = level;
    level.next += 1;
    this.#enter(page.child(next), page.key(next), level.next < page.count ? page.key(level.next) : level.high, owner);
  }

  /** Visits the next nested bucket of a leaf. */
  #enterBucket(level: Level): void {
    const { page, next } = level;
    level.next = page.firstBucket(next + 1);
    const { path, highWaterMark } = this.#store;
    const { root } = decodeBucket(page.value(next), path, highWaterMark);
    const isRead =
      level.owner === "top" && this.#reader !== undefined && equalBytes(page.key(next), this.#reader.bucket);
    const owner = isRead ? "read" : "other";
    if (typeof root === "number") return this.#enter(root, undefined, undefined, owner);
    const message = root.orderProblem(undefined, undefined)?.message;
    if (message !== undefined) throw new CorruptError(path, `page ${page.id}: inline bucket ${next}: ${message}`);
    this.#onLeaf(root, owner);
  }
}

function mark(store: PageStore, reached: Uint32Array, first: number, count: number): void {
  for (let page = first; page < first + count; page++) {
    const word = page >>> 5;
    const bit = 1 << (page & 31);
    if (((reached[word] as number) & bit) !== 0) {
      throw new CorruptError(store.path, `page ${page}: multiple references`);
    }
    reached[word] = (reached[word] as number) | bit;
  }
}

function freeStoredFreelist(store: PageStore, reached: Uint32Array): void {
  const first = store.meta.freelist;
  if (first === undefined) return;
  const pages = store.storedFreelistPages();
  mark(store, reached, first, pages);
  store.freelist.free(store.meta.txid + 1, first, pages);
}

function addUnusedPages(store: PageStore, reached: Uint32Array): void {
  let first = 0;
  for (let page = 2; page <= store.highWaterMark; page++) {
    const free = page < store.highWaterMark && ((reached[page >>> 5] as number) & (1 << (page & 31))) === 0;
    if (free && first === 0) first = page;
    if (free || first === 0) continue;
    store.freelist.add(first, page - first);
    first = 0;
  }
}
