/** A lease that this program keeps alive. Locks and elections need one. */
import { KvError } from "@quorate/api";
import { AbortError, type LeaseId } from "@quorate/base";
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

  private constructor(client: Client, leaseId: LeaseId, granted: Granted) {
    this.client = client;
    this.leaseId = leaseId;
    expectManyListeners(this.#ended.signal);
    this.#keptAlive = this.#keepAlive(granted);
  }

  /** Grants a lease and keeps it alive until `close`. */
  static async open(client: Client, options: SessionOptions = {}): Promise<Session> {
    const { leaseId, ttlSeconds = ttlSecondsDefault, signal } = options;
    if (leaseId !== undefined) return new Session(client, leaseId, {});
    // The time of the lease may have started at the server long before the response arrived.
    let grantedAtMs = client.nowMs();
    const { id, ttl } = await client.leaseGrant(ttlSeconds, { signal });
    if (client.nowMs() - grantedAtMs > ttl * slowGrant * 1000) {
      grantedAtMs = client.nowMs();
      await client.leaseKeepAliveOnce(id, { signal });
    }
    return new Session(client, id, { ttlSeconds: ttl, grantedAtMs });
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
    return this.#ended.signal;
  }

  async #keepAlive(granted: Granted): Promise<void> {
    let cause: unknown;
    const onRenewed = (exists: () => boolean): void => {
      this.#exists = exists;
      cause = undefined;
    };
    const onFailed = (error: KvError | ClientError): void => {
      if (!lacksQuorum(cause) || lacksQuorum(error)) cause = error;
    };
    const options = { signal: this.#renewing.signal, ...granted, onRenewed, onFailed };
    try {
      for await (const _ of this.client.leaseKeepAlive(this.leaseId, options));
    } catch (error) {
      cause = error;
    }
    const lease = `lease ${this.leaseId.toString(16)}`;
    const text = `session expired: ${lease} has ended or was not renewed in time; open a new session`;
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

  free(key: string): void {
    this.#keys.delete(key);
  }

  /**
   * Revokes the lease. This releases all locks and leaderships of the session. If the cluster is not available, the
   * lease ends by itself. Idempotent.
   */
  async close(): Promise<void> {
    const isLost = this.#ended.signal.aborted;
    this.#ended.abort(new AbortError("the session was closed"));
    this.#renewing.abort();
    await this.#keptAlive;
    if (isLost) return;
    try {
      await this.client.leaseRevoke(this.leaseId);
    } catch (error) {
      if (!(error instanceof KvError || error instanceof ClientError)) throw error;
    }
  }
}
