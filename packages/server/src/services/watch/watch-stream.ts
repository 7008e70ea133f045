import {
  encodeWatchResponse,
  KvError,
  Status,
  type WatchCreateRequest,
  type WatchRequest,
  type WatchResponse,
  watchDenialText,
} from "@quorate/api";
import {
  type ResponseLimiter,
  budgets,
  bytesOfText,
  type CallPeer,
  IdMap,
  type Random,
  type Steps,
  type StreamCall,
  type Timer,
  TurnBudget,
} from "@quorate/base";
import { isEtcdGoClient, revokedAsCompacted } from "@quorate/calls";
import {
  bytesPerDelivery,
  type EventBatch,
  type WatchChannel,
  type HubWatcher,
  type WatchRefusal,
  type WatchSink,
} from "@quorate/watch";
import type { OpenAccess } from "../../auth/open-access.ts";
import { refuse } from "../../auth/users.ts";
import type { CallContext } from "../../calls/context.ts";
import type { EncodedHeaders, Headers } from "../../calls/header.ts";
import { EventBudget } from "./event-budget.ts";
import { FutureStarts } from "./future-starts.ts";
import type { WatchServiceOptions } from "./watch-options.ts";

/** `watch_id` of responses that belong to no watcher: a refusal, or progress of the whole stream. */
const noWatcher = -1;
/** Event filters of a request, by number. */
const Filter = { noPut: 0, noDelete: 1 } as const;
/** A key or range end of this single byte has a special meaning. */
const zeroKey: Uint8Array = Uint8Array.of(0);
/**
 * The largest response with several revisions. gRPC clients accept 4 MiB by default. A batch gets no further revision
 * at this size, so only its last one can exceed it.
 */
const joinedBytesMax = bytesPerDelivery;
const refusals: Readonly<Record<WatchRefusal, string>> = {
  emptyRange: "mvcc: watcher range is empty",
  longKey: "the key of a watch can have at most 64 KiB",
  noMemory: "the watches of this server have reached their memory limit; cancel some watches and try again",
  duplicateId: "mvcc: duplicate watch ID provided on the WatchStream",
};

/** What all watch streams share. */
interface SharedParts {
  readonly context: CallContext;
  readonly answers: ResponseLimiter;
  readonly headers: Headers;
  readonly encoded: EncodedHeaders;
  readonly random: Random;
  readonly options: WatchServiceOptions;
}

/** A watcher that wants progress notifications. */
interface Notified {
  readonly watcher: HubWatcher;
  /** Whether the watcher got no event in the last interval. */
  isQuiet: boolean;
}

const isZero = (bytes: Uint8Array): boolean => bytes.length === 1 && bytes[0] === 0;

/**
 * In requests, an empty end means one key, and a zero byte means all keys from the key on. Watchers use the opposite.
 */
function rangeEndOf({ rangeEnd }: WatchCreateRequest): Uint8Array | undefined {
  if (rangeEnd.length === 0) return undefined;
  return isZero(rangeEnd) ? rangeEnd.subarray(1) : rangeEnd;
}

/** One watch stream with its watchers. It takes requests and sends events and responses. */
export class ServerWatchStream implements WatchSink {
  readonly peer: CallPeer;
  readonly #stream: StreamCall;
  readonly #parts: SharedParts;
  readonly #channel: WatchChannel;
  readonly #budget: EventBudget;
  /** Undefined until a watcher starts in the future. */
  #futureStarts: FutureStarts | undefined;
  /** Watchers that want progress notifications, by ID. */
  readonly #notified: IdMap<number, Notified> = new IdMap();
  /** Watchers whose large responses may be split, by ID. */
  readonly #fragmented: IdMap<number, HubWatcher> = new IdMap();
  #progressTimer: Timer | undefined;
  #progressIntervalMs = 0;
  /** True if a timer is set, or a later turn notifies the remaining watchers. */
  #isNotifying = false;
  #isClosed = false;
  /** Reasons to read no requests: the client does not read, or a request waits for a later turn. */
  #isUnread = false;
  #hasWaiting = false;
  /** Undefined until a watcher was permitted. */
  #judge: ReturnType<OpenAccess["judgeOf"]> | undefined;
  /** The version of users and roles that permits all watchers. */
  #permittedAt: number;
  /** Watchers of Go's client that have lost their permission. They get nothing more, but the client does not know yet. */
  #revoked: HubWatcher[] = [];
  /** The progress requests have told the client that all its watchers can resume at this revision. */
  #progressRevision = 0;
  readonly #unfollow: () => void;

  constructor(stream: StreamCall, parts: SharedParts) {
    this.peer = stream.peer;
    this.#stream = stream;
    this.#parts = parts;
    this.#channel = parts.context.member.watches.open(this);
    this.#budget = new EventBudget(stream, parts.answers, () => this.#resumeEvents());
    parts.context.traffic.watchStreams.set(stream, this.#channel);
    stream.onDrain(() => this.#resume());
    this.#permittedAt = parts.context.access.version;
    this.#unfollow = parts.context.access.follow(() => this.#reconcile());
  }

  // Requests

  take(request: WatchRequest): void {
    const lane = this.#parts.context.scheduler.watchRequests;
    if (lane.tryStart()) {
      this.#handle(request);
      return;
    }
    this.#hasWaiting = true;
    this.#stream.pause();
    lane.continue(() => {
      if (this.#isClosed) return;
      this.#hasWaiting = false;
      this.#handle(request);
      this.#takeMore();
    }, this.peer);
  }

  #takeMore(): void {
    if (!this.#isUnread && !this.#hasWaiting) this.#stream.resume();
  }

  #handle(request: WatchRequest): void {
    if (request.createRequest !== undefined) this.#create(request.createRequest);
    else if (request.cancelRequest !== undefined) this.#cancel(request.cancelRequest.watchId);
    else if (request.progressRequest !== undefined) this.#requestProgress();
  }

  #create(request: WatchCreateRequest): void {
    if (request.startRevision < 0) {
      this.#refuse(new KvError("compacted").message);
      return;
    }
    const key = request.key.length === 0 ? zeroKey : request.key;
    const denial = this.#denial(key, request.rangeEnd);
    if (denial !== undefined) {
      this.#refuse(watchDenialText(denial));
      return;
    }
    const { filters, watchId } = request;
    const { revision } = this.#parts.context.member.stateMachine.store;
    const watcher = this.#channel.create(
      {
        key,
        rangeEnd: rangeEndOf(request),
        startRevision: request.startRevision,
        id: watchId,
        withPrevious: request.prevKv,
        skipPuts: filters.includes(Filter.noPut),
        skipDeletions: filters.includes(Filter.noDelete),
      },
      revision,
    );
    if (typeof watcher === "string") {
      this.#refuse(refusals[watcher]);
      return;
    }
    this.#progressRevision = Math.min(this.#progressRevision, watcher.resumeRevision);
    if (request.fragment) this.#fragmented.set(watcher.id, watcher);
    if (request.progressNotify) this.#notifyProgress(watcher);
    this.#answer({ watchId: watcher.id, created: true });
    if (request.startRevision <= revision + 1) return;
    this.#futureStarts ??= new FutureStarts(this.#parts.context, (ahead) => this.#endAsCompacted(ahead));
    this.#futureStarts.check(watcher);
  }

  /** The client then reads its keys again. One that resumes at the told revision gets all events since the restore. */
  #endAsCompacted(watcher: HubWatcher): void {
    this.#remove(watcher.id);
    this.compacted(watcher, Math.max(1, this.#parts.context.member.stateMachine.store.compactRevision));
  }

  #denial(key: Uint8Array, rangeEnd: Uint8Array): KvError | undefined {
    const { access, users } = this.#parts.context;
    try {
      refuse(users.auth.checkKeys(users.identify(this.#stream), "read", key, rangeEnd));
      this.#judge ??= access.judgeOf(this.#stream);
      return undefined;
    } catch (error) {
      if (!(error instanceof KvError)) throw error;
      this.#parts.context.refusals.access.note(this.#stream, error);
      return error;
    }
  }

  #refuse(cancelReason: string): void {
    this.#answer({ watchId: noWatcher, created: true, canceled: true, cancelReason });
  }

  #cancel(watchId: number, cancelReason = ""): void {
    if (!this.#remove(watchId)) return;
    this.#answer({ watchId, canceled: true, cancelReason });
    this.#onWatcherEnd();
  }

  #remove(watchId: number): boolean {
    this.#notified.delete(watchId);
    this.#fragmented.delete(watchId);
    this.#futureStarts?.forget(watchId);
    return this.#channel.cancel(watchId) !== undefined;
  }

  /** Memory may be reserved for a watcher that has ended. The others then ask for it again. */
  #onWatcherEnd(): void {
    this.#budget.release();
    this.#resumeEvents();
  }

  #requestProgress(): void {
    this.#channel.requestProgress(this.#parts.context.member.stateMachine.store.revision);
  }

  // Changes of users and roles

  *#reconcile(): Steps<void> {
    const { version } = this.#parts.context.access;
    for (const watcher of [...this.#channel.watchers]) {
      if (!watcher.isClosed) this.#keepsAccess(watcher);
      yield;
    }
    this.#permittedAt = version;
  }

  /**
   * Ends a watcher that is no longer permitted. If no other one can stay, the stream ends as unavailable. Otherwise it
   * stays open for most clients, because some of them never resume a watch.
   */
  #keepsAccess(watcher: HubWatcher): boolean {
    const { id, key, rangeEnd } = watcher;
    const end = rangeEnd === "" ? zeroKey : bytesOfText(rangeEnd ?? "");
    const denial = this.#judge?.((auth, who) => auth.checkKeys(who, "read", bytesOfText(key), end));
    if (denial === undefined) return true;
    const error = new KvError(denial);
    if (denial !== "permissionDenied" || this.#channel.size === 1) this.#interrupt(error);
    else if (isEtcdGoClient(this.#stream)) this.#revoke(watcher, error);
    else {
      this.#parts.context.refusals.access.note(this.#stream, error);
      this.#cancel(id, watchDenialText(error));
    }
    return false;
  }

  /** After this status, Go's client logs in, and resumes each watch or reports its refusal. */
  #interrupt(error: KvError): void {
    this.close();
    this.#parts.context.refusals.refuse(this.#stream, error, Status.unavailable);
  }

  #revoke(watcher: HubWatcher, error: KvError): void {
    const { context } = this.#parts;
    const report = (): void => {
      context.scheduler.clients.run(this.#reportRevoked(error)).catch((cause: unknown) => context.onFatal?.(cause));
    };
    if (this.#revoked.push(watcher) === 1) context.clock.nextTurn(report);
    this.#remove(watcher.id);
    this.#onWatcherEnd();
  }

  /** Go's client must not get an ordinary cancel. `revokedAsCompacted` says why. */
  *#reportRevoked(error: KvError): Steps<void> {
    // Only a permitted watcher may keep the stream open.
    yield* this.#reconcile();
    const canResume = yield* this.prepareResume();
    if (this.#isClosed) return;
    if (canResume) return this.#interrupt(error);
    for (const { id, resumeRevision } of this.#revoked) {
      if (this.#isClosed) return;
      this.#parts.context.refusals.access.note(this.#stream, error);
      this.#answer(revokedAsCompacted(id, resumeRevision));
      yield;
    }
    this.#revoked = [];
  }

  // Answers

  #answer(response: Partial<WatchResponse>): void {
    const { revision } = this.#parts.context.member.stateMachine.store;
    this.#send(encodeWatchResponse({ header: this.#parts.headers.at(revision), ...response }));
  }

  /** Sends a message. While the client does not read, its requests wait. */
  #send(message: Uint8Array | readonly Uint8Array[]): boolean {
    const takesMore = this.#stream.write(message);
    if (!takesMore) {
      this.#isUnread = true;
      this.#stream.pause();
    }
    return takesMore;
  }

  #resume(): void {
    this.#isUnread = false;
    this.#takeMore();
    this.#resumeEvents();
  }

  #resumeEvents(): void {
    if (this.#budget.isWaiting) return;
    // A client that does not read must not keep a reservation.
    if (this.#isUnread) this.#budget.release();
    else this.#channel.resume();
  }

  admits(batch: EventBatch): boolean {
    return this.#budget.admits(batch);
  }

  deliver(watcher: HubWatcher, batch: EventBatch, revision: number): boolean {
    const takesMore = this.#sendEvents(watcher, batch, revision);
    // Only now, so that the events take over what the connection has borrowed.
    this.#budget.release();
    return takesMore;
  }

  #sendEvents(watcher: HubWatcher, batch: EventBatch, revision: number): boolean {
    if (this.#permittedAt !== this.#parts.context.access.version && !this.#keepsAccess(watcher)) return !this.#isUnread;
    const { id } = watcher;
    this.#parts.context.traffic.onEvents(watcher.key, batch.byteLength);
    const notified = this.#notified.size > 0 ? this.#notified.get(id) : undefined;
    if (notified !== undefined) notified.isQuiet = false;
    const head = this.#parts.encoded.at(revision);
    const idField = watchIdField(id);
    const { fragmentBytes } = this.#parts.options;
    if (head.length + idField.length + batch.byteLength >= fragmentBytes && this.#fragmented.has(id)) {
      return this.#sendFragments(head, idField, batch);
    }
    if (batch.byteLength <= joinedBytesMax || batch.earlierBytes === 0)
      return this.#send([head, idField, ...batch.parts]);
    const { earlier, last } = batch.splitParts();
    const takesMore = this.#send([this.#parts.encoded.at(batch.event.revision - 1), idField, ...earlier]);
    return this.#send([head, idField, ...last]) && takesMore;
  }

  /** Splits a large response between events. All parts except the last have the field `fragment`. */
  #sendFragments(head: Uint8Array, idField: Uint8Array, batch: EventBatch): boolean {
    const { fragmentBytes } = this.#parts.options;
    const baseBytes = head.length + idField.length + fragmentField.length;
    let parts: Uint8Array[] = [];
    let bytes = baseBytes;
    let takesMore = true;
    for (const part of batch.parts) {
      if (parts.length > 0 && bytes + part.length >= fragmentBytes) {
        takesMore = this.#send([head, idField, fragmentField, ...parts]);
        parts = [];
        bytes = baseBytes;
      }
      parts.push(part);
      bytes += part.length;
    }
    return this.#send([head, idField, ...parts]) && takesMore;
  }

  compacted(watcher: HubWatcher, compactRevision: number): void {
    const header = this.#parts.headers.at(0);
    this.#send(encodeWatchResponse({ header, watchId: watcher.id, canceled: true, compactRevision }));
    this.#onWatcherEnd();
  }

  // Progress notifications

  progress(revision: number): void {
    // The client would take it for a revoked watcher too, which may have missed an event.
    if (this.#revoked.length > 0) return;
    this.#progressRevision = revision;
    this.#notify(noWatcher, revision);
  }

  #notify(watchId: number, revision: number): void {
    this.#send(encodeWatchResponse({ header: this.#parts.headers.at(revision), watchId }));
  }

  /**
   * Tells whether the client can resume each watcher after the end of this stream.
   *
   * A quiet watcher resumes at the revision of its last response, which is often compacted. A progress notification
   * prevents that. But only a watcher that has asked for them gets one, because many programs read the first event of each
   * response without a check.
   */
  *prepareResume(): Steps<boolean> {
    const { watches, stateMachine } = this.#parts.context.member;
    const progressOf = (watcher: HubWatcher): number =>
      (this.#notified.has(watcher.id) ? watches.progressOf(watcher) : undefined) ?? 0;
    for (const watcher of [...this.#channel.watchers]) {
      const revision = Math.max(watcher.resumeRevision, this.#progressRevision, progressOf(watcher));
      if (!watcher.isClosed && revision < stateMachine.store.compactRevision) return false;
      yield;
    }
    for (const { watcher } of [...this.#notified.values()]) {
      const revision = watcher.isClosed ? 0 : progressOf(watcher);
      // Go's client 3.4 resumes at the told revision, and would repeat an event of that revision.
      if (revision >= watcher.resumeRevision) this.#notify(watcher.id, revision);
      yield;
    }
    return true;
  }

  #notifyProgress(watcher: HubWatcher): void {
    this.#notified.set(watcher.id, { watcher, isQuiet: true });
    if (this.#isNotifying) return;
    this.#isNotifying = true;
    const { progressIntervalMs } = this.#parts.options;
    // Random delay, so that streams that opened together do not all notify together.
    const jitterMs = (progressIntervalMs / 10) * (this.#parts.random.below(1000) / 1000);
    this.#progressIntervalMs = progressIntervalMs + jitterMs;
    this.#tickLater();
  }

  #tickLater(): void {
    this.#progressTimer = this.#parts.context.clock.startTimer(this.#progressIntervalMs, () => {
      this.#progressTimer = undefined;
      this.#notifySome(this.#notified.values());
    });
  }

  /** Notifies quiet watchers until the time budget of the turn is used, and the others in later turns. */
  #notifySome(watchers: Iterator<Notified>): void {
    const { clock, member } = this.#parts.context;
    const budget = new TurnBudget(clock, budgets.progressNotifications);
    // Stop while the client does not read, or notifications would pile up.
    while (!this.#isClosed && !this.#isUnread) {
      const next = watchers.next();
      if (next.done === true) break;
      const { watcher, isQuiet } = next.value;
      const revision = isQuiet ? member.watches.progressOf(watcher) : undefined;
      if (revision !== undefined) this.#notify(watcher.id, revision);
      next.value.isQuiet = true;
      if (!budget.isOver) continue;
      clock.nextTurn(() => this.#notifySome(watchers));
      return;
    }
    this.#isNotifying = !this.#isClosed && this.#notified.size > 0;
    if (this.#isNotifying) this.#tickLater();
  }

  /** Called when the stream has ended. Idempotent. */
  close(): void {
    this.#isClosed = true;
    this.#unfollow();
    this.#parts.context.streams.remove(this.#stream);
    this.#parts.context.traffic.watchStreams.delete(this.#stream);
    this.#progressTimer?.cancel();
    this.#futureStarts?.close();
    this.#budget.release();
    this.#channel.close();
  }
}

/** The field `fragment` with the value true. */
const fragmentField: Uint8Array = Uint8Array.of(0x38, 1);

/** Encoded fields `watch_id` of low ids. Treat them as read-only. */
const idFields: Uint8Array[] = [];
const idFieldsMax = 4096;

function watchIdField(id: number): Uint8Array {
  if (id >= 0 && id < idFieldsMax) return (idFields[id] ??= encodeWatchResponse({ watchId: id }));
  return encodeWatchResponse({ watchId: id });
}
