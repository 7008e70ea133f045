/** The calls and streams of a client: their credentials, limits and time. The parts in `calling/` send them. */
import { AuthMethods, type Explained, Status } from "@quorate/api";
import type { Contact } from "./calling/contact.ts";
import { type CallAttempt, Failover } from "./calling/failover.ts";
import type { CallerOptions, CallerRequest, RequestOptions } from "./calling/options.ts";
import { RepeatedCall } from "./calling/repeated-call.ts";
import { type CallerStream, type CallerStreamListener, openStream } from "./calling/stream.ts";
import type { Endpoint } from "./endpoint.ts";
import { ClientError, closedError } from "./errors.ts";
import { grpcConnect } from "./grpc-transport.ts";
import { within } from "./limits.ts";
import { isStaleToken, Login } from "./login.ts";
import type { Repeat } from "./repeating.ts";
import { expectManyListeners, firstOf, unlessAborted } from "./signals.ts";
import { globalTime, realTime, sleep, type Time } from "./time.ts";
import { type Failure, type Fields, requireLeader, type Transport } from "./transport.ts";

const requestBytesMaxDefault = 2 * 1024 * 1024;
const timeoutMsDefault = 5000;

/** Sends calls. Starts with the first endpoint, and changes to the next one after a failure. */
export class Caller {
  /** Why calls have failed since the last one that reached a quorum. It explains the deadline of a call with several steps. */
  lastFailure: Pick<Failure, "explanation" | "reason" | "details" | "lastError"> | undefined;
  readonly time: Time;
  readonly #options: CallerOptions;
  readonly #failover: Failover;
  readonly #login: Login | undefined;
  readonly #closing = new AbortController();
  readonly #forStatus: Map<string, Transport> = new Map();
  /** Set by an owner that reads the status again and again. @internal */
  keepsStatusConnections = false;
  /** Explains why members close new connections. `Client` sets it. */
  explainOutage: ((endpoint: string) => Explained | undefined) | undefined;

  constructor(options: CallerOptions) {
    this.#options = options;
    const { user, nowMs, connect = grpcConnect, oneCluster = false } = options;
    const time = connect === grpcConnect ? realTime : globalTime;
    this.time = nowMs === undefined ? time : { ...time, nowMs };
    // Otherwise a member that is cut off would keep the login waiting.
    const login: CallerRequest = oneCluster === false ? {} : { metadata: [requireLeader], waitsForLeader: true };
    this.#login = user && new Login(user, (path, message) => this.#ask(path, message, "read", login));
    expectManyListeners(this.closing);
    this.#failover = new Failover(options, this);
  }

  /** The addresses in use: those from the caller as they were written, and those of other members. */
  get endpoints(): readonly string[] {
    return this.knownAddresses.map(({ text }) => text);
  }

  /** Like `addresses`, but also those of members that were down at the last attempt. @internal */
  get knownAddresses(): readonly Endpoint[] {
    return this.#failover.connections.all.map(({ endpoint }) => endpoint);
  }

  /** The cluster that `oneCluster` has chosen. Undefined until a member has told it. @internal */
  get clusterId(): bigint | undefined {
    return this.#failover.dialer.clusterId;
  }

  /** @internal */
  get contact(): Contact {
    return this.#failover.contact;
  }

  /** Returns what the message of a later deadline says about a failed connection. @internal */
  nameError(endpoint: string, { message }: { readonly message: string }): Pick<Failure, "lastError"> {
    return this.#options.namesLastError === true ? { lastError: `${endpoint}: ${message}` } : {};
  }

  /** Fires when the client closes. */
  get closing(): AbortSignal {
    return this.#closing.signal;
  }

  get isClosed(): boolean {
    return this.#closing.signal.aborted;
  }

  throwIfClosed(): void {
    if (this.isClosed) throw closedError();
  }

  /** The timeout of a call that sets none. */
  get timeoutMs(): number {
    return this.#options.timeoutMs ?? timeoutMsDefault;
  }

  /** The addresses from the caller, and those of other members that have answered. */
  get addresses(): readonly Endpoint[] {
    return this.#failover.connections.all.filter(({ isDown }) => !isDown).map(({ endpoint }) => endpoint);
  }

  /** Opens a separate connection, which a member accepts also before it is ready. The caller closes it. */
  connectForStatus(endpoint: Endpoint): Transport {
    return this.#failover.dialer.dial(endpoint, { isForStatus: true }, () => undefined);
  }

  /** Like `connectForStatus`, but the connection is shared, and closes with the client. @internal */
  keptForStatus(endpoint: Endpoint): Transport {
    const transport = this.#forStatus.get(endpoint.text) ?? this.connectForStatus(endpoint);
    this.#forStatus.set(endpoint.text, transport);
    return transport;
  }

  /** Reads the member list, and adds the addresses of members that answer. */
  findMembers(): Promise<void> {
    return this.#failover.findMembers();
  }

  /** Waits before the next attempt. Also resolves when the signal fires, and when the client is closed. */
  async pause(ms: number, signal?: AbortSignal): Promise<void> {
    const end = firstOf(this.#closing.signal, signal);
    try {
      await (this.#options.pause?.(ms, end.signal) ?? sleep(this.time, ms, end.signal));
    } finally {
      end.release();
    }
  }

  /** Pauses for half of `ms` or more, so that many clients do not retry their calls together. */
  backOff(ms: number, signal?: AbortSignal): Promise<void> {
    return this.pause(this.#options.pause === undefined ? ms * (1 - Math.random() / 2) : ms, signal);
  }

  /** Returns monotonic milliseconds. */
  nowMs(): number {
    return this.time.nowMs();
  }

  /** If true, call `logIn` before opening a stream, because a stream cannot renew its token. */
  get hasUser(): boolean {
    return this.#login !== undefined;
  }

  /** True if the client has a user, and has not logged in yet. */
  get lacksToken(): boolean {
    return this.#login !== undefined && this.#login.fields === undefined;
  }

  /** Gets a new token, if the client has a user. */
  async logIn(): Promise<void> {
    await this.#login?.renew();
  }

  /** Returns the metadata of the client, including its token, followed by `more`. */
  metadataWith(more: Fields): Fields {
    const own = this.#options.metadata;
    if (own === undefined && this.#login === undefined) return more;
    return [...(own ?? []), ...(this.#login?.fields ?? []), ...more];
  }

  /**
   * Opens a stream at the current endpoint.
   *
   * @param metadata by default, the member refuses the stream without a leader, and ends it when it loses the leader.
   */
  stream(path: string, listener: CallerStreamListener, metadata: Fields = [requireLeader]): CallerStream {
    this.throwIfClosed();
    return openStream(this, this.#failover, path, listener, metadata);
  }

  /**
   * Sends a call and returns the encoded response.
   *
   * @param repeat tells whether the call may go to a second member if the first one did not answer.
   * @throws KvError for errors in etcd's table, ClientError for all others, AbortError when the caller's signal fires.
   * If a write fails with a deadline or a lost connection, it may still have been applied.
   */
  async call(path: string, message: Uint8Array, repeat: Repeat, request: CallerRequest = {}): Promise<Uint8Array> {
    const login = this.#login;
    if (login === undefined) return this.#ask(path, message, repeat, request);
    const { timeoutMs = this.timeoutMs } = request;
    const deadlineMs = this.nowMs() + timeoutMs;
    const rest = (): CallerRequest => ({ ...request, timeoutMs: deadlineMs - this.nowMs() });
    const isNew = login.fields === undefined;
    if (isNew) await this.#logInFor(request);
    const { fields } = login;
    try {
      return await this.#ask(path, message, repeat, isNew ? rest() : request);
    } catch (error) {
      if (!isStaleToken(error)) throw error;
    }
    if (login.fields === fields) await this.#logInFor(rest());
    return this.#ask(path, message, repeat, rest());
  }

  /** Other calls share the login, so it goes on when this one ends. */
  #logInFor({ signal, timeoutMs = this.timeoutMs }: RequestOptions): Promise<void> {
    // The error of the login tells more than a deadline at the same time.
    const limits = { signal, timeoutMs: timeoutMs < this.timeoutMs ? timeoutMs : undefined };
    return within(this, limits, (end) => unlessAborted(this.logIn(), end));
  }

  /**
   * The same as `call`, with callbacks. It needs less time, because it creates promises only after a failed attempt.
   *
   * @throws (at once) the errors of `call` that need no attempt.
   */
  send(
    path: string,
    message: Uint8Array,
    repeat: Repeat,
    request: CallerRequest,
    answered: (message: Uint8Array) => void,
    failed: (error: unknown) => void,
  ): void {
    const connection = this.#failover.connections.current;
    const isSpecial = this.#login !== undefined || request.isForOneMember === true || request.signal?.aborted === true;
    if (isSpecial || connection === undefined) {
      this.call(path, message, repeat, request).then(answered, failed);
      return;
    }
    this.#check(message);
    const startedMs = this.nowMs();
    const { timeoutMs = this.timeoutMs, metadata = [], signal } = request;
    const options = { metadata: this.metadataWith(metadata), timeoutMs, signal, isRead: repeat === "read" };
    this.#failover.silence.unary(connection, path, message, options, options.isRead, (outcome, from) => {
      if (outcome.ok) {
        this.#failover.onAnswer(from);
        answered(outcome.message);
      } else {
        const first = { connection: from, outcome, startedMs };
        this.#ask(path, message, repeat, request, first).then(answered, failed);
      }
    });
  }

  #check(message: Uint8Array): void {
    this.throwIfClosed();
    const bytesMax = this.#options.requestBytesMax ?? requestBytesMaxDefault;
    if (message.length <= bytesMax) return;
    const text = `trying to send message larger than max (${message.length} vs. ${bytesMax})`;
    throw new ClientError(Status.resourceExhausted, text, "");
  }

  /** @param first an attempt that has failed. */
  async #ask(
    path: string,
    message: Uint8Array,
    repeat: Repeat,
    request: CallerRequest,
    first?: CallAttempt & { readonly startedMs: number },
  ): Promise<Uint8Array> {
    this.#check(message);
    expectManyListeners(request.signal);
    const timeoutMs = request.timeoutMs ?? this.timeoutMs;
    const startedMs = first?.startedMs ?? this.nowMs();
    // etcd 3.4 refuses a login that carries an expired token.
    const isOwnLogin = path === AuthMethods.authenticate && this.#login !== undefined;
    const metadata = this.metadataWith(request.metadata ?? []).filter(([name]) => !isOwnLogin || name !== "token");
    const parts = { path, message, repeat, request, metadata, timeoutMs, startedMs };
    return new RepeatedCall(this, this.#failover, parts).run(first);
  }

  /** Refuses new calls, waits for the running ones, and closes all connections. Idempotent. */
  async close(): Promise<void> {
    this.#closing.abort();
    // A paused member never closes its side, so nothing waits for these.
    for (const transport of this.#forStatus.values()) transport.close().catch(() => undefined);
    await this.#failover.close();
  }
}
