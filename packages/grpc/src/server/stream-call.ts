/** A streaming call on the server, with backpressure in both directions. */
import { budgets, Status, TurnBudget } from "@quorate/base";
import { GrowingBuffer } from "../growing-buffer.ts";
import { totalBytes } from "../parts.ts";
import type { ServerStream } from "./calls.ts";
import { GrpcStream } from "./grpc-stream.ts";
import type { GrpcStreamHandler } from "./routes.ts";

const noBytes: Buffer = Buffer.alloc(0);

export class GrpcStreamCall extends GrpcStream implements ServerStream {
  override readonly isStream: boolean = true;
  #messageListener: ((message: Uint8Array) => void) | undefined = undefined;
  #halfCloseListener: (() => void) | undefined = undefined;
  #drainListener: (() => void) | undefined = undefined;
  #paused = false;
  /**
   * Data that waits for the handler: what is processed next, and what was received after it. Its bytes are not returned to
   * the flow-control window yet. It is not cut into messages before the handler can take them, because a hundred thousand
   * small ones would keep the garbage collector busy.
   */
  #next: Buffer = noBytes;
  /** The processed part of `#next`. All of it stays in memory until its end. */
  #nextAt = 0;
  readonly #later: GrowingBuffer = new GrowingBuffer();
  /** The time that is left while messages that have waited are delivered. */
  #delivery: TurnBudget | undefined;
  /** True until the messages that have waited are delivered, or the handler pauses again. */
  #isDelivering = false;
  /** Bytes of the messages that the handler keeps. */
  #handlerBytes = 0;
  #halfClosed = false;
  #halfCloseTold = false;

  /** Calls the handler. Called once. */
  start(handler: GrpcStreamHandler): void {
    this.running = true;
    handler(this);
  }

  // Called by the connection

  /** Whether the handler cannot take the next message yet. */
  get isBusy(): boolean {
    return this.#paused || this.#messageListener === undefined || this.#delivery?.isOver === true;
  }

  takeData(bytes: Buffer, start: number, end: number): void {
    if (this.answered) return;
    const at = this.#isWaiting ? start : this.gather(bytes, start, end);
    if (this.answered) return;
    if (at > start) this.session.consumed(this, at - start);
    if (at === end) return;
    this.#later.append(bytes, at, end, this.session.streamWindowBytes);
    this.keep(end - at);
  }

  get #isWaiting(): boolean {
    return this.#next.length + this.#later.length > 0;
  }

  takeMessage(message: Uint8Array): void {
    if (this.answered) return;
    this.session.server.stats.messagesReceived += 1;
    this.session.server.settings.observer.streamReceived?.(this, message);
    this.#messageListener?.(message);
  }

  holdRequest(bytes: number): void {
    this.keep(bytes - this.#handlerBytes);
    this.#handlerBytes = bytes;
  }

  takeEnd(): void {
    if (this.answered) return;
    this.#halfClosed = true;
    this.#deliver();
  }

  protected override release(): void {
    super.release();
    this.#next = noBytes;
    this.#nextAt = 0;
    this.#later.drop();
  }

  takeDrain(): void {
    if (!this.answered) this.#drainListener?.();
  }

  #deliver(): void {
    // The handler may call `resume` while it takes a message.
    if (this.answered || this.#isDelivering) return;
    if (!this.#isWaiting) this.#tellHalfClose();
    else if (!this.isBusy) {
      this.#isDelivering = true;
      // Thousands of streams can continue in one turn.
      this.session.scheduler.clients.start(() => this.#deliverSome(), this.peer);
    }
  }

  #deliverSome(): void {
    this.#delivery = new TurnBudget(this.session.clock, budgets.delivery);
    try {
      while (this.#isWaiting && !this.isBusy && !this.answered) this.#deliverNext();
    } finally {
      this.#delivery = undefined;
      this.#isDelivering = this.#isWaiting && !this.isBusy && !this.answered;
    }
    if (this.#isDelivering) this.session.scheduler.clients.continue(() => this.#deliverSome(), this.peer);
    else this.#deliver();
  }

  #tellHalfClose(): void {
    if (!this.#halfClosed || this.#halfCloseTold) return;
    if (!this.atBoundary) this.refuse(Status.internal, "unexpected EOF");
    else if (!this.#paused && this.#halfCloseListener !== undefined) {
      this.#halfCloseTold = true;
      this.#halfCloseListener();
    }
  }

  #deliverNext(): void {
    if (this.#next.length === 0) this.#next = this.#later.take();
    const { length } = this.#next;
    this.#nextAt = this.gather(this.#next, this.#nextAt, length, Number.POSITIVE_INFINITY);
    if (this.answered || this.#nextAt < length) return;
    this.#next = noBytes;
    this.#nextAt = 0;
    this.keep(-length);
    this.session.consumed(this, length);
  }

  // Called by the handler

  onMessage(listener: (message: Uint8Array) => void): void {
    this.#messageListener = listener;
    this.#deliver();
  }

  onHalfClose(listener: () => void): void {
    this.#halfCloseListener = listener;
    this.#deliver();
  }

  onDrain(listener: () => void): void {
    this.#drainListener = listener;
  }

  pause(): void {
    this.#paused = true;
  }

  resume(): void {
    this.#paused = false;
    this.#deliver();
  }

  sendHeaders(): void {
    if (!this.answered) this.sendHead();
  }

  write(message: Uint8Array | readonly Uint8Array[]): boolean {
    if (this.answered) return true;
    this.sendHead();
    this.session.server.stats.messagesSent += 1;
    const parts = message instanceof Uint8Array ? [message] : message;
    const bytes = totalBytes(parts);
    this.session.server.settings.observer.streamSent?.(this, bytes);
    return this.session.sender.message(this, parts, bytes, false);
  }

  end(): void {
    if (!this.beginAnswer(Status.ok)) return;
    this.sendHead();
    this.sendOk();
  }
}
