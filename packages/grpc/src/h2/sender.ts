/**
 * The sending side of a connection: frames, flow control, and a fair queue of streams.
 *
 * Headers and control frames are sent immediately. Data is sent immediately if the windows allow it and the stream has
 * no older data. Otherwise the stream enters a queue, from which each stream sends one frame in turn. So large
 * responses do not delay small ones.
 */
import type { Socket } from "node:net";
import { emptyBytes } from "@quorate/base";
import {
  defaultFrameBytes,
  defaultWindow,
  Flag,
  FrameType,
  frameHeaderBytes,
  putFrameHeader,
  putUint32,
} from "./frames.ts";
import { type FieldPairs, HpackEncoder } from "./hpack-encoder.ts";
import { copiedBytesMax, Output } from "./output.ts";
import type { Http2Stream } from "./stream.ts";

/** Above this amount of unsent output, data stays in the streams. */
const unsentBytesMax = 256 * 1024;
/** A writer must wait above this amount, and may continue below half of it. */
const streamPendingBytesMax = 64 * 1024;
const messagePrefixBytes = 5;
/** Maximum number of waiting streams that one turn resumes, and of frames that it sends. 20,000 responses can wait. */
const streamsPerTurn = 500;
/** The payload of the pings with which grpc-go estimates the bandwidth-delay product (BDP). */
const sizingPing: Uint8Array = Uint8Array.of(2, 4, 16, 16, 9, 14, 7, 7);

/** Receives the events of the sender. Implemented by the connection. */
export interface SenderOwner {
  /** Called when there is new output. Flush it at the end of the turn. */
  wantFlush(): void;
  /** Called after the last frame of a stream. */
  onLocalEnd(stream: Http2Stream): void;
  /** Called when the size of the small parts that wait in streams changes. `change` is in bytes. */
  onUnread(change: number): void;
  /** Called when a large part begins to wait (1), and when the kernel has its last byte or it was dropped (-1). */
  onLargePart(part: Uint8Array, change: 1 | -1): void;
}

export class Sender {
  readonly encoder: HpackEncoder = new HpackEncoder();
  readonly output: Output;
  readonly #socket: Socket;
  readonly #owner: SenderOwner;
  /** The peer's flow-control window for the connection. */
  connectionWindow: number = defaultWindow;
  #initialWindow = defaultWindow;
  frameBytesMax: number = defaultFrameBytes;
  /** Streams that have data to send and an open window, in the order in which they send. */
  readonly #queue: Set<Http2Stream> = new Set();
  /** Streams that have data to send and wait for their window. */
  readonly #blocked: Set<Http2Stream> = new Set();
  /** Goes through `#blocked` after the initial window has grown. */
  #resuming: Iterator<Http2Stream> | undefined;
  /** How many frames `pump` may still send in this turn. */
  #framesLeft = streamsPerTurn;
  #owesSizingAck = false;
  /** Large parts that have left their streams. They stay in memory until the output is written. */
  readonly leaving: Uint8Array[] = [];
  /** How many of them the socket has not got yet. */
  #unflushedParts = 0;
  closed = false;
  /** Number of sent DATA and HEADERS frames. Pings are legitimate while it grows. */
  productiveFrames = 0;

  constructor(socket: Socket, owner: SenderOwner) {
    this.#socket = socket;
    this.#owner = owner;
    this.output = new Output(socket);
  }

  /** Starts a frame with a payload of `length` bytes. Write the payload to the returned buffer at `#payloadAt`. */
  #frame(length: number, type: number, flags: number, streamId: number): Buffer {
    const buffer = this.output.room(frameHeaderBytes + length);
    this.#payloadAt = this.output.advance(frameHeaderBytes + length) + frameHeaderBytes;
    putFrameHeader(buffer, this.#payloadAt - frameHeaderBytes, length, type, flags, streamId);
    this.#owner.wantFlush();
    return buffer;
  }
  #payloadAt = 0;

  #head(length: number, type: number, flags: number, streamId: number): void {
    const buffer = this.output.room(frameHeaderBytes);
    putFrameHeader(buffer, this.output.advance(frameHeaderBytes), length, type, flags, streamId);
  }

  settings(pairs: readonly (readonly [number, number])[]): void {
    const buffer = this.#frame(pairs.length * 6, FrameType.settings, 0, 0);
    let at = this.#payloadAt;
    for (const [id, value] of pairs) {
      buffer[at] = id >>> 8;
      buffer[at + 1] = id;
      putUint32(buffer, at + 2, value);
      at += 6;
    }
  }

  settingsAck(): void {
    this.#frame(0, FrameType.settings, Flag.ack, 0);
  }

  /** @param bytes contains the eight bytes of the payload at `start`. */
  ping(ack: boolean, bytes: Uint8Array, start: number): void {
    const buffer = this.#frame(8, FrameType.ping, ack ? Flag.ack : 0, 0);
    for (let i = 0; i < 8; i++) buffer[this.#payloadAt + i] = bytes[start + i] as number;
  }

  /**
   * Acknowledges a ping. A client of grpc-go pings whenever it receives data and no such ping is open, to size its
   * windows. That acknowledgement follows the next output. Alone, it would double the writes for small responses.
   */
  answerPing(bytes: Uint8Array, start: number): void {
    if (!this.#owesSizingAck && sizingPing.every((byte, i) => bytes[start + i] === byte)) this.#owesSizingAck = true;
    else this.ping(true, bytes, start);
  }

  /** Call this regularly, so that a connection without output acknowledges too. */
  answerDelayedPing(): void {
    if (this.#owesSizingAck) this.#owner.wantFlush();
  }

  /** Gives all output to the socket. */
  flush(): void {
    if (this.#owesSizingAck) {
      this.#owesSizingAck = false;
      this.#head(sizingPing.length, FrameType.ping, Flag.ack, 0);
      this.output.put(sizingPing);
    }
    const count = this.#unflushedParts;
    this.#unflushedParts = 0;
    this.output.flush(count === 0 ? undefined : () => this.#countParts(this.leaving.splice(0, count), 0, -1));
  }

  /** Drops all output. Call this when the socket has closed. */
  close(): void {
    this.closed = true;
    this.output.drop();
    this.#unflushedParts = 0;
    this.#countParts(this.leaving.splice(0), 0, -1);
  }

  /** Tells the owner that the parts from the index `from` on begin (1) or end (-1) to need memory. */
  #countParts(parts: readonly Uint8Array[], from: number, change: 1 | -1): void {
    let smallBytes = 0;
    for (let i = from; i < parts.length; i++) {
      const part = parts[i] as Uint8Array;
      if (part.length > copiedBytesMax) this.#owner.onLargePart(part, change);
      else smallBytes += part.length;
    }
    if (smallBytes > 0) this.#owner.onUnread(change * smallBytes);
  }

  reset(streamId: number, code: number): void {
    const buffer = this.#frame(4, FrameType.rstStream, 0, streamId);
    putUint32(buffer, this.#payloadAt, code);
  }

  windowUpdate(streamId: number, bytes: number): void {
    const buffer = this.#frame(4, FrameType.windowUpdate, 0, streamId);
    putUint32(buffer, this.#payloadAt, bytes);
  }

  goAway(lastStreamId: number, code: number, debug: string): void {
    const text = Buffer.from(debug, "utf8");
    const buffer = this.#frame(8 + text.length, FrameType.goAway, 0, 0);
    putUint32(buffer, this.#payloadAt, lastStreamId);
    putUint32(buffer, this.#payloadAt + 4, code);
    buffer.set(text, this.#payloadAt + 8);
  }

  /** Sends an encoded header block. Splits it into frames of the size that the peer accepts. */
  headerBlock(stream: Http2Stream, block: Uint8Array, endStream: boolean): void {
    if (this.closed) return;
    this.productiveFrames += 1;
    const ended = endStream ? Flag.endStream : 0;
    const max = this.frameBytesMax;
    if (block.length <= max) {
      this.#head(block.length, FrameType.headers, Flag.endHeaders | ended, stream.id);
      this.output.put(block);
    } else {
      // A copy, because the output does not copy large buffers and the encoder reuses its buffer.
      const whole = Uint8Array.prototype.slice.call(block);
      for (let at = 0; at < whole.length; at += max) {
        const end = at + max < whole.length ? at + max : whole.length;
        const last = end === whole.length ? Flag.endHeaders : 0;
        if (at === 0) this.#head(end - at, FrameType.headers, last | ended, stream.id);
        else this.#head(end - at, FrameType.continuation, last, stream.id);
        this.output.put(whole.subarray(at, end));
      }
    }
    this.#owner.wantFlush();
    if (endStream) this.#localEnd(stream);
  }

  headers(stream: Http2Stream, fields: FieldPairs, endStream: boolean): void {
    if (this.closed) return;
    const block = this.encoder.encode(fields);
    // A copy of long blocks, because the output does not copy them and the encoder reuses its buffer.
    this.headerBlock(stream, block.length > 1024 ? Uint8Array.prototype.slice.call(block) : block, endStream);
  }

  /**
   * Sends one message with its length prefix. If the windows are full, the message waits in the stream.
   *
   * @returns false if the writer should wait for `takeDrain`.
   */
  message(stream: Http2Stream, parts: readonly Uint8Array[], length: number, endStream: boolean): boolean {
    if (this.closed || stream.localClosed) return true;
    const total = messagePrefixBytes + length;
    if (this.canSendNow(stream, length)) {
      this.productiveFrames += 1;
      const buffer = this.output.room(frameHeaderBytes + messagePrefixBytes);
      const at = this.output.advance(frameHeaderBytes + messagePrefixBytes);
      putFrameHeader(buffer, at, total, FrameType.data, endStream ? Flag.endStream : 0, stream.id);
      buffer[at + 9] = 0;
      putUint32(buffer, at + 10, length);
      for (let i = 0; i < parts.length; i++) this.output.put(parts[i] as Uint8Array);
      this.#useWindow(stream, total);
      this.#owner.wantFlush();
      if (endStream) this.#localEnd(stream);
      return true;
    }
    const prefix = Buffer.allocUnsafe(messagePrefixBytes);
    prefix[0] = 0;
    putUint32(prefix, 1, length);
    const from = stream.pending.push(prefix) - 1;
    for (const part of parts) if (part.length > 0) stream.pending.push(part);
    return this.#enqueue(stream, from, total, endStream);
  }

  /** Sends bytes without a prefix, for HTTP bodies. Returns the same as `message`. */
  data(stream: Http2Stream, bytes: Uint8Array, endStream: boolean): boolean {
    if (this.closed || stream.localClosed) return true;
    const from = stream.pending.length;
    if (bytes.length > 0) stream.pending.push(bytes);
    return this.#enqueue(stream, from, bytes.length, endStream);
  }

  /** Sends trailers after all data of the stream. They end the stream. */
  trailers(stream: Http2Stream, fields: FieldPairs): void {
    if (this.closed || stream.localClosed) return;
    if (stream.pendingBytes === 0) {
      this.headers(stream, fields, true);
      return;
    }
    stream.ending = "trailers";
    stream.endFields = fields;
  }

  /** Returns how many bytes the stream may send. Negative if the peer has reduced its window. */
  windowOf(stream: Http2Stream): number {
    return this.#initialWindow + stream.sendWindowChange;
  }

  /** Changes the peer's flow-control window of all streams, also of new ones. Then call `startTurn` in each turn. */
  setInitialWindow(bytes: number): void {
    if (bytes > this.#initialWindow) this.#resuming = this.#blocked.values();
    this.#initialWindow = bytes;
  }

  /** Continues to send waiting data. Call it once a turn, after each `wantFlush`. */
  startTurn(): void {
    this.#framesLeft = streamsPerTurn;
    if (this.#resuming !== undefined) this.#resumeBlocked(this.#resuming);
    this.pump();
  }

  /** Resumes the streams whose window has opened because the initial window has changed. */
  #resumeBlocked(blocked: Iterator<Http2Stream>): void {
    for (let i = 0; i < streamsPerTurn; i++) {
      const next = blocked.next();
      if (next.done === true) {
        this.#resuming = undefined;
        return;
      }
      this.resume(next.value);
    }
    this.#owner.wantFlush();
  }

  /** Tells whether a message of `length` bytes can be sent immediately. */
  canSendNow(stream: Http2Stream, length: number): boolean {
    return stream.pendingBytes === 0 && this.#fits(stream, messagePrefixBytes + length);
  }

  #fits(stream: Http2Stream, total: number): boolean {
    if (total > this.frameBytesMax) return false;
    if (total > this.windowOf(stream) || total > this.connectionWindow) return false;
    return this.output.unsentBytes < unsentBytesMax;
  }

  #useWindow(stream: Http2Stream, bytes: number): void {
    stream.sendWindowChange -= bytes;
    this.connectionWindow -= bytes;
  }

  /** @param from the index of the first new part in `stream.pending`. */
  #enqueue(stream: Http2Stream, from: number, bytes: number, endStream: boolean): boolean {
    stream.pendingBytes += bytes;
    this.#countParts(stream.pending, from, 1);
    if (endStream) stream.ending = "data";
    this.resume(stream);
    this.pump();
    if (stream.pendingBytes <= streamPendingBytesMax) return true;
    stream.wantsDrain = true;
    return false;
  }

  /** Puts the stream into the queue if it has something to send and an open window. */
  resume(stream: Http2Stream): void {
    if (stream.queued || stream.localClosed) return;
    if (stream.pendingBytes > 0 && this.windowOf(stream) <= 0) {
      this.#blocked.add(stream);
      return;
    }
    if (this.#blocked.size > 0) this.#blocked.delete(stream);
    if (stream.pendingBytes === 0 && stream.ending !== "data") return;
    stream.queued = true;
    this.#queue.add(stream);
  }

  /** Sends one frame of each stream in turn, until the windows or the output are full. The rest follows in later turns. */
  pump(): void {
    // Streams that are added meanwhile come last.
    for (const stream of this.#queue) {
      if (this.closed || this.output.unsentBytes >= unsentBytesMax) return;
      if (this.connectionWindow <= 0 && stream.pendingBytes > 0) return;
      if (this.#framesLeft === 0) {
        this.#owner.wantFlush();
        return;
      }
      this.#framesLeft -= 1;
      this.#leaveQueue(stream);
      this.#sendFrame(stream);
    }
  }

  #leaveQueue(stream: Http2Stream): void {
    stream.queued = false;
    this.#queue.delete(stream);
  }

  /** Tells whether only open streams wait to send. For tests. */
  get isQueueValid(): boolean {
    for (const stream of [...this.#queue, ...this.#blocked]) if (stream.localClosed) return false;
    return true;
  }

  #sendFrame(stream: Http2Stream): void {
    let length = stream.pendingBytes < this.frameBytesMax ? stream.pendingBytes : this.frameBytesMax;
    const window = this.windowOf(stream);
    if (length > 0 && window <= 0) {
      this.#blocked.add(stream);
      return;
    }
    if (length > 0 && length > window) length = window;
    if (length > this.connectionWindow) length = this.connectionWindow;
    if (length < 0 || (length === 0 && stream.pendingBytes > 0)) return;
    const last = length === stream.pendingBytes && stream.ending === "data";
    this.productiveFrames += 1;
    this.#head(length, FrameType.data, last ? Flag.endStream : 0, stream.id);
    this.#takePending(stream, length);
    this.#useWindow(stream, length);
    this.#owner.wantFlush();
    if (stream.pendingBytes > 0) {
      this.resume(stream);
    } else if (last) {
      this.#localEnd(stream);
      return;
    } else if (stream.ending === "trailers") {
      this.headers(stream, stream.endFields ?? [], true);
      return;
    }
    if (stream.wantsDrain && stream.pendingBytes <= streamPendingBytesMax / 2) {
      stream.wantsDrain = false;
      stream.takeDrain();
    }
  }

  /** Moves `length` bytes from the stream to the output. */
  #takePending(stream: Http2Stream, length: number): void {
    const { pending } = stream;
    let left = length;
    let copiedBytes = 0;
    while (left > 0) {
      const part = pending[stream.pendingAt] as Uint8Array;
      const from = stream.pendingOffset;
      const take = part.length - from < left ? part.length - from : left;
      this.output.put(take === part.length ? part : part.subarray(from, from + take));
      left -= take;
      stream.pendingOffset = from + take;
      if (stream.pendingOffset < part.length) break;
      pending[stream.pendingAt++] = emptyBytes;
      stream.pendingOffset = 0;
      if (part.length <= copiedBytesMax) copiedBytes += part.length;
      else {
        this.leaving.push(part);
        this.#unflushedParts += 1;
      }
    }
    stream.pendingBytes -= length;
    stream.takenBytes += length;
    if (copiedBytes > 0) this.#owner.onUnread(-copiedBytes);
    if (stream.pendingAt === pending.length) {
      pending.length = 0;
      stream.pendingAt = 0;
    } else if (stream.pendingAt > 64) {
      pending.splice(0, stream.pendingAt);
      stream.pendingAt = 0;
    }
  }

  /** Drops all unsent data of the stream. */
  dropPending(stream: Http2Stream): void {
    stream.localClosed = true;
    if (stream.queued) this.#leaveQueue(stream);
    if (this.#blocked.size > 0) this.#blocked.delete(stream);
    this.#countParts(stream.pending, stream.pendingAt, -1);
    stream.pending.length = 0;
    stream.pendingAt = 0;
    stream.pendingOffset = 0;
    stream.pendingBytes = 0;
  }

  #localEnd(stream: Http2Stream): void {
    stream.localClosed = true;
    if (stream.queued) this.#leaveQueue(stream);
    this.#owner.onLocalEnd(stream);
  }

  /** Sends the remaining output, then half-closes the socket. */
  end(): void {
    if (this.closed) return;
    this.flush();
    this.closed = true;
    if (!this.#socket.destroyed) this.#socket.end();
  }
}
