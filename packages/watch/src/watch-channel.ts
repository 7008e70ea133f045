import { type CallPeer, hashedTextMax, IdMap, type SharedMemoryBudget, textOfBytes } from "@quorate/base";
import type { EventBatch } from "./watch-event.ts";
import { HubWatcher, type WatchSpec } from "./watcher.ts";

/** Receives the events of all watchers of one client. Its methods must not throw. */
export interface WatchSink {
  /** The connection that the watchers count for. */
  readonly peer?: CallPeer | undefined;
  /** Tells whether there is memory to deliver the batch now. If not, call `WatchChannel.resume` when there is. */
  admits?(batch: EventBatch): boolean;
  /**
   * Sends the events of whole revisions, in order.
   *
   * @param revision after this batch, the watcher has all its events up to this revision.
   * @returns false if the client cannot receive more now. Call `WatchChannel.resume` when it can.
   */
  deliver(watcher: HubWatcher, batch: EventBatch, revision: number): boolean;
  /** The watcher needs changes that a compaction has removed. It gets no more events, and its client must cancel it. */
  compacted(watcher: HubWatcher, compactRevision: number): void;
  /** Answers `requestProgress`: all watchers have their events up to `revision`, and none has a later one. */
  progress?(revision: number): void;
}

/** Why a watcher was not created. */
export type WatchRefusal = "emptyRange" | "duplicateId" | "longKey" | "noMemory";

/**
 * Maximum length of the key and the end of a watched range. Each change is compared with many of them, so megabytes would
 * take long.
 */
const keyBytesMax = 64 * 1024;

/** Approximate memory of a watcher without its keys. */
const watcherBytes = 400;

/** Number of IDs that a search for a free one looks at, and number of watchers that a progress request looks at. */
const searchedMax = 1000;

/** Further progress requests are dropped, as with the full queue of a stream in etcd. */
const progressRequestsMax = 128;

const bytesOf = (key: string, rangeEnd = ""): number => watcherBytes + key.length + rangeEnd.length;

/** What a channel needs from the hub. */
export interface ChannelHub {
  /** Adds a watcher to the group or lane that fits its next revision. */
  place(watcher: HubWatcher): void;
  /** Compactions need not wait any more for this watcher: it was cancelled, or its client does not read. */
  forget(watcher: HubWatcher): void;
  /** Places watchers again that had to wait for their client. */
  placeAll(watchers: HubWatcher[]): void;
  /** The current revision. Undefined until the live group has delivered all events up to it. */
  readonly currentRevision: number | undefined;
  /** Calls `answerProgress` after each delivery of the live group, until it returns true. */
  awaitDelivery(channel: WatchChannel): void;
  /** The memory of all watchers. */
  readonly memory: SharedMemoryBudget;
  /** Called when the number of watchers changes. */
  onWatchers(change: number): void;
  onEvents(count: number): void;
  onChannelClosed(channel: WatchChannel): void;
}

/** The watchers of one client stream. They share its flow control: a client that does not read delays only itself. */
export class WatchChannel {
  readonly #hub: ChannelHub;
  readonly #sink: WatchSink;
  readonly #watchers: IdMap<number, HubWatcher> = new IdMap();
  #nextId = 0;
  #highestId = 0;
  /** The memory of all watchers. */
  #bytes = 0;
  /** The number of watchers in the live group. */
  liveCount = 0;
  /** Watchers whose start revision was in the future when they were created. */
  readonly #future: IdMap<number, HubWatcher> = new IdMap();
  isBlocked = false;
  isClosed = false;
  /** Watchers whose events the client could not receive. Later they read these events from the history. */
  #held: HubWatcher[] = [];
  /** For each waiting progress request, the revision of the store when it came. */
  readonly #progressRequests: number[] = [];
  /** The highest revision that a watcher was told. Clients resume after a reported progress, so it must not be lower. */
  #toldRevision = 0;

  constructor(hub: ChannelHub, sink: WatchSink) {
    this.#hub = hub;
    this.#sink = sink;
  }

  get watchers(): Iterable<HubWatcher> {
    return this.#watchers.values();
  }

  get size(): number {
    return this.#watchers.size;
  }

  /** The number of watchers that wait until the client reads. */
  get heldCount(): number {
    return this.#held.length;
  }

  /**
   * Creates a watcher. It gets events in later turns, or in this turn if changes are still applied in it.
   *
   * @param revision the current revision of the store.
   */
  create(spec: WatchSpec, revision: number): HubWatcher | WatchRefusal {
    if (Math.max(spec.key.length, spec.rangeEnd?.length ?? 0) > keyBytesMax) return "longKey";
    const key = textOfBytes(spec.key);
    let rangeEnd = spec.rangeEnd === undefined ? undefined : textOfBytes(spec.rangeEnd);
    if (rangeEnd !== undefined && rangeEnd !== "" && rangeEnd <= key) return "emptyRange";
    // Ranges need no hashes.
    if (rangeEnd === undefined && key.length > hashedTextMax) rangeEnd = `${key}\0`;
    const id = spec.id || this.#freeId();
    if (this.#watchers.has(id)) return "duplicateId";
    if (!this.#hub.memory.tryAdd(bytesOf(key, rangeEnd), this.#sink.peer)) return "noMemory";
    const start = spec.startRevision ?? 0;
    const watcher = new HubWatcher(this, id, key, rangeEnd, start === 0 ? revision + 1 : start, spec);
    this.#watchers.set(id, watcher);
    this.#highestId = Math.max(this.#highestId, id);
    this.#toldRevision = revision;
    if (start > revision) this.#future.set(id, watcher);
    this.#bytes += bytesOf(key, rangeEnd);
    this.#hub.onWatchers(1);
    this.#hub.place(watcher);
    return watcher;
  }

  /**
   * Returns the next free ID. If the client itself has chosen a thousand IDs in a row, returns one above all IDs. If it
   * has also chosen the highest ID that exists, returns this one, although it is in use.
   */
  #freeId(): number {
    for (let i = 0; i < searchedMax; i++) {
      const id = this.#takeNextId();
      if (!this.#watchers.has(id)) return id;
    }
    this.#nextId = Math.min(this.#highestId + 1, Number.MAX_SAFE_INTEGER);
    return this.#takeNextId();
  }

  #takeNextId(): number {
    const id = this.#nextId;
    this.#nextId = Math.min(id + 1, Number.MAX_SAFE_INTEGER);
    return id;
  }

  /** Returns the cancelled watcher, or undefined if there is none with this ID. */
  cancel(id: number): HubWatcher | undefined {
    const watcher = this.#watchers.get(id);
    if (watcher === undefined) return undefined;
    this.#watchers.delete(id);
    this.#future.delete(id);
    const bytes = bytesOf(watcher.key, watcher.rangeEnd);
    this.#bytes -= bytes;
    this.#hub.onWatchers(-1);
    this.#hub.memory.add(-bytes, this.#sink.peer);
    watcher.isCanceled = true;
    watcher.group?.remove(watcher);
    this.#hub.forget(watcher);
    return watcher;
  }

  /**
   * Reports the progress to the sink, after the events up to `revision`. As in etcd, the request is dropped if a watcher
   * of this channel lags.
   *
   * @param revision the current revision of the store.
   */
  requestProgress(revision: number): void {
    if (!this.#isSynced(revision) || this.#progressRequests.length >= progressRequestsMax) return;
    this.#progressRequests.push(revision);
    if (this.#hub.currentRevision === undefined || !this.answerProgress(revision)) this.#hub.awaitDelivery(this);
  }

  /** Called when the live group has delivered exactly the events up to `revision`. Returns true if no request is left. */
  answerProgress(revision: number): boolean {
    if (revision < this.#toldRevision) return false;
    const requests = this.#progressRequests;
    while (requests[0] !== undefined && requests[0] <= revision) {
      requests.shift();
      if (this.#isSynced(revision)) this.#sink.progress?.(revision);
    }
    return requests.length === 0;
  }

  /**
   * Whether all watchers are in the live group, and start at or before `revision`. False if there are no watchers, or if
   * more than a thousand have reached their start revision since the last call.
   */
  #isSynced(revision: number): boolean {
    if (this.#watchers.size === 0 || this.liveCount < this.#watchers.size) return false;
    let searched = 0;
    for (const { id, startRevision } of this.#future.values()) {
      if (revision < startRevision || ++searched > searchedMax) return false;
      this.#future.delete(id);
      this.#toldRevision = Math.max(this.#toldRevision, startRevision);
    }
    return true;
  }

  /** Called by groups. Sends events to the client, or lets the watcher wait. */
  deliver(watcher: HubWatcher, batch: EventBatch, revision: number): void {
    this.isBlocked ||= this.#sink.admits?.(batch) === false;
    if (this.isBlocked) {
      watcher.group?.remove(watcher);
      this.#hub.forget(watcher);
      if (!this.isClosed) this.#held.push(watcher);
      return;
    }
    watcher.batch = undefined;
    watcher.nextRevision = revision + 1;
    watcher.resumeRevision = batch.event.revision + 1;
    this.#toldRevision = Math.max(this.#toldRevision, revision);
    this.#hub.onEvents(batch.count);
    if (!this.#sink.deliver(watcher, batch, revision)) this.isBlocked = true;
  }

  /** Called by the hub if a compaction has removed the next event of the watcher. */
  reportCompacted(watcher: HubWatcher, compactRevision: number): void {
    if (!watcher.isClosed) this.#sink.compacted(watcher, compactRevision);
  }

  /** The client can receive messages again. */
  resume(): void {
    if (this.isClosed || !this.isBlocked) return;
    this.isBlocked = false;
    const held = this.#held;
    this.#held = [];
    if (held.length > 0) this.#hub.placeAll(held);
  }

  /** The client has disconnected. Can be called again. */
  close(): void {
    if (this.isClosed) return;
    this.isClosed = true;
    this.isBlocked = true;
    this.#held = [];
    this.#hub.onWatchers(-this.#watchers.size);
    this.#hub.memory.add(-this.#bytes, this.#sink.peer);
    this.#hub.onChannelClosed(this);
  }
}
