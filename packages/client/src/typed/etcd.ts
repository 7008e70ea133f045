/** The client that programs use. `Client` below it has the messages of etcd's API. */
import "./shared-errors.ts";
import { Caller } from "../caller.ts";
import type { Client } from "../client.ts";
import { type Atomic, atomically, type AtomicOptions } from "./atomically.ts";
import { Calls } from "./calls.ts";
import { type Codec, text } from "./codecs.ts";
import type { Connection } from "./connection.ts";
import { type CallLimits, checkInteger, checkOptions, limitNames } from "./input.ts";
import { Keyspace } from "./keyspace.ts";
import { type CurrentLeader, lead, type LeadOptions, readLeader } from "./lead.ts";
import { type LiveSessionOptions, openSession } from "./leases.ts";
import { type LockStatus, readLockStatus } from "./lock-status.ts";
import { Maintenance } from "./maintenance.ts";
import { Members } from "./members.ts";
import type { AnyOp } from "./operations.ts";
import { Services } from "./services.ts";
import { LiveSession } from "./session.ts";
import { callerOptionsOf, type ConnectOptions } from "./settings.ts";
import { type Term, withLock, type WithLockOptions } from "./term.ts";
import { LocalLocks } from "./local-locks.ts";
import { runTxn, type Txn, type TxnResult } from "./txn.ts";

/**
 * Returns a client for Quorate or etcd 3.4 to 3.7. It connects at its first call.
 *
 * @throws InputError for a wrong option.
 */
export function connect(options: ConnectOptions = {}): Etcd {
  return new Etcd(new Caller(callerOptionsOf(options)));
}

/**
 * Reads are retried until their deadline. A write is retried only if no member can have proposed it, and its error has
 * an `outcome`: `not-applied` or `unknown`.
 */
export class Etcd implements AsyncDisposable {
  /** The state of the connection, as a value and as events. */
  readonly connection: Connection;
  readonly services: Services;
  readonly members: Members;
  readonly maintenance: Maintenance;
  /** The messages of etcd's API, over the same connections. It also manages users and roles. */
  readonly client: Client;
  readonly #calls: Calls;
  readonly #terms: LocalLocks = new LocalLocks();

  /** Use `connect()`. @internal */
  constructor(caller: Caller) {
    const calls = new Calls(caller);
    this.#calls = calls;
    this.client = calls.client;
    this.connection = calls.connection;
    this.services = new Services(calls);
    this.members = new Members(calls);
    this.maintenance = new Maintenance(calls);
  }

  /** Returns the keys that begin with `prefix`, with strings as values. */
  keyspace(prefix: string): Keyspace<string>;
  /** @param codec for example `json(schema)`. */
  keyspace<Value, Input = Value>(prefix: string, codec: Codec<Value, Input>): Keyspace<Value, Input>;
  keyspace(prefix: string, codec: Codec<unknown> = text()): Keyspace<unknown> {
    return new Keyspace(this.#calls, prefix, codec);
  }

  /** Runs the operations of `then` if all conditions are true, and otherwise those of `else`, at one revision. */
  txn<const Then extends readonly AnyOp[] = [], const Else extends readonly AnyOp[] = []>(
    txn: Txn<Then, Else>,
    options?: CallLimits,
  ): Promise<TxnResult<Then, Else>> {
    return runTxn(this.#calls, txn, options);
  }

  /**
   * Runs `work`, and applies its writes together if no key that it has read has changed. Otherwise runs it again, so it
   * should have no other effects. Returns its last result.
   */
  atomically<Result>(work: (t: Atomic) => Result | Promise<Result>, options?: AtomicOptions): Promise<Result> {
    return atomically(this.#calls, work, options);
  }

  /** Opens a session: a lease that this process keeps alive. */
  async session(options: LiveSessionOptions = {}): Promise<LiveSession> {
    checkOptions("session", options, [...limitNames, "ttlSeconds"]);
    checkInteger("ttlSeconds", options.ttlSeconds, 1);
    return new LiveSession(this.#calls, await openSession(this.#calls, options));
  }

  /**
   * Waits for a lock, runs `work`, and releases the lock after the work has ended. The lock is not reentrant.
   *
   * @throws the error of `work`, SessionLostError if the lock was lost during the work, LockBusyError at the timeout, and
   * NameConflictError.
   */
  withLock<Result>(
    name: string,
    work: (lock: Term) => Result | Promise<Result>,
    options: WithLockOptions = {},
  ): Promise<Result> {
    return withLock(this.#calls, this.#terms, name, work, options);
  }

  /** Returns who holds a lock or leads an election, and who waits. */
  lockStatus(name: string, options?: CallLimits): Promise<LockStatus> {
    return readLockStatus(this.#calls, name, options);
  }

  /**
   * Campaigns, and runs `work` while this process leads. After a loss, it waits for the end of `work`, and campaigns
   * again. If `work` ends during its term, `lead` resigns, and returns its result or throws its error.
   *
   * @returns undefined after `signal` has fired, or the client was closed.
   */
  lead<Result>(
    name: string,
    work: (term: Term) => Result | Promise<Result>,
    options: LeadOptions = {},
  ): Promise<Result | undefined> {
    return lead(this.#calls, this.#terms, name, work, options);
  }

  /** The sessions from `session()` that are neither closed nor lost. */
  get sessions(): LiveSession[] {
    return [...this.#calls.resources].filter((resource) => resource instanceof LiveSession);
  }

  /** Returns who leads now. Undefined if there is no candidate. */
  leader(name: string, options?: CallLimits): Promise<CurrentLeader | undefined> {
    return readLeader(this.#calls, name, options);
  }

  /**
   * Ends watches and campaigns, fires the signals of all locks, closes the sessions, and disconnects. A lock whose work
   * does not stop in time is left to expire. If the work of `lead` or `withLock` awaits it, it does not wait for any work, and
   * the client disconnects later. Idempotent.
   */
  close(): Promise<void> {
    return this.#calls.close();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}
