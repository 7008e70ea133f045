import { invariant } from "@quorate/base";
import { type HistoryReader, HistoryScan } from "./history-reader.ts";
import type { MvccStore } from "./mvcc-store.ts";
import { RangeHistory } from "./range-history.ts";
import type { WantedChanges } from "./row-list.ts";
import type { KeyChange } from "./write-txn.ts";

/** Receives every change of the key-value state. */
export interface ChangeListener {
  /**
   * Called after each committed transaction, while entries are applied. So it must return quickly and must not throw.
   *
   * @param changes the changes in their order, at least one. All have the revision `revision`. Undefined if they are too
   *   many. Then read them with `historyFrom`.
   */
  onChanges(changes: readonly KeyChange[] | undefined, revision: number): void;
  /**
   * Called when a snapshot has replaced the store. `onChanges` was not called for the changes between the old and the
   * new revision. Read them with `historyFrom`.
   */
  onStoreReplaced(): void;
}

/**
 * Announces the changes of a member's key-value state. Listeners stay subscribed when a snapshot replaces the store.
 */
export class ChangeFeed {
  #store: MvccStore;
  readonly #listeners: Set<ChangeListener> = new Set();

  constructor(store: MvccStore) {
    this.#store = store;
  }

  /** The current store. */
  get store(): MvccStore {
    return this.#store;
  }

  subscribe(listener: ChangeListener): void {
    this.#listeners.add(listener);
  }

  /**
   * Reads all changes from `revision` on in steps. The store may be replaced between two steps. Before each step, the
   * caller must check that the next revision is not compacted (`store.compactRevision`).
   *
   * @param wanted the reader may then leave out all other changes.
   */
  historyFrom(revision: number, wanted?: WantedChanges): HistoryReader {
    if (wanted !== undefined) return new RangeHistory(() => this.#store, revision, wanted);
    return new HistoryScan(() => this.#store.rows, revision);
  }

  /** Announces a transaction that `store` has committed. Changes of a replaced store are ignored. */
  publish(store: MvccStore, changes: readonly KeyChange[] | undefined, revision: number): void {
    if (store !== this.#store) return;
    for (const listener of this.#listeners) listener.onChanges(changes, revision);
  }

  /** Replaces the store after a snapshot was installed. */
  replaceStore(store: MvccStore): void {
    const before = this.#store.revision;
    invariant(store.revision >= before, "a received database is older than the one that it replaces", () => {
      return { before, received: store.revision };
    });
    this.#store = store;
    for (const listener of this.#listeners) listener.onStoreReplaced();
  }
}
