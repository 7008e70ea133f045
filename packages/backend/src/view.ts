import { compareBytes, invariant } from "@quorate/base";
import { Bucket, type BucketRegistry, BucketState, missing } from "./bucket.ts";
import { TreeCursor } from "./cursor.ts";
import type { TreeNode } from "./node.ts";
import { decodeBucket, type Page } from "./page.ts";
import { countRows, RowScan } from "./scan.ts";
import type { Pin, PageStore } from "./store.ts";
import type { Cursor, DatabaseReader, ReadTx, RowVisitor } from "./types.ts";

/** Reads the trees of `states`. Base class of the batch and of read transactions. */
export class TreeView implements DatabaseReader {
  store: PageStore;
  readonly registry: BucketRegistry;
  /**
   * The buckets by ID. Undefined for buckets that were not looked up yet. Views of the same trees share this array:
   * each lookup adds to it. A writer copies the array before it changes a bucket.
   */
  states: (BucketState | undefined)[];
  /** Increases when rows move. Cursors and scans are then invalid. */
  version: number = 0;

  constructor(store: PageStore, registry: BucketRegistry, states: (BucketState | undefined)[]) {
    this.store = store;
    this.registry = registry;
    this.states = states;
  }

  get overflowBytesRead(): number {
    return this.store.overflowBytesRead;
  }

  bucket(name: Uint8Array, parent?: Bucket): Bucket | undefined {
    const bucket = this.registry.handle(name, parent);
    return this.state(bucket).exists ? bucket : undefined;
  }

  get(target: Bucket | Uint8Array, key: Uint8Array): Uint8Array | undefined {
    let node = this.root(target);
    while (!node.leaf) {
      const child = node.child(childIndex(node, key));
      node = typeof child === "number" ? this.store.pageForRow(child) : child;
    }
    const index = node.search(key);
    if (index < 0 || node.isBucket(index)) return undefined;
    return this.store.isBorrowed(node) ? node.value(index).slice() : node.valueToKeep(index);
  }

  range(
    target: Bucket | Uint8Array,
    key: Uint8Array,
    end: Uint8Array | undefined,
    visit: RowVisitor,
    limit: number = Number.POSITIVE_INFINITY,
    borrows = false,
  ): number {
    if (limit <= 0) return 0;
    if (end !== undefined && compareBytes(key, end) >= 0) return 0;
    const scan = new RowScan(this, visit, limit, borrows);
    scan.walk(this.root(target), key, end);
    return scan.visited;
  }

  count(target: Bucket | Uint8Array, from?: Uint8Array, to?: Uint8Array): number {
    if (from !== undefined && to !== undefined && compareBytes(from, to) >= 0) return 0;
    return countRows(this, this.root(target), from, to);
  }

  cursor(target: Bucket | Uint8Array, shown: "rows" | "all" = "rows"): Cursor {
    return new TreeCursor(this, this.root(target), shown);
  }

  forEachBucket(visit: (name: Uint8Array, bucket: Bucket) => void, parent: Bucket = this.registry.root): void {
    const cursor = new TreeCursor(this, this.root(parent), "buckets");
    for (let found = cursor.first(); found; found = cursor.next()) {
      visit(cursor.key, this.registry.handle(cursor.key, parent));
    }
  }

  /** Returns the root of an existing bucket. */
  root(target: Bucket | Uint8Array): Page | TreeNode {
    const bucket = target instanceof Bucket ? target : this.registry.handle(target);
    const state = this.states[bucket.id] ?? this.state(bucket);
    invariant(state.exists, "bucket does not exist", () => ({ bucket: bucket.name.toHex() }));
    const root = state.root;
    return typeof root === "number" ? this.store.page(root) : root;
  }

  /** Returns a child of a branch. */
  childOf(branch: Page | TreeNode, index: number): Page | TreeNode {
    const child = branch.child(index);
    return typeof child === "number" ? this.store.page(child) : child;
  }

  childForScan(branch: Page | TreeNode, index: number, borrows = false): Page | TreeNode {
    const child = branch.child(index);
    if (typeof child !== "number") return child;
    const borrowed = borrows ? this.store.peek(child) : undefined;
    return borrowed?.leaf === true ? borrowed : this.store.pageForScan(child);
  }

  state(bucket: Bucket): BucketState {
    const states = this.states;
    const known = states[bucket.id];
    if (known !== undefined) return known;
    invariant(bucket.parent !== undefined, "the transaction is closed");
    while (states.length <= bucket.id) states.push(undefined);
    const found = this.#find(bucket, bucket.parent);
    states[bucket.id] = found;
    return found;
  }

  #find(bucket: Bucket, parent: Bucket): BucketState {
    if (!this.state(parent).exists) return missing;
    let node = this.root(parent);
    while (!node.leaf) node = this.childOf(node, childIndex(node, bucket.name));
    const index = node.search(bucket.name);
    if (index < 0 || !node.isBucket(index)) return missing;
    const record = decodeBucket(node.value(index), this.store.path, this.store.highWaterMark);
    return new BucketState(true, record.root, 0, record, false);
  }
}

/** Returns the child of `branch` for `key`: the last one that does not start after `key`, or the first one. */
export function childIndex(branch: Page | TreeNode, key: Uint8Array): number {
  const found = branch.search(key);
  if (found >= 0) return found;
  const before = ~found - 1;
  return before < 0 ? 0 : before;
}

const closedStates: (BucketState | undefined)[] = [];

/** Is notified when a read transaction closes. */
export interface ReadOwner {
  onReadClosed(store: PageStore): void;
}

/** A read transaction: the trees of one moment. A pin protects their pages. */
export class ReadView extends TreeView implements ReadTx {
  #pin: Pin | undefined;
  readonly #owner: ReadOwner;

  constructor(
    store: PageStore,
    registry: BucketRegistry,
    states: (BucketState | undefined)[],
    pin: Pin,
    owner: ReadOwner,
  ) {
    super(store, registry, states);
    this.#pin = pin;
    this.#owner = owner;
  }

  close(): void {
    if (this.#pin === undefined) return;
    this.store.unpin(this.#pin);
    this.#pin = undefined;
    this.states = closedStates;
    this.version += 1;
    this.#owner.onReadClosed(this.store);
  }

  [Symbol.dispose](): void {
    this.close();
  }
}
