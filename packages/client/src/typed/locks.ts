/** The locks and leaderships of one session. They outlast failures of members, and are not left behind by them. */
import { decodeKeyValue, FilterType, KvError } from "@quorate/api";
import { AbortError, emptyBytes, utf8Encode } from "@quorate/base";
import { QueueKey, untilDeleted, untilEvent } from "../concurrency/queue.ts";
import { type Session, SessionLostError } from "../concurrency/session.ts";
import { expectManyListeners, firstOf, unlessAborted } from "../signals.ts";
import type { Calls } from "./calls.ts";
import type { Condition } from "./operations.ts";
import { type EndTurn, Turns } from "./turns.ts";
import { deleteOp, isUnchanged } from "./txn.ts";

/** A lock that this process holds, or has held. */
export interface Lock extends AsyncDisposable {
  /** `NAME/LEASE_ID`, as in Go's `concurrency` package. */
  readonly key: string;
  /** Higher than the token of each earlier holder. Another store can refuse writes with a lower one. */
  readonly token: number;
  /** A condition for `txn` that is true only while this holder has the lock. */
  readonly held: Condition;
  /** Fires when the lock is lost, with a `SessionLostError`, and when it is released. */
  readonly signal: AbortSignal;
  /** Releases the lock. If the cluster does not answer in time, this goes on in the background. */
  close(): Promise<void>;
}

/** A call that gives up waits this long for its key to be deleted. */
const cleanUpMs = 300;
/** Most locks are released before this time, and need no watch of their key. */
const watchAfterMs = 50;

export class SessionLocks {
  readonly #calls: Calls;
  readonly #session: Session;
  readonly #onKeyLost: () => void;
  /** The tasks of a session share one key for each name. */
  readonly #turns: Turns = new Turns();
  /** Who may write the key: the task whose turn it is, or the removal of a stray key. */
  readonly #writers: Turns = new Turns();
  /** The names whose key may still be created by a request that has timed out. */
  readonly #doubtful: Set<string> = new Set();

  /** @param onKeyLost called when another client, or the end of the lease, has deleted the key of a lock. */
  constructor(calls: Calls, session: Session, onKeyLost: () => void) {
    this.#calls = calls;
    this.#session = session;
    this.#onKeyLost = onKeyLost;
  }

  /**
   * @param waits false returns undefined if the lock is held.
   * @throws SessionLostError, or AbortError when the signal fires.
   */
  async take(
    name: string,
    waits: boolean,
    signal: AbortSignal,
    value: Uint8Array = emptyBytes,
  ): Promise<Lock | undefined> {
    const lost = this.#session.signal;
    const end = firstOf(lost, signal);
    try {
      lost.throwIfAborted();
      const endTurn = waits ? await this.#turns.take(name, end.signal) : this.#turns.tryTake(name);
      if (endTurn === undefined) return undefined;
      const endWriting = await this.#writers.take(name, end.signal).catch((error: unknown) => {
        endTurn();
        throw error;
      });
      return await this.#acquire(name, waits, end.signal, value, () => {
        endWriting();
        endTurn();
      });
    } catch (error) {
      if (error instanceof KvError && error.code === "leaseNotFound") this.#session.lose();
      throw lost.reason instanceof SessionLostError ? lost.reason : error;
    } finally {
      end.release();
    }
  }

  async #acquire(
    name: string,
    waits: boolean,
    signal: AbortSignal,
    value: Uint8Array,
    endTurn: EndTurn,
  ): Promise<Lock | undefined> {
    const calls = this.#calls;
    const key = new QueueKey(this.#session, name, calls.request(undefined));
    const attempt = calls.persist(signal, () =>
      key.acquire(value, waits, { signal }).finally(() => {
        if (key.mayAppear) this.#removeStrays(name, key.key);
      }),
    );
    const release = (): Promise<void> =>
      calls
        .persist(this.#session.signal, () => key.release())
        .catch((error: unknown) => {
          if (!this.#session.signal.aborted) throw error;
        })
        .finally(endTurn);
    try {
      const acquired = await unlessAborted(attempt, signal);
      // The response may have waited while this process was blocked.
      this.#session.signal.throwIfAborted();
      if (acquired !== undefined) return this.#hold(key, release);
    } catch (error) {
      await calls.waitAtMost(cleanUpMs, attempt.then(release, release)).catch(() => undefined);
      throw error;
    }
    endTurn();
    return undefined;
  }

  #hold({ key, revision: token }: QueueKey, release: () => Promise<void>): Lock {
    const session = this.#session;
    const over = new AbortController();
    const end = firstOf(session.signal, over.signal);
    expectManyListeners(end.signal);
    const onDeleted = (): void => {
      over.abort(new SessionLostError(`the lock is lost, because its key ${key} was deleted`));
      this.#onKeyLost();
    };
    const timer = this.#calls.time.later(watchAfterMs, () => {
      this.#untilGone(utf8Encode(key), token, end.signal).then(onDeleted, () => undefined);
    });
    let closed: Promise<void> | undefined;
    const close = (): Promise<void> => {
      over.abort(new AbortError("the lock was released"));
      end.release();
      timer.cancel();
      closed ??= this.#calls.waitAtMost(this.#calls.caller.timeoutMs, release());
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

  /** @throws AbortError when the signal fires. */
  async #untilGone(key: Uint8Array, createRevision: number, signal: AbortSignal): Promise<void> {
    const calls = this.#calls;
    for (;;) {
      const { header, kvs } = await calls.persist(signal, () => calls.client.range({ key }, calls.request({ signal })));
      if (kvs[0] === undefined || decodeKeyValue(kvs[0]).createRevision !== createRevision) return;
      await untilDeleted(calls.client, key, header?.revision ?? 0, signal);
    }
  }

  /** A key that is created late would block the lock as long as the session lives. So it is deleted when it appears. */
  #removeStrays(name: string, text: string): void {
    if (this.#doubtful.has(name)) return;
    this.#doubtful.add(name);
    const calls = this.#calls;
    const { signal } = this.#session;
    const key = utf8Encode(text);
    const removeOne = async (): Promise<void> => {
      const endTurn = await this.#writers.take(name, signal);
      let revision: number;
      try {
        const { header, kvs } = await calls.client.range({ key }, calls.request({ signal }));
        revision = header?.revision ?? 0;
        const compare = kvs.map((kv) => isUnchanged(key, decodeKeyValue(kv).modRevision));
        if (kvs.length > 0)
          await calls.client.txn({ compare, success: [deleteOp({ key })] }, calls.request({ signal }));
      } finally {
        endTurn();
      }
      await untilEvent(calls.client, { key, startRevision: revision + 1, filters: [FilterType.NODELETE] }, signal);
    };
    const run = async (): Promise<void> => {
      for (;;) await calls.persist(signal, removeOne);
    };
    run().catch(() => this.#doubtful.delete(name));
  }
}
