/** A unary call on the server. The handler runs when the request is complete. */
import { copyBytes, Status } from "@quorate/base";
import { uint32At } from "../h2/frames.ts";
import { totalBytes } from "../parts.ts";
import type { ServerCall } from "./calls.ts";
import { type CallSession, GrpcStream } from "./grpc-stream.ts";
import type { RequestHead } from "./request-head.ts";
import type { GrpcUnaryHandler } from "./routes.ts";

const noMessage = new Uint8Array(0);
/** Smaller requests are not counted. */
const smallMessageBytes = 1024;
/**
 * A request is a view of the chunk that was received with it, which can be much larger. If more handlers than this run,
 * for example without a leader, further requests get memory of their own.
 */
const sharedChunksMax = 2000;
/** Sent instead of a large response when clients leave too many responses unread. */
const answerDropped =
  "outcome unknown: the server dropped the response because clients leave too many responses unread; the request may have been applied, so check before you retry";
/** Reused for all responses of one part, because the sender does not keep the array. */
const onePart: Uint8Array[] = [noMessage];

export class GrpcUnaryCall extends GrpcStream implements ServerCall {
  readonly #handler: GrpcUnaryHandler;
  message: Uint8Array = noMessage;
  keyCount = 0;
  readType: string | undefined = undefined;
  #messages = 0;
  #keptBytes = 0;
  /** Counted bytes of the request while the handler runs. */
  #requestBytes = 0;
  #isCounted = false;

  constructor(session: CallSession, id: number, head: RequestHead, handler: GrpcUnaryHandler) {
    super(session, id, head);
    this.#handler = handler;
  }

  takeData(bytes: Buffer, start: number, end: number): void {
    if (this.answered) return;
    const length = end - start - 5;
    if (this.#messages === 0 && length >= 0 && bytes[start] === 0 && uint32At(bytes, start + 1) === length) {
      if (this.atBoundary && length <= this.session.messageBytesMax) {
        this.#messages = 1;
        this.message = bytes.subarray(start + 5, end);
        return;
      }
    }
    this.gather(bytes, start, end);
    this.session.consumed(this, end - start);
  }

  takeMessage(message: Uint8Array): void {
    if (this.answered) return;
    this.#messages += 1;
    if (this.#messages > 1) this.fail(Status.internal, "grpc: received more than one message for a unary call");
    else this.message = message;
  }

  /** The request is complete, but the client has not ended its stream. */
  override takeFrameEnd(): void {
    if (this.#keptBytes > 0 || this.message.length === 0) return;
    const message = this.ownMessage();
    if (message.length <= smallMessageBytes) return;
    this.#keptBytes = message.length;
    this.keep(message.length);
  }

  ownMessage(): Uint8Array {
    const { message } = this;
    // A copy, so that a small request does not keep a large chunk allocated.
    if (message.length * 2 < message.buffer.byteLength) this.message = copyBytes(message);
    return this.message;
  }

  forgetMessage(keptBytes: number): void {
    const { requests, openCalls } = this.session.server;
    this.message = noMessage;
    requests.add(-this.#requestBytes, this.peer);
    this.#requestBytes = 0;
    openCalls.grow(this, keptBytes, this.peer);
  }

  takeEnd(): void {
    if (this.answered) return;
    if (this.#keptBytes > 0) this.keep(-this.#keptBytes);
    if (!this.atBoundary) {
      this.fail(Status.internal, "unexpected EOF");
      return;
    }
    if (this.#messages === 0) {
      this.fail(Status.internal, "grpc: received no message for a unary call");
      return;
    }
    if (this.message.length > smallMessageBytes && !this.#countRequest(this.message.length)) return;
    this.running = true;
    this.#isCounted = true;
    const { server } = this.session;
    server.runningCalls += 1;
    if (server.runningCalls > sharedChunksMax) this.ownMessage();
    server.stats.messagesReceived += 1;
    this.#handler(this);
  }

  /** @returns false if the request was refused. */
  #countRequest(bytes: number): boolean {
    if (!this.session.server.requests.tryAdd(bytes, this.peer)) {
      this.fail(Status.resourceExhausted, "grpc: the server processes too many large requests; try again");
      return false;
    }
    this.#requestBytes = bytes;
    return true;
  }

  protected override onHandlerEnd(): void {
    if (this.#isCounted) this.session.server.runningCalls -= 1;
    this.#isCounted = false;
    if (this.#requestBytes === 0) return;
    this.session.server.requests.add(-this.#requestBytes, this.peer);
    this.#requestBytes = 0;
  }

  /** Forgets the request, because the client may read the response much later. */
  protected override release(): void {
    super.release();
    this.message = noMessage;
  }

  takeDrain(): void {
    // A unary call writes only one message, so it never has to wait.
  }

  respond(message: Uint8Array | readonly Uint8Array[], isReserved = false): void {
    const length = message instanceof Uint8Array ? message.length : totalBytes(message);
    if (!isReserved && this.#mustDrop(length)) {
      this.fail(Status.unavailable, answerDropped, { mayTakeEffect: this.readType === undefined });
      return;
    }
    if (!this.beginAnswer(Status.ok, length)) return;
    this.session.wantFlush(true);
    this.sendHead();
    this.session.server.stats.messagesSent += 1;
    const { sender } = this.session;
    if (message instanceof Uint8Array) {
      onePart[0] = message;
      sender.message(this, onePart, length, false);
      onePart[0] = noMessage;
    } else {
      sender.message(this, message, length, false);
    }
    if (!isReserved && this.pendingBytes > 0) this.session.server.answers.addUnreserved(this, this.pendingBytes);
    this.sendOk();
  }

  /** Tells whether the response must be dropped to save memory. Counts it if so. */
  #mustDrop(length: number): boolean {
    const { server, sender } = this.session;
    if (this.answered || this.localClosed || sender.closed || sender.canSendNow(this, length)) return false;
    if (!server.answers.mustDrop(length, this.peer)) return false;
    server.answers.onDrop(this.peer, length);
    return true;
  }
}
