import { compareBytes, invariant } from "@quorate/base";
import { WordColumn } from "./columns.ts";
import { KeyArena, type KeyMoveListener, keyWork, recordBytes } from "./key-arena.ts";
import { KeyTree } from "./key-tree.ts";
import { RevisionTable } from "./revision-table.ts";
import { tombstoneBit, NodeKeys, slotMask } from "./tree-node.ts";

const revisionBytes = 32;
/** About what a key needs in the tree, and in the list for compactions. */
const entryBytes = 16;

/** Receives the revisions whose rows a compaction must delete. */
export interface DroppedRevisions {
  drop(main: number, sub: number, tombstone: boolean): void;
}

/** The end of a key range. Undefined means "up to the last key". */
export type KeyEnd = Uint8Array | undefined;

/**
 * Maps keys to their revisions, in key order, without an object for each key.
 *
 * The *slot* of a key is the ID of its newest record in `records`. It stays the same as long as the key is in the index.
 * A linked list leads from it to the older revisions, until a compaction drops them.
 *
 * Example: put a (2), put a (4), delete a (6) gives one slot {6, tombstone} → {4, version 2} → {2, version 1}.
 * `at(slot, 5)` is the record of 4. A compaction to 5 drops 2, one to 6 drops 4, and a later one drops the key.
 */
export class KeyIndex implements KeyMoveListener {
  readonly records: RevisionTable = new RevisionTable();
  readonly arena: KeyArena = new KeyArena(this);
  readonly tree: KeyTree = new KeyTree(new NodeKeys(this.records, this.arena));
  /** Slots with more than one revision or a tombstone. A compaction visits only these. */
  readonly #listed: WordColumn = new WordColumn();
  /** For the running compaction: the next position in the list, and how many slots before it stay listed. */
  #compactAt = 0;
  #compactKept = 0;
  /** The newest of the compacted records of a key that are not dropped yet, or 0. */
  #dropping = 0;
  /** Records whose link `skip` leads beyond the last search. */
  readonly #passed: number[] = [];

  /** The highest main revision in the index. Reads at or above it need only the newest records. */
  get newestMain(): number {
    return this.tree.changedRevision;
  }

  /** The memory of the index in bytes. */
  get byteSize(): number {
    return this.records.byteSize + this.arena.byteSize + this.tree.byteSize;
  }

  /** The memory that its keys and revisions use. Unlike `byteSize`, it leaves out free space, which is used again. */
  get usedBytes(): number {
    return this.records.size * revisionBytes + this.arena.usedBytes + this.tree.size * entryBytes;
  }

  /** Returns what the change of `key` at `revision` has added to `usedBytes`, and what a compaction past it frees. */
  costOf(key: Uint8Array, revision: number): { readonly writtenBytes: number; readonly freedBytes: number } {
    const { records } = this;
    const slot = this.find(key);
    const record = this.at(slot, revision);
    if (record === 0) return { writtenBytes: 0, freedBytes: 0 };
    const older = records.older(record);
    const keyBytes = recordBytes(key.length) + entryBytes;
    let freedBytes = older === 0 || records.isTombstone(older) ? 0 : revisionBytes;
    if (records.isTombstone(record)) freedBytes += revisionBytes + (record === slot ? keyBytes : 0);
    return { writtenBytes: revisionBytes + (older === 0 ? keyBytes : 0), freedBytes };
  }

  onKeyMoved(slot: number, ref: number): void {
    this.records.setKeyRef(slot, ref);
  }

  /** Returns the slot of a key, or 0 if the index does not have it. The newest revision may be a tombstone. */
  find(key: Uint8Array): number {
    this.tree.search(key);
    return this.tree.found ? this.tree.entryHere() & slotMask : 0;
  }

  /** Returns the newest record of a slot with a main revision up to `revision`, or 0. It can start at an older record too. */
  at(slot: number, revision: number): number {
    const { records } = this;
    if (slot === 0 || records.main(slot) <= revision) return slot;
    let id = records.older(slot);
    while (id !== 0 && records.main(id) > revision) {
      const skip = records.skip(id);
      id = skip !== 0 && records.main(skip) > revision ? skip : records.older(id);
    }
    return id;
  }

  /** Returns a copy of a slot's key. */
  keyOf(slot: number): Uint8Array {
    return this.arena.copy(this.records.keyRef(slot));
  }

  /**
   * Adds a put as the newest revision of `key`.
   *
   * @returns the slot. `records.older(slot)` is the replaced revision.
   */
  put(key: Uint8Array, main: number, sub: number): number {
    const { tree, records } = this;
    tree.search(key);
    if (!tree.found) return this.#addHere(key, main, sub, main, 1, false);
    tree.touchHere(main);
    const entry = tree.entryHere();
    const slot = entry & slotMask;
    records.push(slot);
    this.#list(slot);
    if (entry >= tombstoneBit) {
      records.set(slot, main, sub, main, 1);
      tree.markHere(false);
    } else {
      records.set(slot, main, sub, records.createRevision(slot), records.version(slot) + 1);
    }
    return slot;
  }

  /** Adds a tombstone as the newest revision of an existing key. Returns the slot. */
  remove(key: Uint8Array, main: number, sub: number): number {
    this.tree.search(key);
    invariant(this.tree.found, "a key to delete is not in the index");
    const entry = this.tree.entryHere();
    invariant(entry < tombstoneBit, "a key to delete is deleted already");
    this.records.push(entry);
    this.records.setTombstone(entry, main, sub);
    this.#list(entry);
    this.tree.markHere(true);
    this.tree.touchHere(main);
    return entry;
  }

  /** Adds a row while the index is rebuilt. Rows must come in the order of their revisions. Returns the slot. */
  restore(
    key: Uint8Array,
    main: number,
    sub: number,
    createRevision: number,
    version: number,
    tombstone: boolean,
  ): number {
    const { tree, records } = this;
    tree.search(key);
    if (!tree.found) return this.#addHere(key, main, sub, createRevision, version, tombstone);
    tree.touchHere(main);
    const entry = tree.entryHere();
    const slot = entry & slotMask;
    records.push(slot);
    this.#list(slot);
    if (tombstone) records.setTombstone(slot, main, sub);
    else records.set(slot, main, sub, createRevision, version);
    if (entry >= tombstoneBit !== tombstone) tree.markHere(tombstone);
    return slot;
  }

  #addHere(
    key: Uint8Array,
    main: number,
    sub: number,
    createRevision: number,
    version: number,
    tombstone: boolean,
  ): number {
    const slot = this.records.add(main, sub, createRevision, version);
    this.records.setKeyRef(slot, this.arena.store(slot, key));
    if (tombstone) {
      this.records.setTombstone(slot, main, sub);
      this.#list(slot);
    }
    this.tree.insertHere(tombstone ? (slot | tombstoneBit) >>> 0 : slot);
    this.tree.touchHere(main);
    return slot;
  }

  #list(slot: number): void {
    if (this.records.isListed(slot)) return;
    this.records.setListed(slot, true);
    this.#listed.push(slot);
  }

  /** Counts the existing keys in `[from, to)` at the newest revision. The cost does not depend on their number. */
  countLive(from: Uint8Array, to: KeyEnd): number {
    const before = this.rankOf(from);
    return to === undefined ? this.tree.live - before : Math.max(0, this.rankOf(to) - before);
  }

  /**
   * Counts the keys that a read of `[from, to)` at `revision` visits, up to the end of a leaf. Deleted keys count if
   * `KeyWalk` cannot skip their leaf.
   *
   * @param limit the read ends after this number of existing keys. 0 means all.
   */
  countVisited(from: Uint8Array, to: KeyEnd, limit: number, revision: number): number {
    const { tree } = this;
    if (tree.size === tree.live) {
      const live = this.countLive(from, to);
      return limit > 0 ? Math.min(live, limit) : live;
    }
    if (to !== undefined && compareBytes(from, to) >= 0) return 0;
    if (to === undefined) tree.searchEnd();
    else tree.search(to);
    const last = tree.leafNumberHere();
    const end = tree.position;
    tree.search(from);
    const filter = { changedAfter: revision, orLive: true };
    let count = -tree.position;
    let live = limit > 0 ? -tree.liveIn(tree.leaf, tree.position) : 0;
    let number = tree.leafNumberHere();
    for (; number < last; number = tree.skipLeaves(number, 1, filter)) {
      const inLeaf = tree.countOf(tree.leaf);
      count += inLeaf;
      if (limit === 0) continue;
      live += tree.liveIn(tree.leaf, inLeaf);
      if (live >= limit) return count;
    }
    return number === last ? count + end : count;
  }

  /** Counts the existing keys before `key` at the newest revision. */
  rankOf(key: Uint8Array): number {
    this.tree.search(key);
    return this.tree.rankHere();
  }

  /** Call this before the first `compactSome` of a compaction. */
  startCompaction(): void {
    this.#compactAt = 0;
    this.#compactKept = 0;
  }

  /**
   * Removes compacted revisions. Each key keeps its newest revision up to `revision`, and all later ones. But this
   * newest revision is removed too if it is a tombstone before `revision`. A tombstone exactly at `revision` stays, as in
   * etcd since 3.4.34, 3.5.16 and 3.6.
   *
   * @param budget about how many records to visit.
   * @returns false if there is more to do.
   */
  compactSome(revision: number, budget: number, dropped: DroppedRevisions): boolean {
    const list = this.#listed;
    let left = budget;
    while (left > 0) {
      if (this.#dropping !== 0) left -= this.#dropSome(left, dropped);
      else if (this.#compactAt === list.length) break;
      else left -= this.#compactKey(list.at(this.#compactAt++), revision, dropped);
    }
    if (this.#dropping !== 0 || this.#compactAt < list.length) return false;
    list.truncate(this.#compactKept);
    return true;
  }

  /** Compacts one key, except that `#dropSome` must drop its records. Returns the number of visited records. */
  #compactKey(slot: number, revision: number, dropped: DroppedRevisions): number {
    const { records } = this;
    const passed = this.#passed;
    passed.length = 0;
    let seen = 1;
    let newer = 0;
    let kept = slot;
    while (kept !== 0 && records.main(kept) > revision) {
      const skip = kept === slot ? 0 : records.skip(kept);
      const canSkip = skip !== 0 && records.main(skip) > revision;
      if (skip !== 0 && !canSkip) passed.push(kept);
      newer = kept;
      kept = canSkip ? skip : records.older(kept);
      seen += 1;
    }
    let first = kept === 0 ? 0 : records.older(kept);
    if (kept !== 0 && records.isTombstone(kept) && records.main(kept) < revision) {
      if (newer === 0) {
        this.#dropping = first;
        return seen + this.#removeKey(slot, dropped);
      }
      first = kept;
      kept = newer;
    }
    if (first !== 0) {
      records.setOlder(kept, 0);
      if (kept !== slot) records.setSkip(kept, 0);
      for (const id of passed) if (id !== kept) records.setSkip(id, kept);
      this.#dropping = first;
    }
    if (records.older(slot) !== 0 || records.isTombstone(slot)) this.#listed.set(this.#compactKept++, slot);
    else records.setListed(slot, false);
    return seen;
  }

  /** Drops up to `max` compacted records of the last key. Returns their number. */
  #dropSome(max: number, dropped: DroppedRevisions): number {
    const { records } = this;
    let count = 0;
    for (; this.#dropping !== 0 && count < max; count++) {
      const id = this.#dropping;
      dropped.drop(records.main(id), records.sub(id), records.isTombstone(id));
      this.#dropping = records.older(id);
      records.release(id);
    }
    return count;
  }

  /** Removes a key whose newest revision is a compacted tombstone. Returns the work. */
  #removeKey(slot: number, dropped: DroppedRevisions): number {
    const { records, tree } = this;
    dropped.drop(records.main(slot), records.sub(slot), true);
    const key = this.keyOf(slot);
    tree.search(key);
    invariant(
      tree.found && tree.entryHere() === (slot | tombstoneBit) >>> 0,
      "a deleted key is not at its place in the tree",
    );
    tree.removeHere();
    this.arena.release(records.keyRef(slot));
    records.release(slot);
    return keyWork(key);
  }
}
