import { hashedTextMax, invariant, textOfBytes } from "@quorate/base";
import { type KeyChange, type ChangeFeed, type HistoryReader, RowReader, type WantedChanges } from "@quorate/mvcc";
import { BatchSelection, eventBatchBytes } from "./batch-selection.ts";
import { type EventBatch, EncodedEvent } from "./watch-event.ts";
import { WatchedKeys } from "./watched-keys.ts";
import type { HubWatcher } from "./watcher.ts";

/** A group delivers its batches after this number of changes or bytes. */
const changesPerDelivery = 100_000;
export const bytesPerDelivery: number = 1024 * 1024;
const eventsPerBatchMax = 1000;
/** The live group joins revisions if so many watchers wait. For fewer, separate responses cost little. */
const joiningWatchersMin = 32;
/** It stops joining when a batch has this size. Larger ones save no more work, and fill the buffers of the streams. */
const joiningBytesMax = 32 * 1024;
const changesPerStep = 256;
/** Bytes of rows and events. One step may exceed this by one event. */
const bytesPerStep = 256 * 1024;
const deliveriesPerStep = 64;
/** Number of watchers that get an event in one step. */
const watchersPerStep = 1000;
const noChanges: readonly KeyChange[] = [];
/** Number of keys whose last value is kept while the history is read, and the longest of these rows. */
const lastRowsMax = 100;
const lastRowBytesMax = 64 * 1024;

export interface GroupOptions {
  /** Whether this is the live group. It delivers its batches after each revision, unless many watchers wait. */
  readonly isLive: boolean;
  /** Whether compactions wait for the group. Then it can read changes that are compacted already, but not removed. */
  readonly isPinned: boolean;
  /** Above this size, some watchers must wait. One revision can delete a million keys, and have thousands of batches. */
  readonly gatheredBytesMax: number;
  /** Receives watchers that must read the same revisions again later. They have left the group. */
  readonly postpone: (watcher: HubWatcher) => void;
  /** Set if all watchers of the group need only these changes. */
  readonly wanted?: WantedChanges | undefined;
  /** Called when the group has delivered all events up to `revision`, and no later one. */
  readonly onDelivered?: (revision: number) => void;
}

/**
 * Watchers at the same position in the history. Each change is processed once for all of them.
 *
 * A group receives changes from the store, or reads them from the history, and collects a batch for each watcher. Then
 * it delivers all batches before it continues. It works in small steps, so that even a large group does not block the
 * event loop. A batch contains only whole revisions.
 */
export class WatchGroup {
  readonly keys: WatchedKeys = new WatchedKeys();
  readonly #feed: ChangeFeed;
  #isLive: boolean;
  readonly #isPinned: boolean;
  readonly #wanted: WantedChanges | undefined;
  readonly #onDelivered: GroupOptions["onDelivered"];
  /** All changes below this revision are processed. */
  position: number;
  /** All changes below this revision are delivered too. */
  deliveredBelow: number;
  /** The highest revision with a processed change. */
  #newest: number;
  #reader: HistoryReader | undefined = undefined;
  /** The watchers with a batch. The first `#delivered` ones have received theirs. */
  #waiting: HubWatcher[] = [];
  #delivered = 0;
  /** Whether the batches have whole revisions, so that the next steps deliver them. */
  #isDelivering = false;
  /** Whether the last step has completed a delivery. */
  #hasJustDelivered = false;
  #hasFullBatch = false;
  #gatheredChanges = 0;
  #gatheredBytes = 0;
  readonly #gatheredBytesMax: number;
  /** The size from which the next selection is made. It rises while one batch alone exceeds the maximum. */
  #selectAboveBytes: number;
  #selection: BatchSelection | undefined = undefined;
  readonly #postpone: (watcher: HubWatcher) => void;
  /** The change that some of its watchers still have to get. Its search in `keys` continues. */
  #event: EncodedEvent | undefined = undefined;
  /** How many more watchers can get an event in this step, and how many bytes it can read and encode. */
  #watchersLeft = 0;
  #bytesLeft = 0;
  /** Changes of the newest transaction that are not processed yet. */
  #changes: readonly KeyChange[] = noChanges;
  #changesAt = 0;
  /**
   * The last row of recent keys while the history is read, so that the store need not read it again. Undefined after a
   * deletion.
   */
  #lastRows: Map<string, Uint8Array | undefined> = new Map();
  readonly #row: RowReader = new RowReader();

  constructor(feed: ChangeFeed, position: number, options: GroupOptions) {
    const { isLive, isPinned, gatheredBytesMax, postpone } = options;
    this.#wanted = options.wanted;
    this.#onDelivered = options.onDelivered;
    this.#gatheredBytesMax = gatheredBytesMax;
    this.#selectAboveBytes = gatheredBytesMax;
    this.#postpone = postpone;
    this.#isPinned = isPinned;
    this.#feed = feed;
    this.position = position;
    this.deliveredBelow = position;
    this.#newest = position - 1;
    this.#isLive = isLive;
  }

  /** The number of batches that are not delivered yet. */
  get pendingBatches(): number {
    return this.#waiting.length - this.#delivered;
  }

  /** The approximate memory of the batches that are not delivered yet. */
  get gatheredBytes(): number {
    return this.#gatheredBytes;
  }

  /** Whether all watchers have received all changes. */
  get isCurrent(): boolean {
    return this.pendingBatches === 0 && this.position > this.#feed.store.revision;
  }

  /** Whether `step` must process or deliver more changes of a transaction from `take`. */
  get isBusy(): boolean {
    return this.#isDelivering || this.#changes.length > 0 || this.#selection !== undefined;
  }

  /** Whether the batches are ready for delivery, but `take` can still add revisions to them. */
  get isJoining(): boolean {
    return this.#isDelivering && this.#delivered === 0 && !this.#wantsDelivery;
  }

  /** Whether a compaction has removed changes that the group has not processed. */
  get isOvertaken(): boolean {
    return this.position < this.#readableFrom;
  }

  /** The first revision that the group can read. */
  get #readableFrom(): number {
    const { store } = this.#feed;
    return this.#isPinned ? store.completeFrom : store.compactRevision;
  }

  /** Whether a watcher that needs the changes from `revision` on can join without missing any. */
  covers(revision: number): boolean {
    return revision > this.#newest && !this.isOvertaken;
  }

  add(watcher: HubWatcher): void {
    invariant(watcher.group === undefined, "a watcher joins a second group");
    watcher.group = this;
    this.keys.add(watcher);
    if (this.#isLive) watcher.channel.liveCount += 1;
  }

  /** Another group becomes the live one. The caller counts the live watchers of each channel again. */
  retire(): void {
    this.#isLive = false;
  }

  /** Removes a watcher, and sets its `nextRevision`. */
  remove(watcher: HubWatcher): void {
    invariant(watcher.group === this, "a watcher leaves a group that it is not in");
    watcher.nextRevision = Math.max(watcher.nextRevision, watcher.batch?.firstRevision ?? this.position);
    watcher.batch = undefined;
    watcher.group = undefined;
    if (this.#isLive) watcher.channel.liveCount -= 1;
    this.keys.remove(watcher);
  }

  /**
   * Processes a transaction. The group must have been up to date before it. With very many watchers, `step` must do the
   * rest.
   *
   * @param changes undefined if they are too many.
   * @returns false if the group must read the transaction from the history later.
   */
  take(changes: readonly KeyChange[] | undefined, revision: number): boolean {
    if (this.position !== revision || (this.pendingBatches > 0 && !this.isJoining)) return false;
    if (this.keys.size > 0) {
      if (changes === undefined || changes.length > changesPerStep) return false;
      this.#changes = changes;
    }
    this.#isDelivering = false;
    this.#newest = revision;
    this.#beginStep();
    this.#takeSome();
    return true;
  }

  /** Frees the memory for reading the history, and returns true. Declines unless a delivery has just ended. */
  maybeSuspend(): boolean {
    if (!this.#hasJustDelivered) return false;
    this.#reader = undefined;
    this.#lastRows.clear();
    return true;
  }

  #beginStep(): void {
    this.#hasJustDelivered = false;
    this.#watchersLeft = watchersPerStep;
    this.#bytesLeft = bytesPerStep;
  }

  get #hasTime(): boolean {
    return this.#watchersLeft > 0 && this.#bytesLeft > 0;
  }

  /** Processes changes of the newest transaction. */
  #takeSome(): void {
    while (this.#gatherSome()) {
      const change = this.#changes[this.#changesAt++];
      if (change === undefined) {
        this.#changes = noChanges;
        this.#changesAt = 0;
        this.#finishRevisions();
        return;
      }
      this.#bytesLeft -= change.key.length;
      this.#begin(textOfBytes(change.key), change.row, this.#newest, change.kind === "delete");
    }
  }

  /** Searches the watchers of a change. `#gatherSome` then adds it to their batches. */
  #begin(key: string, row: Uint8Array, revision: number, isDeletion: boolean): void {
    const isKnown = this.#lastRows.has(key);
    const last = this.#lastRows.get(key);
    const findPrevious = (): Uint8Array | undefined => {
      // A later step can call this, and a snapshot may have replaced the store since.
      if (revision <= this.#readableFrom) return undefined;
      if (isKnown) return last;
      this.#row.read(row);
      const { store } = this.#feed;
      const before = store.reads.bytes;
      const previous = store.previousRow(row.subarray(this.#row.keyStart, this.#row.keyEnd), revision);
      // The row itself counts with its event.
      this.#bytesLeft -= store.reads.bytes - before - (previous?.length ?? 0);
      return previous;
    };
    this.keys.search(key);
    this.#event = new EncodedEvent(key, row, revision, isDeletion, findPrevious);
  }

  /** Adds the current change to the batches of its watchers. Returns false if the next step must continue. */
  #gatherSome(): boolean {
    if (this.#selection !== undefined) return false;
    const event = this.#event;
    if (event === undefined) return this.#hasTime;
    const { revision, isDeletion } = event;
    let lastBatch: EventBatch | undefined;
    for (; this.#hasTime; this.#watchersLeft--) {
      const watcher = this.keys.next();
      if (watcher === undefined) {
        this.#event = undefined;
        if (this.#gatheredBytes <= this.#selectAboveBytes) return true;
        this.#selection = new BatchSelection(this.#gatheredBytesMax / 2);
        return false;
      }
      if (revision < watcher.nextRevision || (isDeletion ? watcher.skipDeletions : watcher.skipPuts)) continue;
      if (watcher.batch === undefined) this.#waiting.push(watcher);
      const batch = event.appendTo(watcher.batch, watcher.withPrevious);
      watcher.batch = batch;
      if (batch === lastBatch) continue;
      // Most watchers share their batch with the previous one.
      lastBatch = batch;
      this.#gatheredBytes += batch.field.length + eventBatchBytes;
      this.#bytesLeft -= batch.field.length;
      this.#hasFullBatch ||= batch.count >= eventsPerBatchMax || (this.#isLive && batch.byteLength >= joiningBytesMax);
    }
    return false;
  }

  /** All processed changes belong to whole revisions, so the batches can be delivered. */
  #finishRevisions(): void {
    this.position = this.#newest + 1;
    this.#gatheredChanges = 0;
    this.#selectAboveBytes = this.#gatheredBytesMax;
    this.#isDelivering = this.#waiting.length > 0;
    if (!this.#isDelivering) this.#finishDelivery();
  }

  /** Delivers some batches, or processes some changes. Does nothing if the group is up to date. */
  step(): void {
    this.#beginStep();
    if (this.#isDelivering) this.#deliverSome();
    else if (this.#selection !== undefined) this.#selectSome(this.#selection);
    else if (this.#changes.length > 0) this.#takeSome();
    else if (this.#event !== undefined) this.#gatherSome();
    else if (this.position <= this.#feed.store.revision) this.#read();
  }

  #deliverSome(): void {
    const end = Math.min(this.#delivered + deliveriesPerStep, this.#waiting.length);
    while (this.#delivered < end) {
      const watcher = this.#waiting[this.#delivered++] as HubWatcher;
      const { batch } = watcher;
      // The watcher may have left the group.
      if (watcher.group !== this || batch === undefined) continue;
      watcher.channel.deliver(watcher, batch, this.position - 1);
    }
    if (this.#delivered < this.#waiting.length) return;
    this.#waiting = [];
    this.#finishDelivery();
  }

  #finishDelivery(): void {
    this.deliveredBelow = this.position;
    this.#hasFullBatch = false;
    this.#delivered = 0;
    this.#gatheredBytes = 0;
    this.#isDelivering = false;
    this.#hasJustDelivered = true;
    this.#onDelivered?.(this.position - 1);
  }

  /** Keeps the batches that have room, and postpones the other watchers. */
  #selectSome(selection: BatchSelection): void {
    for (let i = 0; i < deliveriesPerStep; i++) {
      const watcher = this.#waiting.pop();
      if (watcher === undefined) {
        this.#waiting = selection.watchers;
        this.#gatheredBytes = selection.bytes;
        this.#selectAboveBytes = Math.max(this.#gatheredBytesMax, selection.bytes + this.#gatheredBytesMax / 2);
        this.#selection = undefined;
        return;
      }
      if (watcher.group !== this || watcher.batch === undefined || selection.takes(watcher, watcher.batch)) continue;
      this.remove(watcher);
      this.#postpone(watcher);
    }
  }

  #read(): void {
    if (this.keys.size === 0) {
      this.#toEnd();
      return;
    }
    this.#reader ??= this.#feed.historyFrom(this.position, this.#wanted);
    const last = this.#feed.store.revision;
    let isFull = false;
    let isOver = false;
    const atEnd = this.#reader.step(changesPerStep, (row, revision, isTombstone) => {
      if (!this.#gatherSome()) return false;
      // This transaction takes several turns and is not complete yet.
      isOver = revision > last;
      if (isOver) return false;
      if (revision > this.#newest) {
        isFull = this.#wantsDelivery;
        if (isFull) return false;
        this.#newest = revision;
      }
      this.#gatheredChanges += 1;
      this.#bytesLeft -= row.length;
      this.#row.read(row);
      const key = textOfBytes(row.subarray(this.#row.keyStart, this.#row.keyEnd));
      this.#begin(key, row, revision, isTombstone);
      this.#remember(key, isTombstone ? undefined : row);
      return true;
    });
    // The last change may have more watchers.
    if (!this.#gatherSome()) return;
    if (atEnd || isOver) this.#toEnd();
    else if (isFull) this.#finishRevisions();
  }

  #remember(key: string, row: Uint8Array | undefined): void {
    // If the reader skips puts, the last row that it has shown need not be the previous one.
    if (key.length > hashedTextMax || this.#wanted?.onlyDeletions === true) return;
    // V8 links the tables of a map that loses and gains keys. If one of them is old, all rows survive until a full collection.
    if (this.#lastRows.size >= lastRowsMax && !this.#lastRows.has(key)) this.#lastRows = new Map();
    if (row !== undefined && row.length > lastRowBytesMax) this.#lastRows.delete(key);
    else this.#lastRows.set(key, row);
  }

  /** Called when there is nothing more to read. */
  #toEnd(): void {
    this.#reader = undefined;
    this.#event = undefined;
    this.#lastRows.clear();
    this.#newest = this.#feed.store.revision;
    this.#finishRevisions();
  }

  get #wantsDelivery(): boolean {
    if (this.#isLive && this.#waiting.length < joiningWatchersMin) return this.#waiting.length > 0;
    // A client that does not read gets nothing. Each of its ranges would otherwise read a whole batch in vain.
    if (this.#wanted !== undefined && this.#waiting[0]?.channel.isBlocked === true) return true;
    const bytesMax = Math.min(bytesPerDelivery, this.#gatheredBytesMax / 2);
    return this.#hasFullBatch || this.#gatheredChanges >= changesPerDelivery || this.#gatheredBytes >= bytesMax;
  }
}
