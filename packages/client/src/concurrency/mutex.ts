/** A lock that only one session in the cluster holds at a time. */
import type { Compare, ResponseHeader } from "@quorate/api";
import { emptyBytes } from "@quorate/base";
import { QueueKey, type WaitOptions } from "./queue.ts";
import type { Session } from "./session.ts";

/**
 * Excludes all other holders of the same name: other sessions, `etcdctl lock`, Go's `concurrency.Mutex` and etcd's Lock
 * service. If the lease of the session ends, the lock is lost. Watch `session.signal` for this.
 *
 * ```ts
 * const mutex = new Mutex(session, "jobs/nightly");
 * await mutex.lock();
 * try {
 *   await client.txn({ compare: [mutex.isHeld()], success: [write] }); // not applied if the lock was lost
 * } finally {
 *   await mutex.unlock();
 * }
 * ```
 */
export class Mutex {
  readonly #queueKey: QueueKey;

  constructor(session: Session, name: string) {
    this.#queueKey = new QueueKey(session, name);
  }

  /** The key of this client in the queue. */
  get key(): string {
    return this.#queueKey.key;
  }

  /**
   * Waits for the lock. Clients get it in the order of their requests.
   *
   * @returns the header of the response that confirmed the lock.
   * @throws SessionLostError if the lease ends while the client waits, AbortError when the caller's signal fires, and
   * Error if this session already holds the lock or waits for it.
   */
  async lock(options: WaitOptions = {}): Promise<ResponseHeader | undefined> {
    return (await this.#queueKey.acquire(emptyBytes, true, options))?.header;
  }

  /** Takes the lock if it is free. Returns false if another client holds it. */
  async tryLock(options: WaitOptions = {}): Promise<boolean> {
    return (await this.#queueKey.acquire(emptyBytes, false, options)) !== undefined;
  }

  /** Waits until the key of this holder is gone. @internal */
  untilGone(signal: AbortSignal): Promise<void> {
    return this.#queueKey.untilGone(signal);
  }

  /** Returns a comparison for transactions that must be applied only while the lock is held. */
  isHeld(): Compare {
    return this.#queueKey.isHeld();
  }

  /** Releases the lock. If this fails, call it again. Has no effect without the lock. */
  unlock(): Promise<void> {
    return this.#queueKey.release();
  }
}
