/** Runs work under a lock that has a session of its own. `withLock` does so once, and `lead` again after each loss. */
import { type Session, SessionLostError } from "../concurrency/session.ts";
import { expectManyListeners, firstOf } from "../signals.ts";
import type { Calls } from "./calls.ts";
import { checkFunction, checkInteger, checkOptions } from "./input.ts";
import { beginInSession, closeSession } from "./leases.ts";
import { lockNames, type LockOptions, LockRequest } from "./lock-request.ts";
import { type Lock, SessionLocks } from "./locks.ts";
import type { Condition, LeaseOwner } from "./operations.ts";
import { runWorkUnderLock } from "./running-work.ts";
import type { LocalLocks } from "./local-locks.ts";

/** One time as the leader, or as the holder of a lock. */
export interface Term {
  /** Stop the work when this fires. If the lease ends, it fires before another process can take over. */
  readonly signal: AbortSignal;
  /** Higher than the token of each earlier holder that this one excludes. */
  readonly token: number;
  /** A condition for `txn` that is true only during this term. */
  readonly held: Condition;
  /** For keys that end with this term. */
  readonly session: LeaseOwner;
}

/** The options of `withLock`. */
export interface WithLockOptions extends LockOptions {
  /** Ends the wait with an `AbortError`. Later, it fires the signal of the work. */
  readonly signal?: AbortSignal | undefined;
  /** After a crash, the next process waits for this time. Default: 15. */
  readonly ttlSeconds?: number | undefined;
}

export type TermWork<Result> = (term: Term) => Result | Promise<Result>;

/** How work has ended. It has "stopped" if it has thrown the error of its signal, or has never begun. */
type Ending<Result> = (
  | { readonly kind: "returned"; readonly value: Result }
  | { readonly kind: "threw" | "stopped"; readonly error: unknown }
) & {
  /** The signal of the term has fired before the work ended. */
  readonly isCutShort: boolean;
  readonly loss: SessionLostError | undefined;
};

async function serve<Result>(
  calls: Calls,
  lock: Lock,
  session: Session,
  stop: AbortSignal | undefined,
  work: TermWork<Result>,
): Promise<Ending<Result>> {
  // The end of the session fires the signal of the term, also for work that has kept it.
  const end = firstOf(lock.signal, stop);
  if (end.signal.aborted) end.release();
  else end.signal.addEventListener("abort", end.release, { once: true });
  expectManyListeners(end.signal);
  const term: Term = {
    get signal(): AbortSignal {
      // Reading the signal of the lock checks its time.
      return lock.signal && end.signal;
    },
    token: lock.token,
    held: lock.held,
    session,
  };
  const facts = (): Pick<Ending<Result>, "isCutShort" | "loss"> => ({
    isCutShort: term.signal.aborted,
    loss: [lock.signal.reason, session.signal.reason].find((reason) => reason instanceof SessionLostError),
  });
  try {
    term.signal.throwIfAborted();
    return { kind: "returned", value: await runWorkUnderLock(() => work(term)), ...facts() };
  } catch (error) {
    const isOfSignal = error === term.signal.reason || (error as Error | undefined)?.name === "AbortError";
    return { kind: term.signal.aborted && isOfSignal ? "stopped" : "threw", error, ...facts() };
  }
}

/**
 * Waits for the lock, runs the work, and revokes the lease. That releases the lock, and voids all late requests for it.
 *
 * @param turns shared by the calls of one client.
 * @throws the errors of the wait.
 */
export async function runTerm<Result>(
  calls: Calls,
  turns: LocalLocks,
  name: string,
  work: TermWork<Result>,
  options: WithLockOptions,
): Promise<Ending<Result>> {
  const request = new LockRequest(name, options);
  const { session, result } = await request.inTime(calls, (end) =>
    beginInSession(calls, options, end, async (opened, orphanedKeys) => {
      const lock = (await new SessionLocks(calls, opened, orphanedKeys).take(request, true, end)) as Lock;
      // Another call for this name may have lost the lock, and not stopped its work yet.
      return { lock, endTurn: request.lockMode.mode === "write" ? await turns.take(name, end) : undefined };
    }),
  );
  try {
    return await serve(calls, result.lock, session, options.signal, work);
  } finally {
    result.endTurn?.();
    await closeSession(calls, session);
  }
}

/** See `Etcd.withLock`. */
export async function withLock<Result>(
  calls: Calls,
  turns: LocalLocks,
  name: string,
  work: TermWork<Result>,
  options: WithLockOptions,
): Promise<Result> {
  checkFunction("the work of withLock", work, true);
  checkOptions("withLock", options, [...lockNames, "ttlSeconds"]);
  checkInteger("ttlSeconds", options.ttlSeconds, 1);
  return await calls.traced("withLock", name, async () => {
    const ending = await calls.closeAfter(runTerm(calls, turns, name, work, options));
    if (ending.loss !== undefined && ending.kind !== "threw") throw ending.loss;
    if (ending.kind !== "returned") throw ending.error;
    return ending.value;
  });
}
