/** The client's side of one HTTP/2 connection. */
import { escapeControls, notReadyReason, type ResponseMemory, type Timer } from "@quorate/base";
import type { Socket } from "node:net";
import { clientPreface, ErrorCode, SettingId, streamIdMax } from "../h2/frames.ts";
import type { FieldPairs } from "../h2/hpack-encoder.ts";
import type { HeaderList } from "../h2/hpack-decoder.ts";
import type { Http2SessionOptions } from "../h2/connection.ts";
import { Http2Session } from "../h2/session.ts";
import { markSetting } from "../h2/marked.ts";
import type { Http2Stream } from "../h2/stream.ts";
import type { ClientKeepaliveOptions } from "./options.ts";
import { type AttemptSink, ClientStream } from "./stream.ts";

/** Receives the events of a session. Implemented by the client. */
export interface SessionOwner {
  onReady(session: ClientSession): void;
  /** Called when the session may have a free stream. */
  onRoom(session: ClientSession): void;
  /** Called when the session accepts no new calls because it is ending. */
  onDraining(session: ClientSession, reason: string): void;
  /** Called after the connection has closed and all its calls have ended. */
  onEnded(session: ClientSession, reason: string): void;
}

/**
 * Servers disconnect a client that opens and resets many streams at once. A proxy would lose its connection, and with it
 * the calls of all its clients, if a few of them did this. So a stream without a response is reset after one to two of
 * these periods. Most calls are answered by then.
 */
const resetDelayMs = 100;

const alivePing: Uint8Array = Uint8Array.from([0x71, 0x63, 0x6c, 0x69, 0x65, 0x6e, 0x74, 1]);

export class ClientSession extends Http2Session {
  readonly messageBytesMax: number;
  readonly responseMemory: ResponseMemory | undefined;
  readonly #owner: SessionOwner;
  readonly #keepalive: ClientKeepaliveOptions;
  protected nextStream = 1;
  #peerStreamsMax = Number.POSITIVE_INFINITY;
  #ready = false;
  #timer: Timer | undefined = undefined;
  #pinged = false;
  /** Cancelled streams. When the timer fires, the older ones are reset. */
  #older: readonly Http2Stream[] = [];
  #newer: Http2Stream[] = [];
  #resetTimer: Timer | undefined = undefined;

  constructor(
    socket: Socket,
    options: Http2SessionOptions & { readonly isMarked?: boolean },
    messageBytesMax: number,
    responseMemory: ResponseMemory | undefined,
    keepalive: ClientKeepaliveOptions,
    owner: SessionOwner,
  ) {
    super(socket, options);
    this.messageBytesMax = messageBytesMax;
    this.responseMemory = responseMemory;
    this.#owner = owner;
    this.#keepalive = keepalive;
    this.takesEarlyGoAway = true;
    this.sender.output.put(clientPreface);
    this.announce([
      [SettingId.enablePush, 0],
      [SettingId.maxHeaderListSize, options.headerBytesMax],
      ...(options.isMarked === true ? [[markSetting, 1] as const] : []),
    ]);
    // Sent immediately instead of at the end of the turn, because calls wait for the handshake.
    this.sender.output.flush();
    if (keepalive.timeMs > 0) this.#startTimer(keepalive.timeMs);
  }

  /** Tells whether a new call can start on this session. */
  get hasRoom(): boolean {
    return this.#ready && this.state === "open" && this.streams.size < this.#peerStreamsMax;
  }

  /** Opens a stream and sends these request headers. */
  open(fields: FieldPairs, sink: AttemptSink): ClientStream {
    const stream = new ClientStream(this, this.nextStream, sink);
    this.nextStream += 2;
    this.streams.set(stream.id, stream);
    this.sender.headers(stream, fields, false);
    if (this.responseMemory !== undefined && sink.reserve === undefined) stream.receiveLarge();
    if (this.nextStream > streamIdMax - 2) this.#drain("the connection has used all stream IDs");
    return stream;
  }

  /** Lets the running calls end, then closes the connection. */
  drain(reason = "the client was closed"): void {
    for (const stream of [...this.#older, ...this.#newer]) this.resetStream(stream, ErrorCode.cancel);
    this.#drain(reason);
    if (this.streams.size === 0) this.finish();
  }

  #drain(reason: string): void {
    if (this.state !== "open") return;
    this.state = "draining";
    this.#owner.onDraining(this, reason);
  }

  resetLater(stream: Http2Stream): void {
    // If some of the request was not sent yet, the server must not get it any more.
    if (this.state !== "open" || stream.pendingBytes > 0) {
      this.resetStream(stream, ErrorCode.cancel);
      return;
    }
    this.#newer.push(stream);
    this.#resetTimer ??= this.clock.startTimer(resetDelayMs, () => this.#resetOlder());
  }

  #resetOlder(): void {
    for (const stream of this.#older) this.resetStream(stream, ErrorCode.cancel);
    this.#older = this.#newer;
    this.#newer = [];
    this.#resetTimer =
      this.#older.length === 0 ? undefined : this.clock.startTimer(resetDelayMs, () => this.#resetOlder());
  }

  protected onHeaderList(streamId: number, list: HeaderList, endStream: boolean): void {
    const stream = this.streams.get(streamId);
    if (stream === undefined) {
      if (this.isIdle(streamId)) this.fail(ErrorCode.protocolError, "HEADERS on an idle stream");
      return;
    }
    if (stream.remoteClosed) {
      this.abortStream(stream, ErrorCode.streamClosed, "HEADERS after the end of the stream");
      return;
    }
    stream.takeHeaders(list, endStream);
    if (endStream && this.streams.has(streamId)) this.remoteEnd(stream);
  }

  protected isIdle(streamId: number): boolean {
    return streamId >= this.nextStream || streamId % 2 === 0;
  }

  protected onEarlyEnd(_stream: Http2Stream): void {
    // A request normally ends before its response.
  }

  protected onStreamClosed(_stream: Http2Stream): void {
    this.#owner.onRoom(this);
  }

  protected onPeerSetting(id: number, value: number): void {
    if (id === SettingId.maxConcurrentStreams) this.#peerStreamsMax = value;
    else if (id === SettingId.enablePush && value !== 0)
      this.fail(ErrorCode.protocolError, "a server cannot allow push");
  }

  protected onSettings(): void {
    if (this.#ready) {
      this.#owner.onRoom(this);
      return;
    }
    this.#ready = true;
    this.#owner.onReady(this);
  }

  protected onGoAway(lastStreamId: number, code: number, debug: string): void {
    const reason = !this.settingsSeen
      ? notReadyReason(escapeControls(debug))
      : `the server is going away (code ${code}${debug === "" ? "" : `, ${debug}`})`;
    this.#drain(reason);
    for (const stream of [...this.streams.values()]) {
      if (stream.id <= lastStreamId || !(stream instanceof ClientStream)) continue;
      this.resetStream(stream, ErrorCode.cancel);
      stream.takeUnprocessed(reason);
    }
    if (this.streams.size === 0) this.finish();
  }

  protected onClosed(reason: string): void {
    this.#timer?.cancel();
    this.#resetTimer?.cancel();
    this.#owner.onEnded(this, reason);
  }

  // Keepalive

  #startTimer(delayMs: number): void {
    this.#timer = this.clock.startTimer(delayMs, () => this.#onTimer());
  }

  #onTimer(): void {
    const { timeMs, timeoutMs, withoutCalls } = this.#keepalive;
    if (this.hasNewData) {
      this.hasNewData = false;
      this.#pinged = false;
      this.#startTimer(timeMs);
    } else if (this.#pinged) {
      this.socket.destroy(new Error("keepalive ping failed to receive ACK within timeout"));
    } else if (this.streams.size > 0 || withoutCalls) {
      this.#pinged = true;
      this.sender.ping(false, alivePing, 0);
      this.#startTimer(timeoutMs);
    } else {
      this.#startTimer(timeMs);
    }
  }

  protected onPing(): void {
    // The session has already answered. A server may ping as often as the flood limits allow.
  }

  protected onPingAck(_bytes: Buffer, _start: number): void {
    // Any received data proves that the server is alive.
  }
}
