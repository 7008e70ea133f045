import { KvError, LeaseMethods } from "@quorate/api";
import { type CallPeer, noMember, type Steps, type StreamCall, type Timer } from "@quorate/base";
import { failCall, type FailContext, requiresLeader, type StreamReceiver } from "@quorate/calls";
import type { Member } from "@quorate/member";
import type { AccessCheck, AccessGuard, OpenAccess } from "../auth/open-access.ts";
import { ReplicationCheck } from "./replication-check.ts";
import { isMovableWatch, isWatch, ReturningWatches, watchingPeers } from "./silent-watches.ts";

/** A stream that requires a leader ends after this number of checks in a row without a leader. */
export const pollsWithoutLeaderMax = 3;

/** A silent watch stays for this number of election timeouts, so that a short outage spares it. */
export const silentTimeoutsMax = 15;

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
 * error of a shutdown, but only if their clients will resume them elsewhere (`silent-watches.ts`).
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
  /** All watches and observers. */
  readonly #watches: Map<StreamCall, PrepareResume | undefined> = new Map();
  /** The watches that require no leader, and whose clients resume them. */
  readonly #movable: Set<StreamCall> = new Set();
  readonly #closeListeners: Set<() => void> = new Set();
  #onWorkOver: (() => void) | undefined;
  #timer: Timer | undefined;
  #looksWithoutLeader = 0;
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
    if (isWatch(stream)) this.#watches.set(stream, prepareResume);
    if (isMovable) this.#movable.add(stream);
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
    this.#watches.delete(stream);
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
      this.#spawn(this.#endForLeader([...this.#needLeader]));
      this.#needLeader.clear();
    }
    // A client may resume at this member, so the watches move again and again.
    if (this.#looksWithoutLeader > 0 && this.#looksWithoutLeader % (silentTimeoutsMax + 1) === 0)
      this.#spawn(this.#move([...this.#movable], longWithoutLeader));
    if (this.#replication.check()) this.endSilentWatches(noEntries);
    if (this.#needLeader.size + this.#movable.size > 0) return this.#pollLater();
    this.#looksWithoutLeader = 0;
    this.#replication.reset();
  }

  /** For a member that has long applied no entries. It treats its streams as if it had long had no leader. */
  endSilentWatches(explanation: string): void {
    // Renewals need no entries, so they still work.
    const streams = [...this.#needLeader].filter(({ path }) => path !== LeaseMethods.leaseKeepAlive);
    this.#spawn(this.#endForLeader(streams, explanation));
    this.#spawn(this.#move([...this.#movable], explanation));
  }

  /**
   * Ends the watches that can go on at another member, if their clients resume them or have asked for errors with
   * `hasleader`. Never rejects.
   */
  moveWatches(explanation: string): Promise<void> {
    const needLeader = [...this.#needLeader].filter((stream) => this.#watches.has(stream));
    const steps = this.#move([...this.#movable, ...needLeader], explanation);
    return this.#member.scheduler.clients.run(steps).catch(this.#onFatal);
  }

  readonly #onFatal = (cause: unknown): void => this.#failures.onFatal?.(cause);

  #spawn(steps: Steps<void>): void {
    this.#member.scheduler.clients.run(steps).catch(this.#onFatal);
  }

  *#prepareResume(stream: StreamCall): Steps<boolean> {
    const prepare = this.#watches.get(stream);
    return prepare === undefined || (yield* prepare());
  }

  *#endForLeader(streams: readonly StreamCall[], explanation?: string): Steps<void> {
    for (const stream of streams) {
      // Our client resumes after this error, also for all the clients of a proxy.
      yield* this.#prepareResume(stream);
      this.#end(stream, new KvError("noLeader", { explanation }));
      yield;
    }
  }

  *#move(streams: readonly StreamCall[], explanation: string): Steps<void> {
    const error = new KvError("stopped", { explanation });
    for (const stream of streams) {
      if (yield* this.#prepareResume(stream)) {
        if (this.#movable.has(stream)) this.#returning.onMoved(stream);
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
    this.#endWork([...this.#streams.keys()]);
  }

  /**
   * Sends the clients of a member away that may serve again soon. Like `close`, but watches end only as in `moveWatches`.
   * Never rejects.
   */
  sendAway(explanation: string): Promise<void> {
    const others = [...this.#streams.keys()].filter((stream) => !this.#watches.has(stream));
    this.#endWork(others, explanation);
    return this.moveWatches(explanation);
  }

  /** Ends streams and the registered work, with an error after which clients use another member. */
  #endWork(streams: readonly StreamCall[], explanation?: string): void {
    for (const stream of streams) this.#end(stream, new KvError("stopped", { explanation }));
    for (const listener of [...this.#closeListeners]) listener();
  }

  /** Returns a function that tells whether a connection has one of the watches that are open now. */
  watchingPeers(): (peer: CallPeer) => boolean {
    return watchingPeers(this.#watches.keys());
  }
}
