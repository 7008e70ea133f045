import {
  type CallPeer,
  type Clock,
  type Timer,
  concatBytes,
  type EvictingMemoryBudget,
  type Lane,
  PartMeter,
  type Steps,
} from "@quorate/base";
import { AnswerMemory } from "@quorate/grpc";
import type { Body, HttpStream } from "../http/http-stream.ts";
import { type JsonFailure, jsonType } from "./json-errors.ts";
import type { Schema } from "./schema.ts";
import { partBytes, responseToJson, toJsonInParts } from "./to-json.ts";

const okHeaders = { ...jsonType, "Grpc-Metadata-Content-Type": "application/grpc" };
const resultStart = '{"result":';
const resultEnd = "}\n";

/** The time that a client has for a reserved response. Other reads wait meanwhile, if the memory is full. */
const readingMs = 5000;

/** Each read reserves memory for a response that `Responder` would count. */
export class JsonAnswers extends AnswerMemory {
  override needsReservation(bytes: number): boolean {
    return bytes > partBytes / 2;
  }
}

export interface ResponderParts {
  readonly clock: Clock;
  /** Reserved responses, for `readingMs` after their conversion. Then they move to `unread`. */
  readonly answers: JsonAnswers;
  readonly lane: Lane;
  /** Responses that wait for their conversion or their client. Above its limit, the oldest one loses its connection. */
  readonly unread: EvictingMemoryBudget<HttpStream>;
}

/** Sends the responses of one call as JSON, in their order. A long one takes several turns. */
export class Responder {
  /** Called when the next message may follow. */
  onDrain: (() => void) | undefined;
  readonly #http: HttpStream;
  readonly #peer: CallPeer;
  readonly #schema: Schema;
  readonly #parts: ResponderParts;
  /** The end of the work for earlier messages. Undefined if there is none. */
  #last: Promise<void> | undefined;
  #waitingBytes = 0;
  /** What it holds of `answers`. Undefined if it counts in `unread`. */
  #reservedBytes: number | undefined;
  #timer: Timer | undefined;
  #isStarted = false;
  #takesMore = true;
  #isClosed = false;

  constructor(http: HttpStream, schema: Schema, parts: ResponderParts, peer: CallPeer) {
    this.#peer = peer;
    this.#http = http;
    this.#schema = schema;
    this.#parts = parts;
  }

  respond(message: Uint8Array | readonly Uint8Array[], isReserved: boolean): void {
    if (isReserved) this.#reservedBytes = 0;
    this.#convert(message, (body) => {
      if (isReserved) this.#timer = this.#parts.clock.startTimer(readingMs, () => this.#onSlowClient());
      this.#http.respond(200, okHeaders, body);
    });
  }

  #onSlowClient(): void {
    this.#parts.answers.preferNewest();
    this.#endReservation();
    this.#count(0);
  }

  #endReservation(): void {
    if (this.#reservedBytes === undefined) return;
    this.#timer?.cancel();
    this.#parts.answers.onUnread(-this.#reservedBytes, this.#peer);
    this.#reservedBytes = undefined;
  }

  /** @returns false if the next message must wait for `onDrain`. */
  write(message: Uint8Array | readonly Uint8Array[]): boolean {
    this.#convert(message, (body) => {
      this.#start();
      const whole =
        typeof body === "string"
          ? resultStart + body + resultEnd
          : [Buffer.from(resultStart), ...body, Buffer.from(resultEnd)];
      this.#takesMore = this.#http.write(whole);
    });
    return this.#takesMore && this.#last === undefined;
  }

  end(failure?: JsonFailure): void {
    this.#inOrder(() => {
      if (failure !== undefined && !this.#isStarted)
        return this.#http.respond(failure.status, failure.headers, failure.body);
      this.#start();
      if (failure !== undefined) this.#http.write(failure.body);
      this.#http.end();
    });
  }

  drained(): void {
    this.#takesMore = true;
    this.#count(0);
    if (this.#last === undefined) this.onDrain?.();
  }

  close(): void {
    this.#isClosed = true;
    this.#endReservation();
    this.#parts.unread.release(this.#http);
  }

  #start(): void {
    if (!this.#isStarted) this.#http.start(200, okHeaders);
    this.#isStarted = true;
  }

  #count(change: number): void {
    this.#waitingBytes += change;
    if (this.#isClosed) return;
    const bytes = this.#waitingBytes + this.#http.unreadBytes;
    if (this.#reservedBytes === undefined) return this.#parts.unread.set(this.#http, bytes, this.#peer);
    this.#parts.answers.onUnread(bytes - this.#reservedBytes, this.#peer);
    this.#reservedBytes = bytes;
  }

  #convert(message: Uint8Array | readonly Uint8Array[], send: (body: Body) => void): void {
    const parts = message instanceof Uint8Array ? [message] : message;
    const bytes = parts.reduce((sum, part) => sum + part.length, 0);
    if (bytes <= partBytes && this.#last === undefined) {
      send(responseToJson(this.#schema, message instanceof Uint8Array ? message : concatBytes(parts)));
      if (this.#http.unreadBytes > partBytes) this.#count(0);
      return;
    }
    this.#count(bytes);
    this.#later(async () => {
      const body = await this.#parts.lane.run(this.#steps(parts, bytes));
      if (!this.#isClosed) send(body);
      this.#count(-bytes);
    });
  }

  *#steps(parts: readonly Uint8Array[], bytes: number): Steps<Buffer[]> {
    if (this.#isClosed) return [];
    const message = Buffer.allocUnsafe(bytes);
    const meter = new PartMeter(1024 * 1024);
    let at = 0;
    for (const part of parts) {
      message.set(part, at);
      at += part.length;
      if (meter.add(part.length)) yield;
    }
    return yield* toJsonInParts(this.#schema, message);
  }

  #inOrder(act: () => void): void {
    if (this.#last !== undefined) this.#later(act);
    else if (!this.#isClosed) act();
  }

  #later(act: () => Promise<void> | void): void {
    const last = (this.#last ?? Promise.resolve())
      .then(() => (this.#isClosed ? undefined : act()))
      .then(() => {
        if (this.#last !== last) return;
        this.#last = undefined;
        if (this.#takesMore) this.onDrain?.();
      })
      .catch(() => this.#http.destroy());
    this.#last = last;
  }
}
