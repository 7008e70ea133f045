/** The locks and leaderships of one session. They outlast failures of members, and are not left behind by them. */
import { KvError } from "@quorate/api";
import { AbortError, utf8Encode } from "@quorate/base";
import { QueueKey } from "../concurrency/queue.ts";
import { type Session, SessionLostError } from "../concurrency/session.ts";
import { untilDeleted } from "../concurrency/waiting.ts";
import { expectManyListeners, firstOf, throwIfAborted, unlessAborted } from "../signals.ts";
import { type Calls, cleanUpMs } from "./calls.ts";
import { renewSession } from "./leases.ts";
import type { LockRequest } from "./lock-request.ts";
import type { Condition } from "./operations.ts";
import type { OrphanedKeys } from "./orphaned-keys.ts";
import { type ReleaseLocalLock, LocalLocks } from "./local-locks.ts";

/** A lock that this process holds, or has held. */
export interface Lock extends AsyncDisposable {
  /** `NAME/LEASE_ID`, as in Go's `concurrency` package. Readers and permits have a suffix. */
  readonly key: string;
  /** Higher than the token of each earlier holder that it excludes. Another store can refuse writes with a lower one. */
  readonly token: number;
  /** A condition for `txn` that is true only while this holder has the lock. */
  readonly held: Condition;
  /** Fires when the lock is lost, with a `SessionLostError`, when it is released, and when its client closes. */
  readonly signal: AbortSignal;
  /** Releases the lock. If the cluster does not answer in time, this goes on in the background. */
  close(): Promise<void>;
}

/** Most locks are released before this time, and need no watch of their key. */
const watchAfterMs = 50;

export class SessionLocks {
  readonly #calls: Calls;
  readonly #session: Session;
  readonly #orphanedKeys: OrphanedKeys;
  /** The writers of a session share one key for each name. A task has its turn until it gives up or releases. */
  readonly #turns: LocalLocks = new LocalLocks();
  /** The same, until its key is deleted. */
  readonly #writers: LocalLocks = new LocalLocks();
  /** The request that has the turn, by its key. */
  readonly #requests: Map<string, LockRequest> = new Map();
  /** For each lock that the program holds, a promise that resolves when it is released or lost. */
  readonly #held: Set<Promise<void>> = new Set();
  #serial = 0;

  constructor(calls: Calls, session: Session, orphanedKeys: OrphanedKeys) {
    this.#calls = calls;
    this.#session = session;
    this.#orphanedKeys = orphanedKeys;
  }

  /** Waits until the program holds no lock. Returns false if it still does after this time. */
  async untilReleased(ms: number): Promise<boolean> {
    if (this.#held.size > 0) await this.#calls.waitAtMost(ms, Promise.all(this.#held));
    return this.#held.size === 0;
  }

  /**
   * @param waits false returns undefined if the lock is held.
   * @throws SessionLostError, NameConflictError, or AbortError when the signal fires.
   */
  async take(request: LockRequest, waits: boolean, signal: AbortSignal): Promise<Lock | undefined> {
    const lost = this.#session.signal;
    const end = firstOf(lost, signal);
    const key: QueueKey = new QueueKey(this.#session, request.name, {
      request: this.#calls.request(undefined),
      lockMode: request.lockMode,
      serial: ++this.#serial,
      onBlocked: (kv) => request.onBlocked(kv),
      onDoubt: () => this.#orphanedKeys.suspect(key.key),
    });
    let endTurn: ReleaseLocalLock | undefined;
    let lock: Lock | undefined;
    try {
      lost.throwIfAborted();
      endTurn = await this.#takeTurn(key.key, request, waits, end.signal);
      lock = endTurn && (await this.#acquire(key, request, waits, end.signal, endTurn));
      return lock;
    } catch (error) {
      if (error instanceof KvError && error.code === "leaseNotFound") this.#session.lose();
      throw lost.reason instanceof SessionLostError ? lost.reason : error;
    } finally {
      if (lock === undefined) endTurn?.();
      end.release();
    }
  }

  async #takeTurn(
    key: string,
    request: LockRequest,
    waits: boolean,
    signal: AbortSignal,
  ): Promise<ReleaseLocalLock | undefined> {
    try {
      const endTurn = waits ? await this.#turns.take(key, signal) : this.#turns.tryTake(key);
      if (endTurn === undefined) return undefined;
      this.#requests.set(key, request);
      return () => {
        this.#requests.delete(key);
        endTurn();
      };
    } catch (error) {
      request.blocker = { key, label: this.#requests.get(key)?.label ?? "" };
      throw error;
    }
  }

  async #acquire(
    key: QueueKey,
    request: LockRequest,
    waits: boolean,
    signal: AbortSignal,
    endTurn: ReleaseLocalLock,
  ): Promise<Lock | undefined> {
    const calls = this.#calls;
    const endWriting = await this.#writers.take(key.key, signal);
    const endUse = this.#orphanedKeys.use(key.key, (kv) => key.mayBe(kv));
    const attempt = calls.persist(signal, () => key.acquire(utf8Encode(request.label), waits, { signal }));
    const release = async (): Promise<void> => {
      try {
        await calls.persist(this.#session.signal, () => key.release());
      } catch (error) {
        this.#orphanedKeys.suspect(key.key);
        if (!this.#session.signal.aborted) throw error;
      } finally {
        endUse();
        endWriting();
      }
    };
    try {
      const acquired = await unlessAborted(attempt, signal);
      // The response may have waited while this process was blocked.
      this.#session.signal.throwIfAborted();
      throwIfAborted(signal);
      if (acquired !== undefined) return this.#hold(key, request, endTurn, release);
    } catch (error) {
      await calls.waitAtMost(cleanUpMs, attempt.then(release, release)).catch(() => undefined);
      throw error;
    }
    await release();
    return undefined;
  }

  #hold(
    { key, revision: token }: QueueKey,
    request: LockRequest,
    endTurn: ReleaseLocalLock,
    release: () => Promise<void>,
  ): Lock {
    const calls = this.#calls;
    const session = this.#session;
    const over = new AbortController();
    const held: Promise<void> = new Promise((resolve) => {
      over.signal.addEventListener("abort", () => resolve(void this.#held.delete(held)), { once: true });
    });
    this.#held.add(held);
    const end = firstOf(session.signal, over.signal, calls.closing);
    end.signal.addEventListener("abort", end.release, { once: true });
    expectManyListeners(end.signal);
    const watchKey = async (): Promise<"again" | "done"> => {
      const { kv, revision } = await calls.readKey(utf8Encode(key), end.signal);
      if (kv?.createRevision === token)
        return await untilDeleted(calls.client, [kv.key], revision, end.signal).then(() => "again");
      over.abort(new SessionLostError(`the lock is lost, because its key ${key} was deleted`));
      // The lease may have ended too.
      await renewSession(calls, session);
      return "done";
    };
    const timer = calls.time.later(watchAfterMs, () => calls.keepUp(end.signal, watchKey, request.onError));
    let closed: Promise<void> | undefined;
    const close = (): Promise<void> => {
      over.abort(new AbortError("the lock was released"));
      if (closed !== undefined) return closed;
      timer.cancel();
      endTurn();
      closed = calls.waitAtMost(calls.caller.timeoutMs, release());
      return closed;
    };
    return {
      key,
      token,
      held: { target: "createRevision", prefix: "", key, relation: "=", operand: token },
      get signal(): AbortSignal {
        // Reading the signal of the session checks its time.
        return session.signal && end.signal;
      },
      close,
      [Symbol.asyncDispose]: close,
    };
  }
}
