/** A lease that lives as long as this process, with its locks and registrations. */
import type { LeaseId } from "@quorate/base";
import type { Session } from "../concurrency/session.ts";
import { within } from "../limits.ts";
import type { Calls } from "./calls.ts";
import { type CallLimits, checkOptions } from "./input.ts";
import { closeSession, renewSession } from "./leases.ts";
import { lockNames, type LockOptions, LockRequest } from "./lock-request.ts";
import { type Lock, SessionLocks } from "./locks.ts";
import { type NewInstance, type Registration, Registrations, toRecord } from "./registrations.ts";
import { OrphanedKeys } from "./orphaned-keys.ts";

/** A client that closes waits this long for the program to release its locks. */
const releaseMs = 1000;

/** A lease that lives as long as this process, with its locks and registrations. `etcd.session()` opens it. */
export class LiveSession implements AsyncDisposable {
  readonly leaseId: LeaseId;
  readonly #calls: Calls;
  readonly #session: Session;
  readonly #locks: SessionLocks;
  readonly #registrations: Registrations;
  #closed: Promise<void> | undefined;

  /** Use `session()` of the client. @internal */
  constructor(calls: Calls, session: Session) {
    this.leaseId = session.leaseId;
    this.#calls = calls;
    this.#session = session;
    const orphanedKeys = new OrphanedKeys(calls, session);
    this.#locks = new SessionLocks(calls, session, orphanedKeys);
    this.#registrations = new Registrations(calls, session, orphanedKeys);
    calls.resources.add(this);
    // The program may drop a lost session without closing it.
    const onEnd = (): void => {
      orphanedKeys.stop();
      calls.resources.delete(this);
    };
    session.signal.addEventListener("abort", onEnd, { once: true });
  }

  /**
   * Fires with a `SessionLostError` before the lease can expire, and when the session is closed. If another client
   * revokes the lease, it fires at the next renewal, after a third of `ttlSeconds` at most, or at once with a lock.
   */
  get signal(): AbortSignal {
    return this.#session.signal;
  }

  /** Asks the cluster now whether the lease exists. @throws SessionLostError if it does not. */
  async check(options?: CallLimits): Promise<void> {
    checkOptions("check", options);
    await renewSession(this.#calls, this.#session, options);
  }

  /**
   * Waits for a lock, by default without a timeout. Processes get it in the order of their requests. It also excludes
   * other tasks of this session, `etcdctl lock`, and Go's `concurrency.Mutex`.
   *
   * @throws SessionLostError if the session is lost meanwhile, LockBusyError at the timeout, and NameConflictError.
   */
  async lock(name: string, options: LockOptions = {}): Promise<Lock> {
    checkOptions("lock", options, lockNames);
    return (await this.#take("lock", name, options)) as Lock;
  }

  /** Takes a lock if it is free. Otherwise returns undefined. */
  async tryLock(name: string, options: LockOptions = {}): Promise<Lock | undefined> {
    checkOptions("tryLock", options, lockNames);
    return await this.#take("tryLock", name, { ...options, ...this.#calls.withTimeout(options) });
  }

  #take(method: "lock" | "tryLock", name: string, options: LockOptions): Promise<Lock | undefined> {
    const request = new LockRequest(name, options);
    const calls = this.#calls;
    return calls.traced(method, name, () =>
      request.inTime(calls, (end) => this.#locks.take(request, method === "lock", end)),
    );
  }

  /** Announces an instance of a service until this session ends. `etcd.services.register` also outlasts a lost session. */
  async register(service: string, instance: NewInstance, options?: CallLimits): Promise<Registration> {
    checkOptions("register", options);
    const calls = this.#calls;
    const record = await toRecord(service, instance);
    return await within(calls, calls.withTimeout(options), (signal) => this.#registrations.add(record, signal));
  }

  /**
   * The work under a lock may still run, so the lease is revoked only if the program has released all locks.
   *
   * @internal
   */
  async closeWithClient(): Promise<void> {
    if (this.#closed !== undefined) return await this.#closed;
    if ((await this.#locks.untilReleased(releaseMs)) || this.#closed !== undefined) return await this.close();
    await this.#calls.waitAtMost(releaseMs, this.#registrations.close());
    await this.#session.orphan();
  }

  /** Revokes the lease, which deletes its keys and releases its locks. Without a quorum, the lease ends automatically. */
  close(): Promise<void> {
    if (this.#closed !== undefined) return this.#closed;
    this.#closed = closeSession(this.#calls, this.#session).finally(() => this.#calls.resources.delete(this));
    // The client must stay open until the lease is revoked.
    this.#calls.resources.add(this);
    return this.#closed;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}
