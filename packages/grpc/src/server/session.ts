/** The server's side of one HTTP/2 connection: creates calls, and enforces the limits for clients. */
import { type CountedConnection, Status } from "@quorate/base";
import { ErrorCode, SettingId, streamIdMax } from "../h2/frames.ts";
import { FieldKind } from "../h2/header-field.ts";
import type { HeaderList } from "../h2/hpack-decoder.ts";
import { RepeatedBlock } from "../h2/hpack-encoder.ts";
import { Http2Session } from "../h2/session.ts";
import type { Http2Stream } from "../h2/stream.ts";
import type { DeadlineWheel } from "../deadline.ts";
import { canDecode } from "../message-reader.ts";
import { encodeGrpcMessage } from "../status.ts";
import type { SocketReadQueue } from "../h2/socket-read-queue.ts";
import type { TurnFlusher } from "../h2/turn.ts";
import { type GrpcStreamServer, GrpcStream, okFields, responseFields } from "./grpc-stream.ts";
import { type HttpHandler, HttpExchangeStream } from "./http-exchange.ts";
import type { OpenCalls } from "./open-calls.ts";
import type { ServerSettings } from "./options.ts";
import type { GrpcRoutes } from "./routes.ts";
import { RemoteEnd } from "./peer.ts";
import { badTimeout, RequestHead } from "./request-head.ts";
import { GrpcStreamCall } from "./stream-call.ts";
import { GrpcUnaryCall } from "./unary-call.ts";
import type { Socket } from "node:net";

const idlePingIntervalMs = 7_200_000;
const pingStrikesMax = 2;
/** Payloads of pings: `goAwayPing` tells when the client has seen our GOAWAY, `alivePing` is the keepalive. */
const goAwayPing: Uint8Array = Uint8Array.from([0x71, 0x67, 0x6f, 0x61, 0x77, 0x61, 0x79, 1]);
const alivePing: Uint8Array = Uint8Array.from([0x71, 0x61, 0x6c, 0x69, 0x76, 0x65, 0x3f, 1]);

/** The part of the server that its connections use. */
export interface SessionServer extends GrpcStreamServer {
  readonly settings: ServerSettings;
  readonly flusher: TurnFlusher;
  readonly readQueue: SocketReadQueue;
  readonly deadlines: DeadlineWheel;
  readonly openCalls: OpenCalls;
  readonly routes: GrpcRoutes;
  readonly httpHandler: HttpHandler;
  callStarted(path: string, streaming: boolean): void;
  sessionFailed(session: ServerSession, code: number, reason: string): void;
  sessionClosed(session: ServerSession, reason: string): void;
}

export class ServerSession extends Http2Session {
  readonly server: SessionServer;
  readonly peer: RemoteEnd;
  readonly deadlines: DeadlineWheel;
  readonly messageBytesMax: number;
  readonly responseBlock: RepeatedBlock = new RepeatedBlock(responseFields);
  readonly okBlock: RepeatedBlock = new RepeatedBlock(okFields);
  readonly #enforcesPings: boolean;
  readonly #startedMs: number;
  readonly #counted: CountedConnection | undefined;
  /** Whether the connection had a call at the last check of its timeouts. */
  #hadCall = false;
  /** Bytes of the parts of responses that are not sent completely. */
  #unreadBytes = 0;
  #lastPingMs = Number.NEGATIVE_INFINITY;
  #pingStrikes = 0;
  #framesAtPing = 0;
  #lastDataMs: number;
  #pingSentMs = -1;
  /** The highest stream that is still served during a shutdown. */
  #lastServed = Number.POSITIVE_INFINITY;

  constructor(server: SessionServer, socket: Socket, enforcesPings: boolean) {
    const { settings } = server;
    super(socket, {
      scheduler: settings.scheduler,
      flusher: server.flusher,
      readQueue: server.readQueue,
      streamWindowBytes: settings.streamWindowBytes,
      connectionWindowBytes: settings.connectionWindowBytes,
      headerBytesMax: settings.headerBytesMax,
      flood: settings.flood,
      unsentBytesMax: settings.unsentBytesMax,
    });
    this.server = server;
    this.peer = new RemoteEnd(socket, settings.clock.nowMs());
    this.deadlines = server.deadlines;
    this.messageBytesMax = settings.receiveMessageBytesMax;
    this.#enforcesPings = enforcesPings;
    this.#startedMs = settings.clock.nowMs();
    this.#lastDataMs = this.#startedMs;
    this.#counted = settings.countedConnection(socket);
    if (this.#counted !== undefined) {
      this.#counted.hasCall = () => this.#hasCall;
      this.#counted.close = (reason) => {
        // GOAWAY tells the client that a call on its way was not processed.
        super.fail(ErrorCode.noError, reason);
        socket.destroy();
      };
    }
    // As in etcd, a number that no connection can reach is not announced.
    const { maxConcurrentStreams } = settings;
    this.announce([
      ...(maxConcurrentStreams < streamIdMax ? [[SettingId.maxConcurrentStreams, maxConcurrentStreams] as const] : []),
      [SettingId.maxHeaderListSize, settings.headerBytesMax],
    ]);
  }

  /** An incomplete header block stops all calls of its connection, so those do not protect it. */
  get #hasCall(): boolean {
    return this.assembly.streamId === 0 && (this.streams.size > 0 || this.waitingBytes > 0);
  }

  override receive(chunk: Buffer | undefined): void {
    const hadBlock = this.assembly.streamId !== 0;
    super.receive(chunk);
    if (this.assembly.streamId !== 0 && !hadBlock) this.#counted?.onIdle();
    this.#counted?.hold(this.assembly.heldBytes + this.reader.heldBytes);
  }

  // Calls

  protected onHeaderList(streamId: number, list: HeaderList, endStream: boolean): void {
    const known = this.streams.get(streamId);
    if (known !== undefined) {
      this.#onTrailers(known, list, endStream);
      return;
    }
    if (!this.#mayOpen(streamId)) return;
    if (list.tooLarge) {
      this.#refuse(streamId, list, endStream, 431, Status.resourceExhausted, "the header list is too large");
      return;
    }
    if (
      this.streams.size >= this.server.settings.maxConcurrentStreams ||
      !this.server.openCalls.admits(list, this.peer) ||
      streamId > this.#lastServed
    ) {
      this.#refuseStream(streamId);
      return;
    }
    const head = RequestHead.of(list);
    if (head.fault !== undefined) {
      this.closedStreams.add(streamId, "us");
      this.sender.reset(streamId, ErrorCode.protocolError);
      return;
    }
    if (head.isGrpc) this.#openCall(streamId, head, endStream);
    else {
      const stream = new HttpExchangeStream(this, streamId, head, this.server.httpHandler);
      this.#add(stream, list);
      if (endStream) this.remoteEnd(stream);
    }
  }

  /** Tells the client that a call was not processed, so that it may send it again. */
  #refuseStream(streamId: number): void {
    this.closedStreams.add(streamId, "us");
    this.sendReset(streamId, ErrorCode.refusedStream);
  }

  /** See `CountedConnection`. */
  admitsStream(): boolean {
    return this.#counted?.admitsStream() ?? true;
  }

  /** Checks that `streamId` is a new stream. Late headers of a stream that we have reset are dropped. */
  #mayOpen(streamId: number): boolean {
    if (streamId % 2 === 0) {
      this.fail(ErrorCode.protocolError, "a client must use odd stream IDs");
      return false;
    }
    if (streamId > this.lastPeerStream) {
      this.lastPeerStream = streamId;
      return true;
    }
    const by = this.closedStreams.find(streamId);
    if (by === "unknown") this.fail(ErrorCode.protocolError, "stream IDs must increase");
    else if (by !== "us") this.fail(ErrorCode.streamClosed, "HEADERS on a closed stream");
    else if (this.guard.countIdleFrame()) this.fail(ErrorCode.enhanceYourCalm, "too many frames without a call");
    return false;
  }

  #onTrailers(stream: Http2Stream, list: HeaderList, endStream: boolean): void {
    if (stream.remoteClosed) {
      this.abortStream(stream, ErrorCode.streamClosed, "HEADERS after the end of the stream");
      return;
    }
    const wrong = list.fields.some((field) => isPseudo(field.kind) || field.kind === FieldKind.forbidden);
    if (!endStream || wrong) {
      this.abortStream(stream, ErrorCode.protocolError, "malformed trailers");
      return;
    }
    stream.takeHeaders(list, endStream);
    this.remoteEnd(stream);
  }

  #openCall(streamId: number, head: RequestHead, endStream: boolean): void {
    if (head.method !== "POST") {
      const text = `Received a HEADERS frame with :method "${head.method}" which should be POST`;
      this.#refuse(streamId, head.list, endStream, 405, Status.internal, text);
      return;
    }
    if (head.timeoutMs === badTimeout) {
      const text = `malformed grpc-timeout: ${head.timeout}`;
      this.#refuse(streamId, head.list, endStream, 400, Status.internal, text);
      return;
    }
    head.route ??= this.server.routes.find(head.path);
    const { route } = head;
    if (route.isLasting && !this.admitsStream()) {
      this.#refuseStream(streamId);
      return;
    }
    this.server.callStarted(head.path, route.unary === undefined);
    if (route.unary !== undefined) {
      const call = new GrpcUnaryCall(this, streamId, head, route.unary);
      this.#add(call, head.list);
      if (!canDecode(head.encoding)) call.fail(Status.unimplemented, noDecoder(head.encoding));
      if (endStream) this.remoteEnd(call);
      return;
    }
    const call = new GrpcStreamCall(this, streamId, head);
    this.#add(call, head.list);
    if (!canDecode(head.encoding)) call.fail(Status.unimplemented, noDecoder(head.encoding));
    else if (route.stream !== undefined) call.start(route.stream);
    if (endStream && this.streams.has(streamId)) this.remoteEnd(call);
  }

  #add(stream: Http2Stream, list: HeaderList): void {
    this.streams.set(stream.id, stream);
    this.server.openCalls.open(stream, list, this.peer);
  }

  /** Refuses a request before it becomes a call, with an HTTP status and a gRPC status. */
  #refuse(id: number, list: HeaderList, endStream: boolean, http: number, code: number, text: string): void {
    const stream = new HttpExchangeStream(this, id, new RequestHead(list), () => {});
    this.#add(stream, list);
    stream.remoteClosed = endStream;
    this.sender.headers(
      stream,
      [
        ":status",
        String(http),
        "content-type",
        "application/grpc",
        "grpc-status",
        String(code),
        "grpc-message",
        encodeGrpcMessage(text),
      ],
      true,
    );
  }

  protected isIdle(streamId: number): boolean {
    return streamId > this.lastPeerStream || streamId % 2 === 0;
  }

  protected onEarlyEnd(stream: Http2Stream): void {
    this.resetStream(stream, ErrorCode.noError);
  }

  override onUnread(change: number): void {
    // Small parts are copied for each connection, so it does not matter whether streams share them.
    if (change < 0) this.server.settings.onBytesPassed(-change);
    this.#unreadBytes += change;
    this.server.answers.onUnread(change, this.peer);
  }

  override onLargePart(part: Uint8Array, change: 1 | -1): void {
    this.#unreadBytes += change * part.length;
    this.server.answers.onLargePart(part, change, this.peer);
  }

  ownShareOf(stream?: Http2Stream): number {
    const streams = stream === undefined ? [...this.streams.values()] : [stream];
    const parts = streams.flatMap(({ pending }) => pending);
    return this.server.answers.ownShareOf(stream === undefined ? parts.concat(this.sender.leaving) : parts);
  }

  get waitingBytes(): number {
    return this.#unreadBytes + this.sender.output.unsentBytes;
  }

  get sentBytes(): number {
    return this.socket.bytesWritten - this.socket.writableLength;
  }

  protected onStreamClosed(stream: Http2Stream): void {
    this.server.openCalls.remove(stream, this.peer);
    this.server.answers.onStreamClosed(stream);
  }

  /** Frees the memory of a response that the client does not read, or of all responses by closing the connection. */
  dropUnread(stream?: Http2Stream): void {
    const reason = "the client does not read";
    if (stream === undefined) {
      this.fail(ErrorCode.enhanceYourCalm, reason);
      // Its unsent output would stay until the client closes its side.
      this.socket.destroy();
    } else if (this.streams.has(stream.id)) {
      // etcd's clients resume a watch after an internal error. After ENHANCE_YOUR_CALM, they give up.
      const code = stream.isStream ? ErrorCode.internalError : ErrorCode.enhanceYourCalm;
      this.resetStream(stream, code);
      stream.takeReset(code, reason, false);
    }
  }

  // Pings and timeouts

  protected onPing(): void {
    if (!this.#enforcesPings) return;
    const nowMs = this.clock.nowMs();
    const { keepalive } = this.server.settings;
    const provoked = this.sender.productiveFrames !== this.#framesAtPing;
    const idle = this.streams.size === 0 && !keepalive.permitWithoutCalls;
    const leastMs = idle ? idlePingIntervalMs : keepalive.minPingIntervalMs;
    if (provoked) this.#pingStrikes = 0;
    else if (nowMs - this.#lastPingMs < leastMs) this.#pingStrikes += 1;
    this.#framesAtPing = this.sender.productiveFrames;
    this.#lastPingMs = nowMs;
    if (this.#pingStrikes > pingStrikesMax) this.fail(ErrorCode.enhanceYourCalm, "too_many_pings");
  }

  /** Checks all timeouts of the connection. Called about once per second. */
  checkTimeouts(nowMs: number): void {
    const { settings } = this.server;
    if (!this.settingsSeen && nowMs - this.#startedMs > settings.handshakeTimeoutMs) {
      this.fail(ErrorCode.settingsTimeout, "no SETTINGS came");
      return;
    }
    const hasCall = this.#hasCall;
    if (!hasCall && (this.#hadCall || this.hasNewData)) this.#counted?.onIdle();
    this.#hadCall = hasCall;
    if (this.hasNewData) {
      this.hasNewData = false;
      this.#lastDataMs = nowMs;
      this.#pingSentMs = -1;
      return;
    }
    this.sender.answerDelayedPing();
    this.#keepAlive(nowMs);
  }

  #keepAlive(nowMs: number): void {
    const { keepalive } = this.server.settings;
    if (keepalive.timeMs <= 0 || keepalive.timeoutMs <= 0 || this.state === "closing" || this.state === "closed")
      return;
    if (this.#pingSentMs >= 0) {
      if (nowMs - this.#pingSentMs > keepalive.timeoutMs) this.socket.destroy();
    } else if (nowMs - this.#lastDataMs > keepalive.timeMs) {
      this.#pingSentMs = nowMs;
      this.sender.ping(false, alivePing, 0);
    }
  }

  // Closing

  /** Tells whether a call still needs the connection. A failed call does not, even if the client has not read all of it. */
  get hasRunningCalls(): boolean {
    for (const stream of this.streams.values()) if (!(stream instanceof GrpcStream && stream.hasFailed)) return true;
    return false;
  }

  /** Tells whether a client that was asked to leave may still start a call, or waits for one with another path. */
  isLeaving(exceptPath: string): boolean {
    if (this.state !== "draining") return false;
    const isAwaited = (stream: Http2Stream): boolean => stream instanceof GrpcUnaryCall && stream.path !== exceptPath;
    return !this.mayFinish() || [...this.streams.values()].some(isAwaited);
  }

  /** True after `shutdown`, and while the connection closes. */
  get isDismissed(): boolean {
    return this.state !== "open";
  }

  /** Starts a graceful shutdown: sends GOAWAY, and a ping to learn when the client has seen it. */
  shutdown(): void {
    if (this.state !== "open") return;
    this.state = "draining";
    this.sender.goAway(0x7fff_ffff, ErrorCode.noError, "graceful_stop");
    this.sender.ping(false, goAwayPing, 0);
  }

  protected onPingAck(bytes: Buffer, start: number): void {
    if (this.state !== "draining" || this.#lastServed !== Number.POSITIVE_INFINITY) return;
    for (let i = 0; i < 8; i++) if (bytes[start + i] !== goAwayPing[i]) return;
    this.#lastServed = this.lastPeerStream;
    this.sender.goAway(this.lastPeerStream, ErrorCode.noError, "graceful_stop");
    if (this.streams.size === 0) this.finish();
  }

  /** Until the client has seen the GOAWAY, it may open further streams. So the connection must stay open. */
  protected override mayFinish(): boolean {
    return this.#lastServed !== Number.POSITIVE_INFINITY;
  }

  override fail(code: number, message: string): void {
    if (this.state === "open" || this.state === "draining") this.server.sessionFailed(this, code, message);
    super.fail(code, message);
  }

  protected onGoAway(_lastStreamId: number, _code: number, _debug: string): void {
    // The client closes the connection itself when its calls have ended.
  }

  protected onPeerSetting(id: number, value: number): void {
    if (id === SettingId.enablePush && value > 1) this.fail(ErrorCode.protocolError, "ENABLE_PUSH is neither 0 nor 1");
  }

  protected onSettings(): void {
    // Nothing waits for the client's settings.
  }

  protected onClosed(reason: string): void {
    this.server.sessionClosed(this, reason);
  }
}

function isPseudo(kind: number): boolean {
  return kind >= FieldKind.method && kind <= FieldKind.status;
}

function noDecoder(encoding: string | undefined): string {
  return `grpc: Decompressor is not installed for grpc-encoding ${JSON.stringify(encoding)}`;
}
