import { encodeWatchResponse, type KvError, newResponseHeader, type WatchCreateRequest } from "@quorate/api";
import { type CallPeer, errorText } from "@quorate/base";
import { CompactedError } from "@quorate/client";
import type { EncodedRange } from "../key-range.ts";
import type { BroadcastReceiver } from "./broadcast.ts";
import type { SharedEventBatch, EventFilter } from "./event-batch.ts";
import { isPermissionDenial } from "../permissions.ts";

/** Event filters of a request, by number. */
const Filter = { noPut: 0, noDelete: 1 } as const;
/** Larger responses are split for clients that allow it. */
const fragmentBytes = 2 * 1024 * 1024;
const fragmentField = encodeWatchResponse({ fragment: true });

/** The stream of a watcher. */
export interface WatcherOwner {
  readonly peer: CallPeer;
  /** False while the client does not read. The watcher is then paused, and gets the events later. */
  readonly isReading: boolean;
  send(message: readonly Uint8Array[]): void;
  pause(watcher: Watcher): void;
  /** `watcher` has all events before its `nextRevision`. */
  onProgress(watcher: Watcher): void;
  onCompacted(): void;
  /** Ends the stream in a way that lets the client create its watches again. */
  interrupt(reason: string): void;
  /** Ends a watcher whose user has lost the permission. */
  revoke(watcher: Watcher, denial: KvError): void;
  /** Removes a watcher, and tells its client why. */
  end(watcher: Watcher, reason: string): void;
}

/** One watcher of a client. */
export class Watcher implements BroadcastReceiver {
  readonly id: number;
  range: EncodedRange;
  readonly #startRevision: number;
  nextRevision: number;
  /** The revision at which its client would create it again. */
  resumeRevision: number;
  isCompacted = false;
  readonly #filter: EventFilter;
  readonly #wantsProgress: boolean;
  readonly #allowsFragments: boolean;
  readonly #owner: WatcherOwner;

  constructor(
    id: number,
    request: WatchCreateRequest,
    range: EncodedRange,
    startRevision: number,
    owner: WatcherOwner,
  ) {
    this.id = id;
    this.range = range;
    this.#startRevision = startRevision;
    this.nextRevision = startRevision;
    this.resumeRevision = request.startRevision || startRevision - 1;
    this.#filter = {
      withPrevious: request.prevKv,
      skipPuts: request.filters.includes(Filter.noPut),
      skipDeletions: request.filters.includes(Filter.noDelete),
    };
    this.#wantsProgress = request.progressNotify;
    this.#allowsFragments = request.fragment;
    this.#owner = owner;
  }

  get peer(): CallPeer {
    return this.#owner.peer;
  }

  get withPrevious(): boolean {
    return this.#filter.withPrevious;
  }

  /** Whether the watch starts after this revision, which is the newest one. */
  startsAfter(revision: number): boolean {
    return this.#startRevision > revision + 1 && this.nextRevision === this.#startRevision;
  }

  deliver(batch: SharedEventBatch): void {
    if (batch.lastRevision + 1 < this.nextRevision) return;
    if (batch.isProgress) {
      this.nextRevision = batch.lastRevision + 1;
      this.#progress(batch);
      return;
    }
    if (batch.lastRevision < this.nextRevision) return;
    if (!this.#owner.isReading) {
      this.#owner.pause(this);
      return;
    }
    const fields = batch.fields(this.#filter, this.nextRevision);
    this.nextRevision = batch.lastRevision + 1;
    if (fields.length === 0) return;
    this.resumeRevision = batch.lastRevisionOf(this.#filter) + 1;
    this.#send(encodeWatchResponse({ header: batch.header, watchId: this.id }), fields);
  }

  /** Called when its client gets a progress notification. Go's client 3.4 resumes at that revision, not after it. */
  onTold(revision: number): void {
    this.resumeRevision = Math.max(this.resumeRevision, revision);
  }

  #progress(batch: SharedEventBatch): void {
    if (this.#wantsProgress && this.#owner.isReading) {
      this.onTold(batch.lastRevision);
      this.#owner.send([encodeWatchResponse({ header: batch.header, watchId: this.id })]);
    }
    this.#owner.onProgress(this);
  }

  #send(head: Uint8Array, fields: readonly Uint8Array[]): void {
    const wholeBytes = fields.reduce((sum, field) => sum + field.length, head.length);
    if (!this.#allowsFragments || wholeBytes < fragmentBytes) {
      this.#owner.send([head, ...fields]);
      return;
    }
    const emptyBytes = head.length + fragmentField.length;
    let part: Uint8Array[] = [];
    let bytes = emptyBytes;
    for (const field of fields) {
      if (part.length > 0 && bytes + field.length >= fragmentBytes) {
        this.#owner.send([head, fragmentField, ...part]);
        part = [];
        bytes = emptyBytes;
      }
      part.push(field);
      bytes += field.length;
    }
    this.#owner.send([head, ...part]);
  }

  fail(error: unknown): void {
    if (isPermissionDenial(error)) {
      if (error.code === "permissionDenied") return this.#owner.revoke(this, error);
      // The token has ended, for example with the restart of a member. Only the client can get a new one.
      return this.#owner.interrupt(error.message);
    }
    if (!(error instanceof CompactedError)) return this.#owner.end(this, errorText(error));
    const { header = newResponseHeader(), compactRevision } = error;
    this.#owner.send([encodeWatchResponse({ header, watchId: this.id, canceled: true, compactRevision })]);
    // As in etcd, the ID is in use until the client cancels the watch too.
    this.isCompacted = true;
    this.#owner.onCompacted();
  }
}
