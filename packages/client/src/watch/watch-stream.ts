/**
 * All watches of a client share one stream to one member. If the stream is lost, a new one is opened at the next
 * endpoint, and each watch continues after the last revision that it received.
 */
import {
  decodeStatusResponse,
  decodeWatchResponse,
  encodeStatusRequest,
  encodeWatchRequest,
  KvError,
  MaintenanceMethods,
  newResponseHeader,
  type ResponseHeader,
  Status,
  WatchMethods,
  type WatchRequest as WatchMessage,
  type WatchResponse,
} from "@quorate/api";
import type { Caller } from "../caller.ts";
import type { CallerStream } from "../calling/stream.ts";
import { ClientError, isTemporary, toCallError } from "../errors.ts";
import { mayNeedNewToken } from "../login.ts";
import { roundPauseMs } from "../repeating.ts";
import { type Fields, requireLeader } from "../transport.ts";
import { ProgressOrder } from "./progress-order.ts";
import { type WatchBatch, ClientWatcher, type WatchOptions, type WatchOwner, type WatchRequest } from "./watcher.ts";

/** Events were compacted before the watch could deliver them. Read the keys again, then watch from there. */
export class CompactedError extends KvError {
  /** The lowest revision at which a watch can start. */
  readonly compactRevision: number;
  readonly header: ResponseHeader | undefined;

  constructor(compactRevision: number, header?: ResponseHeader) {
    // The protocol has no room for an explanation here: clients of etcd expect an empty `cancel_reason`.
    super("compacted", {
      explanation:
        `A compaction has removed the events before revision ${compactRevision}. ` +
        "Read the keys again, and watch from the revision after that read.",
      details: { compactRevision: String(compactRevision) },
    });
    this.compactRevision = compactRevision;
    this.header = header;
  }
}

/** Maximum number of create requests without a response. */
const createsMax = 64;
/** `watch_id` of responses for all watches of a stream. */
const allWatches = -1;
/** If a stream has served watches for this time, its loss counts as the first one. */
const stableMs = 1000;
/** After this time, a progress request probably gets no answer. */
const progressAnswerMs = 50;

/** Converts a response that ended or refused a watch to an error. */
function cancelError(response: WatchResponse): KvError | ClientError {
  const { compactRevision, cancelReason, header } = response;
  if (compactRevision > 0) return new CompactedError(compactRevision, header);
  if (cancelReason === "") return new KvError("futureRev");
  const rpc = /^rpc error: code = (\w)(\w*) desc = (.*)$/s.exec(cancelReason);
  const name = rpc === null ? "" : `${rpc[1]?.toLowerCase()}${rpc[2]}`;
  const status = Object.hasOwn(Status, name) ? Status[name as keyof typeof Status] : Status.failedPrecondition;
  const message = rpc?.[3] ?? cancelReason;
  return toCallError({ ok: false, status, message, explanation: undefined, unsent: false }, "");
}

/**
 * Tells whether the member of a stream notifies of progress only after all events. Before the versions 3.4.25 and
 * 3.5.8, etcd answers at once, and old events follow. A watch that trusts this answer would miss them.
 *
 * @throws ClientError if the member does not tell its version.
 */
async function answersInOrder(stream: CallerStream): Promise<boolean> {
  const status = await stream.ask(MaintenanceMethods.status, encodeStatusRequest({}));
  if (status === undefined) throw new ClientError(Status.unavailable, "the version of the member is not known", "");
  const [major = 0, minor = 0, patch = 0] = decodeStatusResponse(status).version.split(".").map(Number.parseFloat);
  if (major !== 3 || minor > 5) return major >= 3;
  return minor === 5 ? patch >= 8 : minor === 4 && patch >= 25;
}

/** After a response that was too large, new streams ask for fragments for this time. */
const fragmentsMs = 600_000;

/** A create request without a response. */
interface Creating {
  readonly watcher: ClientWatcher;
  /** The request has no start revision, although the watch has one. */
  readonly startsNow: boolean;
}

/** The watches of one user. */
export class WatchStream implements WatchOwner {
  readonly #caller: Caller;
  readonly #metadata: Fields;
  readonly #watchers = new Set<ClientWatcher>();
  /** Watches whose create request was not sent yet. */
  #waiting = new Set<ClientWatcher>();
  /** Watches whose create request was sent. The responses come in the same order. */
  #creating: Creating[] = [];
  readonly #live = new Map<number, ClientWatcher>();
  #stream: CallerStream | undefined = undefined;
  /** Number of streams in a row that were lost soon. */
  #losses = 0;
  #openedAtMs = 0;
  /** Time of the first loss because of a missing leader. */
  #leaderlessAtMs: number | undefined = undefined;
  /** Number of learners in a row that refused the stream. Learners serve no watches. */
  #learners = 0;
  /** True while a pause or a login delays the next stream. */
  #pausing = false;
  /** True if a member has refused the token, so that the next stream needs a login. */
  #isTokenRefused = false;
  /** True if the client has logged in for the current stream, and has added no watch long after that. */
  #isTokenNew = false;
  /** True if the current stream has created a watch. */
  #hasServed = false;
  /** Tells whether the member of the current stream may be asked for progress. Undefined before the first request. */
  #answersInOrder: Promise<boolean> | undefined = undefined;
  #progress = new ProgressOrder<ClientWatcher>();
  /** True if the last progress request came from this class, and not from its user. */
  #isAskingAgain = false;
  /** The member of the current stream has at least this revision. */
  #memberRevision = 0;
  /** Time of the first progress request after the last notification. */
  #askedAtMs: number | undefined = undefined;
  /** True after a watch with a future start has held up progress requests. Then such watches start "now" at the member. */
  #avoidsFutureStarts = false;
  #fragmentsUntilMs: number = Number.NEGATIVE_INFINITY;
  /** True if the watches of the current stream ask for fragments by default. */
  #needsFragments = false;

  /** @param metadata sent with each stream in addition to the caller's, for example the token of a user. */
  constructor(caller: Caller, metadata: Fields = []) {
    this.#caller = caller;
    this.#metadata = [requireLeader, ...metadata];
  }

  /** Starts a watch at once. Its batches wait for the reader. */
  watch(request: WatchRequest, options: WatchOptions): AsyncIterableIterator<WatchBatch, undefined> {
    const watcher = new ClientWatcher(request, options, this);
    this.#watchers.add(watcher);
    if (this.#isTokenNew && this.#caller.nowMs() - this.#openedAtMs >= stableMs) this.#isTokenNew = false;
    this.resume(watcher);
    return watcher.batches();
  }

  /**
   * Requests one progress notification for all watches. The member does not answer while one of them is catching up.
   * Members that would answer nevertheless are not asked.
   */
  requestProgress(): void {
    const stream = this.#stream;
    if (stream === undefined || this.#live.size === 0) return;
    this.#answersInOrder ??= answersInOrder(stream);
    this.#answersInOrder.then(
      (isInOrder) => {
        if (!isInOrder || this.#stream !== stream || this.#live.size === 0) return;
        this.#askProgress(false);
        const nowMs = this.#caller.nowMs();
        this.#askedAtMs ??= nowMs;
        if (nowMs - this.#askedAtMs < progressAnswerMs) return;
        this.#askedAtMs = nowMs;
        this.#restartFutureWatches(stream).catch(() => undefined);
      },
      () => {
        // The member did not tell its version. The next request asks again.
        if (this.#stream === stream) this.#answersInOrder = undefined;
      },
    );
  }

  #askProgress(isAgain: boolean): void {
    this.#isAskingAgain = isAgain;
    this.#progress.onProgressRequest();
    this.#send({ progressRequest: {} });
  }

  /**
   * A member answers no progress request while a watch of the stream starts after its newest revision, even if it starts
   * with the next write. So such watches are created again without a start revision, and skip older events themselves.
   */
  async #restartFutureWatches(stream: CallerStream): Promise<void> {
    const future = (): ClientWatcher[] =>
      [...this.#live.values()].filter((one) => one.startAtMember > this.#memberRevision);
    if (future().length === 0) return;
    // Responses on the stream may be old. A watch that has started must stay: its start may have been compacted.
    const status = await stream.ask(MaintenanceMethods.status, encodeStatusRequest({}));
    const revision = status && decodeStatusResponse(status).header?.revision;
    if (revision === undefined || this.#stream !== stream) return;
    this.#memberRevision = Math.max(this.#memberRevision, revision);
    for (const watcher of future()) {
      this.#avoidsFutureStarts = true;
      this.park(watcher);
      this.resume(watcher);
    }
  }

  /** Ends all watches. */
  close(): void {
    for (const watcher of [...this.#watchers]) watcher.end();
  }

  // Called by watchers

  resume(watcher: ClientWatcher): void {
    this.#waiting.add(watcher);
    this.#create();
  }

  park(watcher: ClientWatcher): void {
    this.#cancel(watcher.id);
    watcher.id = undefined;
  }

  remove(watcher: ClientWatcher): void {
    this.#watchers.delete(watcher);
    this.#waiting.delete(watcher);
    this.#cancel(watcher.id);
    if (this.#watchers.size > 0) return;
    this.#stream?.cancel();
    this.#forgetStream();
  }

  #cancel(watchId: number | undefined): void {
    if (watchId === undefined) return;
    this.#live.delete(watchId);
    this.#send({ cancelRequest: { watchId } });
  }

  #send(message: Partial<WatchMessage>): void {
    this.#stream?.write(encodeWatchRequest(message));
  }

  #create(): void {
    if (this.#pausing || this.#waiting.size === 0) return;
    if (this.#stream === undefined && (this.#isTokenRefused || this.#caller.lacksToken)) {
      this.#logIn();
      return;
    }
    if (this.#stream === undefined) this.#needsFragments = this.#caller.nowMs() < this.#fragmentsUntilMs;
    for (const watcher of this.#waiting) {
      if (this.#creating.length >= createsMax) return;
      this.#waiting.delete(watcher);
      const request = watcher.createRequest(this.#needsFragments);
      const startsNow = this.#avoidsFutureStarts && request.startRevision > this.#memberRevision;
      watcher.startAtMember = startsNow ? 0 : request.startRevision;
      this.#creating.push({ watcher, startsNow });
      this.#progress.onCreateRequest(watcher);
      this.#stream ??= this.#open();
      this.#send({ createRequest: { ...request, startRevision: watcher.startAtMember } });
    }
  }

  // The stream

  #logIn(): void {
    this.#pausing = true;
    this.#caller.logIn().then(
      () => {
        this.#pausing = false;
        this.#isTokenRefused = false;
        this.#isTokenNew = this.#waiting.size > 0;
        this.#create();
      },
      (error: unknown) => {
        this.#pausing = false;
        this.#onEnded(error, isTemporary(error));
      },
    );
  }

  #open(): CallerStream {
    const listener = {
      leavesSilentMember: true,
      message: (message: Uint8Array) => this.#onMessage(message),
      ended: (error: KvError | ClientError, isResumable: boolean) => {
        if (!this.#maybeRenewToken(error)) this.#onEnded(error, this.#maybeAskForFragments(error) || isResumable);
      },
    };
    this.#openedAtMs = this.#caller.nowMs();
    return this.#caller.stream(WatchMethods.watch, listener, this.#metadata);
  }

  #forgetStream(): void {
    this.#stream = undefined;
    this.#isTokenNew = false;
    this.#hasServed = false;
    this.#answersInOrder = undefined;
    this.#progress = new ProgressOrder();
    this.#memberRevision = 0;
    this.#askedAtMs = undefined;
    this.#avoidsFutureStarts = false;
    this.#creating = [];
    this.#live.clear();
  }

  #onMessage(message: Uint8Array): void {
    const response = decodeWatchResponse(message);
    const { watchId } = response;
    this.#memberRevision = Math.max(this.#memberRevision, response.header?.revision ?? 0);
    if (response.created) this.#onCreated(response);
    else if (response.canceled) this.#onCanceled(response);
    else if (watchId === allWatches) this.#onProgress(response);
    else this.#live.get(watchId)?.take(response, message.length);
  }

  #onProgress(response: WatchResponse): void {
    const revision = response.header?.revision ?? 0;
    const live = [...this.#live.values()];
    this.#progress.onNotification(revision, live);
    this.#askedAtMs = undefined;
    let isOwed = false;
    for (const watcher of live) {
      if (revision < watcher.nextRevision) {
        // The watch has all these events. It needs no copies of a notification that others had to ask for again.
        if (!this.#isAskingAgain) watcher.take(response, 0);
      } else if (this.#progress.covers(watcher)) watcher.take(response, 0);
      else isOwed ||= this.#progress.wasAskedFor(watcher);
    }
    // This may have been the answer to the later request, so no other one would come.
    if (isOwed) this.#askProgress(true);
  }

  /** If the token of the stream may have expired, all watches continue on a new stream with a new token. */
  #maybeRenewToken(refusal: unknown): boolean {
    if (!this.#caller.hasUser || !mayNeedNewToken(refusal, { isNew: this.#isTokenNew, hasWorked: this.#hasServed }))
      return false;
    this.#isTokenRefused = true;
    this.#stream?.cancel();
    this.#onEnded(refusal, true);
    return true;
  }

  #maybeAskForFragments({ status, message }: KvError | ClientError): boolean {
    if (this.#needsFragments || status !== Status.resourceExhausted || !message.includes("larger than max"))
      return false;
    this.#fragmentsUntilMs = this.#caller.nowMs() + fragmentsMs;
    return true;
  }

  #onCreated(response: WatchResponse): void {
    const refusal = response.canceled ? cancelError(response) : undefined;
    if (this.#maybeRenewToken(refusal)) return;
    this.#leaderlessAtMs = undefined;
    const creating = this.#creating.shift();
    if (creating === undefined) return;
    const { watcher, startsNow } = creating;
    const revision = response.header?.revision ?? 0;
    if (refusal === undefined) this.#hasServed = true;
    if (refusal !== undefined) watcher.fail(refusal);
    else if (watcher.isOver) this.#cancel(response.watchId);
    else if (startsNow && revision >= watcher.nextRevision) {
      // The member has events for this watch already. The next request names the start revision.
      this.#cancel(response.watchId);
      this.#waiting.add(watcher);
    } else {
      this.#live.set(response.watchId, watcher);
      this.#progress.onCreated(watcher, revision);
      watcher.created(response.watchId, response.header ?? newResponseHeader(), this.#stream);
    }
    this.#create();
  }

  #onCanceled(response: WatchResponse): void {
    // After a compaction, the server keeps the watch until the client cancels it. `remove` does this.
    this.#live.get(response.watchId)?.fail(cancelError(response));
  }

  #onEnded(error: unknown, isResumable: boolean): void {
    // A member may create the watches, and then end the stream, again and again.
    if (this.#hasServed && this.#caller.nowMs() - this.#openedAtMs >= stableMs) this.#losses = 0;
    this.#forgetStream();
    for (const watcher of this.#watchers) watcher.id = undefined;
    this.#losses += 1;
    const endpoints = this.#caller.endpoints.length;
    const isLearner = error instanceof KvError && error.code === "notSupportedForLearner";
    this.#learners = isLearner ? this.#learners + 1 : 0;
    const isFinal = !isResumable || this.#learners >= endpoints;
    const isLeaderless = error instanceof KvError && error.code === "noLeader";
    if (isLeaderless) this.#leaderlessAtMs ??= this.#caller.nowMs();
    const leaderlessMs = isLeaderless ? this.#caller.nowMs() - (this.#leaderlessAtMs ?? 0) : -1;
    for (const watcher of [...this.#watchers]) {
      if (isFinal || leaderlessMs >= watcher.leaderTimeoutMs) watcher.fail(error);
      else watcher.onInterrupted?.(error);
    }
    this.#waiting = new Set([...this.#watchers].filter((watcher) => !watcher.isParked));
    if (this.#losses % endpoints !== 0) {
      this.#create();
      return;
    }
    this.#pausing = true;
    const resume = (): void => {
      this.#pausing = false;
      this.#create();
    };
    const round = Math.floor(this.#losses / endpoints) - 1;
    this.#caller.backOff(roundPauseMs(round)).then(resume, resume);
  }
}
