/**
 * The part of an HTTP/2 connection that clients and servers share: it processes the frames and checks that they are
 * valid. Connection errors are thrown as ConnectionError, stream errors reset the stream.
 */
import type { Socket } from "node:net";
import { Http2Connection, type Http2SessionOptions } from "./connection.ts";
import {
  ConnectionError,
  defaultFrameBytes,
  ErrorCode,
  Flag,
  FrameType,
  SettingId,
  streamIdMax,
  uint32At,
  windowMax,
} from "./frames.ts";
import { HeaderAssembly } from "./header-assembly.ts";
import { HpackDecoder, type HeaderList } from "./hpack-decoder.ts";
import type { Http2Stream } from "./stream.ts";

/** Maximum frame size that we send. Larger frames would delay other streams. */
const frameBytesMaxUsed = 65_536;
/** For a closed stream, only DATA frames below this size count as a flood. Larger ones cost the peer as much as us. */
const smallFrameBytes = 256;

export abstract class Http2Session extends Http2Connection {
  protected readonly decoder: HpackDecoder;
  protected readonly assembly: HeaderAssembly;
  protected settingsSeen = false;
  /** A server that cannot serve yet may answer with GOAWAY alone, which has its reason. */
  protected takesEarlyGoAway = false;
  #receiveWindow: number;
  #uncredited = 0;
  /** The stream of the current DATA frame. Undefined if its data is dropped. */
  #dataStream: Http2Stream | undefined = undefined;
  #dataFlags = 0;
  /** Remaining bytes of a padded DATA frame. At the end of the frame, this is the padding. */
  #paddedLength = 0;
  #productiveFrames = 0;

  constructor(socket: Socket, options: Http2SessionOptions) {
    super(socket, options);
    this.#receiveWindow = options.connectionWindowBytes;
    this.decoder = new HpackDecoder(options.headerBytesMax);
    this.assembly = new HeaderAssembly(options.headerBytesMax);
  }

  /** Called for each complete header list. The stream may not exist yet, or not any more. */
  protected abstract onHeaderList(streamId: number, list: HeaderList, endStream: boolean): void;
  /** Tells whether the stream was never opened. */
  protected abstract isIdle(streamId: number): boolean;
  protected abstract onPing(): void;
  protected abstract onPingAck(bytes: Buffer, start: number): void;
  protected abstract onGoAway(lastStreamId: number, code: number, debug: string): void;
  protected abstract onPeerSetting(id: number, value: number): void;
  protected abstract onSettings(): void;

  // Frames

  onFrame(type: number, flags: number, streamId: number, bytes: Buffer, start: number, end: number): void {
    if (!this.settingsSeen && type !== FrameType.settings && !(this.takesEarlyGoAway && type === FrameType.goAway)) {
      throw new ConnectionError(ErrorCode.protocolError, "the first frame is not SETTINGS");
    }
    if (this.assembly.streamId !== 0 && type !== FrameType.continuation) {
      throw new ConnectionError(ErrorCode.protocolError, "a header block is interrupted");
    }
    switch (type) {
      case FrameType.headers:
        this.#onHeaders(flags, streamId, bytes, start, end);
        return;
      case FrameType.windowUpdate:
        this.#onWindowUpdate(streamId, bytes, start, end);
        return;
      case FrameType.rstStream:
        this.#onRstStream(streamId, bytes, start, end);
        return;
      case FrameType.settings:
        this.#onSettings(flags, streamId, bytes, start, end);
        return;
      case FrameType.ping:
        this.#onPingFrame(flags, streamId, bytes, start, end);
        return;
      case FrameType.continuation:
        this.#onContinuation(flags, streamId, bytes, start, end);
        return;
      case FrameType.goAway:
        this.#onGoAwayFrame(streamId, bytes, start, end);
        return;
      case FrameType.priority:
        this.#onPriority(streamId, bytes, start, end);
        return;
      case FrameType.pushPromise:
        throw new ConnectionError(ErrorCode.protocolError, "PUSH_PROMISE was not allowed");
      default:
        this.#countIdleFrame();
    }
  }

  #countIdleFrame(): void {
    // The peer may be reacting to what we have sent since the last frame, on many streams.
    const sent = this.sender.productiveFrames - this.#productiveFrames;
    this.#productiveFrames += sent;
    if (sent > 0) this.guard.expect(sent);
    if (this.guard.countIdleFrame())
      throw new ConnectionError(ErrorCode.enhanceYourCalm, "too many frames without a call");
  }

  #onHeaders(flags: number, streamId: number, bytes: Buffer, start: number, end: number): void {
    if (streamId === 0) throw new ConnectionError(ErrorCode.protocolError, "HEADERS on stream 0");
    let from = start;
    let to = end;
    if ((flags & (Flag.padded | Flag.priority)) !== 0) {
      const padded = (flags & Flag.padded) !== 0 ? 1 : 0;
      const priority = (flags & Flag.priority) !== 0 ? 5 : 0;
      if (end - start < padded + priority) throw new ConnectionError(ErrorCode.frameSizeError, "HEADERS is too short");
      if (padded === 1) to -= bytes[start] as number;
      from += padded + priority;
      if (to < from) throw new ConnectionError(ErrorCode.protocolError, "padding is longer than its frame");
      if (priority !== 0 && (uint32At(bytes, from - 5) & streamIdMax) === streamId) {
        throw new ConnectionError(ErrorCode.protocolError, "a stream depends on itself");
      }
    }
    const endStream = (flags & Flag.endStream) !== 0;
    if ((flags & Flag.endHeaders) === 0) {
      this.assembly.begin(streamId, endStream, bytes, from, to);
      return;
    }
    this.onHeaderList(streamId, this.decoder.decode(bytes, from, to), endStream);
    this.onExpensiveData();
  }

  #onContinuation(flags: number, streamId: number, bytes: Buffer, start: number, end: number): void {
    const { assembly } = this;
    if (assembly.streamId === 0 || assembly.streamId !== streamId) {
      throw new ConnectionError(ErrorCode.protocolError, "CONTINUATION without HEADERS");
    }
    assembly.append(bytes, start, end);
    if ((flags & Flag.endHeaders) === 0) return;
    const block = assembly.finish();
    this.onHeaderList(streamId, this.decoder.decode(block, 0, block.length), assembly.endStream);
    this.onExpensiveData();
  }

  onDataStart(flags: number, streamId: number, length: number): void {
    if (!this.settingsSeen || this.assembly.streamId !== 0) {
      throw new ConnectionError(ErrorCode.protocolError, "DATA before SETTINGS or inside a header block");
    }
    if (streamId === 0) throw new ConnectionError(ErrorCode.protocolError, "DATA on stream 0");
    this.#takeWindow(length);
    this.#dataFlags = flags;
    const stream = this.streams.get(streamId);
    this.#dataStream = stream;
    if (stream === undefined) {
      if (this.isIdle(streamId)) throw new ConnectionError(ErrorCode.protocolError, "DATA on an idle stream");
      this.#onStrayData(streamId, length);
      return;
    }
    if (length > 0) this.guard.onProgress();
    else if ((flags & Flag.endStream) === 0) this.#countIdleFrame();
    if (stream.remoteClosed) {
      this.abortStream(stream, ErrorCode.streamClosed, "data after the end of the stream");
      this.#dataStream = undefined;
      return;
    }
    stream.receiveWindow -= length;
    if (stream.receiveWindow < 0) {
      this.abortStream(stream, ErrorCode.flowControlError, "more data than the window allows");
      this.#dataStream = undefined;
      return;
    }
    // The stream reports consumed data itself. The session reports only the padding.
    if ((flags & Flag.padded) !== 0) this.#paddedLength = length;
  }

  onDataPiece(bytes: Buffer, start: number, end: number): void {
    const stream = this.#dataStream;
    if (stream === undefined) return;
    const length = end - start;
    const announced = stream.declaredBytes - stream.receivedBytes;
    if (announced > 0 && announced < length) {
      // The announced bytes count first, so that the result does not depend on how the network divides the frame.
      this.onDataPiece(bytes, start, start + announced);
      this.onDataPiece(bytes, start + announced, end);
      return;
    }
    this.#paddedLength -= length;
    stream.receivedBytes += length;
    if (stream.declaredBytes >= 0 && stream.receivedBytes > stream.declaredBytes) {
      this.abortStream(stream, ErrorCode.protocolError, "more data than content-length");
      this.#dataStream = undefined;
      return;
    }
    stream.takeData(bytes, start, end);
  }

  onDataEnd(): void {
    const stream = this.#dataStream;
    this.#dataStream = undefined;
    const padding = this.#paddedLength;
    this.#paddedLength = 0;
    if (stream === undefined || !this.streams.has(stream.id)) return;
    if ((this.#dataFlags & Flag.endStream) !== 0) {
      this.remoteEnd(stream);
      return;
    }
    if ((this.#dataFlags & Flag.padded) !== 0) this.consumed(stream, padding);
    stream.takeFrameEnd();
    // One chunk can contain thousands of requests on streams.
    this.onExpensiveData();
  }

  /** Handles the end of the peer's half of the stream. */
  protected remoteEnd(stream: Http2Stream): void {
    if (stream.declaredBytes >= 0 && stream.receivedBytes !== stream.declaredBytes) {
      this.abortStream(stream, ErrorCode.protocolError, "less data than content-length");
      return;
    }
    stream.remoteClosed = true;
    if (stream.localClosed) this.remove(stream, "both");
    stream.takeEnd();
    // The end of a request starts its handler, and one chunk can contain a thousand small requests for large ranges.
    this.onExpensiveData();
  }

  #takeWindow(length: number): void {
    this.#receiveWindow -= length;
    if (this.#receiveWindow < 0) {
      throw new ConnectionError(ErrorCode.flowControlError, "more data than the connection's window allows");
    }
    this.#uncredited += length;
    if (this.#uncredited * 2 < this.options.connectionWindowBytes) return;
    this.sender.windowUpdate(0, this.#uncredited);
    this.#receiveWindow += this.#uncredited;
    this.#uncredited = 0;
  }

  /** Call this when the stream has processed `bytes` of received data. The peer may then send as many again. */
  consumed(stream: Http2Stream, bytes: number): void {
    if (stream.remoteClosed || (stream.localClosed && !this.streams.has(stream.id))) return;
    stream.uncredited += bytes;
    if (stream.uncredited * 2 < this.streamWindowBytes) return;
    this.sender.windowUpdate(stream.id, stream.uncredited);
    stream.receiveWindow += stream.uncredited;
    stream.uncredited = 0;
  }

  /**
   * Drops data for a closed stream. After a reset by us, such data is normal: the peer may have sent it before the
   * reset.
   */
  #onStrayData(streamId: number, length: number): void {
    if (length < smallFrameBytes) this.#countIdleFrame();
    if (this.closedStreams.find(streamId) !== "us") this.sender.reset(streamId, ErrorCode.streamClosed);
  }

  #onWindowUpdate(streamId: number, bytes: Buffer, start: number, end: number): void {
    if (end - start !== 4) throw new ConnectionError(ErrorCode.frameSizeError, "WINDOW_UPDATE of a wrong size");
    const increment = uint32At(bytes, start) & windowMax;
    const { sender } = this;
    if (streamId === 0) {
      if (increment === 0) throw new ConnectionError(ErrorCode.protocolError, "WINDOW_UPDATE with an increment of 0");
      sender.connectionWindow += increment;
      if (sender.connectionWindow > windowMax) {
        throw new ConnectionError(ErrorCode.flowControlError, "the connection's window is too large");
      }
      sender.pump();
      this.onExpensiveData();
      return;
    }
    const stream = this.streams.get(streamId);
    if (stream === undefined) {
      if (this.isIdle(streamId)) throw new ConnectionError(ErrorCode.protocolError, "WINDOW_UPDATE on an idle stream");
      this.#countIdleFrame();
      return;
    }
    if (increment === 0) {
      this.abortStream(stream, ErrorCode.protocolError, "WINDOW_UPDATE with an increment of 0");
      return;
    }
    stream.sendWindowChange += increment;
    if (sender.windowOf(stream) > windowMax) {
      this.abortStream(stream, ErrorCode.flowControlError, "the stream's window is too large");
      return;
    }
    if (stream.pendingBytes === 0) this.#countIdleFrame();
    sender.resume(stream);
    sender.pump();
    this.onExpensiveData();
  }

  #onRstStream(streamId: number, bytes: Buffer, start: number, end: number): void {
    if (end - start !== 4) throw new ConnectionError(ErrorCode.frameSizeError, "RST_STREAM of a wrong size");
    if (this.isIdle(streamId)) throw new ConnectionError(ErrorCode.protocolError, "RST_STREAM on an idle stream");
    const stream = this.streams.get(streamId);
    if (stream === undefined) {
      this.#countIdleFrame();
      return;
    }
    this.sender.dropPending(stream);
    this.remove(stream, "peer");
    stream.takeReset(uint32At(bytes, start), "the peer reset the stream", false);
    this.onExpensiveData();
  }

  #onPriority(streamId: number, bytes: Buffer, start: number, end: number): void {
    if (streamId === 0) throw new ConnectionError(ErrorCode.protocolError, "PRIORITY on stream 0");
    if (end - start !== 5) throw new ConnectionError(ErrorCode.frameSizeError, "PRIORITY of a wrong size");
    if ((uint32At(bytes, start) & streamIdMax) === streamId) {
      throw new ConnectionError(ErrorCode.protocolError, "a stream depends on itself");
    }
    this.#countIdleFrame();
  }

  #onPingFrame(flags: number, streamId: number, bytes: Buffer, start: number, end: number): void {
    if (streamId !== 0) throw new ConnectionError(ErrorCode.protocolError, "PING on a stream");
    if (end - start !== 8) throw new ConnectionError(ErrorCode.frameSizeError, "PING of a wrong size");
    if ((flags & Flag.ack) !== 0) {
      this.onPingAck(bytes, start);
      return;
    }
    this.#countIdleFrame();
    this.sender.answerPing(bytes, start);
    this.onPing();
  }

  #onGoAwayFrame(streamId: number, bytes: Buffer, start: number, end: number): void {
    if (streamId !== 0) throw new ConnectionError(ErrorCode.protocolError, "GOAWAY on a stream");
    if (end - start < 8) throw new ConnectionError(ErrorCode.frameSizeError, "GOAWAY of a wrong size");
    const debug = bytes.toString("utf8", start + 8, end);
    this.onGoAway(uint32At(bytes, start) & streamIdMax, uint32At(bytes, start + 4), debug);
  }

  #onSettings(flags: number, streamId: number, bytes: Buffer, start: number, end: number): void {
    if (streamId !== 0) throw new ConnectionError(ErrorCode.protocolError, "SETTINGS on a stream");
    const ack = (flags & Flag.ack) !== 0;
    if (ack ? end !== start : (end - start) % 6 !== 0) {
      throw new ConnectionError(ErrorCode.frameSizeError, "SETTINGS of a wrong size");
    }
    if (ack) return;
    if (this.settingsSeen) this.#countIdleFrame();
    this.settingsSeen = true;
    for (let at = start; at < end; at += 6) {
      this.#onSetting(((bytes[at] as number) << 8) | (bytes[at + 1] as number), uint32At(bytes, at + 2));
    }
    this.sender.settingsAck();
    this.onSettings();
  }

  #onSetting(id: number, value: number): void {
    const { sender } = this;
    switch (id) {
      case SettingId.headerTableSize:
        sender.encoder.setPeerTableBytes(value);
        return;
      case SettingId.initialWindowSize:
        if (value > windowMax) throw new ConnectionError(ErrorCode.flowControlError, "the initial window is too large");
        sender.setInitialWindow(value);
        return;
      case SettingId.maxFrameSize:
        if (value < defaultFrameBytes || value > 0xff_ffff) {
          throw new ConnectionError(ErrorCode.protocolError, "the frame size is out of range");
        }
        sender.frameBytesMax = value < frameBytesMaxUsed ? value : frameBytesMaxUsed;
        return;
      default:
        this.onPeerSetting(id, value);
    }
  }
}
