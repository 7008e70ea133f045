/** A lease that lives as long as this process, with its locks and registrations. */
import { CompareTarget, KvError, newCompare } from "@quorate/api";
import type { LeaseId } from "@quorate/base";
import { Session } from "../concurrency/session.ts";
import { isTemporary } from "../errors.ts";
import { within } from "../limits.ts";
import type { Calls } from "./calls.ts";
import { keyIn } from "./entries.ts";
import { type CallLimits, checkName, checkNames, checkOptions } from "./input.ts";
import { type Lock, SessionLocks } from "./locks.ts";
import { type Instance, serviceKeys } from "./services.ts";
import { deleteOp } from "./txn.ts";

export interface LiveSessionOptions extends CallLimits {
  /** The keys and locks of a crashed process stay for this time. Default: 15. */
  readonly ttlSeconds?: number | undefined;
}

/** An instance of a service. It ends with its session, or with `close`. */
export interface Registration extends AsyncDisposable {
  readonly key: string;
  close(): Promise<void>;
}

const ttlSecondsDefault = 15;
/** For late timers, clocks that run at different rates, and the time that work needs to stop. */
const margin = 0.1;
/** Without a quorum, `close` leaves the lease to its end after this time. */
const revokeMs = 2000;
const retryMs = 100;

/** Grants a lease, and keeps it alive. A second grant does no harm, so a failed one is repeated. */
export async function openSession(calls: Calls, options: LiveSessionOptions): Promise<Session> {
  const { ttlSeconds = ttlSecondsDefault, timeoutMs = calls.caller.timeoutMs, signal } = options;
  const deadlineMs = calls.time.nowMs() + timeoutMs;
  const open = async (end: AbortSignal): Promise<Session> => {
    for (;;) {
      // A member that hangs must not use up all the time.
      const request = calls.request({
        signal: end,
        timeoutMs: Math.min(timeoutMs / 2, deadlineMs - calls.time.nowMs()),
      });
      try {
        return await Session.open(calls.client, { ttlSeconds, margin }, request);
      } catch (error) {
        if (!isTemporary(error) || calls.time.nowMs() + retryMs >= deadlineMs) throw error;
      }
      await calls.caller.backOff(retryMs, end);
    }
  };
  return await calls.traced("session", "", () => within(calls, { signal }, open));
}

/** Stops the renewals, and revokes the lease. A lost lease may still exist, and keep other processes waiting. */
export async function closeSession(calls: Calls, session: Session): Promise<void> {
  const isLost = session.signal.aborted;
  const request = calls.request({ timeoutMs: Math.min(revokeMs, calls.caller.timeoutMs) });
  await session.close(request);
  if (isLost) await calls.client.leaseRevoke(session.leaseId, request).catch(() => undefined);
}

/** Renews a lease now. @throws SessionLostError if it has ended. */
export async function renewSession(calls: Calls, session: Session, limits?: CallLimits): Promise<void> {
  session.signal.throwIfAborted();
  try {
    await calls.client.leaseKeepAliveOnce(session.leaseId, limits);
  } catch (error) {
    if (!(error instanceof KvError && error.code === "leaseNotFound")) throw error;
    session.lose();
    throw session.signal.reason;
  }
}

export class LiveSession implements AsyncDisposable {
  readonly leaseId: LeaseId;
  readonly #calls: Calls;
  readonly #session: Session;
  readonly #locks: SessionLocks;
  /** The newest registration of each key. Closing an older one must not delete the key. */
  readonly #registrations: Map<string, object> = new Map();
  #closed: Promise<void> | undefined;

  /** Use `session()` of the client. */
  constructor(calls: Calls, session: Session) {
    this.leaseId = session.leaseId;
    this.#calls = calls;
    this.#session = session;
    this.#locks = locksOf(calls, session);
    calls.resources.add(this);
    // The program may drop a lost session without closing it.
    session.signal.addEventListener("abort", () => calls.resources.delete(this), { once: true });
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
   * @throws SessionLostError if the session is lost meanwhile.
   */
  async lock(name: string, options: CallLimits = {}): Promise<Lock> {
    checkOptions("lock", options);
    return (await this.#take("lock", name, options)) as Lock;
  }

  /** Takes a lock if it is free. Otherwise returns undefined. */
  async tryLock(name: string, options: CallLimits = {}): Promise<Lock | undefined> {
    checkOptions("tryLock", options);
    return await this.#take("tryLock", name, this.#calls.withTimeout(options));
  }

  #take(method: "lock" | "tryLock", name: string, limits: CallLimits): Promise<Lock | undefined> {
    checkName("the name of the lock", name);
    const calls = this.#calls;
    return calls.traced(method, name, () =>
      within(calls, limits, (end) => this.#locks.take(name, method === "lock", end)),
    );
  }

  /** Announces an instance of a service to `services` and to Go's resolver. Its `id` is the address by default. */
  async register(
    service: string,
    instance: Omit<Instance, "id"> & { readonly id?: string | undefined },
    options?: CallLimits,
  ): Promise<Registration> {
    checkOptions("register", options);
    checkNames("an instance", instance, ["address", "metadata", "id"]);
    const { address, id = address, metadata = null } = instance;
    checkName("the address", address);
    checkName("the id", id);
    const calls = this.#calls;
    const keys = serviceKeys(calls, service);
    const key = keyIn(keys, id);
    const value = { Op: 0, Addr: address, Metadata: metadata };
    const own = await within(calls, calls.withTimeout(options), (signal) =>
      calls.persist(signal, () => keys.put(id, value, { session: this, signal })),
    );
    const name = keys.prefix + id;
    this.#registrations.set(name, own);
    // A new process at the same address may have taken over the key.
    const isOwn = { ...newCompare(), key, target: CompareTarget.LEASE, lease: this.leaseId };
    const remove = async (): Promise<void> => {
      if (this.#registrations.get(name) !== own) return;
      await calls.client.txn(
        { compare: [isOwn], success: [deleteOp({ key })] },
        calls.request({ signal: this.signal }),
      );
      if (this.#registrations.get(name) === own) this.#registrations.delete(name);
    };
    let closed: Promise<void> | undefined;
    const close = (): Promise<void> => {
      closed ??= calls
        .waitAtMost(calls.caller.timeoutMs, calls.persist(this.signal, remove))
        .catch((error: unknown) => {
          if (!this.signal.aborted) throw error;
        });
      return closed;
    };
    return { key: name, close, [Symbol.asyncDispose]: close };
  }

  /** Revokes the lease, which deletes its keys and releases its locks. Without a quorum, the lease ends by itself. */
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

export function locksOf(calls: Calls, session: Session): SessionLocks {
  return new SessionLocks(calls, session, () => void renewSession(calls, session).catch(() => undefined));
}
