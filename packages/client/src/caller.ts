/** Sends calls to one endpoint after the other until one answers. */
import { AuthMethods, type Explained, KvError, ProtoError, Status } from "@quorate/api";
import type { ResponseMemory } from "@quorate/base";
import { ClusterGuard, type GuardOwner } from "./cluster-guard.ts";
import { type Connection, Connections } from "./connections.ts";
import { connectWith, UnaryTransport } from "./custom-connect.ts";
import { type Endpoint, parseEndpoint } from "./endpoint.ts";
import { ClientError, closedError, codeOfMessage, deadlineError, toError } from "./errors.ts";
import { grpcConnect, limitsDefault } from "./grpc-transport.ts";
import { GuardedTransport } from "./guarded-transport.ts";
import { within } from "./limits.ts";
import { isStaleToken, Login, type User } from "./login.ts";
import { MemberList } from "./member-list.ts";
import { foundNoLeader, givesUp, mayRepeat, mayResume, type Repeat } from "./repeating.ts";
import { expectManyListeners, firstOf, throwIfAborted, unlessAborted } from "./signals.ts";
import { SilenceMonitor } from "./silence-monitor.ts";
import { globalTime, realTime, sleep, type Time } from "./time.ts";
import {
  type CallOptions,
  type Connect,
  type ConnectionLimits,
  type Failure,
  type Fields,
  isLeaderField,
  type Outcome,
  requireLeader,
  type Stream,
  type StreamTransport,
  type TlsOptions,
} from "./transport.ts";

export interface CallerOptions {
  readonly endpoints: readonly string[];
  /**
   * Learns the addresses of other members from the cluster, and uses them when the current one fails. So the client
   * keeps working after all members were replaced. Calls for a single member go only to `endpoints`. Default: true.
   */
  readonly followMembers?: boolean;
  /** Called with the client addresses of all members when the client learns them, and after each change. */
  readonly onMembers?: (addresses: readonly string[]) => void;
  /**
   * Asks each new connection for its cluster, and never uses an endpoint of another one. With `true`, the cluster is
   * the one that most endpoints belong to. Default: false.
   */
  readonly oneCluster?: boolean | bigint;
  /** Default: `grpcConnect`. */
  readonly connect?: Connect;
  readonly tls?: TlsOptions | undefined;
  /** Timeout of one call, including all attempts. Default: 5,000. Infinity disables it. */
  readonly timeoutMs?: number;
  /** Maximum size of a request. Default: 2 MiB, because servers refuse larger ones. */
  readonly requestBytesMax?: number;
  /** Maximum size of a response. Larger ones fail. Default: no limit. */
  readonly responseBytesMax?: number;
  /**
   * Limits the memory of all large responses while they are received. A server that passes them on can share its own
   * limit. Default: no limit.
   */
  readonly responseMemory?: ResponseMemory;
  /** Timeout of connecting. 0 or less disables it. Default: 2,000. */
  readonly dialTimeoutMs?: number;
  /** Time without traffic after which a connection in use is pinged. Default and minimum: 10,000. */
  readonly keepaliveTimeMs?: number;
  /** Timeout of the answer to a ping. Default: 6,000. */
  readonly keepaliveTimeoutMs?: number;
  readonly metadata?: Fields | undefined;
  /** Required if the cluster uses authentication. */
  readonly user?: User | undefined;
  /** Returns monotonic milliseconds. */
  readonly nowMs?: () => number;
  /** Waits, for example between two rounds over all endpoints. Also resolves when the signal fires. */
  readonly pause?: (ms: number, signal?: AbortSignal) => Promise<void>;
}

/** Options of a single call. */
export interface RequestOptions {
  readonly timeoutMs?: number | undefined;
  readonly signal?: AbortSignal | undefined;
}

/** A call from another part of this package. */
export interface CallerRequest extends RequestOptions {
  readonly metadata?: Fields | undefined;
  /**
   * For calls without a timeout: the time to look for a member that can be reached. Then the call fails with the error
   * of the last attempt. Default: 0, which tries each address once. If it is set, calls with a timeout also end after
   * this time when members refuse them.
   */
  readonly searchMs?: number | undefined;
  /** Repeats the call after "no leader" although its metadata requires a leader. No member has proposed it then. */
  readonly waitsForLeader?: boolean | undefined;
  /** The call concerns the member that receives it. It is sent only to addresses from the user. */
  readonly isForOneMember?: boolean | undefined;
  /** The call can wait for other clients, for example for a lock. So a timeout does not mean that the member has failed. */
  readonly mayWait?: boolean | undefined;
}

/** Receives the messages of a stream. */
export interface CallerStreamListener {
  /** Ends the stream as resumable if its member stops answering while another one works. */
  readonly leavesSilentMember?: boolean;
  /** If this throws a ProtoError, the message is malformed, and the stream ends. */
  message(message: Uint8Array): void;
  /** `write` may be called again after it returned false. */
  drained?(): void;
  /**
   * Called once, as the last call.
   *
   * @param isResumable another member may serve the stream. The next stream uses the next endpoint.
   */
  ended(error: KvError | ClientError, isResumable: boolean): void;
  /** Called instead of `ended` when the server ended the stream without an error. */
  completed?(): void;
}

/** A stream to one member. After `cancel`, its listener is not called any more. */
export interface CallerStream extends Stream {
  /** Sends a read to the same member, as the same user. Returns undefined if it fails. */
  ask(path: string, message: Uint8Array): Promise<Uint8Array | undefined>;
  /** Cancels the stream because the member does not answer. The next stream uses the next endpoint. */
  abandon(): void;
}

export { requireLeader };

const requestBytesMaxDefault = 2 * 1024 * 1024;
const timeoutMsDefault = 5000;
/** Timeout of `ask`. */
const askTimeoutMs = 2000;
const pauseMsMin = 25;
const pauseMsMax = 400;

/** A call asks why members close its connections when they have done so for this time. */
const shutOutMs = 300;

const isClosedByServer = ({ message }: Failure): boolean => /closed|reset|EPIPE/i.test(message);

const streamEnded: Failure = {
  ok: false,
  status: Status.unavailable,
  message: "the server ended the stream",
  explanation: undefined,
  unsent: false,
};

const silent: Failure = { ...streamEnded, message: "the member does not answer" };

const malformed: Failure = {
  ok: false,
  status: Status.internal,
  message: "grpc: failed to unmarshal the received message",
  explanation: undefined,
  unsent: false,
};

/** The outcome of one attempt, and the connection that it came from. */
interface Attempt {
  readonly connection: Connection;
  readonly outcome: Outcome;
}

/** Sends calls. Starts with the first endpoint, and changes to the next one after a failure. */
export class Caller {
  /** Why calls have failed since the last one that reached a quorum. It explains the deadline of a call with several steps. */
  lastFailure: Pick<Failure, "explanation" | "reason" | "details"> | undefined;
  readonly time: Time;
  readonly #guard: ClusterGuard | undefined;
  readonly #options: CallerOptions;
  readonly #connections: Connections;
  readonly #connectWith: ReturnType<typeof connectWith>;
  #members: MemberList | undefined;
  readonly #silence: SilenceMonitor;
  readonly #login: Login | undefined;
  readonly #closing = new AbortController();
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
    const tls = options.tls !== undefined;
    const given = options.endpoints.map((text) => parseEndpoint(text, tls));
    this.#connectWith = connectWith(connect);
    if (oneCluster !== false) {
      const owner: GuardOwner = {
        time,
        closing: this.closing,
        given,
        learnt: () => this.#members?.addresses ?? [],
        connect: (endpoint) => this.#open(endpoint, {}, () => undefined),
      };
      this.#guard = new ClusterGuard(owner, oneCluster === true ? undefined : oneCluster);
    }
    this.#connections = new Connections(given, (connection) => this.#connect(connection));
    if (options.followMembers !== false) {
      this.#members = new MemberList(this.#connections, () => this.#metadata([]), this.time, options.onMembers);
    }
    expectManyListeners(this.closing);
    this.#silence = new SilenceMonitor(this.#connections, {
      closing: this.closing,
      time: this.time,
      hasOthers: () => this.#connections.all.length > 1 || this.#members?.hasSeveral === true,
      search: () => void this.findMembers().catch(() => undefined),
    });
  }

  /** The addresses in use: those from the caller as they were written, and those of other members. */
  get endpoints(): readonly string[] {
    return this.#connections.all.map(({ endpoint }) => endpoint.text);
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
    return this.#connections.all.filter(({ isDown }) => !isDown).map(({ endpoint }) => endpoint);
  }

  /** Opens a separate connection, which a member accepts also before it is ready. The caller closes it. */
  connectForStatus(endpoint: Endpoint): StreamTransport {
    return this.#transportTo(endpoint, { isForStatus: true }, () => undefined);
  }

  #transportTo(endpoint: Endpoint, more: Partial<ConnectionLimits>, onLost: () => void): StreamTransport {
    const guard = this.#guard;
    if (guard === undefined) return this.#open(endpoint, more, onLost);
    const options = { guard, endpoint, time: this.time, isForStatus: more.isForStatus === true };
    return new GuardedTransport(options, (forget) =>
      this.#open(endpoint, more, () => {
        forget();
        onLost();
      }),
    );
  }

  #open(endpoint: Endpoint, more: Partial<ConnectionLimits>, onLost: () => void): StreamTransport {
    const tls = endpoint.tls ? (this.#options.tls ?? {}) : undefined;
    const {
      dialTimeoutMs = limitsDefault.dialTimeoutMs,
      keepaliveTimeMs = limitsDefault.keepaliveTimeMs,
      keepaliveTimeoutMs = limitsDefault.keepaliveTimeoutMs,
      responseBytesMax,
      responseMemory,
    } = this.#options;
    const keepalive = { keepaliveTimeMs, keepaliveTimeoutMs };
    const limits = { dialTimeoutMs, ...keepalive, responseBytesMax, responseMemory, ...more };
    return this.#connectWith(endpoint, tls, limits, onLost);
  }

  #connect(connection: Connection): StreamTransport {
    const transport = this.#transportTo(connection.endpoint, {}, () => {
      this.#connections.leave(connection);
      this.#members?.onLost();
    });
    // Its `Connect` may know only the endpoints from the options.
    if (transport instanceof UnaryTransport && this.#options.followMembers === undefined) {
      this.#members?.close();
      this.#members = undefined;
    }
    return transport;
  }

  #attempt(to: Connection, path: string, message: Uint8Array, options: CallOptions, mayMove = false): Promise<Attempt> {
    return new Promise((resolve) =>
      this.#silence.unary(to, path, message, options, mayMove, (outcome, connection) =>
        resolve({ connection, outcome }),
      ),
    );
  }

  /** Lets the next call start at another address, and looks for new members. */
  #leave(failed: Connection, isUnreachable = false): void {
    if (isUnreachable && !failed.isGiven) failed.isDown = true;
    this.#connections.leave(failed);
    this.findMembers().catch(() => undefined);
  }

  /** Reads the member list, and adds the addresses of members that answer. */
  async findMembers(): Promise<void> {
    await this.#members?.search();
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

  /** Pauses for half of `ms` or more, so that many clients do not repeat their calls together. */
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

  /** Gets a new token, if the client has a user. */
  async logIn(): Promise<void> {
    await this.#login?.renew();
  }

  /** Returns the metadata of the client, including its token, followed by `more`. */
  metadataWith(more: Fields): Fields {
    return this.#metadata(more);
  }

  #metadata(more: Fields): Fields {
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
    const connection = this.#connections.current;
    if (connection === undefined) throw new ClientError(Status.unavailable, "no endpoints", "");
    let cancelled = false;
    const fail = ({ message }: ProtoError): void => {
      cancel();
      listener.ended(
        toError({ ...malformed, message: `${malformed.message}: ${message}` }, connection.endpoint.text),
        false,
      );
    };
    const stream = connection.transport.stream(path, this.#metadata(metadata), {
      message: (message) => {
        if (cancelled) return;
        this.#silence.onAnswer(connection);
        this.#members?.onAnswer(connection);
        try {
          listener.message(message);
        } catch (error) {
          if (!(error instanceof ProtoError)) throw error;
          fail(error);
        }
      },
      drained: () => {
        if (!cancelled) listener.drained?.();
      },
      ended: (end) => {
        if (cancelled) return;
        unfollow?.();
        if (end.ok && listener.completed !== undefined) {
          listener.completed();
          return;
        }
        const isResumable = end.ok || mayResume(end);
        if (isResumable) this.#leave(connection, !end.ok && end.unsent);
        listener.ended(toError(end.ok ? streamEnded : end, connection.endpoint.text), isResumable);
      },
    });
    const cancel = (): void => {
      cancelled = true;
      unfollow?.();
      stream.cancel();
    };
    const move = (): void => {
      if (cancelled) return;
      cancel();
      listener.ended(toError(silent, connection.endpoint.text), true);
    };
    const unfollow = listener.leavesSilentMember === true ? this.#silence.follow(connection, move) : undefined;
    return {
      write: (message) => {
        this.#silence.onRequest(connection);
        return stream.write(message);
      },
      end: () => stream.end(),
      pause: () => stream.pause(),
      resume: () => stream.resume(),
      cancel,
      abandon: () => {
        cancel();
        this.#leave(connection);
      },
      ask: async (path, message) => {
        const credentials = this.#metadata(metadata.filter((field) => !isLeaderField(field)));
        const options = { metadata: credentials, timeoutMs: askTimeoutMs, signal: this.#closing.signal };
        const { outcome } = await this.#attempt(connection, path, message, options);
        return outcome.ok ? outcome.message : undefined;
      },
    };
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
   * The same as `call`, with callbacks. Without a signal it needs less time, because it creates promises only after a
   * failed attempt.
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
    const connection = this.#connections.current;
    const isSpecial = this.#login !== undefined || request.isForOneMember === true || request.signal !== undefined;
    if (isSpecial || connection === undefined) {
      this.call(path, message, repeat, request).then(answered, failed);
      return;
    }
    this.#check(message);
    const startedMs = this.nowMs();
    const { timeoutMs = this.#options.timeoutMs ?? timeoutMsDefault, metadata = [] } = request;
    const options = { metadata: this.#metadata(metadata), timeoutMs, isRead: repeat === "read" };
    this.#silence.unary(connection, path, message, options, options.isRead, (outcome, from) => {
      if (outcome.ok) {
        this.#members?.onAnswer(from);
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
    first?: Attempt & { readonly startedMs: number },
  ): Promise<Uint8Array> {
    this.#check(message);
    const { signal } = request;
    expectManyListeners(signal);
    const timeoutMs = request.timeoutMs ?? this.#options.timeoutMs ?? timeoutMsDefault;
    const startedMs = first?.startedMs ?? this.nowMs();
    const deadlineMs = startedMs + timeoutMs;
    // etcd 3.4 refuses a login that carries an expired token.
    const isOwnLogin = path === AuthMethods.authenticate && this.#login !== undefined;
    const metadata = this.#metadata(request.metadata ?? []).filter(([name]) => !isOwnLogin || name !== "token");
    const given = request.isForOneMember === true ? this.#connections.given() : undefined;
    let pauseMs = pauseMsMin;
    /** Explains the deadline: the last error, or the last one that named missing members. */
    let why: Pick<Failure, "explanation" | "reason" | "details"> = { explanation: undefined };
    /** The last refusal, if it was "no leader". It tells more than the deadline or the lost connection after it. */
    let leaderless: Error | undefined;
    let target = 0;
    for (let attempt = 1; ; attempt++) {
      throwIfAborted(signal);
      this.throwIfClosed();
      const made = attempt === 1 ? first : undefined;
      const chosen = given === undefined ? this.#connections.current : given[target % given.length];
      if (chosen === undefined) throw new ClientError(Status.unavailable, "no endpoints", "");
      const leftMs = deadlineMs - this.nowMs();
      if (made === undefined && leftMs <= 0) {
        throw leaderless ?? deadlineError(chosen.endpoint.text, why);
      }
      const options = { metadata, timeoutMs: leftMs, signal, isRead: repeat === "read" };
      const mayMove = options.isRead && given === undefined;
      const { connection, outcome } = made ?? (await this.#attempt(chosen, path, message, options, mayMove));
      if (outcome.ok) {
        this.#members?.onAnswer(connection);
        if (request.waitsForLeader === true) this.lastFailure = undefined;
        return outcome.message;
      }
      throwIfAborted(signal);
      const { endpoint } = connection;
      const code = codeOfMessage(outcome.message);
      const isWaiting = request.mayWait === true && this.#members?.isAnswering(connection) === true;
      const isLate = outcome.status === Status.deadlineExceeded && !isWaiting;
      const isRepeatable = mayRepeat(outcome, repeat) || (request.waitsForLeader === true && foundNoLeader(outcome));
      // A member that reports a new leader works. The next endpoint may be the old leader, which does not.
      if (code !== "leaderChanged" && (isLate || isRepeatable || outcome.status === Status.unavailable)) {
        this.#leave(connection, outcome.unsent);
        target += 1;
      }
      if (code !== undefined) leaderless = code === "noLeader" ? toError(outcome, endpoint.text) : undefined;
      if (outcome.status === Status.deadlineExceeded) {
        if (outcome.explanation !== undefined) this.lastFailure = outcome;
        // "No leader" would tell the caller that the write has not happened.
        if (repeat === "write") leaderless = undefined;
        throw (
          leaderless ?? toError(outcome.explanation === undefined ? { ...outcome, ...why } : outcome, endpoint.text)
        );
      }
      if (!isRepeatable) throw toError(outcome, endpoint.text);
      const isShutOut = outcome.unsent && isClosedByServer(outcome) && this.nowMs() - startedMs >= shutOutMs;
      const { explanation, reason, details } = (isShutOut ? this.explainOutage?.(endpoint.text) : undefined) ?? outcome;
      if (reason === "NO_QUORUM") why = { explanation, reason, details };
      else if (why.reason === undefined) why = { explanation: `last error, from ${endpoint.text}: ${outcome.message}` };
      this.lastFailure = why;
      const count = (given ?? this.#connections.all).length;
      const patience = {
        hasDeadline: timeoutMs !== Number.POSITIVE_INFINITY,
        requiresLeader: request.waitsForLeader !== true && metadata.some(isLeaderField),
        isForwarded: request.searchMs !== undefined,
        hasSearched: this.nowMs() - startedMs >= (request.searchMs ?? 0),
      };
      if (attempt >= count && givesUp(outcome, patience)) throw leaderless ?? toError(outcome, endpoint.text);
      if (attempt % count !== 0) continue;
      await this.backOff(Math.max(0, Math.min(pauseMs, deadlineMs - this.nowMs())), signal);
      pauseMs = Math.min(pauseMs * 2, pauseMsMax);
    }
  }

  /** Refuses new calls, waits for the running ones, and closes all connections. Idempotent. */
  async close(): Promise<void> {
    this.#closing.abort();
    this.#members?.close();
    this.#silence.close();
    await this.#connections.close();
  }
}
