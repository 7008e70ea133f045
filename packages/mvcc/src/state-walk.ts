import type { KeyIndex } from "./key-index.ts";
import { KeyWalk } from "./key-walk.ts";
import type { KeySpan } from "./range-query.ts";
import { type KeyRevisions, keyRevisionsOf } from "./write-txn.ts";

/** One call of `next` visits at most this number of keys. */
const keysPerStep = 256;

/** Iterates over the states of the keys in a range, at one revision. */
export class StateWalk {
  readonly #index: KeyIndex;
  readonly #walk: KeyWalk;

  constructor(index: KeyIndex, span: KeySpan, revision: number) {
    this.#index = index;
    this.#walk = new KeyWalk(index, span.from, span.to, revision);
  }

  /** Returns the state of the next key. Undefined at the end of the range, and also after many deleted keys. */
  next(): KeyRevisions | undefined {
    this.#walk.left = keysPerStep;
    return this.#walk.next() ? keyRevisionsOf(this.#index, this.#walk.record) : undefined;
  }

  /** A copy of the key whose state `next` has returned. Valid until `pause`. */
  get key(): Uint8Array {
    return this.#walk.key;
  }

  /** How many keys the last call of `next` has visited, including deleted ones. */
  get visited(): number {
    return keysPerStep - this.#walk.left;
  }

  /** Whether `next` has reached the end of the range. */
  get ended(): boolean {
    return this.#walk.ended;
  }

  /** Call this before the store may change. */
  pause(): void {
    this.#walk.pause();
  }
}
