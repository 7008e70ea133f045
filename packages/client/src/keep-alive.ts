/** Renews leases in time. */
import {
  decodeLeaseKeepAliveResponse,
  encodeLeaseKeepAliveRequest,
  type KvError,
  LeaseMethods,
  type LeaseKeepAliveResponse,
} from "@quorate/api";
import type { LeaseId } from "@quorate/base";
import type { Caller } from "./caller.ts";
import type { CallerRequest } from "./calling/options.ts";
import { requireLeader } from "./transport.ts";
import { type ClientError, isTemporary } from "./errors.ts";

/** A lease is renewed after this fraction of its time to live. Each attempt has the same time as its timeout. */
const renewAfter = 1 / 3;
/** Leases of more than three days are renewed this often. Timers of Node cannot wait longer than 25 days. */
const renewAfterMsMax = 24 * 3_600_000;
/** After the machine was suspended, leases are renewed within this time, or found to have ended. */
const checkMs = 1000;
/** Timeout of the renewal after the lease has probably ended. */
const lateAttemptMs = 1000;
/** After this time without a response, such a lease counts as ended. The wall clock may also have jumped. */
const lateMs = 5000;
/** Pause after a failed attempt, and minimum pause between two renewals. */
const pauseMs = 100;

interface Lease {
  readonly renewAfterMs: number;
  readonly endsAtMs: number;
}

function toLease(ttlSeconds: number, fromMs: number): Lease {
  const ttlMs = ttlSeconds * 1000;
  return { renewAfterMs: Math.min(ttlMs * renewAfter, renewAfterMsMax), endsAtMs: fromMs + ttlMs };
}

/**
 * Renews a lease once. The response has a `ttl` of 0 if the lease does not exist. Uses a stream with one request and
 * one response.
 */
export async function renew(caller: Caller, id: LeaseId, options: CallerRequest): Promise<LeaseKeepAliveResponse> {
  const message = encodeLeaseKeepAliveRequest({ id });
  const request = { ...options, metadata: [requireLeader] };
  return decodeLeaseKeepAliveResponse(await caller.call(LeaseMethods.leaseKeepAlive, message, "read", request));
}

export interface KeepAliveOptions {
  readonly signal?: AbortSignal | undefined;
  /** Time to live of a lease that was just granted. If the first attempt fails, it is retried during this time. */
  readonly ttlSeconds?: number | undefined;
  /** When the request for this lease was sent, from `Client.nowMs`. By default now. */
  readonly grantedAtMs?: number | undefined;
  /**
   * Called after each renewal, with a function that tells whether the lease certainly still exists, and with its earliest
   * end by `Client.nowMs`.
   */
  readonly onRenewed?: ((exists: () => boolean, endsAtMs: number) => void) | undefined;
  /** Called after each failed renewal that is retried. If the lease ends, the last error tells why. */
  readonly onFailed?: ((error: KvError | ClientError) => void) | undefined;
}

/**
 * Renews a lease repeatedly, and yields each response.
 *
 * Returns when the lease has ended or may have ended. The time counts from the start of the last successful request, so
 * that it never ends later than on the server.
 */
export async function* keepAlive(
  caller: Caller,
  id: LeaseId,
  { signal, ttlSeconds, grantedAtMs = caller.nowMs(), onRenewed, onFailed }: KeepAliveOptions,
): AsyncGenerator<LeaseKeepAliveResponse, void, undefined> {
  /** Undefined until the first response, unless `ttlSeconds` is given. */
  let lease = ttlSeconds === undefined ? undefined : toLease(ttlSeconds, grantedAtMs);
  /** When the lease ends by the wall clock. The monotonic clock stops while the machine is suspended. */
  let wallEndsAtMs = lease === undefined ? Number.POSITIVE_INFINITY : Date.now() + lease.endsAtMs - caller.nowMs();
  let lateSinceMs: number | undefined;
  for (;;) {
    const sentAtMs = caller.nowMs();
    const sentWallMs = Date.now();
    if (lease !== undefined && lease.endsAtMs <= sentAtMs) return;
    // Then another client may already hold the locks of this lease, so there are only a few short attempts.
    lateSinceMs = sentWallMs < wallEndsAtMs ? undefined : (lateSinceMs ?? sentAtMs);
    const limitMs = lateSinceMs === undefined ? Number.POSITIVE_INFINITY : lateAttemptMs;
    const timeoutMs = lease && Math.min(lease.renewAfterMs, lease.endsAtMs - sentAtMs, limitMs);
    try {
      const answer = await renew(caller, id, { signal, timeoutMs });
      if (answer.ttl <= 0) return;
      lateSinceMs = undefined;
      const { endsAtMs } = (lease = toLease(answer.ttl, sentAtMs));
      const wallEndMs = (wallEndsAtMs = sentWallMs + answer.ttl * 1000);
      onRenewed?.(() => caller.nowMs() < endsAtMs && Date.now() < wallEndMs, endsAtMs);
      yield answer;
      const { renewAfterMs } = lease;
      const waitMs = (): number => renewAfterMs - Math.max(caller.nowMs() - sentAtMs, Date.now() - sentWallMs);
      // A wall clock that jumps all the time must not cause renewals without a pause.
      do await caller.pause(Math.max(pauseMs, Math.min(checkMs, waitMs())), signal);
      while (waitMs() > 0 && !caller.isClosed && signal?.aborted !== true);
    } catch (error) {
      if (lease === undefined || !isTemporary(error)) throw error;
      onFailed?.(error);
      if (lateSinceMs !== undefined && caller.nowMs() - lateSinceMs >= lateMs) return;
      await caller.backOff(Math.max(0, Math.min(pauseMs, lease.endsAtMs - caller.nowMs())), signal);
    }
  }
}
