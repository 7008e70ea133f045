import type { TreeNode } from "./node.ts";
import type { Page } from "./page.ts";

/**
 * Handle of a bucket, which avoids looking the name up each time. It stays valid as long as the backend is open, also
 * after the bucket was deleted or the database was defragmented. `Reader.bucket` tells whether the bucket exists.
 */
export class Bucket {
  /** Index of the bucket's state in every view. Parents have lower ids than their children. */
  readonly id: number;
  readonly name: Uint8Array;
  /** Undefined for the root bucket, which contains the top-level buckets. */
  readonly parent: Bucket | undefined;

  constructor(id: number, name: Uint8Array, parent: Bucket | undefined) {
    this.id = id;
    this.name = name;
    this.parent = parent;
  }
}

/** All bucket handles of a backend. */
export class BucketRegistry {
  readonly root: Bucket = new Bucket(0, new Uint8Array(0), undefined);
  readonly all: Bucket[] = [this.root];
  readonly #byPath: Map<string, Bucket> = new Map();

  /** Returns the handle of the bucket `name` in `parent`. Without `parent`, it is a top-level bucket. Copies `name`. */
  handle(name: Uint8Array, parent: Bucket = this.root): Bucket {
    const path = `${parent.id}/${name.toHex()}`;
    const known = this.#byPath.get(path);
    if (known !== undefined) return known;
    const bucket = new Bucket(this.all.length, name.slice(), parent);
    this.all.push(bucket);
    this.#byPath.set(path, bucket);
    return bucket;
  }
}

/** The tree of a bucket in one view. */
export class BucketState {
  readonly exists: boolean;
  /** Number of the root page, or a changed node, or the page of an inline bucket. */
  root: number | TreeNode | Page;
  /** Whether the next commit must write this bucket. */
  changed: boolean;
  /** The generation that may change this object. */
  readonly generation: number;
  readonly sequenceLow: number;
  readonly sequenceHigh: number;

  constructor(
    exists: boolean,
    root: number | TreeNode | Page,
    generation: number,
    sequence: { readonly sequenceLow: number; readonly sequenceHigh: number },
    changed: boolean,
  ) {
    this.exists = exists;
    this.root = root;
    this.generation = generation;
    this.sequenceLow = sequence.sequenceLow;
    this.sequenceHigh = sequence.sequenceHigh;
    this.changed = changed;
  }
}

export const noSequence = { sequenceLow: 0, sequenceHigh: 0 } as const;

/** The state of a bucket that does not exist. */
export const missing: BucketState = new BucketState(false, 0, -1, noSequence, false);
