import type { Call } from "@quorate/base";
import type { IncomingMessage, ServerResponse } from "node:http";
import { type HttpExchange, RemoteEnd } from "@quorate/grpc";
import { countedConnection } from "@quorate/platform";
import { Http1BodyStream, Http2BodyStream, type HttpStream } from "./http-stream.ts";

/** The clients of HTTP/1.1, by their sockets. */
const peers: WeakMap<object, RemoteEnd> = new WeakMap();

/** An HTTP request and its response, over HTTP/1.1 or HTTP/2. Header names are in lower case. */
export interface HttpCall {
  readonly method: string;
  /** Path and query, as the client sent them. */
  readonly url: string;
  header(name: string): string | undefined;
  /** Returns the body as text. Undefined if it is longer than `bytesMax` or the client disconnected. */
  body(bytesMax: number): Promise<string | undefined>;
  /** Adds a header to the response. */
  setHeader(name: string, value: string): void;
  /** Sends the response. Later calls have no effect. The response to HEAD has no body. */
  answer(status: number, body: string | Uint8Array, headers: Readonly<Record<string, string>>): void;
  /** Closes the request without a complete response, after an error in the middle. */
  abandon(): void;
  readonly answered: boolean;
  /** Fires when the client disconnects before it got a response. */
  readonly signal: AbortSignal;
  /** `commonName` is that of a verified client certificate. */
  readonly peer: Call["peer"];
  readonly isTls: boolean;
  /** Use this instead of `body` and `answer` to read and to respond in parts. */
  stream(): HttpStream;
  /** Tells whether the response may keep its connection for a long time. */
  admitsStream(): boolean;
  /** Completes the handshake of a WebSocket. Undefined if the request is malformed. Absent over HTTP/2. */
  webSocket?(messageBytesMax: number): Promise<HttpStream | undefined>;
}

/** A request from `node:http`. */
export class NodeHttpCall implements HttpCall {
  readonly #req: IncomingMessage;
  readonly #res: ServerResponse;
  /** Names and values in turn. Node writes such a list faster than headers that were set one by one. */
  readonly #headers: string[] = [];
  #gone: AbortController | undefined;

  constructor(req: IncomingMessage, res: ServerResponse) {
    this.#req = req;
    this.#res = res;
    res.on("error", () => undefined);
  }

  get method(): string {
    return this.#req.method ?? "";
  }

  get url(): string {
    return this.#req.url ?? "/";
  }

  get signal(): AbortSignal {
    if (this.#gone === undefined) {
      const gone = (this.#gone = new AbortController());
      if (this.#res.destroyed) gone.abort();
      this.#res.on("close", () => this.#res.writableEnded || gone.abort());
    }
    return this.#gone.signal;
  }

  get isTls(): boolean {
    return this.peer.isTls;
  }

  get peer(): RemoteEnd {
    const { socket } = this.#req;
    const peer = peers.get(socket) ?? new RemoteEnd(socket);
    peers.set(socket, peer);
    return peer;
  }

  stream(): HttpStream {
    return new Http1BodyStream(this.#req, this.#res, this.#headers);
  }

  admitsStream(): boolean {
    const isAdmitted = countedConnection(this.#req.socket)?.admitsStream() ?? true;
    if (!isAdmitted) this.setHeader("Connection", "close");
    return isAdmitted;
  }

  async webSocket(messageBytesMax: number): Promise<HttpStream | undefined> {
    return (await import("./web-socket.ts")).acceptWebSocket(this.#req, this.#res, messageBytesMax);
  }

  get answered(): boolean {
    return this.#res.headersSent || this.#res.destroyed;
  }

  header(name: string): string | undefined {
    const value = this.#req.headers[name];
    return Array.isArray(value) ? value[0] : value;
  }

  body(bytesMax: number): Promise<string | undefined> {
    const req = this.#req;
    return new Promise((resolve) => {
      const chunks: Buffer[] = [];
      let size = 0;
      req.on("data", (chunk: Buffer) => {
        size += chunk.length;
        if (size <= bytesMax) chunks.push(chunk);
        else resolve(undefined);
      });
      req.on("end", () => resolve(Buffer.concat(chunks).toString("utf8")));
      req.on("error", () => resolve(undefined));
      req.on("close", () => resolve(undefined));
    });
  }

  setHeader(name: string, value: string): void {
    this.#headers.push(name, value);
  }

  answer(status: number, body: string | Uint8Array, headers: Readonly<Record<string, string>>): void {
    if (this.answered) return;
    for (let at = 0; at < this.#headers.length; at += 2)
      this.#res.setHeader(this.#headers[at] as string, this.#headers[at + 1] as string);
    this.#res.writeHead(
      status,
      status === 204 ? headers : { ...headers, "Content-Length": String(Buffer.byteLength(body)) },
    );
    this.#res.end(this.method === "HEAD" ? undefined : body);
  }

  abandon(): void {
    this.#res.destroy();
  }
}

/** A request over HTTP/2 that is not gRPC. */
export class Http2Call implements HttpCall {
  readonly #exchange: HttpExchange;
  readonly #headers: (readonly [string, string])[] = [];
  readonly #gone: AbortController = new AbortController();
  answered = false;

  constructor(exchange: HttpExchange) {
    this.#exchange = exchange;
    exchange.onCancel(() => this.#gone.abort());
  }

  get method(): string {
    return this.#exchange.method;
  }

  get url(): string {
    return this.#exchange.path;
  }

  get signal(): AbortSignal {
    return this.#gone.signal;
  }

  get isTls(): boolean {
    return this.#exchange.peer.isTls;
  }

  get peer(): Call["peer"] {
    return this.#exchange.peer;
  }

  admitsStream(): boolean {
    return this.#exchange.admitsStream();
  }

  stream(): HttpStream {
    return new Http2BodyStream(this.#exchange, this.#headers);
  }

  header(name: string): string | undefined {
    if (name === "host") return this.#exchange.authority;
    return this.#exchange.fields.find((field) => field.name === name)?.value;
  }

  body(bytesMax: number): Promise<string | undefined> {
    const { body } = this.#exchange;
    return Promise.resolve(body.length > bytesMax ? undefined : Buffer.from(body).toString("utf8"));
  }

  setHeader(name: string, value: string): void {
    this.#headers.push([name.toLowerCase(), value]);
  }

  answer(status: number, body: string | Uint8Array, headers: Readonly<Record<string, string>>): void {
    if (this.answered || this.#exchange.cancelled) return;
    this.answered = true;
    const list = Object.entries(headers).map(([name, value]) => [name.toLowerCase(), value] as const);
    const bytes = this.method === "HEAD" ? new Uint8Array(0) : typeof body === "string" ? Buffer.from(body) : body;
    this.#exchange.respond(status, [...this.#headers, ...list], bytes);
  }

  abandon(): void {
    this.answer(500, "", {});
  }
}
