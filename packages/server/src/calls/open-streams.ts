import { KvError, LeaseMethods } from "@quorate/api";
import { noMember, type Steps, type StreamCall, type Timer } from "@quorate/base";
import { failCall, type FailContext, requiresLeader, type StreamReceiver } from "@quorate/calls";
import type { Member } from "@quorate/member";
import type { AccessCheck, AccessGuard, OpenAccess } from "../auth/open-access.ts";
import { ReplicationCheck } from "./replication-check.ts";
import { isMovableWatch, ReturningWatches } from "./silent-watches.ts";

/** A stream that requires a leader ends after this number of checks in a row without a leader. */
export const pollsWithoutLeaderMax = 3;

/** Other watches stay for this number of checks at which they may miss events, so that a short outage spares them. */
const silentLooksMax = 15;

const noEntries =
  "This member hears its leader, but receives no entries. Use another member, and check the MTU on the path from the leader.";
const longWithoutLeader = "This member has no leader, so its watches may miss events. Resume them at another member.";

/** Ends a stream with an error. Called once. */
export type EndStream = (error: Error) => void;

/** Prepares a stream for its end at this member. Returns false if its client could not resume it. */
export type PrepareResume = () => Steps<boolean>;

/** Lets a stream end as soon as `check` denies its user. Returns `AccessGuard.holds`. Call it at most once. */
export type KeepChecking = (check: AccessCheck) => () => boolean;

/**
 * The open streaming calls. The server ends them when it stops. It also ends a stream when the member has no leader, or
 * gets no entries from it, and the client requires one (`hasleader` in its metadata). Other watches end later, with the
 * error of a shutdown, so that their clients resume them elsewhere. Some clients never resume, so these watches stay if
 * no other member can have newer events.
 */
export class OpenStreams {
  readonly #member: Member;
  readonly #failures: FailContext;
  readonly #access: OpenAccess;
  readonly #replication: ReplicationCheck;
  readonly #returning: ReturningWatches;
  readonly #streams: Map<StreamCall, EndStream> = new Map();
  /** Streams whose clients require a leader. */
  readonly #needLeader: Set<StreamCall> = new Set();
  /** The other watches, which this member ends if it cannot keep them current. */
  readonly #movable: Map<StreamCall, PrepareResume | undefined> = new Map();
  readonly #closeListeners: Set<() => void> = new Set();
  #onWorkOver: (() => void) | undefined;
  #timer: Timer | undefined;
  #looksWithoutLeader = 0;
  /** The checks in a row at which the other members may have had a leader, and this one had none. */
  #looksLeftOut = 0;
  #isClosed = false;

  constructor(member: Member, failures: FailContext, access: OpenAccess) {
    this.#access = access;
    this.#failures = failures;
    this.#member = member;
    this.#replication = new ReplicationCheck(member);
    this.#returning = new ReturningWatches(member.clock);
  }

  get size(): number {
    return this.#streams.size;
  }

  /**
   * @param end not called after `remove`.
   * @param prepareResume runs before the end of a watch that this member cannot keep current.
   */
  add(stream: StreamCall, end: EndStream, prepareResume?: PrepareResume): void {
    const isMovable = !requiresLeader(stream) && isMovableWatch(stream);
    if (this.#isClosed || (isMovable && this.#returning.turnsAway(stream))) {
      end(new KvError("stopped"));
      return;
    }
    this.#streams.set(stream, end);
    if (isMovable) this.#movable.set(stream, prepareResume);
    else if (requiresLeader(stream)) this.#needLeader.add(stream);
    else return;
    this.#pollLater();
  }

  /**
   * Serves a call where only the server streams. The call ends when `run` settles.
   *
   * @param run gets a signal that fires when the call has ended for another reason.
   */
  serve<Request>(
    stream: StreamCall,
    run: (request: Request, signal: AbortSignal, keepChecking: KeepChecking) => Promise<void>,
  ): StreamReceiver<Request> {
    const controller = new AbortController();
    let guard: AccessGuard | undefined;
    const close = (): void => {
      guard?.release();
      this.remove(stream);
      controller.abort();
    };
    const fail = (error: unknown): void => {
      if (!controller.signal.aborted) failCall(this.#failures, stream, error);
      close();
    };
    const end = (): void => {
      stream.end();
      close();
    };
    const keepChecking: KeepChecking = (check) => {
      guard = this.#access.guard(stream, check, fail);
      return guard.holds;
    };
    this.add(stream, fail);
    return { take: (request) => void run(request, controller.signal, keepChecking).then(end, fail), close };
  }

  /**
   * Registers work that must end when the server stops.
   *
   * @param listener called when the server stops.
   * @returns a function that the caller must call when the work has ended.
   */
  onClose(listener: () => void): () => void {
    this.#closeListeners.add(listener);
    if (this.#isClosed) listener();
    return () => {
      this.#closeListeners.delete(listener);
      if (this.#closeListeners.size === 0) this.#onWorkOver?.();
    };
  }

  /** Resolves when all work registered with `onClose` has ended. Call it after `close`. */
  whenWorkIsOver(): Promise<void> {
    if (this.#closeListeners.size === 0) return Promise.resolve();
    return new Promise((resolve) => {
      this.#onWorkOver = resolve;
    });
  }

  remove(stream: StreamCall): void {
    this.#streams.delete(stream);
    this.#needLeader.delete(stream);
    this.#movable.delete(stream);
  }

  #pollLater(): void {
    this.#timer ??= this.#member.clock.startTimer(this.#member.options.electionMs, () => {
      this.#timer = undefined;
      this.#poll();
    });
  }

  #poll(): void {
    this.#looksWithoutLeader = this.#member.lead === noMember ? this.#looksWithoutLeader + 1 : 0;
    if (this.#looksWithoutLeader >= pollsWithoutLeaderMax && !this.#member.election.isRunning) {
      const streams = [...this.#needLeader];
      this.#needLeader.clear();
      this.#member.scheduler.clients.each(streams, (stream) => this.#end(stream, new KvError("noLeader")));
    }
    const mayMissEvents = this.#looksWithoutLeader > 0 && this.#member.otherQuorum.mayExist;
    this.#looksLeftOut = mayMissEvents ? this.#looksLeftOut + 1 : 0;
    // A client may resume at this member, so the watches move again and again.
    if (mayMissEvents && this.#looksLeftOut % (silentLooksMax + 1) === 0) this.#moveWatches(longWithoutLeader);
    if (this.#replication.check()) this.#endSilentWatches();
    if (this.#needLeader.size + this.#movable.size > 0) return this.#pollLater();
    this.#looksWithoutLeader = 0;
    this.#looksLeftOut = 0;
    this.#replication.reset();
  }

  #endSilentWatches(): void {
    // Renewals need no entries, so they still work.
    const streams = [...this.#needLeader].filter(({ path }) => path !== LeaseMethods.leaseKeepAlive);
    this.#member.scheduler.clients.each(streams, (stream) =>
      this.#end(stream, new KvError("noLeader", { explanation: noEntries })),
    );
    this.#moveWatches(noEntries);
  }

  #moveWatches(explanation: string): void {
    const error = new KvError("stopped", { explanation });
    this.#member.scheduler.clients
      .run(this.#endResumable(error))
      .catch((cause: unknown) => this.#failures.onFatal?.(cause));
  }

  *#endResumable(error: KvError): Steps<void> {
    for (const [stream, prepareResume] of [...this.#movable]) {
      const canResume = prepareResume === undefined || (yield* prepareResume());
      if (canResume && this.#movable.has(stream)) {
        this.#returning.onMoved(stream);
        this.#end(stream, error);
      }
      yield;
    }
  }

  /** Ends each stream for which `errorFor` returns an error. If there are very many, this takes several turns. */
  endSome(errorFor: (stream: StreamCall) => Error | undefined): void {
    this.#member.scheduler.clients.each([...this.#streams.keys()], (stream) => {
      const error = errorFor(stream);
      if (error !== undefined) this.#end(stream, error);
    });
  }

  #end(stream: StreamCall, error: Error): void {
    const end = this.#streams.get(stream);
    this.remove(stream);
    end?.(error);
  }

  /** Ends all streams because the server stops. Streams that open later end at once. */
  close(): void {
    this.#isClosed = true;
    this.#timer?.cancel();
    this.#timer = undefined;
    this.endAll();
  }

  /** Ends the open streams and the registered work, with an error after which clients use another member. */
  endAll(explanation?: string): void {
    for (const stream of [...this.#streams.keys()]) this.#end(stream, new KvError("stopped", { explanation }));
    for (const listener of [...this.#closeListeners]) listener();
  }
}
