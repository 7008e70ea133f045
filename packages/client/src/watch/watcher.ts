/**
 * One watch: its position in the history, and the batches that the reader has not taken yet.
 *
 * ```
 *   waiting ──create request──► creating ──response──► live ──too much unread──► parked
 *      ▲                            │                   │                          │
 *      └────────stream lost─────────┴───────────────────┘◄────everything read──────┘     over: final
 * ```
 */
import {
  decodeKeyValue,
  EventType,
  type KeyValue,
  newResponseHeader,
  type ResponseHeader,
  type WatchCreateRequest,
  type WatchResponse,
} from "@quorate/api";
import { AbortError, emptyBytes } from "@quorate/base";

/**
 * What to watch. Missing fields have their defaults. Without `fragment`, the client asks for fragments only after a
 * response was too large for it, because etcd needs minutes to split a response with many events.
 */
export type WatchRequest = Partial<Omit<WatchCreateRequest, "watchId">>;

/** One change of one key. */
export interface WatchEvent {
  readonly type: "put" | "delete";
  /** The pair after the change. For a deletion, only `key` and `modRevision` (the revision of the deletion) are set. */
  readonly kv: KeyValue;
  /** The pair before the change, if `prevKv` was requested. Undefined if there was none or it was compacted. */
  readonly prevKv: KeyValue | undefined;
}

/** Events in the order of the history. All events of a revision are in one batch. */
export interface WatchBatch {
  readonly header: ResponseHeader;
  /** Empty for a progress notification: all events up to `header.revision` were delivered. */
  readonly events: readonly WatchEvent[];
  /** Only with `announcesStarts`: a member has created the watch. This batch confirms no events. */
  readonly isStart?: boolean;
}

/** Options of a watch that are not part of the request. */
export interface WatchOptions {
  /** Ends the watch with an AbortError. */
  readonly signal?: AbortSignal | undefined;
  /** The watch fails with etcd's error "no leader" if no endpoint has had a leader for this long. Default: never. */
  readonly leaderTimeoutMs?: number | undefined;
  /** Delivers a batch with `isStart` when the watch begins, and each time that it continues on a new stream. */
  readonly announcesStarts?: boolean | undefined;
  /** Joins the events of unread batches into one batch, which costs less CPU to read. */
  readonly joinsBatches?: boolean | undefined;
  /** Called each time that a stream fails, before the watch tries the next one. It must not throw. */
  readonly onInterrupted?: ((error: unknown) => void) | undefined;
}

/** The stream that several watchers share. */
export interface WatchOwner {
  /** The reader is slow. Stop sending events. */
  park(watcher: ClientWatcher): void;
  /** The reader has read everything. Continue with `createRequest()`. */
  resume(watcher: ClientWatcher): void;
  remove(watcher: ClientWatcher): void;
}

interface Reader {
  readonly resolve: (result: IteratorResult<WatchBatch, undefined>) => void;
  readonly reject: (error: unknown) => void;
}

/**
 * Maximum size of the unread batches of a watch, in bytes as received. Above it, the watch is cancelled at the server.
 */
const unreadBytesMax = 1024 * 1024;
/** Estimated memory of a batch in addition to its bytes. */
const batchBytes = 256;

/** A batch that can still grow. */
interface OpenBatch extends WatchBatch {
  header: ResponseHeader;
  readonly events: WatchEvent[];
}

const done: IteratorResult<WatchBatch, undefined> = { done: true, value: undefined };

export class ClientWatcher {
  readonly leaderTimeoutMs: number;
  readonly onInterrupted: WatchOptions["onInterrupted"];
  /** The `watch_id` on the current stream. Undefined unless the watch is live. */
  id: number | undefined = undefined;
  /** The start revision in the last create request. */
  startAtMember = 0;
  readonly #request: WatchRequest;
  readonly #signal: AbortSignal | undefined;
  readonly #owner: WatchOwner;
  readonly #announcesStarts: boolean;
  readonly #joinsBatches: boolean;
  /**
   * All events before this revision are in batches. 0 until the server has created a watch without a start revision.
   */
  #nextRevision: number;
  /** Events of a revision that is not complete yet. */
  #part: WatchEvent[] = [];
  #unread: { readonly batch: OpenBatch; bytes: number }[] = [];
  #unreadBytes = 0;
  #readers: Reader[] = [];
  /** The stream of the last announced start. */
  #stream: unknown = undefined;
  #parked = false;
  #over = false;
  /** The error that the reader has not received yet. */
  #failure: { readonly error: unknown } | undefined = undefined;
  readonly #onAbort = (): void => {
    this.#unread = [];
    this.fail(new AbortError("the caller aborted the watch", { cause: this.#signal?.reason }));
  };

  constructor(request: WatchRequest, options: WatchOptions, owner: WatchOwner) {
    this.#request = request;
    this.#signal = options.signal;
    this.#owner = owner;
    this.onInterrupted = options.onInterrupted;
    this.#announcesStarts = options.announcesStarts === true;
    this.#joinsBatches = options.joinsBatches === true;
    this.#nextRevision = request.startRevision ?? 0;
    this.leaderTimeoutMs = options.leaderTimeoutMs ?? Number.POSITIVE_INFINITY;
    this.#signal?.addEventListener("abort", this.#onAbort, { once: true });
  }

  get isOver(): boolean {
    return this.#over;
  }

  get isParked(): boolean {
    return this.#parked;
  }

  /** All events before this revision were received. 0 until the server has created a watch without a start revision. */
  get nextRevision(): number {
    return this.#nextRevision;
  }

  // Called by the stream

  /** Returns the request that continues the watch without a gap and without repeated events. */
  createRequest(needsFragments: boolean): WatchCreateRequest {
    this.#part = [];
    return {
      key: emptyBytes,
      rangeEnd: emptyBytes,
      progressNotify: false,
      filters: [],
      prevKv: false,
      fragment: needsFragments,
      ...this.#request,
      startRevision: this.#nextRevision,
      watchId: 0,
    };
  }

  /** @param header has the revision of the store when the server created the watch. */
  created(id: number, header: ResponseHeader, stream: unknown): void {
    this.id = id;
    if (this.#nextRevision === 0) this.#nextRevision = header.revision + 1;
    if (!this.#announcesStarts || stream === this.#stream) return;
    this.#stream = stream;
    this.#deliver({ header, events: [], isStart: true }, 0);
  }

  /**
   * Receives events or a progress notification.
   *
   * @param bytes length of the message.
   */
  take(response: WatchResponse, bytes: number): void {
    const header = response.header ?? newResponseHeader();
    if (response.events.length === 0) {
      // A member that lags cannot confirm more than what was already delivered.
      if (header.revision + 1 < this.#nextRevision) return;
      this.#nextRevision = header.revision + 1;
      this.#deliver({ header, events: [] }, bytes);
      return;
    }
    const events = this.#complete(response);
    const last = events.at(-1);
    if (last === undefined) return;
    this.#nextRevision = last.kv.modRevision + 1;
    this.#deliver({ header, events }, bytes);
  }

  /**
   * Joins fragments. The events of a revision are complete when a later revision follows, or after the last fragment.
   */
  #complete(response: WatchResponse): WatchEvent[] {
    const events = this.#part;
    this.#part = [];
    for (const { type, kv, prevKv } of response.events) {
      const event: WatchEvent = {
        type: type === EventType.DELETE ? "delete" : "put",
        kv: decodeKeyValue(kv ?? emptyBytes),
        prevKv: prevKv === undefined ? undefined : decodeKeyValue(prevKv),
      };
      // Some members send older events to a watch with a start revision in the future.
      if (event.kv.modRevision >= this.#nextRevision) events.push(event);
    }
    if (!response.fragment) return events;
    const open = events.at(-1)?.kv.modRevision;
    this.#part = events.splice(events.findIndex((event) => event.kv.modRevision === open));
    return events;
  }

  #deliver(batch: OpenBatch, bytes: number): void {
    const reader = this.#readers.shift();
    if (reader !== undefined) {
      reader.resolve({ done: false, value: batch });
      return;
    }
    const last = this.#joinsBatches && batch.events.length > 0 ? this.#unread.at(-1) : undefined;
    if (last === undefined || last.batch.events.length === 0) this.#unread.push({ batch, bytes: bytes + batchBytes });
    else {
      for (const event of batch.events) last.batch.events.push(event);
      last.batch.header = batch.header;
      last.bytes += bytes + batchBytes;
    }
    this.#unreadBytes += bytes + batchBytes;
    if (this.#unreadBytes <= unreadBytesMax || this.#parked) return;
    this.#parked = true;
    this.#owner.park(this);
  }

  /** Ends the watch. The reader still gets the unread batches, then the error. */
  fail(error: unknown): void {
    if (this.#over) return;
    this.#finish();
    const reader = this.#readers.shift();
    if (reader === undefined) this.#failure = { error };
    else reader.reject(error);
    this.#release();
  }

  /** Ends the watch without an error, because the reader wants no more events. */
  end(): void {
    this.#unread = [];
    this.#failure = undefined;
    if (this.#over) return;
    this.#finish();
    this.#release();
  }

  #finish(): void {
    this.#over = true;
    this.#part = [];
    this.#signal?.removeEventListener("abort", this.#onAbort);
    this.#owner.remove(this);
  }

  #release(): void {
    for (const reader of this.#readers.splice(0)) reader.resolve(done);
  }

  // Called by the reader

  #next(): Promise<IteratorResult<WatchBatch, undefined>> {
    const next = this.#unread.shift();
    if (next !== undefined) {
      this.#unreadBytes -= next.bytes;
      if (this.#parked && !this.#over && this.#unread.length === 0) {
        this.#parked = false;
        this.#owner.resume(this);
      }
      return Promise.resolve({ done: false, value: next.batch });
    }
    if (!this.#over) return new Promise((resolve, reject) => this.#readers.push({ resolve, reject }));
    const failure = this.#failure;
    this.#failure = undefined;
    return failure === undefined ? Promise.resolve(done) : Promise.reject(failure.error);
  }

  /** Returns the iterator for the caller. */
  batches(): AsyncIterableIterator<WatchBatch, undefined> {
    const iterator: AsyncIterableIterator<WatchBatch, undefined> = {
      next: () => this.#next(),
      return: () => {
        this.end();
        return Promise.resolve(done);
      },
      [Symbol.asyncIterator]: () => iterator,
    };
    return iterator;
  }
}
