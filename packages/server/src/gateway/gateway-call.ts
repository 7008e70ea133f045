import { Status } from "@quorate/api";
import {
  type Call,
  type CancelReason,
  type Clock,
  emptyBytes,
  type FailDetails,
  type StreamCall,
  type Timer,
  type UnaryCall,
} from "@quorate/base";
import type { Method } from "@quorate/calls";
import type { GrpcServer, GrpcServerObserver, IncompleteRequest } from "@quorate/grpc";
import type { HttpStream, HttpStreamListener } from "../http/http-stream.ts";
import { requestFromJson } from "./from-json.ts";
import { jsonFailure } from "./json-errors.ts";
import { JsonError, type JsonLimits, JsonValues } from "./json-values.ts";
import { Responder, type ResponderParts } from "./responder.ts";
import type { Schema } from "./schema.ts";
import { refuseUnknownFields } from "./unknown-fields.ts";

/** Messages of a stream that are delivered before other work gets its turn. */
const messagesAtOnce = 64;

const sizeOf = (message: Uint8Array | readonly Uint8Array[]): number =>
  message instanceof Uint8Array ? message.length : message.reduce((sum, part) => sum + part.length, 0);

/** What all calls of the gateway share. The memory budgets are those of the gRPC server. */
export interface GatewayParts extends ResponderParts {
  readonly messageBytesMax: number;
  readonly txnOpsMax: number;
  readonly jsonLimits: JsonLimits;
  readonly server: GrpcServer;
  readonly clock: Clock;
  readonly observer: GrpcServerObserver;
}

export interface GatewayRoute {
  readonly method: Method;
  readonly request: Schema;
  readonly response: Schema;
  readonly handler: (call: UnaryCall & StreamCall) => void;
}

/** A call that has arrived as JSON. Its handler gets and sends the same messages as over gRPC. */
export class GatewayCall implements UnaryCall, StreamCall, HttpStreamListener, IncompleteRequest {
  readonly copiesMessages: boolean = true;
  readonly path: string;
  readonly metadata: Call["metadata"];
  readonly peer: Call["peer"];
  readonly deadlineMs: number | undefined;
  message: Uint8Array = emptyBytes;
  cancelled = false;
  readonly #http: HttpStream;
  readonly #route: GatewayRoute;
  readonly #parts: GatewayParts;
  readonly #responder: Responder;
  readonly #startedMs: number;
  readonly #timer: Timer | undefined;
  /** Undefined when no further request counts. */
  #values: JsonValues | undefined;
  #requestBytes = 0;
  /** The size of the request of a unary call, after its handler was called. */
  #handledBytes: number | undefined;
  #isComplete = false;
  #isPaused = false;
  #isReading = false;
  #isOver = false;
  #cancelReason: CancelReason = "cancelled";
  #onCancel: ((reason: CancelReason) => void) | undefined;
  /** Defined while the call is cancelled, and its handler does not know it. */
  #endAbandoned: (() => void) | undefined;
  #onMessage: ((message: Uint8Array) => void) | undefined;
  #onHalfClose: (() => void) | undefined;

  constructor(
    http: HttpStream,
    route: GatewayRoute,
    parts: GatewayParts,
    head: Pick<Call, "metadata" | "peer"> & { readonly timeoutMs: number | undefined },
  ) {
    this.path = route.method.path;
    this.metadata = head.metadata;
    this.peer = head.peer;
    this.#http = http;
    this.#route = route;
    this.#parts = parts;
    this.#responder = new Responder(http, route.response, parts, this.peer);
    this.#values = new JsonValues(parts.jsonLimits);
    this.#startedMs = parts.clock.nowMs();
    if (head.timeoutMs === undefined) return;
    this.deadlineMs = this.#startedMs + head.timeoutMs;
    this.#timer = parts.clock.startTimer(head.timeoutMs, () =>
      this.#refuse(Status.deadlineExceeded, "context deadline exceeded", "deadline"),
    );
  }

  get isStream(): boolean {
    return this.#route.method.kind !== "unary";
  }

  start(): void {
    this.#parts.observer.callStarted?.(this.path, this.isStream);
    if (this.isStream) this.#route.handler(this);
    this.#http.listen(this);
  }

  // Called by the connection

  onData(chunk: Buffer): void {
    this.#values?.push(chunk);
    this.#read();
  }

  onEnd(): void {
    this.#isComplete = true;
    this.#read();
  }

  onDrained(): void {
    this.#responder.drained();
  }

  onClose(): void {
    this.#responder.close();
    if (!this.#isOver && this.#finish(Status.canceled)) this.#cancel("connection");
  }

  refuseIncomplete(): void {
    this.#refuse(Status.resourceExhausted, "grpc: clients have too many incomplete requests; try again");
  }

  #read(): void {
    if (this.#isReading) return;
    this.#isReading = true;
    let left = messagesAtOnce;
    try {
      while (left > 0 && !this.#isPaused && this.#readNext()) left -= 1;
    } catch (error) {
      if (!(error instanceof JsonError)) throw error;
      this.#refuse(error.status, error.message);
    }
    this.#parts.server.incoming.set(this, this.#values?.heldBytes ?? 0, this.peer);
    this.#isReading = left === 0;
    if (this.#values !== undefined && (left === 0 || this.#isPaused)) this.#http.pause();
    else this.#http.resume();
    if (left > 0) return;
    this.#parts.lane.continue(() => {
      this.#isReading = false;
      this.#read();
    });
  }

  /** @returns whether another request may follow at once. @throws JsonError */
  #readNext(): boolean {
    const values = this.#values;
    if (values === undefined) return false;
    const { kind } = this.#route.method;
    const value = values.next();
    if (value === undefined) {
      if (!this.#isComplete) return false;
      values.end();
    }
    // Only the first value counts, and an empty body is an empty request.
    const isLast = kind !== "bidi_stream" || value === undefined;
    if (isLast) this.#values = undefined;
    if (value !== undefined || kind !== "bidi_stream") this.#take(value ?? {});
    if (isLast && !this.#isOver) this.#onHalfClose?.();
    return !isLast;
  }

  #take(json: object): void {
    const { request, method } = this.#route;
    const message = requestFromJson(request, json);
    const { messageBytesMax, server, txnOpsMax } = this.#parts;
    if (message.length > messageBytesMax) {
      throw new JsonError(
        `grpc: received message larger than max (${message.length} vs. ${messageBytesMax})`,
        Status.resourceExhausted,
      );
    }
    server.settings.onBytesPassed(message.length);
    if (method.changes !== undefined) refuseUnknownFields({ schema: request, json, message }, txnOpsMax);
    if (this.isStream) {
      this.#parts.observer.streamReceived?.(this, message);
      return this.#onMessage?.(message);
    }
    if (!server.requests.tryAdd(message.length, this.peer)) {
      throw new JsonError("grpc: the server processes too many large requests; try again", Status.resourceExhausted);
    }
    this.#requestBytes = message.length;
    this.#handledBytes = message.length;
    this.message = message;
    this.#route.handler(this);
  }

  /** @returns false if the call had ended before. */
  #finish(code: number, responseBytes = 0): boolean {
    this.#unabandon();
    if (this.#isOver) return false;
    const { clock, server, observer } = this.#parts;
    this.#isOver = true;
    this.#values = undefined;
    this.#timer?.cancel();
    const tookMs = clock.nowMs() - this.#startedMs;
    observer.callEnded?.(this.path, this.isStream, code, tookMs);
    if (!this.isStream) observer.unaryEnded?.(this, code, tookMs, responseBytes);
    this.forgetMessage();
    server.incoming.release(this);
    // The rest of the body is dropped.
    this.#http.resume();
    return true;
  }

  #refuse(code: number, message: string, reason: CancelReason = "cancelled"): void {
    if (this.#isOver) return;
    this.fail(code, message);
    this.#cancel(reason);
  }

  #cancel(reason: CancelReason): void {
    this.cancelled = true;
    this.#cancelReason = reason;
    if (this.#onCancel !== undefined) this.#onCancel(reason);
    else if (this.#handledBytes !== undefined)
      this.#endAbandoned = this.#parts.server.openCalls.abandon(this.#handledBytes, this.peer);
  }

  #unabandon(): void {
    this.#endAbandoned?.();
    this.#endAbandoned = undefined;
  }

  // Called by the handler

  onCancel(listener: (reason: CancelReason) => void): void {
    this.#unabandon();
    if (this.cancelled) listener(this.#cancelReason);
    else this.#onCancel = listener;
  }

  ownMessage(): Uint8Array {
    return this.message;
  }

  forgetMessage(): void {
    this.#parts.server.requests.add(-this.#requestBytes, this.peer);
    this.#requestBytes = 0;
    this.message = emptyBytes;
  }

  respond(message: Uint8Array | readonly Uint8Array[], isReserved = false): void {
    // The listener may keep all parts of the response, and a slow client keeps this call.
    this.#onCancel = undefined;
    if (this.#finish(Status.ok, sizeOf(message))) this.#responder.respond(message, isReserved);
  }

  fail(code: number, message: string, details?: FailDetails): void {
    if (this.#finish(code)) this.#responder.end(jsonFailure(code, message, this.isStream, details));
  }

  onMessage(listener: (message: Uint8Array) => void): void {
    this.#onMessage = listener;
  }

  holdRequest(): void {
    // A request is complete as soon as it is delivered.
  }

  onHalfClose(listener: () => void): void {
    this.#onHalfClose = listener;
  }

  onDrain(listener: () => void): void {
    this.#responder.onDrain = listener;
  }

  write(message: Uint8Array | readonly Uint8Array[]): boolean {
    if (this.#isOver) return true;
    this.#parts.observer.streamSent?.(this, sizeOf(message));
    return this.#responder.write(message);
  }

  end(): void {
    if (this.#finish(Status.ok)) this.#responder.end();
  }

  pause(): void {
    this.#isPaused = true;
  }

  resume(): void {
    this.#isPaused = false;
    this.#read();
  }
}
