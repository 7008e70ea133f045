/**
 * One call of the client. A call can outlive its stream: it waits while there is no connection, and it is sent again if
 * the server certainly has not processed it.
 */
import { type Clock, Status } from "@quorate/base";
import { type DeadlineWheel, type Expiring, formatTimeout } from "../deadline.ts";
import type { FieldPairs } from "../h2/hpack-encoder.ts";
import type { Metadata } from "../metadata.ts";
import { totalBytes } from "../parts.ts";
import type { GrpcCallOptions } from "./options.ts";
import type { ClientSession } from "./session.ts";
import { type CallStatus, localStatus } from "./status.ts";
import type { AttemptSink, ClientStream } from "./stream.ts";

/** A streaming call, as its caller uses it. */
export interface ClientCall {
  /** Called once with the response headers. Not called if the server sends only a status. */
  onHeaders(listener: (metadata: Metadata) => void): void;
  /**
   * Called for each message, in order. A message may be a view of a larger chunk of memory, which stays allocated as
   * long as you keep the message.
   */
  onMessage(listener: (message: Uint8Array) => void): void;
  /** Called once, as the last call, also after a failure. */
  onStatus(listener: (status: CallStatus) => void): void;
  /** Called when you can continue to write after `write` returned false. */
  onDrain(listener: () => void): void;
  /**
   * Sends one message. The caller must not change it afterwards.
   *
   * @returns false when the buffers are full. The message is not lost, but wait for `onDrain` before the next one.
   */
  write(message: Uint8Array | readonly Uint8Array[]): boolean;
  /** Half-closes the call: the client sends no more messages. */
  end(): void;
  /** Cancels the call and tells the server. The status is CANCELLED. */
  cancel(): void;
  /** Stops the delivery of messages. When the flow-control window is full, the server stops sending. */
  pause(): void;
  resume(): void;
}

/** Maximum number of attempts. The call fails if the server refuses them all. */
const attemptsMax = 5;
/** Maximum size of the retry buffer. A writer that waits for a connection must pause when it is full. */
const retryBytesMax = 64 * 1024;

/** The part of the client that a call uses. */
export interface GrpcCallOwner {
  readonly clock: Clock;
  readonly deadlines: DeadlineWheel;
  requestFields(path: string): FieldPairs;
  /** Sends the call as soon as a connection has a free stream. */
  submit(call: GrpcClientCall): void;
  onCallEnd(call: GrpcClientCall): void;
}

export class GrpcClientCall implements ClientCall, AttemptSink, Expiring {
  readonly path: string;
  readonly #client: GrpcCallOwner;
  readonly #options: GrpcCallOptions;
  deadlineAtMs: number = Number.POSITIVE_INFINITY;
  wheelSlot = -1;
  wheelNext: Expiring | undefined = undefined;
  wheelPrevious: Expiring | undefined = undefined;
  #stream: ClientStream | undefined = undefined;
  #over = false;
  #attempts = 0;
  #paused = false;
  /** Retry buffer: all messages so far. Undefined when a retry is no longer possible. */
  #retryBuffer: (readonly Uint8Array[])[] | undefined = [];
  #retryBytes = 0;
  #ended = false;
  #wantsDrain = false;
  #headersListener: ((metadata: Metadata) => void) | undefined = undefined;
  #messageListener: ((message: Uint8Array) => void) | undefined = undefined;
  #statusListener: ((status: CallStatus) => void) | undefined = undefined;
  #drainListener: (() => void) | undefined = undefined;
  #status: CallStatus | undefined = undefined;
  readonly #onAbort = (): void => this.cancel();

  constructor(client: GrpcCallOwner, path: string, options: GrpcCallOptions) {
    this.#client = client;
    this.path = path;
    this.#options = options;
    if (options.timeoutMs !== undefined) {
      this.deadlineAtMs = client.clock.nowMs() + options.timeoutMs;
      client.deadlines.add(this);
    }
    options.signal?.addEventListener("abort", this.#onAbort, { once: true });
  }

  get waitsForReady(): boolean {
    return this.#options.waitForReady === true;
  }

  get isOver(): boolean {
    return this.#over;
  }

  // Called by the connection

  /** Starts an attempt on this session, and sends the messages that were written so far. */
  begin(session: ClientSession): void {
    this.#attempts += 1;
    const fields = [...this.#client.requestFields(this.path)];
    if (this.deadlineAtMs !== Number.POSITIVE_INFINITY) {
      fields.push("grpc-timeout", formatTimeout(this.deadlineAtMs - this.#client.clock.nowMs()));
    }
    if (this.#options.metadata !== undefined) fields.push(...this.#options.metadata.pairs());
    const stream = session.open(fields, this);
    this.#stream = stream;
    if (this.#paused) stream.pause();
    const kept = this.#retryBuffer ?? [];
    let drained = true;
    for (let i = 0; i < kept.length; i++) {
      const parts = kept[i] as readonly Uint8Array[];
      drained = session.sender.message(stream, parts, totalBytes(parts), this.#ended && i === kept.length - 1);
    }
    if (this.#ended && kept.length === 0) session.sender.data(stream, noBytes, true);
    // A stream that writes much cannot be retried, because this would need too much memory.
    if (!this.#ended && this.#retryBytes > retryBytesMax) this.#retryBuffer = undefined;
    if (this.#wantsDrain && drained) this.takeDrain();
  }

  /** Ends the call with a status that the client itself has created. */
  fail(code: number, message: string): void {
    this.takeStatus(localStatus(code, message));
  }

  takeHeaders(metadata: Metadata): void {
    if (this.#options.isRead !== true) this.#retryBuffer = undefined;
    this.#headersListener?.(metadata);
  }

  /** Lets the response wait until `continueResponse`. */
  protected pauseResponse(): void {
    if (this.#options.isRead !== true) return;
    // Otherwise the server would have to keep the response. It is better to send the request again.
    this.#stream?.cancel();
    this.#stream = undefined;
  }

  protected continueResponse(): void {
    if (this.#over) return;
    if (this.#stream === undefined) this.#client.submit(this);
    else this.#stream.receiveLarge();
  }

  takeMessage(message: Uint8Array): void {
    this.#messageListener?.(message);
  }

  takeStatus(given: CallStatus): void {
    if (this.#over) return;
    // At the deadline, the server cancels the stream. This can arrive before the client's own timer fires.
    const late = given.code === Status.canceled && this.#client.clock.nowMs() >= this.deadlineAtMs;
    const status = late ? localStatus(Status.deadlineExceeded, "context deadline exceeded") : given;
    this.#over = true;
    this.#retryBuffer = undefined;
    this.#stream = undefined;
    this.#client.deadlines.remove(this);
    this.#client.onCallEnd(this);
    this.#options.signal?.removeEventListener("abort", this.#onAbort);
    this.#status = status;
    this.onOver(status);
  }

  /** Reports the status to the caller. */
  protected onOver(status: CallStatus): void {
    this.#statusListener?.(status);
  }

  takeDrain(): void {
    this.#wantsDrain = false;
    if (!this.#over) this.#drainListener?.();
  }

  takeUnprocessed(reason: string): void {
    this.#stream = undefined;
    if (this.#retryBuffer === undefined || this.#attempts >= attemptsMax) this.fail(Status.unavailable, reason);
    else this.#client.submit(this);
  }

  onDeadline(): void {
    this.#drop(Status.deadlineExceeded, "context deadline exceeded");
  }

  #drop(code: number, message: string): void {
    if (this.#over) return;
    this.#stream?.cancel();
    this.fail(code, message);
  }

  // Called by the caller

  onHeaders(listener: (metadata: Metadata) => void): void {
    this.#headersListener = listener;
  }

  onMessage(listener: (message: Uint8Array) => void): void {
    this.#messageListener = listener;
  }

  onStatus(listener: (status: CallStatus) => void): void {
    this.#statusListener = listener;
    if (this.#status !== undefined) listener(this.#status);
  }

  onDrain(listener: () => void): void {
    this.#drainListener = listener;
  }

  write(message: Uint8Array | readonly Uint8Array[]): boolean {
    return this.#write(message instanceof Uint8Array ? [message] : message, false);
  }

  /** Sends the only message of a unary call, and half-closes the call. */
  writeOnly(message: Uint8Array | readonly Uint8Array[]): void {
    this.#ended = true;
    this.#write(message instanceof Uint8Array ? [message] : message, true);
  }

  #write(parts: readonly Uint8Array[], last: boolean): boolean {
    if (this.#over || (this.#ended && !last)) return true;
    const length = totalBytes(parts);
    if (this.#retryBuffer !== undefined) {
      this.#retryBuffer.push(parts);
      this.#retryBytes += length + 5;
    }
    const stream = this.#stream;
    if (stream !== undefined) {
      if (!last && this.#retryBytes > retryBytesMax) this.#retryBuffer = undefined;
      return stream.session.sender.message(stream, parts, length, last);
    }
    if (this.#retryBytes <= retryBytesMax) return true;
    this.#wantsDrain = true;
    return false;
  }

  end(): void {
    if (this.#over || this.#ended) return;
    this.#ended = true;
    const stream = this.#stream;
    if (stream !== undefined) stream.session.sender.data(stream, noBytes, true);
  }

  cancel(): void {
    this.#drop(Status.canceled, "context canceled");
  }

  pause(): void {
    this.#paused = true;
    this.#stream?.pause();
  }

  resume(): void {
    this.#paused = false;
    this.#stream?.resume();
  }
}

const noBytes = new Uint8Array(0);
