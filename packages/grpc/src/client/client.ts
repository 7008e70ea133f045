/** A gRPC client for one server. It uses one connection at a time, and connects again when it ends. */
import {
  type Clock,
  closedReason,
  dialingText,
  errorText,
  newScheduler,
  type Scheduler,
  Status,
  timedOut,
  type Timer,
  withoutOpensslPrefix,
} from "@quorate/base";
import { X509Certificate } from "node:crypto";
import net, { type Socket } from "node:net";
import {
  checkServerIdentity as checkHostName,
  type ConnectionOptions,
  connect as connectTls,
  type TLSSocket,
} from "node:tls";
import { DeadlineWheel } from "../deadline.ts";
import { defaultFloodLimits } from "../h2/flood-guard.ts";
import type { FieldPairs } from "../h2/hpack-encoder.ts";
import { TurnFlusher } from "../h2/turn.ts";
import { systemClock } from "../system-clock.ts";
import { watchTrustedCas } from "./ca-watch.ts";
import { Backoff, defaultBackoff, systemRandom } from "./backoff.ts";
import { GrpcClientCall, type ClientCall } from "./call.ts";
import { certificateHint, isBareClose } from "./connect-errors.ts";
import { withDirectRead } from "./direct-read.ts";
import type { GrpcCallOptions, ClientKeepaliveOptions, ClientState, GrpcClientOptions } from "./options.ts";
import { ClientSession, type SessionOwner } from "./session.ts";
import { smallMessageBytes } from "./stream.ts";
import { UnaryClientCall, type UnaryCallback, type UnaryReply } from "./unary.ts";

const noOptions: GrpcCallOptions = {};

/** `instanceof` would make `quoratectl` load the module for TLS. */
const isTls = (socket: Socket): socket is TLSSocket => "encrypted" in socket;

export class GrpcClient implements SessionOwner {
  readonly clock: Clock;
  readonly deadlines: DeadlineWheel;
  readonly #options: GrpcClientOptions;
  readonly #scheduler: Scheduler;
  readonly #flusher: TurnFlusher;
  readonly #backoff: Backoff;
  readonly #keepalive: ClientKeepaliveOptions;
  readonly #waitingMax: number;
  readonly #commonFields: FieldPairs;
  #state: ClientState = "idle";
  /** The connection for new calls. They wait until it is ready. */
  #session: ClientSession | undefined = undefined;
  /** All open connections, including those that only finish their running calls. */
  readonly #sessions = new Set<ClientSession>();
  /** Bun does not check the names of a certificate if no server name was sent, as for an IP address. */
  #checkIdentity: ((socket: TLSSocket) => Error | undefined) | undefined = undefined;
  /** Those of the last attempt to connect. */
  #tlsOptions: ConnectionOptions | undefined = undefined;
  /** The socket that is still connecting or in its handshake. */
  #socket: Socket | undefined = undefined;
  #timer: Timer | undefined = undefined;
  readonly #waiting: Set<GrpcClientCall> = new Set();
  #lastError = "";
  #onEmpty: (() => void) | undefined = undefined;

  constructor(options: GrpcClientOptions) {
    this.#options = options;
    this.clock = options.clock ?? systemClock;
    this.#scheduler = newScheduler(this.clock);
    this.deadlines = new DeadlineWheel(this.#scheduler);
    this.#flusher = new TurnFlusher(this.clock);
    this.#backoff = new Backoff({ ...defaultBackoff, ...options.backoff }, options.random ?? systemRandom);
    this.#keepalive = { timeMs: 0, timeoutMs: 20_000, withoutCalls: false, ...options.keepalive };
    this.#waitingMax = options.waitingCallsMax ?? 100_000;
    this.#commonFields = [
      ":authority",
      options.authority ?? authorityOf(options),
      "content-type",
      "application/grpc",
      "te",
      "trailers",
      "user-agent",
      options.userAgent ?? "grpc-quorate",
    ];
  }

  get state(): ClientState {
    return this.#state;
  }

  /** The bytes that the open connections have received. */
  get bytesRead(): number {
    return [...this.#sessions].reduce((sum, session) => sum + session.bytesRead, 0);
  }

  /** Connects now. Otherwise the first call does this. */
  connect(): void {
    if (this.#state === "idle") this.#connect();
  }

  /**
   * Makes a unary call.
   *
   * @param message the request. The caller must not change it afterwards.
   * @param callback called exactly once. If the call fails immediately, it runs before this method returns.
   * @returns an object that can cancel the call.
   */
  unary(
    path: string,
    message: Uint8Array | readonly Uint8Array[],
    options: GrpcCallOptions,
    callback: UnaryCallback,
  ): { cancel(): void } {
    const call = new UnaryClientCall(this, path, options, callback);
    call.writeOnly(message);
    this.#start(call, options);
    return call;
  }

  /**
   * Makes a unary call.
   *
   * @throws GrpcStatusError if the call ends with a status other than OK.
   */
  call(
    path: string,
    message: Uint8Array | readonly Uint8Array[],
    options: GrpcCallOptions = noOptions,
  ): Promise<UnaryReply> {
    return new Promise((resolve, reject) => {
      this.unary(path, message, options, (error, reply) => {
        if (reply === undefined) reject(error);
        else resolve(reply);
      });
    });
  }

  /** Opens a streaming call. Attach the listeners in the same turn. */
  stream(path: string, options: GrpcCallOptions = noOptions): ClientCall {
    const call = new GrpcClientCall(this, path, options);
    this.#start(call, options);
    return call;
  }

  #start(call: GrpcClientCall, options: GrpcCallOptions): void {
    if (options.signal?.aborted === true) call.cancel();
    else this.submit(call);
  }

  /** Returns the request headers for a call to `path`. */
  requestFields(path: string): FieldPairs {
    const scheme = this.#options.tls === undefined ? "http" : "https";
    return [":method", "POST", ":scheme", scheme, ":path", path, ...this.#commonFields];
  }

  /** Sends the call now, or when a connection has a free stream for it. */
  submit(call: GrpcClientCall): void {
    const session = this.#session;
    if (session?.hasRoom === true && this.#waiting.size === 0) {
      call.begin(session);
    } else if (this.#state === "closed") {
      call.fail(Status.canceled, "grpc: the client connection is closing");
    } else if (this.#state === "failed" && !call.waitsForReady) {
      call.fail(Status.unavailable, this.#lastError);
    } else if (this.#waiting.size >= this.#waitingMax) {
      call.fail(Status.resourceExhausted, "grpc: too many calls wait for a connection");
    } else {
      this.#waiting.add(call);
      this.connect();
    }
  }

  /** Called when a call has ended. */
  onCallEnd(call: GrpcClientCall): void {
    this.#waiting.delete(call);
  }

  // Connections

  #setState(state: ClientState, reason: string): void {
    if (this.#state === state) return;
    this.#state = state;
    this.#options.onState?.(state, reason);
  }

  #connect(): void {
    this.#setState("connecting", "");
    const name = this.#options.newLookup?.();
    let socket: Socket;
    try {
      socket = withDirectRead((onread) => this.#open(onread, name?.lookup));
    } catch (error) {
      this.#onConnectError(String(error));
      return;
    }
    this.#socket = socket;
    // A socket that was already given up can still emit events while the next one connects.
    const fail = (reason: string): void => {
      if (this.#socket === socket) this.#onConnectError(reason);
    };
    const onError = (error: Error): void => fail(errorText(error));
    const onClose = (): void => fail(closedReason);
    socket.on("error", onError);
    socket.on("close", onClose);
    const limitMs = this.#options.connectTimeoutMs ?? 20_000;
    const { connectMsMax = 0, isMarked = false } = this.#options;
    const waitUntil = (ms: number): void => {
      this.#timer = this.clock.startTimer(limitMs, () => {
        const lookup = name?.whyLate();
        const reason = `the server ${timedOut(ms, !socket.connecting).why}`;
        // TCP repeats its first packet ever more rarely, so a new attempt finds a returning machine sooner.
        if (lookup !== undefined || ms >= connectMsMax / (socket.connecting ? 2 : 1))
          return this.#onConnectError(lookup ?? reason);
        waitUntil(ms + limitMs);
        if (!isMarked) this.#failWaiting(dialingText(reason));
      });
    };
    if (limitMs > 0) waitUntil(limitMs);
    const begin = (): void => {
      socket.off("error", onError);
      socket.off("close", onClose);
      if (this.#socket !== socket) return;
      if (isTls(socket) && socket.alpnProtocol !== "h2") {
        socket.on("error", () => {});
        socket.destroy();
        this.#onConnectError("the server does not offer h2 by ALPN");
        return;
      }
      const mismatch = isTls(socket) ? this.#checkIdentity?.(socket) : undefined;
      if (mismatch === undefined) this.#begin(socket);
      else this.#onConnectError(errorText(mismatch));
    };
    if (isTls(socket)) socket.once("secureConnect", begin);
    else if (socket.connecting) socket.once("connect", begin);
    else begin();
  }

  #open(onread: net.OnReadOpts, lookup: net.LookupFunction | undefined): Socket {
    const { target } = this.#options;
    const secrets = this.#options.tls;
    const dial = { onread, lookup, autoSelectFamilyAttemptTimeout: this.#options.addressAttemptMs };
    if (secrets === undefined)
      return "connect" in target ? target.connect() : net.connect({ ...target, ...dial, noDelay: true });
    const where = "connect" in target ? { socket: target.connect() } : { ...target, ...dial };
    const name = "host" in target && net.isIP(target.host) === 0 ? { servername: target.host } : {};
    const own = typeof secrets === "function" ? secrets() : secrets;
    const options: ConnectionOptions = { ALPNProtocols: ["h2"], minVersion: "TLSv1.2", ...name, ...where, ...own };
    const { host, servername = "", rejectUnauthorized, checkServerIdentity = checkHostName } = options;
    const isUnnamed = servername === "" && host !== undefined && rejectUnauthorized !== false;
    this.#checkIdentity = isUnnamed ? (socket) => checkServerIdentity(host, socket.getPeerCertificate()) : undefined;
    this.#tlsOptions = options;
    return connectTls(options);
  }

  #begin(socket: Socket): void {
    const { responseMemory } = this.#options;
    const session = new ClientSession(
      socket,
      {
        scheduler: this.#scheduler,
        flusher: this.#flusher,
        streamWindowBytes: this.#options.streamWindowBytes ?? (responseMemory ? smallMessageBytes : 1024 * 1024),
        connectionWindowBytes: this.#options.connectionWindowBytes ?? 4 * 1024 * 1024,
        headerBytesMax: this.#options.headerBytesMax ?? 64 * 1024,
        flood: defaultFloodLimits,
        unsentBytesMax: 4 * 1024 * 1024,
        isMarked: this.#options.isMarked === true,
      },
      this.#options.receiveMessageBytesMax ?? 4 * 1024 * 1024,
      responseMemory,
      this.#keepalive,
      this,
    );
    this.#sessions.add(session);
    this.#session = session;
    const used = this.#tlsOptions;
    const read = this.#options.tls;
    if (isTls(socket) && used !== undefined && typeof read === "function")
      watchTrustedCas(this.clock, socket, { used, read }, () => session.drain("the trusted CAs have changed"));
  }

  onReady(session: ClientSession): void {
    if (session !== this.#session) return;
    this.#timer?.cancel();
    this.#timer = undefined;
    this.#socket = undefined;
    this.#backoff.reset();
    this.#lastError = "";
    this.#setState("ready", "");
    this.onRoom(session);
  }

  onRoom(session: ClientSession): void {
    for (const call of this.#waiting) {
      if (session !== this.#session || !session.hasRoom) return;
      // First, because the call can end others, and then this method runs again.
      this.#waiting.delete(call);
      call.begin(session);
    }
  }

  onDraining(session: ClientSession, reason: string): void {
    if (session !== this.#session) return;
    this.#session = undefined;
    if (this.#state === "connecting") {
      this.#onConnectError(reason);
      return;
    }
    if (this.#state !== "ready") return;
    this.#setState("idle", reason);
    if (this.#waiting.size > 0) this.#connect();
  }

  onEnded(session: ClientSession, reason: string): void {
    this.#sessions.delete(session);
    this.onDraining(session, reason);
    if (this.#sessions.size === 0) this.#onEmpty?.();
  }

  #withHint(reason: string): string {
    if (this.#tlsOptions === undefined) return reason;
    try {
      const { cert } = this.#tlsOptions;
      const hint = certificateHint(reason, cert ? new X509Certificate(String(cert)) : undefined, this.clock.wallMs());
      return hint === undefined ? reason : `${reason}: ${hint}`;
    } catch {
      return reason; // It already says that the certificate cannot be read.
    }
  }

  #failWaiting(text: string): void {
    const failing = [...this.#waiting].filter((call) => !call.waitsForReady);
    for (const call of failing) call.fail(Status.unavailable, text);
  }

  #onConnectError(cause: string): void {
    if (this.#state !== "connecting") return;
    const reason = withoutOpensslPrefix(cause);
    this.#timer?.cancel();
    const socket = this.#socket;
    this.#socket = undefined;
    this.#session = undefined;
    // Some TLS servers do not always send why they refuse a certificate. An earlier attempt may have received the reason.
    if (!isBareClose(reason) || !this.#lastError.includes(" alert ")) {
      this.#lastError = dialingText(this.#withHint(reason));
    }
    this.#setState("failed", reason);
    socket?.destroy();
    this.#failWaiting(this.#lastError);
    // The callbacks of the failed calls may have closed the client.
    if (this.state !== "failed") return;
    this.#timer = this.clock.startTimer(this.#backoff.nextMs(), () => {
      this.#timer = undefined;
      this.#setState("idle", "");
      if (this.#waiting.size > 0) this.#connect();
    });
  }

  /** Fails the waiting calls, waits for the running ones, and closes all connections. Idempotent. */
  async close(): Promise<void> {
    if (this.#state !== "closed") {
      this.#setState("closed", "");
      this.#timer?.cancel();
      this.#socket?.on("error", () => {});
      this.#socket?.destroy();
      for (const call of [...this.#waiting]) call.fail(Status.canceled, "grpc: the client connection is closing");
      for (const session of this.#sessions) session.drain();
    }
    if (this.#sessions.size === 0) return;
    await new Promise<void>((resolve) => {
      const before = this.#onEmpty;
      this.#onEmpty = () => {
        before?.();
        resolve();
      };
    });
  }
}

function authorityOf(options: GrpcClientOptions): string {
  const { target } = options;
  if (!("host" in target)) return "localhost";
  const host = target.host.includes(":") ? `[${target.host}]` : target.host;
  return `${host}:${target.port}`;
}
