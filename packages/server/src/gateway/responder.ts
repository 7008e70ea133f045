import { type CallPeer, concatBytes, type EvictingMemoryBudget, type Lane, PartMeter, type Steps } from "@quorate/base";
import type { GrpcServer, ReadingClient } from "@quorate/grpc";
import type { Body, HttpStream } from "../http/http-stream.ts";
import { type JsonFailure, jsonType } from "./json-errors.ts";
import type { Schema } from "./schema.ts";
import { partBytes, responseToJson, toJsonInParts } from "./to-json.ts";

const okHeaders = { ...jsonType, "Grpc-Metadata-Content-Type": "application/grpc" };
const resultStart = '{"result":';
const resultEnd = "}\n";
/** During its conversion, a response is in memory as its parts, as one message, and as JSON. */
const conversionFactor = 3;
/** The message of a stream counts as the JSON that it will be, with its values in base64. */
const jsonFactor = 4 / 3;

export interface ResponderParts {
  /** It has the memory budget for responses, and drops those of clients that stall. */
  readonly server: Pick<GrpcServer, "answers" | "addReader" | "removeReader" | "settings">;
  readonly lane: Lane;
  /**
   * The responses without a reservation. If they far exceed the budget for responses, the oldest one loses its
   * connection at once.
   */
  readonly unreserved: EvictingMemoryBudget<ReadingClient>;
}

/** Sends the responses of one call as JSON, in their order. A long one takes several turns. */
export class Responder implements ReadingClient {
  /** Called when the next message may follow. */
  onDrain: (() => void) | undefined;
  readonly peer: CallPeer;
  /** The JSON that the client has not read, as of the last count. */
  waitingBytes = 0;
  sentBytes = 0;
  readonly #http: HttpStream;
  readonly #schema: Schema;
  readonly #parts: ResponderParts;
  /** The end of the work for earlier messages. Undefined if there is none. */
  #last: Promise<void> | undefined;
  /** The memory of the messages that are being converted, or wait for that. */
  #plainBytes = 0;
  /** What it holds of the budget for responses. */
  #countedBytes = 0;
  #kind: "stream" | "unreserved" | "reserved" = "stream";
  #isStarted = false;
  #takesMore = true;
  #isClosed = false;

  constructor(http: HttpStream, schema: Schema, parts: ResponderParts, peer: CallPeer) {
    this.peer = peer;
    this.#http = http;
    this.#schema = schema;
    this.#parts = parts;
  }

  respond(message: Uint8Array | readonly Uint8Array[], isReserved: boolean): void {
    this.#kind = isReserved ? "reserved" : "unreserved";
    this.#convert(message, (body) => this.#http.respond(200, okHeaders, body));
    if (!isReserved && this.#countedBytes > 0) this.#parts.server.answers.addUnreserved(this, this.#countedBytes);
  }

  dropUnread(): void {
    this.#http.destroy();
    this.close();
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
    this.#count(0);
    this.#parts.server.answers.onStreamClosed(this);
  }

  #start(): void {
    if (!this.#isStarted) this.#http.start(200, okHeaders);
    this.#isStarted = true;
  }

  #count(change: number): void {
    const { server, unreserved } = this.#parts;
    const unreadBytes = this.#isClosed ? 0 : this.#http.unreadBytes;
    this.sentBytes += Math.max(0, this.waitingBytes - unreadBytes);
    this.waitingBytes = unreadBytes;
    this.#plainBytes += change;
    const bytes = this.#isClosed ? 0 : this.#plainBytes + unreadBytes;
    if (bytes === 0 && this.#countedBytes === 0) return;
    server.answers.onUnread(bytes - this.#countedBytes, this.peer);
    this.#countedBytes = bytes;
    if (bytes === 0) server.removeReader(this);
    else server.addReader(this);
    if (this.#kind !== "reserved") unreserved.set(this, this.#kind === "stream" ? unreadBytes : bytes, this.peer);
  }

  #convert(message: Uint8Array | readonly Uint8Array[], send: (body: Body) => void): void {
    const parts = message instanceof Uint8Array ? [message] : message;
    const bytes = parts.reduce((sum, part) => sum + part.length, 0);
    if (bytes <= partBytes && this.#last === undefined) {
      send(responseToJson(this.#schema, message instanceof Uint8Array ? message : concatBytes(parts)));
      if (this.#http.unreadBytes > partBytes) this.#count(0);
      return;
    }
    const convertingBytes = this.#kind === "stream" ? Math.ceil(jsonFactor * bytes) : conversionFactor * bytes;
    this.#count(convertingBytes);
    this.#later(async () => {
      const body = await this.#parts.lane.run(this.#whileOpen(this.#steps(parts, bytes)));
      if (!this.#isClosed) send(body);
      this.#count(-convertingBytes);
      this.#parts.server.settings.onBytesPassed(bytes);
    });
  }

  /** A closed response counts in no budget, so its conversion must not go on. */
  *#whileOpen(steps: Steps<Buffer[]>): Steps<Buffer[]> {
    while (!this.#isClosed) {
      const step = steps.next();
      if (step.done === true) return step.value;
      yield;
    }
    return [];
  }

  *#steps(parts: readonly Uint8Array[], bytes: number): Steps<Buffer[]> {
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
