/**
 * A gRPC server with any number of listeners, with or without TLS.
 *
 * HTTP/1.1 requests on the same ports go to a server of node:http. HTTP/2 requests that are not gRPC go to an
 * `HttpHandler`.
 */
import {
  type CallPeer,
  EvictingMemoryBudget,
  type FailDetails,
  invariant,
  type SharedMemoryBudget,
  type Timer,
} from "@quorate/base";
import net, { type ListenOptions, type Server as NetServer, type Socket } from "node:net";
import { createServer as createTlsServer, type Server as TlsServer, TLSSocket, type TlsOptions } from "node:tls";
import { DeadlineWheel } from "../deadline.ts";
import { ErrorCode, putFrameHeader, putUint32, FrameType } from "../h2/frames.ts";
import { isMarked } from "../h2/marked.ts";
import { SocketReadQueue } from "../h2/socket-read-queue.ts";
import type { Http2Stream } from "../h2/stream.ts";
import { TurnFlusher } from "../h2/turn.ts";
import { GrpcResponseLimiter } from "./response-limiter.ts";
import type { GrpcStream } from "./grpc-stream.ts";
import type { HttpExchange, HttpHandler } from "./http-exchange.ts";
import { OpenCalls } from "./open-calls.ts";
import { type GrpcServerOptions, type Http1Handler, type ServerSettings, toSettings } from "./options.ts";
import { type PrefaceOutcome, PrefaceReader } from "./preface.ts";
import { GrpcRoutes, type GrpcStreamHandler, type GrpcUnaryHandler } from "./routes.ts";
import { ServerSession } from "./session.ts";
import type { CallBase, IncompleteRequest } from "./calls.ts";
import { type ReadingClient, SlowReaders } from "./slow-readers.ts";
import { GrpcUnaryCall } from "./unary-call.ts";

const sweepMs = 1000;
/** Interval in which a closing server looks for connections without running calls. */
const closingSweepMs = 100;
/** Clients that stall may keep this part of the pool even while it is short. */
const stalledPart = 1 / 6;

export interface CloseOptions {
  /** Time for running calls. */
  readonly graceMs: number;
  /** Time for a client without running calls to read the rest and to disconnect. Default: `graceMs`. */
  readonly idleMs?: number;
}

export interface AttachOptions {
  /** Disconnect clients that ping more often than the keepalive options allow. Default: true. */
  readonly enforcePingInterval?: boolean;
}

/** Counters for metrics. Only `connections` can decrease. */
export interface ServerStats {
  connections: number;
  messagesReceived: number;
  messagesSent: number;
  /** Bytes of closed connections. `GrpcServer.bytes` adds the open ones. */
  bytesReceived: number;
  bytesSent: number;
}

export class GrpcServer implements PrefaceOutcome {
  readonly settings: ServerSettings;
  readonly routes: GrpcRoutes;
  readonly flusher: TurnFlusher;
  readonly readQueue: SocketReadQueue;
  readonly deadlines: DeadlineWheel;
  readonly answers: GrpcResponseLimiter;
  /** If clients start many large requests and do not continue them, the oldest ones are refused. */
  readonly incoming: EvictingMemoryBudget<IncompleteRequest>;
  /** Complete requests, until their handlers have ended. A compressed one can be a thousand times as large in memory. */
  readonly requests: SharedMemoryBudget;
  runningCalls = 0;
  readonly openCalls: OpenCalls;
  readonly httpHandler: HttpHandler;
  readonly stats: ServerStats = {
    connections: 0,
    messagesReceived: 0,
    messagesSent: 0,
    bytesReceived: 0,
    bytesSent: 0,
  };
  /**
   * Closes new HTTP/2 connections before the handshake, unless they are marked. Their clients have sent no call yet, so
   * they turn to another server.
   */
  acceptsOnlyMarked = false;
  /**
   * Called shortly before the deadline of an unanswered call, and at it. If it returns details, the call ends at once
   * with DEADLINE_EXCEEDED and these details. It must not throw.
   */
  beforeDeadline: ((call: CallBase) => FailDetails | undefined) | undefined = undefined;
  /** Called when the server closes a connection, because its client has broken the protocol or exceeded a limit. */
  onDisconnected: ((peer: CallPeer, reason: string) => void) | undefined = undefined;
  readonly #http1: Http1Handler;
  readonly #slowReaders: SlowReaders = new SlowReaders();
  /** Clients of other protocols whose responses count in `answers`. */
  readonly #readers = new Set<ReadingClient>();
  readonly #sessions = new Set<ServerSession>();
  /** New connections whose protocol is not known yet. */
  readonly #newSockets = new Map<Socket, AttachOptions>();
  readonly #listeners = new Set<NetServer>();
  #sweeper: Timer | undefined = undefined;
  #closing: Promise<void> | undefined = undefined;
  #onEmpty: (() => void) | undefined = undefined;

  constructor(options: GrpcServerOptions = {}) {
    this.settings = toSettings(options);
    this.routes = new GrpcRoutes(this.settings.lastingPaths);
    this.flusher = new TurnFlusher(this.settings.clock);
    this.readQueue = new SocketReadQueue(this.settings.clock);
    this.deadlines = new DeadlineWheel(this.settings.scheduler);
    const { clock, memory } = this.settings;
    this.answers = new GrpcResponseLimiter(clock, memory, this.settings.onBytesPassed);
    this.incoming = new EvictingMemoryBudget(memory.incompleteRequests, "oldest", (one) => one.refuseIncomplete());
    this.incoming.isCostly = ({ isStream }) => isStream === true;
    this.incoming.sparedBytes = memory.waitingMessagesBytes;
    this.requests = memory.requests;
    this.openCalls = new OpenCalls(memory.openCalls);
    this.httpHandler = options.http2 ?? refuseHttp;
    this.#http1 = toHttp1Handler(options.http1);
  }

  /**
   * Adds the handler of a unary method. Add all handlers before the first client connects.
   *
   * @throws TypeError if the path does not have the form `/service/method`, or already has a handler.
   */
  unary(path: string, handler: GrpcUnaryHandler): void {
    this.routes.add(path, handler, undefined);
  }

  /** Adds the handler of a streaming method. @throws TypeError as `unary` does. */
  stream(path: string, handler: GrpcStreamHandler): void {
    this.routes.add(path, undefined, handler);
  }

  /** Sets the handler for all other paths. Without an argument, they get UNIMPLEMENTED again. */
  unknown(handler?: GrpcStreamHandler): void {
    this.routes.setUnknown(handler);
  }

  /** Lets the server drop a response that it does not send itself, if its client stalls. Call `removeReader` later. */
  addReader(reader: ReadingClient): void {
    this.#readers.add(reader);
    this.#sweepLater();
  }

  removeReader(reader: ReadingClient): void {
    this.#readers.delete(reader);
  }

  // Connections

  /** Takes over a connected socket. A TLS socket must have finished its handshake. */
  attach(socket: Socket | TLSSocket, options: AttachOptions = {}): void {
    if (this.#closing !== undefined || this.#sessions.size + this.#newSockets.size >= this.settings.connectionsMax) {
      socket.on("error", () => {});
      socket.destroy();
      return;
    }
    this.#newSockets.set(socket, options);
    new PrefaceReader(socket, this.settings.clock, this.settings.handshakeTimeoutMs, this);
  }

  onHttp2(socket: Socket, rest: Buffer): void {
    const options = this.#newSockets.get(socket);
    this.#newSockets.delete(socket);
    if (this.acceptsOnlyMarked && !isMarked(rest)) {
      socket.on("error", () => {});
      socket.destroy();
      return;
    }
    const session = new ServerSession(this, socket, options?.enforcePingInterval ?? true);
    this.#sessions.add(session);
    this.stats.connections += 1;
    this.settings.observer.connectionOpened?.(session.peer);
    this.#sweepLater();
    if (rest.length > 0) this.readQueue.push(session, rest);
  }

  onNotHttp2(socket: Socket, firstBytes: Buffer): void {
    this.#newSockets.delete(socket);
    if (beginsRequest(firstBytes)) this.#http1(socket, firstBytes);
    else refuseHttp1(socket);
  }

  onClosed(socket: Socket): void {
    this.#newSockets.delete(socket);
  }

  #sweepLater(): void {
    this.#sweeper ??= this.settings.clock.startTimer(sweepMs, () => this.#sweep());
  }

  #sweep(): void {
    this.#sweeper = undefined;
    const nowMs = this.settings.clock.nowMs();
    for (const session of this.#sessions) session.checkTimeouts(nowMs);
    this.#reclaimMemory();
    if (this.#sessions.size + this.#readers.size > 0) this.#sweepLater();
  }

  /** Checks the counters of buffered memory, for tests. @throws InvariantError if one is wrong. */
  verify(): void {
    for (const { sender } of this.#sessions) invariant(sender.isQueueValid, "closed streams wait to send");
    const leaving = [...this.#sessions].flatMap(({ sender }) => sender.leaving);
    this.answers.verify([...this.#streams()], leaving);
    let openBytes = this.openCalls.abandonedBytes;
    let heldBytes = 0;
    for (const stream of this.#streams()) {
      openBytes += stream.openBytes;
      heldBytes += stream.heldBytes;
    }
    const counted = this.settings.memory.openCalls.bytes;
    invariant(openBytes === counted, "wrong counter of open calls", () => ({ openBytes, counted }));
    invariant(heldBytes === this.incoming.bytes, "wrong counter of buffered bytes", () => {
      return { heldBytes, counted: this.incoming.bytes };
    });
  }

  *#streams(): Iterable<Http2Stream> {
    for (const session of this.#sessions) yield* session.streams.values();
  }

  /** Takes memory from clients that stall, if others lack it. */
  #reclaimMemory(): void {
    const { answers, incoming } = this;
    const { memory } = this.settings;
    const unreadBytes = this.#slowReaders.check([...this.#sessions, ...this.#readers]) - answers.savedBytes;
    const refusedAtBytes = memory.takeRefusal();
    const { bytesMax } = memory.responses;
    const keptBytes = memory.bytesMax * stalledPart;
    const areReadsWaiting = answers.isHoldingBack;
    // A new request displaces those that stay incomplete, but a read cannot do that itself.
    if (areReadsWaiting) incoming.shrink(Math.max(keptBytes, answers.unreadBytes));
    // Waiting reads need room to continue. For refused requests, responses give way only if they hold more than those.
    const isShort = areReadsWaiting || unreadBytes >= bytesMax;
    const stalled = this.#slowReaders.toDrop(
      isShort ? Math.min(keptBytes, bytesMax / 2) : Math.max(keptBytes, refusedAtBytes),
    );
    for (const { client, stream, bytes } of stalled) {
      answers.onDrop(client.peer, bytes);
      client.dropUnread(stream);
    }
    answers.report();
    answers.wakeLater();
  }

  sessionFailed(session: ServerSession, code: number, reason: string): void {
    this.settings.observer.connectionFailed?.(session.peer, code, reason);
    this.onDisconnected?.(session.peer, reason);
  }

  sessionClosed(session: ServerSession, reason: string): void {
    if (!this.#sessions.delete(session)) return;
    this.stats.connections -= 1;
    this.stats.bytesReceived += session.bytesRead;
    this.stats.bytesSent += session.sender.output.bytesWritten;
    this.settings.observer.connectionClosed?.(session.peer, reason);
    if (this.#sessions.size === 0) this.#onEmpty?.();
  }

  callStarted(path: string, streaming: boolean): void {
    this.settings.observer.callStarted?.(path, streaming);
  }

  callEnded(call: GrpcStream, code: number, responseBytes = 0): void {
    const { observer, clock } = this.settings;
    const tookMs = clock.nowMs() - call.startedMs;
    const isUnary = call instanceof GrpcUnaryCall;
    observer.callEnded?.(call.path, !isUnary, code, tookMs);
    if (isUnary) observer.unaryEnded?.(call, code, tookMs, responseBytes);
  }

  // Listeners

  /** Listens without TLS. */
  listen(options: ListenOptions, attach: AttachOptions = {}): Promise<NetServer> {
    const listener = net.createServer({ noDelay: true, allowHalfOpen: true }, (socket) => this.attach(socket, attach));
    return this.#start(listener, options);
  }

  /** Listens with TLS. Offers h2 and http/1.1 with ALPN. */
  listenTls(options: ListenOptions, secrets: TlsOptions, attach: AttachOptions = {}): Promise<TlsServer> {
    const listener = createTlsServer({
      minVersion: "TLSv1.2",
      ALPNProtocols: ["h2", "http/1.1"],
      handshakeTimeout: this.settings.handshakeTimeoutMs,
      noDelay: true,
      ...secrets,
    });
    listener.on("secureConnection", (socket) => this.attach(socket, attach));
    // Node reports a handshake timeout here, but does not close the socket.
    listener.on("tlsClientError", (_error, socket) => socket.destroy());
    return this.#start(listener, options);
  }

  #start<L extends NetServer>(listener: L, options: ListenOptions): Promise<L> {
    this.#listeners.add(listener);
    // This limit also counts connections in their TLS handshake.
    if (Number.isFinite(this.settings.connectionsMax)) listener.maxConnections = this.settings.connectionsMax;
    listener.once("close", () => this.#listeners.delete(listener));
    return new Promise((resolve, reject) => {
      listener.once("error", reject);
      listener.listen(options, () => {
        listener.off("error", reject);
        resolve(listener);
      });
    });
  }

  /** Asks the clients of the present connections to leave. With `graceMs`, it cuts off those that are still there then. */
  dismissClients(graceMs?: number, only?: Socket): void {
    const sessions = [...this.#sessions].filter(({ socket }) => only === undefined || socket === only);
    for (const session of sessions) session.shutdown();
    if (graceMs === undefined) return;
    this.settings.clock.startTimer(graceMs, () => {
      for (const session of sessions) session.socket.destroy();
    });
  }

  /** Cuts off the clients that were asked to leave and are still there, except those that `isSpared` accepts. */
  cutDismissed(isSpared: (peer: CallPeer) => boolean): void {
    for (const session of this.#sessions) if (session.isDismissed && !isSpared(session.peer)) session.socket.destroy();
  }

  /** Tells whether the dismissed clients start no more calls, and have the answers to all but those with this path. */
  haveClientsLeft(exceptPath: string): boolean {
    return ![...this.#sessions].some((session) => session.isLeaving(exceptPath));
  }

  /**
   * Stops the server: refuses new connections and calls, and waits up to `graceMs` for running calls. Then it closes
   * all connections. Does not wait for HTTP/1.1 connections.
   */
  close(options: CloseOptions): Promise<void> {
    this.#closing ??= this.#close(options);
    return this.#closing;
  }

  async #close({ graceMs, idleMs }: CloseOptions): Promise<void> {
    for (const listener of this.#listeners) listener.close();
    for (const socket of this.#newSockets.keys()) socket.destroy();
    if (this.#sessions.size > 0) {
      await new Promise<void>((resolve) => {
        const grace = this.settings.clock.startTimer(graceMs, () => {
          for (const session of this.#sessions) session.socket.destroy();
        });
        const idle = idleMs === undefined ? undefined : this.#closeIdleSessions(idleMs);
        this.#onEmpty = () => {
          grace.cancel();
          idle?.cancel();
          resolve();
        };
        for (const session of this.#sessions) session.shutdown();
      });
    }
    this.#sweeper?.cancel();
    this.#sweeper = undefined;
  }

  /** Closes each connection that has had no running call for `idleMs`, until the returned timer is cancelled. */
  #closeIdleSessions(idleMs: number): Timer {
    const { clock } = this.settings;
    const startedMs = clock.nowMs();
    const busyAtMs = new Map<ServerSession, number>();
    const sweep = (): void => {
      timer = clock.startTimer(closingSweepMs, sweep);
      const nowMs = clock.nowMs();
      for (const session of this.#sessions) {
        if (session.hasRunningCalls) busyAtMs.set(session, nowMs);
        else if (nowMs - (busyAtMs.get(session) ?? startedMs) >= idleMs) session.socket.destroy();
      }
    };
    let timer = clock.startTimer(closingSweepMs, sweep);
    return { cancel: () => timer.cancel() };
  }
}

/** Refuses a request that is not gRPC, with grpc-go's response. */
export function refuseHttp(exchange: HttpExchange): void {
  const contentType = exchange.fields.find((field) => field.name === "content-type")?.value ?? "";
  const text = `invalid gRPC request content-type ${JSON.stringify(contentType)}`;
  exchange.respond(
    415,
    [
      ["content-type", "text/plain; charset=utf-8"],
      ["grpc-status", "3"],
      ["grpc-message", text],
    ],
    Buffer.from(`${text}\n`, "latin1"),
  );
}

function toHttp1Handler(http1: GrpcServerOptions["http1"]): Http1Handler {
  if (http1 === undefined) return refuseHttp1;
  if (typeof http1 === "function") return http1;
  return (socket, firstBytes) => {
    socket.unshift(firstBytes);
    http1.emit("connection", socket);
    socket.resume();
  };
}

const methods = ["GET", "HEAD", "POST", "PUT", "DELETE", "OPTIONS", "PATCH", "CONNECT", "TRACE"];

/** Tells whether the bytes could start an HTTP/1.1 request. Otherwise they are a malformed HTTP/2 preface. */
function beginsRequest(bytes: Buffer): boolean {
  const text = bytes.toString("latin1", 0, 8);
  return methods.some((method) => `${method} `.startsWith(text) || text.startsWith(`${method} `));
}

/** Refuses HTTP/1.1 with HTTP/2 frames, because the client should have sent an HTTP/2 preface. */
function refuseHttp1(socket: Socket): void {
  const frames = Buffer.alloc(26);
  putFrameHeader(frames, 0, 0, FrameType.settings, 0, 0);
  putFrameHeader(frames, 9, 8, FrameType.goAway, 0, 0);
  putUint32(frames, 22, ErrorCode.protocolError);
  socket.on("error", () => {});
  socket.once("finish", () => socket.destroy());
  socket.end(frames);
}
