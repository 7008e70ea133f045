import { type RangeNode, RangeTree } from "./range-tree.ts";
import { link, unlink } from "./watcher-list.ts";
import type { HubWatcher } from "./watcher.ts";

/** When a map grows, it copies all its entries at once. Many small maps do this at different times. */
const shardCount = 128;
/** Clients can choose many keys of one shard. If it is full, the watchers of other keys are stored as ranges. */
const keysPerShardMax = 32_768;

/** Number of ranges that a search looks up at a time. */
const rangesAtOnce = 64;

function shardOf(key: string): number {
  const { length } = key;
  return (key.charCodeAt(length - 1) * 31 + key.charCodeAt(length >> 1) * 17 + length) & (shardCount - 1);
}

/**
 * Finds the watchers of a key: a map for single keys, and an interval tree for ranges.
 *
 * A key can have hundreds of thousands of watchers. So `next` returns them one by one, and watchers may be added and
 * removed meanwhile. It may also return watchers that were added after `search`.
 */
export class WatchedKeys {
  /** The first watcher of each key. It links to the others. */
  readonly #singles: (Map<string, HubWatcher> | undefined)[] = Array.from({ length: shardCount });
  readonly #ranges: RangeTree = new RangeTree();
  #size = 0;
  /** The current search: its key, the next watcher, and the next ranges that contain the key. */
  #key = "";
  #next: HubWatcher | undefined = undefined;
  readonly #found: RangeNode[] = [];
  #foundAt = 0;
  #hasMoreRanges = false;

  /** The number of watchers. */
  get size(): number {
    return this.#size;
  }

  add(watcher: HubWatcher): void {
    this.#size += 1;
    const { key, rangeEnd } = watcher;
    const singles = (this.#singles[shardOf(key)] ??= new Map<string, HubWatcher>());
    const first = singles.get(key);
    if (rangeEnd !== undefined || (first === undefined && singles.size >= keysPerShardMax)) {
      this.#ranges.add(watcher);
      return;
    }
    singles.set(key, watcher);
    link(watcher, first);
  }

  remove(watcher: HubWatcher): void {
    this.#size -= 1;
    if (watcher === this.#next) this.#next = watcher.nextSame;
    const singles = this.#singles[shardOf(watcher.key)];
    if (singles?.get(watcher.key) === watcher) {
      if (watcher.nextSame === undefined) singles.delete(watcher.key);
      else singles.set(watcher.key, watcher.nextSame);
    } else if (watcher.previousSame === undefined) {
      this.#ranges.remove(watcher);
      return;
    }
    unlink(watcher);
  }

  /** Starts a search for the watchers of `key`. Ends the previous one. */
  search(key: string): void {
    this.#key = key;
    this.#next = this.#singles[shardOf(key)]?.get(key);
    this.#found.length = 0;
    this.#foundAt = 0;
    this.#hasMoreRanges = true;
  }

  /** Returns the next watcher of the key, or undefined at the end. */
  next(): HubWatcher | undefined {
    while (this.#next === undefined) {
      const range = this.#found[this.#foundAt++] ?? this.#nextRange();
      if (range === undefined) return undefined;
      this.#next = range.watchers;
    }
    const watcher = this.#next;
    this.#next = watcher.nextSame;
    return watcher;
  }

  #nextRange(): RangeNode | undefined {
    if (this.#hasMoreRanges) {
      const after = this.#found.at(-1);
      this.#found.length = 0;
      this.#ranges.collect(this.#key, after, this.#found, rangesAtOnce);
      this.#hasMoreRanges = this.#found.length === rangesAtOnce;
    } else this.#found.length = 0;
    this.#foundAt = 1;
    return this.#found[0];
  }
}
