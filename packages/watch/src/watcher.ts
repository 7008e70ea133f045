import type { EventBatch } from "./watch-event.ts";

/** The part of a channel that its watchers and their groups use. */
export interface WatcherChannel {
  /** The number of watchers in the live group. */
  liveCount: number;
  readonly isClosed: boolean;
  /** Whether the client cannot receive events now. */
  readonly isBlocked: boolean;
  readonly watchers: Iterable<HubWatcher>;
  deliver(watcher: HubWatcher, batch: EventBatch, revision: number): void;
  reportCompacted(watcher: HubWatcher, compactRevision: number): void;
}

/** Watchers that get their events together, from new changes or from the history. */
export interface WatcherGroup {
  remove(watcher: HubWatcher): void;
}

/** What a client wants to watch. */
export interface WatchSpec {
  readonly key: Uint8Array;
  /** Undefined: only `key`. Empty: all keys from `key` on. Otherwise: the keys from `key` on and before this one. */
  readonly rangeEnd?: Uint8Array | undefined;
  /** The first revision to report. 0 means only changes after the current revision. */
  readonly startRevision?: number;
  /** 0 means the lowest free number. */
  readonly id?: number;
  readonly withPrevious?: boolean;
  readonly skipPuts?: boolean;
  readonly skipDeletions?: boolean;
}

/**
 * One watcher. There may be hundreds of thousands, so it must be small. The key is a string, and watchers of the same
 * keys form a linked list.
 *
 * ```
 * created ──► behind ◄──► live
 *              │  ▲ └──────► compacted (its client must cancel it)
 *              ▼  │
 *             held (its client does not read)            any ──cancel──► closed
 * ```
 */
export class HubWatcher {
  readonly id: number;
  readonly channel: WatcherChannel;
  /** One character for each byte, from `textOfBytes`. */
  readonly key: string;
  /** Undefined: only `key`. "": all keys from `key` on. Otherwise: the keys from `key` on and before this one. */
  readonly rangeEnd: string | undefined;
  readonly withPrevious: boolean;
  readonly skipPuts: boolean;
  readonly skipDeletions: boolean;
  /** The start revision that the client requested. */
  readonly startRevision: number;
  /** Events below this revision are not delivered: the client has them already, or did not request them. */
  nextRevision: number;
  /**
   * The revision at which its client would create it again, without a progress notification: after its last event, at
   * its start revision, or at the revision of its creation.
   */
  resumeRevision: number;
  /** The group that delivers its events. Undefined if it is held, compacted or closed. */
  group: WatcherGroup | undefined = undefined;
  isCanceled = false;
  /** Events that are not delivered yet. */
  batch: EventBatch | undefined = undefined;
  /** The previous and next watcher of the same keys. */
  previousSame: HubWatcher | undefined = undefined;
  nextSame: HubWatcher | undefined = undefined;

  constructor(
    channel: WatcherChannel,
    id: number,
    key: string,
    rangeEnd: string | undefined,
    nextRevision: number,
    spec: WatchSpec,
  ) {
    this.channel = channel;
    this.id = id;
    this.key = key;
    this.rangeEnd = rangeEnd;
    this.startRevision = spec.startRevision ?? 0;
    this.nextRevision = nextRevision;
    this.resumeRevision = this.startRevision || nextRevision - 1;
    this.withPrevious = spec.withPrevious === true;
    this.skipPuts = spec.skipPuts === true;
    this.skipDeletions = spec.skipDeletions === true;
  }

  /** Whether its client has canceled it or disconnected. */
  get isClosed(): boolean {
    return this.isCanceled || this.channel.isClosed;
  }
}
