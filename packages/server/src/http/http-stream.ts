import type { IncomingMessage, ServerResponse } from "node:http";
import { Fifo } from "@quorate/base";
import type { HttpExchange } from "@quorate/grpc";

export type HeaderValues = Readonly<Record<string, string>>;
export type Body = string | readonly Buffer[];

export interface HttpStreamListener {
  onData(chunk: Buffer): void;
  /** The request is complete. */
  onEnd(): void;
  /** Called after `write` has returned false, and whenever `unreadBytes` has fallen to 0 after a write. */
  onDrained(): void;
  /** The response was sent, or the client is gone. */
  onClose(): void;
}

/** The body of a request and its response, for a handler that takes and sends them in parts. */
export interface HttpStream {
  /** The bytes of the response that wait in memory, unless the gRPC server counts them. */
  readonly unreadBytes: number;
  listen(listener: HttpStreamListener): void;
  pause(): void;
  resume(): void;
  /** Sends a complete response. */
  respond(status: number, headers: HeaderValues, body: Body): void;
  start(status: number, headers: HeaderValues): void;
  /** Sends one chunk. Some clients parse each chunk alone. @returns false if the client must read first. */
  write(body: Body): boolean;
  end(): void;
  destroy(): void;
}

export const joined = (body: Body): string | Buffer => (typeof body === "string" ? body : Buffer.concat(body));

/** Node reports only the end of a write. So a long response is written in steps, which show that its client reads. */
const stepBytes = 256 * 1024;

export class Http1BodyStream implements HttpStream {
  readonly #req: IncomingMessage;
  readonly #res: ServerResponse;
  readonly #headers: string[];
  /** The part of a long response that Node has not got yet. */
  #restBytes = 0;
  #listener: HttpStreamListener | undefined;

  /** @param headers names and values in turn, which are added to the response. */
  constructor(req: IncomingMessage, res: ServerResponse, headers: string[]) {
    this.#headers = headers;
    this.#req = req;
    this.#res = res;
  }

  get unreadBytes(): number {
    return this.#restBytes + this.#res.writableLength;
  }

  listen(listener: HttpStreamListener): void {
    if (this.#req.socket.destroyed) return listener.onClose();
    this.#listener = listener;
    this.#req.on("data", (chunk: Buffer) => listener.onData(chunk)).on("end", () => listener.onEnd());
    this.#res.on("drain", () => listener.onDrained()).on("close", () => listener.onClose());
  }

  pause(): void {
    this.#req.pause();
  }

  resume(): void {
    this.#req.resume();
  }

  respond(status: number, headers: HeaderValues, body: Body): void {
    const length =
      typeof body === "string" ? Buffer.byteLength(body) : body.reduce((sum, part) => sum + part.length, 0);
    this.#headers.push("Content-Length", String(length));
    this.start(status, headers);
    if (typeof body === "string") return void this.#res.end(body);
    const rest = new Fifo<Buffer>();
    for (const part of body) rest.push(part);
    this.#restBytes = length;
    this.#writeStep(rest);
  }

  #writeStep(rest: Fifo<Buffer>): void {
    for (let part = rest.shift(); part !== undefined; part = rest.shift()) {
      this.#restBytes -= part.length;
      if (this.#res.write(part) || this.#res.writableLength < stepBytes) continue;
      // Without the pause, a fast client would get all steps in one turn.
      this.#res.once("drain", () => setImmediate(() => this.#writeStep(rest)));
      return;
    }
    this.#res.end();
  }

  start(status: number, headers: HeaderValues): void {
    for (const name in headers) this.#headers.push(name, headers[name] as string);
    this.#res.writeHead(status, this.#headers);
  }

  write(body: Body): boolean {
    // Node emits no `drain` for a chunk below its high-water mark.
    return this.#res.write(joined(body), () => {
      if (this.unreadBytes === 0) this.#listener?.onDrained();
    });
  }

  end(): void {
    this.#res.end();
  }

  destroy(): void {
    this.#res.destroy();
  }
}

/** The whole body has arrived before. */
export class Http2BodyStream implements HttpStream {
  readonly unreadBytes: number = 0;
  readonly #exchange: HttpExchange;
  readonly #headers: readonly (readonly [string, string])[];
  #listener: HttpStreamListener | undefined;

  /** @param headers are added to the response. */
  constructor(exchange: HttpExchange, headers: readonly (readonly [string, string])[]) {
    this.#exchange = exchange;
    this.#headers = headers;
  }

  listen(listener: HttpStreamListener): void {
    const { body } = this.#exchange;
    this.#listener = listener;
    this.#exchange.onCancel(() => listener.onClose());
    this.#exchange.onDrain(() => listener.onDrained());
    listener.onData(Buffer.from(body.buffer, body.byteOffset, body.length));
    listener.onEnd();
  }

  pause(): void {}

  resume(): void {}

  #fields(headers: HeaderValues): (readonly [string, string])[] {
    return [...this.#headers, ...Object.entries(headers).map(([name, value]) => [name.toLowerCase(), value] as const)];
  }

  respond(status: number, headers: HeaderValues, body: Body): void {
    this.#exchange.respond(
      status,
      this.#fields(headers),
      typeof body === "string" ? Buffer.from(body) : Buffer.concat(body),
    );
    this.#listener?.onClose();
  }

  start(status: number, headers: HeaderValues): void {
    this.#exchange.start(status, this.#fields(headers));
  }

  write(body: Body): boolean {
    return this.#exchange.write(typeof body === "string" ? Buffer.from(body) : Buffer.concat(body));
  }

  end(): void {
    this.#exchange.end();
    this.#listener?.onClose();
  }

  destroy(): void {
    this.end();
  }
}
