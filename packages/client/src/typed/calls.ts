/** What the calls of one `connect()` share: the client, tracing, the outcome of writes, and the things to close. */
import { tracingChannel } from "node:diagnostics_channel";
import { decodeKeyValue, encodeLeaseRevokeRequest, type KeyValue, LeaseMethods } from "@quorate/api";
import { AbortError, type LeaseId, type Timer } from "@quorate/base";
import type { Caller } from "../caller.ts";
import type { CallerRequest } from "../calling/options.ts";
import { requireLeader } from "../transport.ts";
import { Client } from "../client.ts";
import { isTemporary, withOutcome } from "../errors.ts";
import { within } from "../limits.ts";
import { isCallError, outcomeOf } from "../outcome.ts";
import { throwIfAborted, unlessAborted } from "../signals.ts";
import type { Time } from "../time.ts";
import { type Connection, ConnectionMonitor } from "./connection.ts";
import { type OnError, report } from "./handlers.ts";
import type { CallLimits } from "./input.ts";
import { isAwaitedByWork } from "./running-work.ts";

/** What subscribers of the tracing channel `quorate:call` receive. */
export interface TracedCall {
  /** For example `get`, `txn` or `lock`. */
  readonly method: string;
  /** The key, the prefix or the name. Never a value. */
  readonly key: string;
}

/** Something that `close()` of the client ends. @internal */
export interface Resource {
  close(): Promise<void>;
  /** The client calls this instead of `close`. */
  closeWithClient?(): Promise<void>;
}

const channel = tracingChannel<TracedCall>("quorate:call");

/** A member without a leader refuses such a call at once, so the client can try another one. */
const atLeader: CallerRequest = { metadata: [requireLeader], waitsForLeader: true };

/** Interval of the requests that keep quiet watches ahead of compactions. */
const progressMs = 5000;
/** Without a quorum, a lease is left to its end after this time. */
const revokeMs = 2000;
/** A call that has failed waits this long for the removal of its key or lease. */
export const cleanUpMs = 300;
const pauseMsMin = 50;
const pauseMsMax = 2000;

/** @internal */
export class Calls {
  readonly client: Client;
  readonly caller: Caller;
  readonly time: Time;
  readonly connection: Connection;
  readonly resources: Set<Resource> = new Set();
  readonly #closing: AbortController = new AbortController();
  /** Each resolves when a watch without a start revision has begun. */
  readonly #starts: Set<Promise<unknown>> = new Set();
  #watches = 0;
  #progress: Timer | undefined;
  /** The running calls of `lead` and `withLock`. */
  readonly #works: Set<Promise<unknown>> = new Set();
  #resourcesClosed: Promise<unknown> | undefined;
  #closed: Promise<void> | undefined;

  constructor(caller: Caller) {
    this.caller = caller;
    this.client = new Client(caller);
    this.time = caller.time;
    this.connection = new ConnectionMonitor(caller, this.closing);
  }

  /** Fires when `close` begins. Single requests still work until the resources are closed. */
  get closing(): AbortSignal {
    return this.#closing.signal;
  }

  get lastFailure(): Caller["lastFailure"] {
    return this.caller.lastFailure;
  }

  /** Returns the options for one request that needs a quorum. */
  request(limits: CallLimits | undefined): CallerRequest {
    const isEndless = (limits?.timeoutMs ?? this.caller.timeoutMs) === Number.POSITIVE_INFINITY;
    if (limits === undefined && !isEndless) return atLeader;
    const searchMs = isEndless ? Number.POSITIVE_INFINITY : undefined;
    return { ...atLeader, signal: limits?.signal, timeoutMs: limits?.timeoutMs, searchMs };
  }

  /** Returns the limits with the default timeout. */
  withTimeout(limits: CallLimits | undefined): CallLimits {
    return { signal: limits?.signal, timeoutMs: limits?.timeoutMs ?? this.caller.timeoutMs };
  }

  traced<T>(method: string, key: string, run: () => Promise<T>): Promise<T> {
    if (!channel.start.hasSubscribers && !channel.asyncEnd.hasSubscribers && !channel.error.hasSubscribers)
      return run();
    return channel.tracePromise(run, { method, key }) as unknown as Promise<T>;
  }

  read<T>(
    method: string,
    key: string,
    limits: CallLimits | undefined,
    send: (request: CallerRequest) => Promise<T>,
  ): Promise<T> {
    return this.traced(method, key, () => send(this.request(limits)));
  }

  /** Sends a write, after the watches that were started before it have begun. Its error gets an `outcome`. */
  write<T>(
    method: string,
    key: string,
    limits: CallLimits | undefined,
    send: (request: CallerRequest) => Promise<T>,
  ): Promise<T> {
    return this.traced(method, key, async () => {
      let isSent = false;
      try {
        throwIfAborted(limits?.signal);
        const request = this.request(this.#starts.size === 0 ? limits : await this.#afterStarts(limits));
        isSent = true;
        return await send(request);
      } catch (error) {
        if (!isCallError(error)) throw error;
        throw withOutcome(error, isSent ? outcomeOf(error) : "not-applied");
      }
    });
  }

  /** @returns the limits that remain. */
  async #afterStarts(limits: CallLimits | undefined): Promise<CallLimits> {
    const { signal, timeoutMs = 0 } = this.withTimeout(limits);
    const deadlineMs = this.time.nowMs() + timeoutMs;
    await within(this, { signal, timeoutMs }, (end) => unlessAborted(Promise.all(this.#starts), end));
    return { signal, timeoutMs: deadlineMs - this.time.nowMs() };
  }

  /** Repeats a step that does no harm twice, until it succeeds, fails for good, or the signal fires. */
  async persist<T>(signal: AbortSignal, step: () => Promise<T>, onFailed?: (error: Error) => void): Promise<T> {
    for (let round = 0; ; round++) {
      throwIfAborted(signal);
      try {
        return await step();
      } catch (error) {
        if (!isTemporary(error)) throw error;
        onFailed?.(error);
      }
      await this.backOff(round, signal);
    }
  }

  /**
   * Repeats a step in the background, until it returns "done" or the signal fires. No error ends this. A refusal is
   * reported once while it lasts.
   */
  keepUp(signal: AbortSignal, step: () => Promise<"again" | "done">, onError: OnError | undefined): void {
    const isOver = (): boolean => signal.aborted || this.caller.isClosed;
    const run = async (): Promise<void> => {
      let failures = 0;
      let refusal = "";
      while (!isOver()) {
        try {
          if ((await step()) === "done") return;
          failures = 0;
          refusal = "";
        } catch (error) {
          if (!isOver() && !isTemporary(error) && String(error) !== refusal) {
            refusal = String(error);
            report(onError, error as Error);
          }
          await this.backOff(failures++, signal);
        }
      }
    };
    run().catch((error: unknown) => report(onError, error as Error));
  }

  /** Reads one key, and the revision of the store. */
  async readKey(key: Uint8Array, signal: AbortSignal): Promise<{ kv: KeyValue | undefined; revision: number }> {
    const { header, kvs } = await this.client.range({ key }, this.request({ signal }));
    return { kv: kvs[0] && decodeKeyValue(kvs[0]), revision: header?.revision ?? 0 };
  }

  /** Revokes a lease if the cluster answers soon. A second revocation does no harm, so it is repeated like a read. */
  async revoke(id: LeaseId): Promise<void> {
    const request = this.request({ timeoutMs: Math.min(revokeMs, this.caller.timeoutMs) });
    const message = encodeLeaseRevokeRequest({ id });
    await this.caller.call(LeaseMethods.leaseRevoke, message, "read", request).catch(() => undefined);
  }

  /** Pauses longer in each round. */
  backOff(round: number, signal: AbortSignal): Promise<void> {
    return this.caller.backOff(Math.min(pauseMsMin * 2 ** round, pauseMsMax), signal);
  }

  /** Stops waiting after this time. The work goes on, and its error is then dropped. */
  waitAtMost(ms: number, work: Promise<unknown>): Promise<void> {
    return new Promise((resolve, reject) => {
      const timer = this.time.after(ms, resolve);
      work.finally(() => timer.cancel()).then(() => resolve(), reject);
    });
  }

  /** Lets later writes wait for the start of a watch, so that it sees them. */
  holdWrites(start: Promise<unknown>): void {
    const release = (): void => void this.#starts.delete(held);
    const held: Promise<void> = start.then(release, release);
    this.#starts.add(held);
  }

  /** @param change 1 for a new watch, -1 for one that has ended. */
  countWatch(change: number): void {
    this.#watches += change;
    if (this.#watches > 0) this.#progress ??= this.time.every(progressMs, () => this.client.requestProgress());
    else {
      this.#progress?.cancel();
      this.#progress = undefined;
    }
  }

  /** Lets `close` wait for a call that runs work of the program. */
  closeAfter<T>(work: Promise<T>): Promise<T> {
    this.#works.add(work);
    return work.finally(() => this.#works.delete(work));
  }

  async close(): Promise<void> {
    this.#closed ??= this.#close();
    await this.#resourcesClosed;
    if (this.#works.size > 0 && (await isAwaitedByWork(this.time))) return;
    await this.#closed;
  }

  async #close(): Promise<void> {
    this.#closing.abort(new AbortError("the client was closed"));
    this.#resourcesClosed = Promise.allSettled(
      [...this.resources].map((one) => one.closeWithClient?.() ?? one.close()),
    );
    // If work does not stop, its lease is left to expire. A revocation would let another process start at once.
    if (this.#works.size > 0) await this.waitAtMost(this.caller.timeoutMs, Promise.allSettled(this.#works));
    await this.#resourcesClosed;
    await this.client.close();
  }
}
