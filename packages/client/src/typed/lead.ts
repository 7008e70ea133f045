/** Runs work in one process of many. */
import { decodeKeyValue, SortOrder } from "@quorate/api";
import { utf8Encode } from "@quorate/base";
import { oldestOrNewest } from "../concurrency/queue.ts";
import { type Session, SessionLostError } from "../concurrency/session.ts";
import { closedError } from "../errors.ts";
import { within } from "../limits.ts";
import { expectManyListeners, firstOf } from "../signals.ts";
import { type Calls, report } from "./calls.ts";
import { toText } from "./codecs.ts";
import {
  type CallLimits,
  checkFunction,
  checkInteger,
  checkName,
  checkOptions,
  checkText,
  limitNames,
} from "./input.ts";
import type { Lock } from "./locks.ts";
import type { Condition, LeaseOwner } from "./operations.ts";
import { closeSession, locksOf, openSession } from "./session.ts";
import type { EndTurn, Turns } from "./turns.ts";

export interface LeadOptions extends CallLimits {
  /** Ends the campaign or the work. `lead` then resolves with undefined. */
  readonly signal?: AbortSignal | undefined;
  /** Limits the wait for each election. Default: no limit. */
  readonly timeoutMs?: number | undefined;
  /** Tells others who leads, for example an address. */
  readonly value?: string | undefined;
  /** After a crash, the next process waits for this time. Default: 15. */
  readonly ttlSeconds?: number | undefined;
  /** Receives each loss, and the first error of each outage. By default, they are warnings of the process. */
  readonly onError?: ((error: Error) => unknown) | undefined;
}

/** One time as the leader. */
export interface Term {
  /** Stop the work when this fires. If the lease ends, it fires before another process can lead. */
  readonly signal: AbortSignal;
  /** Higher than the token of each earlier leader. */
  readonly token: number;
  /** A condition for `txn` that is true only during this term. */
  readonly held: Condition;
  /** For keys that end with this term. */
  readonly session: LeaseOwner;
}

/** The process that leads now. */
export interface CurrentLeader {
  readonly value: string;
  readonly token: number;
}

export async function readLeader(calls: Calls, name: string, options?: CallLimits): Promise<CurrentLeader | undefined> {
  checkName("the name of the election", name);
  checkOptions("leader", options);
  const oldest = oldestOrNewest(name, SortOrder.ASCEND);
  const { kvs } = await calls.read("leader", name, options, (request) => calls.client.range(oldest, request));
  const kv = kvs[0] && decodeKeyValue(kvs[0]);
  return kv && { value: toText(kv.value), token: kv.createRevision };
}

type Work<Result> = (term: Term) => Result | Promise<Result>;

class Campaign<Result> {
  readonly #calls: Calls;
  readonly #turns: Turns;
  readonly #name: string;
  readonly #work: Work<Result>;
  readonly #options: LeadOptions;
  #session: Session | undefined;

  constructor(calls: Calls, turns: Turns, name: string, work: Work<Result>, options: LeadOptions) {
    this.#calls = calls;
    this.#turns = turns;
    this.#name = name;
    this.#work = work;
    this.#options = options;
  }

  async run(stop: AbortSignal): Promise<Result | undefined> {
    const calls = this.#calls;
    for (let failures = 0; !stop.aborted; await calls.backOff(failures++, stop)) {
      let elected: { lock: Lock; session: Session; endTurn: EndTurn } | undefined;
      try {
        elected = await within(calls, this.#options, (end) => this.#elect(end));
        failures = 0;
        const { lock, session } = elected;
        const result = await this.#serve(lock, session, stop);
        if (result !== undefined) return result.value;
        if (!stop.aborted) report(this.#options.onError, lock.signal.reason as Error);
      } catch (error) {
        if (elected !== undefined || !(stop.aborted || error instanceof SessionLostError)) throw error;
      } finally {
        elected?.endTurn();
        if (this.#session !== undefined) await closeSession(calls, this.#session);
        this.#session = undefined;
      }
    }
    return undefined;
  }

  async #elect(end: AbortSignal): Promise<{ lock: Lock; session: Session; endTurn: EndTurn }> {
    const calls = this.#calls;
    const { ttlSeconds, value = "", onError } = this.#options;
    let isReported = false;
    const onFailed = (error: Error): void => {
      if (!isReported) report(onError, error);
      isReported = true;
    };
    const session = await calls.persist(end, () => openSession(calls, { ttlSeconds, signal: end }), onFailed);
    this.#session = session;
    const lock = (await locksOf(calls, session).take(this.#name, true, end, utf8Encode(value))) as Lock;
    // Another call for this name may have lost the leadership, and not stopped its work yet.
    return { lock, session, endTurn: await this.#turns.take(this.#name, end) };
  }

  /** Returns undefined if the term has ended before the work. */
  async #serve(lock: Lock, session: Session, stop: AbortSignal): Promise<{ readonly value: Result } | undefined> {
    const end = firstOf(lock.signal, stop);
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
    try {
      if (term.signal.aborted) return undefined;
      const value = await this.#work(term);
      return term.signal.aborted ? undefined : { value };
    } catch (error) {
      if (!term.signal.aborted) throw error;
      const isOfSignal = error === term.signal.reason || (error as Error | undefined)?.name === "AbortError";
      if (!isOfSignal && error instanceof Error) report(this.#options.onError, error);
      return undefined;
    } finally {
      // The end of the session fires the signal of the term, also for work that has kept it.
      session.signal.addEventListener("abort", end.release, { once: true });
      if (end.signal.aborted) end.release();
    }
  }
}

/** See `Etcd.lead`. */
export async function lead<Result>(
  calls: Calls,
  turns: Turns,
  name: string,
  work: Work<Result>,
  options: LeadOptions,
): Promise<Result | undefined> {
  checkName("the name of the election", name);
  checkFunction("the work of lead", work, true);
  checkOptions("lead", options, [...limitNames, "value", "ttlSeconds", "onError"]);
  checkText("value", options.value ?? "");
  checkInteger("ttlSeconds", options.ttlSeconds, 1);
  checkFunction("onError", options.onError);
  if (calls.closing.aborted) throw closedError();
  const stop = firstOf(options.signal, calls.closing);
  const running = new Campaign(calls, turns, name, work, options).run(stop.signal);
  // If the work does not stop, its lease is left to expire. A revocation would let another process start at once.
  const resource = { close: (): Promise<void> => calls.waitAtMost(calls.caller.timeoutMs, running) };
  calls.resources.add(resource);
  try {
    return await running;
  } finally {
    calls.resources.delete(resource);
    stop.release();
  }
}
