import { invariant } from "@quorate/base";
import { Bucket, type BucketRegistry, BucketState, missing, noSequence } from "./bucket.ts";
import { bucketElement, keyBytesMax, valueBytesMax } from "./format.ts";
import type { Journal } from "./journal.ts";
import { TreeNode } from "./node.ts";
import { emptyBucketRecord, writeBucket } from "./spill.ts";
import type { PageStore } from "./store.ts";
import { TreeWriter } from "./tree-writer.ts";
import type { BatchTx } from "./types.ts";
import { type ReadOwner, ReadView, TreeView } from "./view.ts";

/** Limits of a batch, and the receiver of its events. */
export interface BatchHost extends ReadOwner {
  readonly batchLimit: number;
  readonly batchBytesMax: number;
  /** Limit for the size of changed pages. Many scattered changes can make a commit slow although they are small. */
  readonly changedBytesMax: number;
  readonly readOnly: boolean;
  /** The batch builds a file that has no readers yet. */
  readonly isBulk?: boolean;
  /** Called at the first change, and again when the batch reaches a limit. Must not commit synchronously. */
  onPending(full: boolean): void;
}

const noBytes = new Uint8Array(0);
/** `deleteSome` stops after it has visited pages of this size. */
const deletedBytesMax = 256 * 1024;

/**
 * The open write transaction. Changed parts of the trees are nodes in memory. The rest are pages of the newest tree.
 */
export class Batch extends TreeView implements BatchTx {
  pending = 0;
  pendingBytes = 0;
  /** Is told all changes during a defragmentation. */
  journal: Journal | undefined;
  readonly #host: BatchHost;
  readonly #writer: TreeWriter;
  #statesGeneration = 0;
  #full = false;

  constructor(store: PageStore, registry: BucketRegistry, host: BatchHost) {
    super(store, registry, rootStates(store));
    this.#host = host;
    this.#writer = new TreeWriter(store, host.isBulk);
  }

  createBucket(name: Uint8Array, parent: Bucket = this.registry.root): Bucket {
    const bucket = this.registry.handle(name, parent);
    if (this.state(bucket).exists) return bucket;
    invariant(name.length > 0 && name.length <= keyBytesMax, "bucket name is empty or too long");
    this.#insert(parent, bucket.name, emptyBucketRecord, bucketElement);
    const generation = this.#writer.generation;
    this.#setState(bucket, new BucketState(true, TreeNode.emptyLeaf(generation), generation, noSequence, true));
    this.journal?.add("createBucket", bucket, noBytes, noBytes);
    this.#onChange(name.length);
    return bucket;
  }

  deleteBucket(name: Uint8Array, parent: Bucket = this.registry.root): void {
    const bucket = this.registry.handle(name, parent);
    this.#dropTree(bucket);
    this.#remove(parent, bucket.name);
    this.journal?.add("deleteBucket", bucket, noBytes, noBytes);
    this.#onChange(name.length);
  }

  put(target: Bucket | Uint8Array, key: Uint8Array, value: Uint8Array): void {
    const bucket = target instanceof Bucket ? target : this.registry.handle(target);
    invariant(key.length > 0 && key.length <= keyBytesMax, "key is empty or too long", () => ({ length: key.length }));
    invariant(value.length <= valueBytesMax, "value is too long", () => ({ length: value.length }));
    this.#insert(bucket, key, value, 0);
    if (this.journal !== undefined) this.journal.add("put", bucket, key, value);
    this.#onChange(key.length + value.length);
  }

  allocateValue(keyBytes: number, valueBytes: number): Uint8Array {
    return this.store.valueAllocator.allocate(keyBytes, valueBytes);
  }

  delete(target: Bucket | Uint8Array, key: Uint8Array): boolean {
    const bucket = target instanceof Bucket ? target : this.registry.handle(target);
    if (this.get(bucket, key) === undefined) return false;
    this.#remove(bucket, key);
    if (this.journal !== undefined) this.journal.add("delete", bucket, key, noBytes);
    this.#onChange(key.length);
    return true;
  }

  deleteSome(target: Bucket | Uint8Array, keys: readonly Uint8Array[]): number {
    const bucket = target instanceof Bucket ? target : this.registry.handle(target);
    let looked = 0;
    let next = 0;
    while (next < keys.length && looked < deletedBytesMax) {
      const from = next;
      const state = this.#own(bucket);
      const run = this.#writer.removeRun(state.root as TreeNode, keys, from);
      state.root = run.root;
      next = run.next;
      looked += run.bytes;
      if (run.removed === 0) continue;
      if (this.journal !== undefined) {
        for (let i = from; i < next; i++) this.journal.add("delete", bucket, keys[i] as Uint8Array, noBytes);
      }
      this.#onChange(run.removed * (keys[from] as Uint8Array).length, run.removed);
    }
    return next;
  }

  /** Returns a view of all writes so far. Later writes copy the nodes that the view uses (copy on write). */
  read(): ReadView {
    this.#writer.generation += 1;
    const store = this.store;
    return new ReadView(store, this.registry, this.states, store.pin(), this.#host);
  }

  /**
   * Encodes all changes as the new tree, and starts an empty batch on top of it. `Store.publish` writes the tree to the
   * file.
   */
  buildTree(): void {
    const store = this.store;
    store.beginWrites();
    const buckets = this.registry.all;
    const next: (BucketState | undefined)[] = buckets.map(() => undefined);
    // Buckets have higher ids than their parents, so children are written first.
    for (let id = buckets.length - 1; id > 0; id--) {
      const state = this.states[id];
      if (state?.changed !== true) {
        next[id] = state;
        continue;
      }
      const bucket = buckets[id] as Bucket;
      const written = writeBucket(store, state);
      next[id] = new BucketState(true, written.root, 0, state, false);
      this.#insert(bucket.parent as Bucket, bucket.name, written.record, bucketElement);
    }
    const root = this.states[0] as BucketState;
    const page = typeof root.root === "number" ? root.root : writeBucket(store, root, false).root;
    invariant(typeof page === "number", "the root bucket has a page");
    next[0] = new BucketState(true, page, 0, root, false);
    store.setTree(page, store.meta.rootSequence);
    this.#reset(next);
  }

  /** Continues with another store that has the same rows. The batch must be empty. */
  adopt(store: PageStore): void {
    this.store = store;
    this.#writer.store = store;
    this.#reset(rootStates(store));
  }

  #reset(states: (BucketState | undefined)[]): void {
    this.states = states;
    this.#writer.generation += 1;
    this.#statesGeneration = this.#writer.generation;
    this.version += 1;
    this.pending = 0;
    this.pendingBytes = 0;
    this.#writer.ownedBytes = 0;
    this.#full = false;
  }

  #onChange(bytes: number, changes = 1): void {
    this.version += 1;
    if (this.pending === 0) this.#host.onPending(false);
    this.pending += changes;
    this.pendingBytes += bytes;
    if (this.#full || !this.#reaches(1)) return;
    this.#full = true;
    this.#host.onPending(true);
  }

  /** Whether the batch has reached a limit, or the journal has. */
  get isFull(): boolean {
    return this.#full || this.journal?.isFull === true;
  }

  /** Whether the batch has reached twice a limit, or the journal its limit. Writers should wait for the commit. */
  get isOverfull(): boolean {
    return (this.#full && this.#reaches(2)) || this.journal?.isFull === true;
  }

  #reaches(times: number): boolean {
    const { batchLimit, batchBytesMax, changedBytesMax } = this.#host;
    const { ownedBytes } = this.#writer;
    return (
      this.pending >= times * batchLimit ||
      this.pendingBytes + ownedBytes >= times * batchBytesMax ||
      ownedBytes >= times * changedBytesMax
    );
  }

  #insert(bucket: Bucket, key: Uint8Array, value: Uint8Array, flags: number): void {
    const state = this.#own(bucket);
    state.root = this.#writer.insert(state.root as TreeNode, key, value, flags);
  }

  #remove(bucket: Bucket, key: Uint8Array): void {
    const state = this.#own(bucket);
    state.root = this.#writer.remove(state.root as TreeNode, key);
    // The root may now be an unchanged page. The next write to this bucket converts it to a node again.
  }

  /** Returns the state of an existing bucket, with a root node that this generation may change. */
  #own(bucket: Bucket): BucketState {
    const state = this.states[bucket.id] ?? this.state(bucket);
    const generation = this.#writer.generation;
    const root = state.root;
    if (state.generation === generation && root instanceof TreeNode && root.generation === generation) return state;
    invariant(state.exists, "bucket does not exist", () => ({ bucket: bucket.name.toHex() }));
    invariant(!this.#host.readOnly, "the database is open for reading only");
    const owned = new BucketState(true, this.#writer.own(root), generation, state, true);
    this.#setState(bucket, owned);
    return owned;
  }

  #setState(bucket: Bucket, state: BucketState): void {
    if (this.#statesGeneration !== this.#writer.generation) {
      this.states = this.states.slice();
      this.#statesGeneration = this.#writer.generation;
    }
    while (this.states.length <= bucket.id) this.states.push(undefined);
    this.states[bucket.id] = state;
  }

  #dropTree(bucket: Bucket): void {
    const state = this.state(bucket);
    invariant(state.exists, "bucket does not exist", () => ({ bucket: bucket.name.toHex() }));
    const nested: Bucket[] = [];
    this.forEachBucket((_name, inner) => nested.push(inner), bucket);
    for (const inner of nested) this.#dropTree(inner);
    this.#writer.free(state.root);
    this.#setState(bucket, missing);
  }
}

function rootStates(store: PageStore): (BucketState | undefined)[] {
  return [new BucketState(true, store.meta.root, 0, noSequence, false)];
}
