/**
 * The common part of unary and streaming calls on the server.
 *
 * ```
 *   open ──respond, end, fail──► answered
 *     └──reset, deadline, connection lost──► cancelled (responses are dropped)
 * ```
 */
import {
  type CancelReason,
  type Clock,
  type EvictingMemoryBudget,
  type FailDetails,
  type Scheduler,
  type SharedMemoryBudget,
  Status,
} from "@quorate/base";
import type { DeadlineWheel, Expiring } from "../deadline.ts";
import type { FieldPairs, RepeatedBlock } from "../h2/hpack-encoder.ts";
import type { HeaderList } from "../h2/hpack-decoder.ts";
import type { Sender } from "../h2/sender.ts";
import { Http2Stream, type StreamSession } from "../h2/stream.ts";
import type { GrpcResponseLimiter } from "./response-limiter.ts";
import type { OpenCalls } from "./open-calls.ts";
import { MessageReader, type MessageFault, type MessageSink } from "../message-reader.ts";
import { Metadata } from "../metadata.ts";
import { encodeGrpcMessage } from "../status.ts";
import type { CallBase, IncompleteRequest } from "./calls.ts";
import type { GrpcServerObserver } from "./options.ts";
import type { RemoteEnd } from "./peer.ts";
import { noTimeout, type RequestHead } from "./request-head.ts";

/** Header fields at the start and the end of a successful call. */
export const responseFields: FieldPairs = [":status", "200", "content-type", "application/grpc"];
export const okFields: FieldPairs = ["grpc-status", "0"];

/** `beforeDeadline` is called this long before a deadline, but not before three quarters of the timeout are over. */
export const deadlineNoticeMs = 250;

/** The part of the server that calls use. */
export interface GrpcStreamServer {
  readonly openCalls: OpenCalls;
  readonly answers: GrpcResponseLimiter;
  readonly incoming: EvictingMemoryBudget<IncompleteRequest>;
  readonly requests: SharedMemoryBudget;
  /** The number of unary calls whose handlers have not ended. */
  runningCalls: number;
  readonly stats: { messagesReceived: number; messagesSent: number };
  readonly beforeDeadline: ((call: CallBase) => FailDetails | undefined) | undefined;
  readonly settings: { readonly observer: GrpcServerObserver };
  callEnded(call: GrpcStream, code: number, responseBytes?: number): void;
}

/** The part of the connection that its calls use. */
export interface CallSession extends StreamSession {
  readonly server: GrpcStreamServer;
  readonly sender: Sender;
  readonly clock: Clock;
  readonly scheduler: Scheduler;
  readonly peer: RemoteEnd;
  readonly deadlines: DeadlineWheel;
  readonly messageBytesMax: number;
  readonly responseBlock: RepeatedBlock;
  readonly okBlock: RepeatedBlock;
  wantFlush(isResponse: boolean): void;
  /** Called after data that may have taken long to process. */
  onExpensiveData(): void;
  /** Returns received bytes to the flow-control windows. */
  consumed(stream: Http2Stream, bytes: number): void;
}

export abstract class GrpcStream extends Http2Stream implements CallBase, Expiring, MessageSink {
  declare readonly session: CallSession;
  readonly head: RequestHead;
  readonly startedMs: number;
  /** When the wheel calls `onDeadline`: first shortly before `deadlineMs`, then at it. */
  deadlineAtMs = 0;
  /** Whether `deadlineAtMs` is the earlier time. */
  #isEarly = true;
  wheelSlot = -1;
  wheelNext: Expiring | undefined = undefined;
  wheelPrevious: Expiring | undefined = undefined;
  user = "";
  cancelled = false;
  /** True if the call has ended with an error. */
  hasFailed = false;
  /** True if the handler has responded or the call was cancelled. */
  protected answered = false;
  /** True after the handler was called. */
  protected running = false;
  /** Defined while the call is cancelled, and its handler does not know it. */
  #endAbandoned: (() => void) | undefined = undefined;
  protected headersSent = false;
  #metadata: Metadata | undefined = undefined;
  #headers: Metadata | undefined = undefined;
  #trailers: Metadata | undefined = undefined;
  #cancelListener: ((reason: CancelReason) => void) | undefined = undefined;
  #cancelReason: CancelReason = "cancelled";
  #reader: MessageReader | undefined = undefined;
  /** Bytes of complete messages that the call keeps. */
  #keptBytes = 0;

  constructor(session: CallSession, id: number, head: RequestHead) {
    super(session, id);
    this.head = head;
    this.startedMs = session.clock.nowMs();
    this.declaredBytes = head.contentLength;
    if (head.timeoutMs !== noTimeout) {
      this.deadlineAtMs = this.startedMs + head.timeoutMs - this.#earlyMs;
      session.deadlines.add(this);
    }
  }

  get path(): string {
    return this.head.path;
  }

  get authority(): string {
    return this.head.authority;
  }

  get deadlineMs(): number | undefined {
    return this.head.timeoutMs === noTimeout ? undefined : this.deadlineAtMs + this.#earlyMs;
  }

  get #earlyMs(): number {
    return this.#isEarly ? Math.min(deadlineNoticeMs, this.head.timeoutMs / 4) : 0;
  }

  get peer(): RemoteEnd {
    return this.session.peer;
  }

  get metadata(): Metadata {
    this.#metadata ??= Metadata.ofFields(this.head.list.fields);
    return this.#metadata;
  }

  get isOver(): boolean {
    return this.answered;
  }

  abstract takeMessage(message: Uint8Array): void;

  // Called by the connection

  /**
   * Processes data that is not exactly one complete message.
   *
   * @param plainBytesMax see `MessageReader.feed`.
   * @returns the end of the processed data.
   */
  protected gather(bytes: Buffer, start: number, end: number, plainBytesMax?: number): number {
    this.#reader ??= new MessageReader(this, this.session.messageBytesMax, this.head.encoding);
    const at = this.#reader.feed(bytes, start, end, plainBytesMax);
    // A small compressed message can be a thousand times as large when it is decompressed.
    if (this.head.encoding !== undefined) this.session.onExpensiveData();
    // A message may have ended the call. Then `release` has already run.
    if (!this.answered) this.#countHeld();
    return at;
  }

  /** Counts messages that cannot be processed yet. @param bytes negative if they are processed now. */
  protected keep(bytes: number): void {
    if (this.answered) return;
    this.#keptBytes += bytes;
    this.#countHeld();
  }

  #countHeld(): void {
    const held = this.#keptBytes + (this.#reader?.heldBytes ?? 0);
    if (held === this.heldBytes) return;
    this.heldBytes = held;
    this.session.server.incoming.set(this, held, this.peer);
  }

  /** True if no incomplete message is buffered. */
  protected get atBoundary(): boolean {
    return this.#reader === undefined || this.#reader.atBoundary;
  }

  refuseIncomplete(): void {
    this.refuse(Status.resourceExhausted, "grpc: clients have too many incomplete requests; try again");
  }

  takeFault(fault: MessageFault): void {
    this.refuse(fault.code, fault.message);
  }

  takeHeaders(_list: HeaderList, _endStream: boolean): void {
    // gRPC requests have no trailers. The session handles the end of the stream.
  }

  takeReset(_code: number, _reason: string, lost: boolean): void {
    this.#cancel(lost ? "connection" : "cancelled");
  }

  onDeadline(): void {
    const waiting = !this.answered;
    const details = waiting && this.running ? this.session.server.beforeDeadline?.(this) : undefined;
    if (waiting && details === undefined && this.#isEarly) {
      this.deadlineAtMs += this.#earlyMs;
      this.#isEarly = false;
      if (this.deadlineAtMs > this.session.clock.nowMs()) {
        this.session.deadlines.add(this);
        return;
      }
    }
    this.#cancel("deadline");
    if (!waiting || this.localClosed) return;
    this.sendStatus(Status.deadlineExceeded, "context deadline exceeded", details);
  }

  #cancel(reason: CancelReason): void {
    if (this.cancelled) return;
    if (this.answered) return this.release();
    this.answered = true;
    this.session.server.callEnded(this, reason === "deadline" ? Status.deadlineExceeded : Status.canceled);
    this.release();
    this.#onCancelled(reason);
  }

  /** Ends the call with an error that its handler does not know about, and tells the handler. */
  protected refuse(code: number, message: string): void {
    if (this.answered) return;
    const listener = this.#cancelListener;
    this.fail(code, message);
    this.#cancelListener = listener;
    this.#onCancelled("cancelled");
  }

  #onCancelled(reason: CancelReason): void {
    this.cancelled = true;
    this.#cancelReason = reason;
    const listener = this.#cancelListener;
    if (listener !== undefined) {
      this.#cancelListener = undefined;
      this.onHandlerEnd();
      listener(reason);
    } else if (this.running) {
      this.#endAbandoned = this.session.server.openCalls.abandon(this.head.list.byteSize, this.peer);
    }
  }

  onCancel(listener: (reason: CancelReason) => void): void {
    if (!this.cancelled) {
      this.#cancelListener = listener;
      return;
    }
    this.#unabandon();
    listener(this.#cancelReason);
  }

  #unabandon(): void {
    if (this.#endAbandoned === undefined) return;
    this.#endAbandoned();
    this.#endAbandoned = undefined;
    this.onHandlerEnd();
  }

  /** Called when the handler has responded, or knows that the call was cancelled. */
  protected onHandlerEnd(): void {
    // Most calls keep nothing for their handlers.
  }

  // Called by the handler

  setHeaders(metadata: Metadata): void {
    this.#headers = merge(this.#headers, metadata);
  }

  setTrailers(metadata: Metadata): void {
    this.#trailers = merge(this.#trailers, metadata);
  }

  fail(code: number, message: string, details?: FailDetails): void {
    if (!this.beginAnswer(code)) return;
    this.sendStatus(code, message, details);
  }

  /** Marks the call as answered. Returns false if the client no longer waits for the response. */
  protected beginAnswer(code: number, responseBytes = 0): boolean {
    if (this.answered) {
      this.#unabandon();
      return false;
    }
    this.answered = true;
    this.#cancelListener = undefined;
    this.session.server.callEnded(this, code, responseBytes);
    this.release();
    this.onHandlerEnd();
    return !this.localClosed;
  }

  /** Removes the call from the deadlines, and frees its buffered bytes. */
  protected release(): void {
    if (this.wheelSlot >= 0) this.session.deadlines.remove(this);
    if (this.heldBytes === 0) return;
    this.heldBytes = 0;
    this.session.server.incoming.release(this);
  }

  protected sendHead(): void {
    if (this.headersSent) return;
    this.headersSent = true;
    const { sender, responseBlock } = this.session;
    if (this.#headers === undefined) {
      sender.headerBlock(this, responseBlock.bytes(sender.encoder), false);
      return;
    }
    sender.headers(this, [...responseFields, ...this.#headers.pairs()], false);
  }

  protected sendOk(): void {
    const { sender, okBlock } = this.session;
    if (this.#trailers !== undefined) sender.trailers(this, [...okFields, ...this.#trailers.pairs()]);
    else if (this.pendingBytes > 0) sender.trailers(this, okFields);
    else sender.headerBlock(this, okBlock.bytes(sender.encoder), true);
  }

  protected sendStatus(code: number, message: string, details: FailDetails | undefined): void {
    this.hasFailed = true;
    if (details?.mayTakeEffect === true) this.sendHead();
    const fields: string[] = [];
    if (!this.headersSent) {
      this.headersSent = true;
      fields.push(...responseFields);
      if (this.#headers !== undefined) fields.push(...this.#headers.pairs());
    }
    fields.push("grpc-status", String(code), "grpc-message", encodeGrpcMessage(message));
    if (details?.statusDetails !== undefined) {
      const bytes = details.statusDetails;
      const padded = Buffer.from(bytes).toString("base64");
      fields.push("grpc-status-details-bin", padded.slice(0, Math.ceil((bytes.length * 4) / 3)));
    }
    if (this.#trailers !== undefined) fields.push(...this.#trailers.pairs());
    this.session.sender.trailers(this, fields);
  }
}

function merge(into: Metadata | undefined, from: Metadata): Metadata {
  const merged = into ?? new Metadata();
  merged.append(from);
  return merged;
}
