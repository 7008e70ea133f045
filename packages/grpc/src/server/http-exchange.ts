/** An HTTP/2 request that is not gRPC. Its body is buffered, then a handler responds. */
import type { EvictingMemoryBudget } from "@quorate/base";
import { GrowingBuffer } from "../growing-buffer.ts";
import type { HeaderField } from "../h2/header-field.ts";
import type { HeaderList } from "../h2/hpack-decoder.ts";
import type { Sender } from "../h2/sender.ts";
import { Http2Stream, type StreamSession } from "../h2/stream.ts";
import type { IncompleteRequest } from "./calls.ts";
import type { RemoteEnd } from "./peer.ts";
import type { RequestHead } from "./request-head.ts";

/** A plain HTTP request, as its handler sees it. */
export interface HttpExchange {
  readonly method: string;
  readonly path: string;
  readonly scheme: string;
  readonly authority: string;
  /** The header list as received, including pseudo-fields. Values are byte strings. */
  readonly fields: readonly HeaderField[];
  readonly body: Uint8Array;
  readonly peer: RemoteEnd;
  readonly cancelled: boolean;
  /** Tells whether the response may keep its connection for a long time. */
  admitsStream(): boolean;
  /** Calls `listener` once if the client cancels the request or disconnects. */
  onCancel(listener: () => void): void;
  /** Called when you can continue to write after `write` returned false. */
  onDrain(listener: () => void): void;
  /** Sends a complete response. Header names must be lower case. Adds content-length. */
  respond(status: number, headers: readonly (readonly [string, string])[], body: Uint8Array): void;
  /** Starts a response of unknown length. */
  start(status: number, headers: readonly (readonly [string, string])[]): void;
  /** @returns false when the buffers are full. Then wait for `onDrain`. */
  write(bytes: Uint8Array): boolean;
  end(): void;
}

export type HttpHandler = (exchange: HttpExchange) => void;

/** The part of the connection that plain HTTP requests use. */
export interface HttpSession extends StreamSession {
  readonly sender: Sender;
  readonly peer: RemoteEnd;
  readonly server: {
    readonly incoming: EvictingMemoryBudget<IncompleteRequest>;
    readonly settings: { readonly httpBodyBytesMax: number };
  };
  consumed(stream: Http2Stream, bytes: number): void;
  admitsStream(): boolean;
}

export class HttpExchangeStream extends Http2Stream implements HttpExchange {
  declare readonly session: HttpSession;
  readonly #head: RequestHead;
  readonly #handler: HttpHandler;
  readonly #received: GrowingBuffer = new GrowingBuffer();
  #answered = false;
  #cancelListener: (() => void) | undefined = undefined;
  #drainListener: (() => void) | undefined = undefined;
  body: Uint8Array = new Uint8Array(0);
  cancelled = false;

  constructor(session: HttpSession, id: number, head: RequestHead, handler: HttpHandler) {
    super(session, id);
    this.#head = head;
    this.#handler = handler;
    this.declaredBytes = head.contentLength;
  }

  get method(): string {
    return this.#head.method;
  }

  get path(): string {
    return this.#head.path;
  }

  get scheme(): string {
    return this.#head.scheme;
  }

  get authority(): string {
    return this.#head.authority;
  }

  get fields(): readonly HeaderField[] {
    return this.#head.list.fields;
  }

  get peer(): RemoteEnd {
    return this.session.peer;
  }

  admitsStream(): boolean {
    return this.session.admitsStream();
  }

  takeHeaders(_list: HeaderList, _endStream: boolean): void {
    // Handlers do not get the trailers of a request.
  }

  takeData(bytes: Buffer, start: number, end: number): void {
    if (this.#answered) return;
    const length = end - start;
    this.heldBytes += length;
    const { incoming, settings } = this.session.server;
    incoming.add(this, length, this.peer);
    if (this.#answered) return;
    if (this.heldBytes > settings.httpBodyBytesMax) {
      this.refuseIncomplete();
      return;
    }
    this.#received.append(bytes, start, end, settings.httpBodyBytesMax);
    this.session.consumed(this, length);
  }

  takeEnd(): void {
    if (this.#answered) return;
    this.body = this.#received.take();
    this.#release();
    this.#handler(this);
  }

  takeReset(_code: number, _reason: string, _lost: boolean): void {
    this.#release();
    this.cancelled = true;
    this.#answered = true;
    this.#cancelListener?.();
    this.#cancelListener = undefined;
  }

  takeDrain(): void {
    this.#drainListener?.();
  }

  refuseIncomplete(): void {
    this.#release();
    this.respond(413, [], new Uint8Array(0));
  }

  #release(): void {
    this.heldBytes = 0;
    this.session.server.incoming.release(this);
    this.#received.drop();
  }

  onCancel(listener: () => void): void {
    if (this.cancelled) listener();
    else this.#cancelListener = listener;
  }

  onDrain(listener: () => void): void {
    this.#drainListener = listener;
  }

  respond(status: number, headers: readonly (readonly [string, string])[], body: Uint8Array): void {
    if (this.#answered) return;
    const bare = this.method === "HEAD" || body.length === 0;
    this.#sendHead(status, [...headers, ["content-length", String(body.length)]], bare);
    this.#answered = true;
    if (!bare) this.session.sender.data(this, body, true);
  }

  start(status: number, headers: readonly (readonly [string, string])[]): void {
    if (!this.#answered) this.#sendHead(status, headers, false);
  }

  write(bytes: Uint8Array): boolean {
    return this.#answered || this.session.sender.data(this, bytes, false);
  }

  end(): void {
    if (this.#answered) return;
    this.#answered = true;
    this.#cancelListener = undefined;
    this.session.sender.data(this, new Uint8Array(0), true);
  }

  #sendHead(status: number, headers: readonly (readonly [string, string])[], endStream: boolean): void {
    const fields = [":status", String(status)];
    for (const [name, value] of headers) fields.push(name, value);
    this.session.sender.headers(this, fields, endStream);
  }
}
