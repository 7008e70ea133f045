import {
  encodeWatchResponse,
  KvError,
  newResponseHeader,
  type ResponseHeader,
  Status,
  type WatchCreateRequest,
  watchDenialText,
  type WatchRequest,
  type WatchResponse,
} from "@quorate/api";
import {
  type CallPeer,
  type Clock,
  compareBytes,
  copyBytes,
  errorText,
  IdMap,
  type Scheduler,
  type SharedMemoryBudget,
  type StreamCall,
} from "@quorate/base";
import { isEtcdGoClient, revokedAsCompacted } from "@quorate/calls";
import type { Caller, Fields } from "@quorate/client";
import { isOpenEnd, type EncodedRange } from "../key-range.ts";
import type { Namespace } from "../namespace.ts";
import type { Broadcasts } from "./broadcasts.ts";
import type { CurrentRevision } from "./current-revision.ts";
import { denialOf } from "../permissions.ts";
import { canResume } from "./resuming.ts";
import { Watcher, type WatcherOwner } from "./watcher.ts";

/** `watch_id` of responses that belong to no watcher. */
const noWatcher = -1;
/** More requests of one stream than this do not wait. The proxy then stops reading from the client. */
const requestsMax = 1000;

/** What the watch streams of a user share. */
export interface WatchParts {
  readonly clock: Clock;
  readonly scheduler: Scheduler;
  readonly caller: Caller;
  readonly credentials: Fields;
  readonly broadcasts: Broadcasts;
  readonly revision: CurrentRevision;
  readonly memory: SharedMemoryBudget;
  readonly namespace: Namespace;
}

type Denials = ReadonlyMap<WatchCreateRequest, KvError | undefined>;

/** A client wants to know when all its watchers have the events up to a revision. */
interface Progress {
  readonly header: ResponseHeader;
  /** The watchers that may still miss some. */
  readonly behind: Set<Watcher>;
}

/** Returns the range of a request. Undefined if it contains no key. */
function rangeOf(request: WatchCreateRequest, namespace: Namespace): EncodedRange | undefined {
  // Without a key, the range starts with the first one.
  const key = request.key.length === 0 ? Uint8Array.of(0) : request.key;
  const { rangeEnd } = request;
  if (rangeEnd.length > 0 && !isOpenEnd(rangeEnd) && compareBytes(key, rangeEnd) >= 0) return undefined;
  return namespace.range({ key, rangeEnd });
}

/** Copies the keys. Otherwise a watch would keep a large chunk of received data allocated. */
function withOwnKeys(request: WatchRequest): WatchRequest {
  const { createRequest } = request;
  if (createRequest === undefined) return request;
  const key = copyBytes(createRequest.key);
  const rangeEnd = copyBytes(createRequest.rangeEnd);
  return { ...request, createRequest: { ...createRequest, key, rangeEnd } };
}

/** Estimated memory of a watcher without its keys. `Broadcasts` counts the watch at the cluster. */
const watchBytes = 400;

const keyBytesOf = ({ key, rangeEnd }: EncodedRange): number => key.length + rangeEnd.length;

/** The watch stream of one client. */
export class ProxyWatchStream implements WatcherOwner {
  readonly #stream: StreamCall;
  readonly #parts: WatchParts;
  readonly #watchers: IdMap<number, Watcher> = new IdMap();
  /** Watchers that get no events until the client reads again. */
  readonly #paused: Set<Watcher> = new Set();
  /** Watchers of Go's client that have lost their permission. They get nothing more, but the client does not know yet. */
  readonly #revoked: Watcher[] = [];
  #requests: WatchRequest[] = [];
  /** Size of the keys in `#requests`. */
  #requestBytes = 0;
  /** Set while the requests wait for the newest revision and their permissions. */
  #stopWaiting: (() => void) | undefined;
  #isClosed = false;
  #nextId = 0;
  #progress: Progress | undefined;
  isReading = true;

  constructor(stream: StreamCall, parts: WatchParts) {
    this.#stream = stream;
    this.#parts = parts;
    stream.onDrain(() => this.#resume());
  }

  get peer(): CallPeer {
    return this.#stream.peer;
  }

  take(request: WatchRequest): void {
    if (this.#isClosed) return;
    this.#requests.push(withOwnKeys(request));
    this.#hold(request, 1);
    if (this.#requests.length >= requestsMax) this.#stream.pause();
    this.#handleLater();
  }

  /** Counts a request that begins (1) or ends (-1) to wait. If clients have too many, the server ends their streams. */
  #hold({ createRequest }: WatchRequest, change: 1 | -1): void {
    if (createRequest === undefined) return;
    this.#requestBytes += change * keyBytesOf(createRequest);
    this.#stream.holdRequest(this.#requestBytes);
  }

  /** Handles the requests when the newest revision and their permissions are known. */
  #handleLater(): void {
    if (this.#stopWaiting !== undefined || this.#requests.length === 0) return;
    // Later requests need a newer revision.
    const count = this.#requests.length;
    this.#stopWaiting = this.#parts.revision.read(({ header, isOpen }) => {
      const handle = (denials: Denials): void => {
        this.#stopWaiting = undefined;
        try {
          this.#handle(this.#requests.splice(0, count), header, denials);
        } catch (error) {
          this.close();
          this.#stream.fail(Status.internal, errorText(error));
        }
        this.#handleLater();
      };
      if (isOpen && this.#parts.credentials.length === 0) return handle(new Map());
      this.#denialsOf(this.#requests.slice(0, count)).then(handle, (error: unknown) =>
        this.interrupt(errorText(error)),
      );
    });
  }

  async #denialsOf(requests: readonly WatchRequest[]): Promise<Denials> {
    const { caller, credentials, namespace } = this.#parts;
    const denials = new Map<WatchCreateRequest, KvError | undefined>();
    for (const request of requests.flatMap(({ createRequest }) => createRequest ?? [])) {
      if (this.#isClosed) break;
      const range = rangeOf(request, namespace);
      if (range !== undefined) denials.set(request, await denialOf(caller, credentials, range));
    }
    return denials;
  }

  #handle(requests: readonly WatchRequest[], header: ResponseHeader, denials: Denials): void {
    for (const request of requests) this.#hold(request, -1);
    this.#stream.resume();
    // Data that has waited may have ended the stream.
    if (this.#isClosed) return;
    for (const { createRequest, cancelRequest } of requests) {
      if (createRequest !== undefined) this.#create(createRequest, header, denials.get(createRequest));
      else if (cancelRequest !== undefined) this.#cancel(cancelRequest.watchId, header);
    }
    // One answer for all, because each one looks at all watchers.
    if (requests.some(({ progressRequest }) => progressRequest !== undefined)) this.#awaitProgress(header);
  }

  #awaitProgress(header: ResponseHeader): void {
    const watchers = [...this.#watchers.values()];
    // As in etcd, there is no answer without a watch, or with one that has not started or was compacted.
    if (watchers.length === 0 || watchers.some((one) => one.isCompacted || one.startsAfter(header.revision))) return;
    const behind = new Set(watchers.filter(({ nextRevision }) => nextRevision <= header.revision));
    this.#progress = { header, behind };
    this.#parts.broadcasts.progress.start(this);
    this.#answerProgress();
  }

  #answerProgress(): void {
    if (this.#progress === undefined || this.#progress.behind.size > 0 || !this.isReading) return;
    // The client would take the answer for a revoked watcher too, which may have missed an event.
    if (this.#revoked.length > 0) return;
    const { header } = this.#progress;
    this.#endProgress();
    for (const watcher of this.#watchers.values()) watcher.onTold(header.revision);
    this.#answer({ header, watchId: noWatcher });
  }

  #endProgress(): void {
    this.#progress = undefined;
    this.#parts.broadcasts.progress.stop(this);
  }

  #create(request: WatchCreateRequest, header: ResponseHeader, denial: KvError | undefined): void {
    const refuse = (cancelReason: string): void =>
      this.#answer({ header, watchId: noWatcher, created: true, canceled: true, cancelReason });
    if (request.startRevision < 0) return refuse(new KvError("compacted").message);
    const range = rangeOf(request, this.#parts.namespace);
    if (range === undefined) return refuse("mvcc: watcher range is empty");
    if (denial !== undefined) return refuse(watchDenialText(denial));
    if (request.watchId !== 0 && this.#watchers.has(request.watchId)) {
      return refuse("mvcc: duplicate watch ID provided on the WatchStream");
    }
    if (!this.#parts.memory.tryAdd(watchBytes + keyBytesOf(range), this.#stream.peer)) {
      return refuse("the watches of this proxy have reached their memory limit; cancel some watches and try again");
    }
    while (request.watchId === 0 && this.#watchers.has(this.#nextId)) this.#nextId += 1;
    const id = request.watchId === 0 ? this.#nextId : request.watchId;
    const startRevision = request.startRevision === 0 ? header.revision + 1 : request.startRevision;
    const watcher = new Watcher(id, request, range, startRevision, this);
    this.#watchers.set(id, watcher);
    if (id === this.#nextId) this.#nextId += 1;
    // The client takes the answer to an earlier progress request for this watcher too.
    if (startRevision <= (this.#progress?.header.revision ?? 0)) this.#progress?.behind.add(watcher);
    this.#answer({ header, watchId: id, created: true });
    watcher.range = this.#parts.broadcasts.add(range, watcher, header.revision);
  }

  #cancel(watchId: number, header: ResponseHeader): void {
    const watcher = this.#watchers.get(watchId);
    if (watcher === undefined) return;
    this.#remove(watcher);
    this.#answer({ header, watchId, canceled: true });
  }

  #answer(response: Partial<WatchResponse>): void {
    this.send([encodeWatchResponse(response)]);
  }

  // Called by watchers

  send(message: readonly Uint8Array[]): void {
    if (!this.#isClosed && !this.#stream.write(message)) this.isReading = false;
  }

  pause(watcher: Watcher): void {
    this.#parts.broadcasts.remove(watcher);
    this.#paused.add(watcher);
  }

  /** Continues where the client stopped reading. */
  #resume(): void {
    this.isReading = true;
    const paused = [...this.#paused];
    this.#paused.clear();
    for (const watcher of paused) this.#parts.broadcasts.add(watcher.range, watcher);
    this.#answerProgress();
  }

  onProgress(watcher: Watcher): void {
    if (this.#progress === undefined || watcher.nextRevision <= this.#progress.header.revision) return;
    this.#progress.behind.delete(watcher);
    this.#answerProgress();
  }

  onCompacted(): void {
    this.#endProgress();
  }

  interrupt(reason: string): void {
    if (this.#isClosed) return;
    this.close();
    this.#stream.fail(Status.unavailable, `the proxy cannot watch for this client: ${reason}`);
  }

  /** As at a member, the stream stays open for the other watchers of most clients, because some never resume a watch. */
  revoke(watcher: Watcher, denial: KvError): void {
    if (this.#watchers.size === 1) return this.interrupt(denial.message);
    if (!isEtcdGoClient(this.#stream)) return this.end(watcher, denial.message);
    const isFirst = this.#revoked.push(watcher) === 1;
    this.#remove(watcher);
    if (isFirst) this.#reportRevoked(denial).catch((error: unknown) => this.interrupt(errorText(error)));
  }

  /** Go's client must not get an ordinary cancel. `revokedAsCompacted` says why. */
  async #reportRevoked(denial: KvError): Promise<void> {
    const isOpen = (watcher: Watcher): boolean => !this.#isClosed && this.#watchers.get(watcher.id) === watcher;
    if (await canResume(this.#parts, [...this.#watchers.values()], isOpen)) return this.interrupt(denial.message);
    for (const { id, resumeRevision } of this.#revoked.splice(0))
      this.#answer({ header: newResponseHeader(), ...revokedAsCompacted(id, resumeRevision) });
    this.#answerProgress();
  }

  end(watcher: Watcher, cancelReason: string): void {
    this.#answer({ header: newResponseHeader(), watchId: watcher.id, canceled: true, cancelReason });
    this.#remove(watcher);
  }

  #remove(watcher: Watcher): void {
    if (this.#watchers.delete(watcher.id))
      this.#parts.memory.add(-watchBytes - keyBytesOf(watcher.range), this.#stream.peer);
    this.#paused.delete(watcher);
    this.#parts.broadcasts.remove(watcher);
    this.#progress?.behind.delete(watcher);
    this.#answerProgress();
  }

  /** Called when the stream has ended. Idempotent. */
  close(): void {
    this.#isClosed = true;
    this.#stopWaiting?.();
    this.#requests = [];
    this.#endProgress();
    this.#parts.scheduler.clients.each([...this.#watchers.values()], (watcher) => this.#remove(watcher));
  }
}
