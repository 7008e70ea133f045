/** A lease that this program keeps alive. Locks and elections need one. */
import { KvError } from "@quorate/api";
import { AbortError, type LeaseId, type Timer, type WriteOutcome } from "@quorate/base";
import type { RequestOptions } from "../calling/options.ts";
import type { Client } from "../client.ts";
import { ClientError, lacksQuorum } from "../errors.ts";
import type { KeepAliveOptions } from "../keep-alive.ts";
import { expectManyListeners } from "../signals.ts";

export interface SessionOptions {
  /** Time after which the locks of a crashed program are released. Default: 60. */
  readonly ttlSeconds?: number | undefined;
  /** Use this existing lease instead of a new one. */
  readonly leaseId?: LeaseId | undefined;
  /** Aborts `open`. */
  readonly signal?: AbortSignal | undefined;
  /** The session is lost when only this part of a new lease may be left, for example 0.1. Default: none. */
  readonly margin?: number | undefined;
}

const ttlSecondsDefault = 60;
/**
 * If a grant took longer than this part of the lease, for example because an endpoint did not answer, little time may be
 * left. Then the lease is renewed before it is used.
 */
const slowGrant = 0.5;

type Granted = Pick<KeepAliveOptions, "ttlSeconds" | "grantedAtMs">;

/** The lease has ended or could not be renewed in time. All locks and leaderships of the session are lost. */
export class SessionLostError extends Error {
  override readonly name = "SessionLostError";
  /** Set for the writes of a client from `connect()`. */
  declare readonly outcome?: WriteOutcome;
}

/**
 * Keeps a lease alive until it is closed.
 *
 * ```ts
 * const session = await Session.open(client, { ttlSeconds: 10 });
 * session.signal.addEventListener("abort", stopWork);
 * await session.close();
 * ```
 */
export class Session {
  readonly client: Client;
  readonly leaseId: LeaseId;
  readonly #ended = new AbortController();
  readonly #renewing = new AbortController();
  readonly #keptAlive: Promise<void>;
  /** Keys of the locks and elections that use this session. */
  readonly #keys = new Set<string>();
  #exists: () => boolean = () => false;
  /** Why the last renewal has failed. */
  #cause: unknown;
  /** With a margin, the session is lost at this time unless it is renewed. */
  #lostAtMs = Number.POSITIVE_INFINITY;
  #timer: Timer | undefined;
  readonly #marginMs: number;

  private constructor(client: Client, leaseId: LeaseId, granted: Granted, margin = 0) {
    this.client = client;
    this.leaseId = leaseId;
    expectManyListeners(this.#ended.signal);
    const ttlMs = (granted.ttlSeconds ?? 0) * 1000;
    this.#marginMs = margin * ttlMs;
    this.#setEnd((granted.grantedAtMs ?? 0) + ttlMs);
    this.#keptAlive = this.#keepAlive(granted);
  }

  /**
   * Grants a lease and keeps it alive until `close`.
   *
   * @param request the options of the calls that this needs.
   */
  static async open(client: Client, options: SessionOptions = {}, request: RequestOptions = {}): Promise<Session> {
    const { leaseId, ttlSeconds = ttlSecondsDefault, signal = request.signal } = options;
    if (leaseId !== undefined) return new Session(client, leaseId, {});
    // The time of the lease may have started at the server long before the response arrived.
    let grantedAtMs = client.nowMs();
    const { id, ttl } = await client.leaseGrant(ttlSeconds, { ...request, signal });
    if (client.nowMs() - grantedAtMs > ttl * slowGrant * 1000) {
      grantedAtMs = client.nowMs();
      await client.leaseKeepAliveOnce(id, { signal });
    }
    return new Session(client, id, { ttlSeconds: ttl, grantedAtMs }, options.margin);
  }

  /**
   * Tells whether the lease certainly exists, by the clock. After a pause of the process or the machine, `signal`
   * fires a little later than this changes. False until the first renewal, which the session sends at once.
   */
  get isAlive(): boolean {
    return !this.#ended.signal.aborted && this.#exists();
  }

  /** Fires when the lease is lost, with a SessionLostError as its reason, and when the session is closed. */
  get signal(): AbortSignal {
    // A blocked program reads this before its timers run.
    if (this.client.nowMs() >= this.#lostAtMs) this.lose();
    return this.#ended.signal;
  }

  #setEnd(endsAtMs: number): void {
    if (this.#marginMs === 0 || this.#ended.signal.aborted) return;
    this.#lostAtMs = endsAtMs - this.#marginMs;
    this.#timer?.cancel();
    this.#timer = this.client.time.later(this.#lostAtMs - this.client.nowMs(), () => this.lose());
  }

  async #keepAlive(granted: Granted): Promise<void> {
    const onRenewed = (exists: () => boolean, endsAtMs: number): void => {
      this.#exists = exists;
      this.#cause = undefined;
      this.#setEnd(endsAtMs);
    };
    const onFailed = (error: KvError | ClientError): void => {
      if (!lacksQuorum(this.#cause) || lacksQuorum(error)) this.#cause = error;
    };
    const options = { signal: this.#renewing.signal, ...granted, onRenewed, onFailed };
    try {
      for await (const _ of this.client.leaseKeepAlive(this.leaseId, options));
    } catch (error) {
      this.#cause = error;
    }
    this.lose();
  }

  /** Stops the renewals, and fires `signal` with a SessionLostError. For a program that knows of the end of the lease. */
  lose(): void {
    this.#timer?.cancel();
    if (this.#ended.signal.aborted) return;
    const cause = this.#cause;
    const lease = `lease ${this.leaseId.toString(16)}`;
    const text = `session expired: ${lease} has ended or was not renewed in time; open a new session`;
    this.#renewing.abort();
    this.#ended.abort(new SessionLostError(lacksQuorum(cause) ? `${text}. ${cause.explanation}` : text, { cause }));
  }

  /**
   * Reserves a key for one mutex or election. Otherwise two tasks of this program could both believe that they hold the
   * lock.
   *
   * @throws Error if the session already uses the key.
   */
  reserve(key: string): void {
    if (this.#keys.has(key)) {
      throw new Error(`${key} is already held or waited for in this session; open a session for each holder`);
    }
    this.#keys.add(key);
  }

  isReserved(key: string): boolean {
    return this.#keys.has(key);
  }

  free(key: string): void {
    this.#keys.delete(key);
  }

  /** Ends the session, but leaves its lease, with its keys and locks, to expire. */
  async orphan(): Promise<void> {
    this.#ended.abort(new AbortError("the session was closed"));
    this.#renewing.abort();
    await this.#keptAlive;
  }

  /**
   * Revokes the lease. This releases all locks and leaderships of the session. If the cluster is not available, the
   * lease ends automatically. Idempotent.
   */
  async close(options?: RequestOptions): Promise<void> {
    const isLost = this.#ended.signal.aborted;
    await this.orphan();
    if (isLost) return;
    try {
      await this.client.leaseRevoke(this.leaseId, options);
    } catch (error) {
      if (!(error instanceof KvError || error instanceof ClientError)) throw error;
    }
  }
}
