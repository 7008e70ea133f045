/**
 * The lifecycle of one HTTP/2 connection: its socket and its streams, from opening to closing.
 *
 * ```
 *   open ──shutdown()──► draining ──last stream ends──► closing ──socket ends or 1 s──► closed
 *     └──────fail(code): GOAWAY, all streams cut off──────┘
 * ```
 *
 * If the peer breaks the protocol, it gets a GOAWAY with the error code. Then the socket closes, even if the peer does
 * not read.
 */
import { budgets, type Clock, closedReason, IntegerMap, type Scheduler, TurnBudget } from "@quorate/base";
import type { Socket } from "node:net";
import { type ClosedBy, ClosedStreams } from "./closed-streams.ts";
import { FloodGuard, type FloodLimits } from "./flood-guard.ts";
import { FrameReader, type FrameSink } from "./frame-reader.ts";
import { ConnectionError, defaultWindow, ErrorCode, SettingId } from "./frames.ts";
import { Sender, type SenderOwner } from "./sender.ts";
import type { SocketReadQueue, SocketReceiver } from "./socket-read-queue.ts";
import type { Http2Stream } from "./stream.ts";
import type { Flushable, TurnFlusher } from "./turn.ts";

export interface Http2SessionOptions {
  readonly scheduler: Scheduler;
  readonly flusher: TurnFlusher;
  /** Decides when received data is processed. Without it, this happens immediately. */
  readonly readQueue?: SocketReadQueue;
  /** Flow-control window of each stream: bytes that the peer may send before they are consumed. */
  readonly streamWindowBytes: number;
  /** Flow-control window for all streams together. */
  readonly connectionWindowBytes: number;
  readonly headerBytesMax: number;
  readonly flood: FloodLimits;
  /** When the peer leaves more output than this unread, the connection stops reading from the peer. */
  readonly unsentBytesMax: number;
}

export type SessionState = "open" | "draining" | "closing" | "closed";

/** Peers choose the IDs of their streams. */
const secret = Math.floor(Math.random() * 2 ** 31);
/** Time for the peer to close its side after GOAWAY. */
const lingerMs = 1000;
/** What can be on its way when a stream is reset: a message, the end of the stream, a window update and a reset. */
const crossingFrames = 4;

export abstract class Http2Connection implements FrameSink, SenderOwner, Flushable, SocketReceiver {
  readonly socket: Socket;
  readonly sender: Sender;
  readonly clock: Clock;
  readonly scheduler: Scheduler;
  readonly streamWindowBytes: number;
  readonly streams: IntegerMap<Http2Stream> = new IntegerMap(secret);
  protected readonly options: Http2SessionOptions;
  protected readonly reader: FrameReader = new FrameReader(this);
  protected readonly closedStreams: ClosedStreams = new ClosedStreams();
  protected readonly guard: FloodGuard;
  protected state: SessionState = "open";
  /** The highest stream that the peer has opened. */
  protected lastPeerStream = 0;
  /** True if data has arrived since the last keepalive check, which resets it. */
  hasNewData = false;
  bytesRead = 0;
  /** Bytes received after the end of this side. */
  #droppedBytes = 0;
  #flushWanted = false;
  /** True while reading is paused because the peer does not read its responses. */
  #stuck = false;
  /** True while reading is paused because the last chunk still waits in the read queue. */
  #queued = false;

  constructor(socket: Socket, options: Http2SessionOptions) {
    this.socket = socket;
    this.options = options;
    this.scheduler = options.scheduler;
    this.clock = options.scheduler.clock;
    this.streamWindowBytes = options.streamWindowBytes;
    this.sender = new Sender(socket, this);
    this.guard = new FloodGuard(options.flood, this.clock);
    socket.setNoDelay(true);
    const { readQueue } = options;
    const take = (chunk?: Buffer): void =>
      readQueue === undefined ? this.receive(chunk) : readQueue.push(this, chunk);
    socket.on("data", take);
    socket.on("drain", () => this.#onDrain());
    const end = (reason: string): void => {
      readQueue?.onSocketEvent();
      this.#onSocketEnd(reason);
    };
    socket.on("error", (error) => end(error.message));
    socket.on("end", () => take());
    socket.on("close", () => end(closedReason));
  }

  abstract onFrame(type: number, flags: number, streamId: number, bytes: Buffer, start: number, end: number): void;
  abstract onDataStart(flags: number, streamId: number, length: number): void;
  abstract onDataPiece(bytes: Buffer, start: number, end: number): void;
  abstract onDataEnd(): void;
  /** Called when a stream has ended or was reset. */
  protected abstract onStreamClosed(stream: Http2Stream, by: ClosedBy): void;
  /** Called when this side has ended the stream before the peer has. */
  protected abstract onEarlyEnd(stream: Http2Stream): void;
  /** Called once, after the socket has closed and all streams have ended. */
  protected abstract onClosed(reason: string): void;

  /** Processes received data. Undefined means that the peer has closed its side. */
  receive(chunk: Buffer | undefined): void {
    if (chunk === undefined) {
      this.onPeerEnd();
      return;
    }
    if (this.state === "closing") this.#drop(chunk.length);
    if (this.state === "closing" || this.state === "closed") return;
    this.hasNewData = true;
    this.bytesRead += chunk.length;
    try {
      const end = this.reader.feed(chunk);
      if (end < chunk.length) this.#putBack(chunk.subarray(end));
    } catch (error) {
      if (!(error instanceof ConnectionError)) throw error;
      this.fail(error.code, error.message);
      return;
    }
    if (this.sender.output.unsentBytes > this.options.unsentBytesMax && !this.#stuck) {
      this.flushTurn();
      if (this.socket.writableLength === 0) return;
      this.#stuck = true;
      this.socket.pause();
    }
  }

  #putBack(rest: Buffer): void {
    // The rest counts when it is received again.
    this.bytesRead -= rest.length;
    this.options.readQueue?.putBack(this, rest);
  }

  /**
   * Called after data that may have taken long to process. If the turn has taken too long, the rest of the received data
   * waits for a later one.
   */
  onExpensiveData(): void {
    if (this.options.readQueue?.isOverdue === true) this.reader.pause();
  }

  /** A peer that obeys flow control has no more than one window of data on its way when it learns of the end. */
  #drop(bytes: number): void {
    this.#droppedBytes += bytes;
    if (this.#droppedBytes > this.options.connectionWindowBytes) this.socket.destroy();
  }

  pauseReading(): void {
    this.#queued = true;
    this.socket.pause();
  }

  resumeReading(): void {
    this.#queued = false;
    if (!this.#stuck) this.socket.resume();
  }

  // Streams

  /** Resets a stream because the peer made an error, and tells the stream. An attacker may provoke many such resets. */
  abortStream(stream: Http2Stream, code: number, reason: string): void {
    if (!this.streams.has(stream.id)) return;
    if (this.guard.countFault()) {
      this.fail(ErrorCode.enhanceYourCalm, "too many streams with faults");
      return;
    }
    this.resetStream(stream, code);
    stream.takeReset(code, reason, false);
  }

  /** Resets a stream without telling it. */
  resetStream(stream: Http2Stream, code: number): void {
    if (!this.streams.has(stream.id)) return;
    this.sendReset(stream.id, code);
    this.sender.dropPending(stream);
    this.remove(stream, "us");
  }

  protected sendReset(streamId: number, code: number): void {
    if (!this.sender.closed) this.sender.reset(streamId, code);
    this.guard.expect(crossingFrames);
  }

  onLocalEnd(stream: Http2Stream): void {
    if (stream.remoteClosed) this.remove(stream, "both");
    else this.onEarlyEnd(stream);
  }

  onUnread(_change: number): void {
    // Only servers limit the memory for unread responses.
  }

  onLargePart(_part: Uint8Array, _change: 1 | -1): void {
    // See `onUnread`.
  }

  protected remove(stream: Http2Stream, by: "us" | "peer" | "both"): void {
    if (!this.streams.delete(stream.id)) return;
    this.closedStreams.add(stream.id, by);
    if (by === "both") this.guard.onProgress();
    this.onStreamClosed(stream, by);
    if (this.state === "draining" && this.streams.size === 0 && this.mayFinish()) this.finish();
  }

  /** Tells whether a draining connection without streams may close. */
  protected mayFinish(): boolean {
    return true;
  }

  // Closing

  /** Sends the settings, and extends the flow-control window of the connection. */
  protected announce(settings: readonly (readonly [number, number])[]): void {
    this.sender.settings([[SettingId.initialWindowSize, this.streamWindowBytes], ...settings]);
    const more = this.options.connectionWindowBytes - defaultWindow;
    if (more > 0) this.sender.windowUpdate(0, more);
  }

  /** Closes the connection because the peer broke the protocol. GOAWAY tells it why. */
  fail(code: number, message: string): void {
    if (this.state === "closing" || this.state === "closed") return;
    this.sender.goAway(this.lastPeerStream, code, message);
    this.finish();
    this.#dropStreams(code, message);
  }

  /** Sends the remaining output and half-closes the socket. Destroys it if the peer does not close its side in time. */
  protected finish(): void {
    if (this.state === "closing" || this.state === "closed") return;
    this.state = "closing";
    this.reader.stop();
    this.sender.end();
    // Keep reading, and drop the data. The kernel answers unread data with a TCP reset, which could destroy the GOAWAY.
    this.socket.resume();
    const linger = this.clock.startTimer(lingerMs, () => this.socket.destroy());
    this.socket.once("close", () => linger.cancel());
  }

  protected onPeerEnd(): void {
    if (this.state === "closed") return;
    this.finish();
    this.#dropStreams(ErrorCode.cancel, "the peer closed the connection");
    // All output has been sent, so there is nothing to wait for.
    if (this.socket.writableLength === 0) this.socket.destroy();
  }

  #onSocketEnd(reason: string): void {
    if (this.state === "closed") return;
    this.state = "closed";
    this.reader.stop();
    this.sender.close();
    this.socket.destroy();
    this.#dropStreams(ErrorCode.cancel, reason, () => this.onClosed(reason));
  }

  /** Ends all streams. If there are thousands, this takes several turns, because their handlers have work to do. */
  #dropStreams(code: number, reason: string, onDone: () => void = () => undefined): void {
    const streams = this.streams.values();
    const dropSome = (): void => {
      const budget = new TurnBudget(this.clock, budgets.slice);
      do {
        const stream = streams.pop();
        if (stream === undefined) {
          onDone();
          return;
        }
        // Another reason for the end may have dropped it meanwhile.
        if (!this.streams.has(stream.id)) continue;
        this.sender.dropPending(stream);
        this.remove(stream, "us");
        stream.takeReset(code, reason, true);
      } while (!budget.isOver);
      this.scheduler.clients.continue(dropSome);
    };
    dropSome();
  }

  // Turns

  /** @param isResponse whether a caller waits for this output. */
  wantFlush(isResponse = false): void {
    if (this.#flushWanted) return;
    this.#flushWanted = true;
    this.options.flusher.add(this, isResponse);
  }

  flushTurn(): void {
    this.#flushWanted = false;
    if (this.sender.closed) return;
    this.sender.flush();
    this.sender.startTurn();
  }

  #onDrain(): void {
    if (this.#stuck) {
      this.#stuck = false;
      if (!this.#queued) this.socket.resume();
    }
    this.sender.pump();
  }
}
