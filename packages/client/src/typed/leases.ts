/** Opens, renews and ends the leases of sessions, elections and registrations. */
import { KvError } from "@quorate/api";
import { Session, SessionLostError } from "../concurrency/session.ts";
import { isTemporary } from "../errors.ts";
import { within } from "../limits.ts";
import { type Calls, cleanUpMs } from "./calls.ts";
import { type OnError, reportingOnce } from "./handlers.ts";
import type { CallLimits } from "./input.ts";
import { OrphanedKeys } from "./orphaned-keys.ts";

/** The options of `session`. */
export interface LiveSessionOptions extends CallLimits {
  /** The keys and locks of a crashed process stay for this time. Default: 15. */
  readonly ttlSeconds?: number | undefined;
}

const ttlSecondsDefault = 15;
/** For late timers, clocks that run at different rates, and the time that work needs to stop. */
const margin = 0.1;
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

/**
 * Opens a session for one purpose, and takes its first step. Waits for the cluster, and starts again if the session is
 * lost meanwhile. After a success, the caller closes the session.
 */
export async function beginInSession<T>(
  calls: Calls,
  options: { readonly ttlSeconds?: number | undefined; readonly onError?: OnError | undefined },
  signal: AbortSignal,
  step: (session: Session, orphanedKeys: OrphanedKeys) => Promise<T>,
): Promise<{ readonly session: Session; readonly result: T }> {
  const { ttlSeconds, onError } = options;
  for (let losses = 0; ; await calls.backOff(losses++, signal)) {
    const session = await calls.persist(
      signal,
      () => openSession(calls, { ttlSeconds, signal }),
      reportingOnce(onError),
    );
    const orphanedKeys = new OrphanedKeys(calls, session);
    session.signal.addEventListener("abort", () => orphanedKeys.stop(), { once: true });
    try {
      return { session, result: await step(session, orphanedKeys) };
    } catch (error) {
      await calls.waitAtMost(cleanUpMs, closeSession(calls, session));
      if (!(error instanceof SessionLostError)) throw error;
    }
  }
}

/** Stops the renewals, and revokes the lease. A lost lease may still exist, and keep other processes waiting. */
export async function closeSession(calls: Calls, session: Session): Promise<void> {
  await session.orphan();
  await calls.revoke(session.leaseId);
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
