import type { IncomingMessage, ServerResponse, Server as HttpServer } from "node:http";
import type { Socket } from "node:net";
import type { CallPeer, Clock, Timer } from "@quorate/base";
import { countedConnection } from "./connection-budget.ts";
import { disconnect, disconnectEvent, peerOfSocket } from "./disconnect.ts";
import { InputBudget } from "./input-budget.ts";
import { ignoreRest } from "./one-by-one.ts";

/** Time for the headers of the first request. After that, a connection may be idle for any time, as with etcd. */
const firstRequestMs = 60_000;
const sweepMs = 5000;
/** The measured memory of an open request, without its headers. */
const requestBytes = 12 * 1024;
/** The memory of a name or a value in the headers, without its text. */
const headerTextBytes = 32;
/** Node refuses larger headers. It keeps incomplete ones about twice. */
const headerBytesMax = 16 * 1024;

const bytesOf = ({ url = "", rawHeaders }: IncomingMessage): number =>
  rawHeaders.reduce((sum, text) => sum + headerTextBytes + text.length, requestBytes + url.length);

/**
 * Keeps the connections of an HTTP server that gets them from another listener. Node itself ends those that never send
 * a request only for servers with their own listener.
 */
export class HttpConnections {
  readonly #clock: Clock;
  readonly #open: Set<Socket> = new Set();
  /** The connections without a request so far, and when they were opened. */
  readonly #newSinceMs: Map<Socket, number> = new Map();
  /** The response to the current request of a connection, until it is sent. */
  readonly #busy: WeakMap<Socket, ServerResponse> = new WeakMap();
  #sweeper: Timer | undefined;
  #closed = false;

  /** @param onDisconnected called when a guard closes a connection. */
  constructor(server: HttpServer, clock: Clock, onDisconnected?: (peer: CallPeer, reason: string) => void) {
    this.#clock = clock;
    // Node would close idle connections after 5 s, and a request that is on its way would fail.
    server.keepAliveTimeout = 0;
    const input = new InputBudget(clock);
    server.on("connection", (socket: Socket) => {
      this.#add(socket);
      socket.once(disconnectEvent, (reason: string) => onDisconnected?.(peerOfSocket(socket), reason));
      input.limit(socket);
      this.#count(socket);
    });
    // A request with an unknown `Expect` header. Node would answer each one itself, and thousands can arrive together.
    server.on("checkExpectation", ({ socket }: IncomingMessage, response: ServerResponse) => {
      response.writeHead(417, { Connection: "close" }).end();
      ignoreRest(socket);
    });
    // Before the handler, which may ask for a stream.
    server.prependListener("request", (request: IncomingMessage, response: ServerResponse) => {
      // A pipelined request gets its socket when the previous one is answered.
      if (response.socket === null) response.once("socket", () => this.#begin(request, response));
      else this.#begin(request, response);
    });
  }

  #begin(request: IncomingMessage, response: ServerResponse): void {
    const { socket } = request;
    const counted = countedConnection(socket);
    this.#newSinceMs.delete(socket);
    this.#busy.set(socket, response);
    response.once("finish", () => {
      if (this.#busy.get(socket) !== response) return;
      this.#busy.delete(socket);
      counted?.hold(0);
      counted?.onIdle();
      if (this.#closed) socket.destroySoon();
    });
    counted?.onIdle();
    counted?.hold(bytesOf(request));
  }

  /** Charges incomplete headers to the connection. A request whose body is still missing is no call yet. */
  #count(socket: Socket): void {
    const counted = countedConnection(socket);
    if (counted === undefined) return;
    counted.hasCall = () => {
      const response = this.#busy.get(socket);
      return response !== undefined && (response.req.complete || response.headersSent);
    };
    let headerBytes = 0;
    socket.on("data", ({ length }: Buffer) => {
      if (this.#busy.has(socket)) {
        headerBytes = 0;
        return;
      }
      headerBytes = Math.min(headerBytes + length, headerBytesMax);
      counted.hold(2 * headerBytes);
    });
  }

  get count(): number {
    return this.#open.size;
  }

  #add(socket: Socket): void {
    if (this.#closed) {
      socket.destroy();
      return;
    }
    this.#open.add(socket);
    this.#newSinceMs.set(socket, this.#clock.nowMs());
    socket.once("close", () => {
      this.#open.delete(socket);
      this.#newSinceMs.delete(socket);
    });
    this.#sweeper ??= this.#clock.startTimer(sweepMs, () => this.#sweep());
  }

  #sweep(): void {
    this.#sweeper = undefined;
    const limit = this.#clock.nowMs() - firstRequestMs;
    for (const [socket, sinceMs] of this.#newSinceMs)
      if (sinceMs <= limit) disconnect(socket, "no request within 60 s");
    if (this.#newSinceMs.size > 0) this.#sweeper = this.#clock.startTimer(sweepMs, () => this.#sweep());
  }

  /** Like `close`, but a request that has arrived gets up to `graceMs` for its response. */
  async drain(graceMs: number): Promise<void> {
    this.#closed = true;
    const grace = this.#clock.startTimer(graceMs, () => this.close());
    const ends: Promise<unknown>[] = [];
    for (const socket of this.#open) {
      if (this.#busy.has(socket)) ends.push(new Promise((resolve) => socket.once("close", resolve)));
      else socket.destroy();
    }
    await Promise.all(ends);
    grace.cancel();
    this.close();
  }

  /** Closes all connections. Later ones are closed at once. */
  close(): void {
    this.#closed = true;
    this.#sweeper?.cancel();
    this.#sweeper = undefined;
    for (const socket of this.#open) socket.destroy();
  }
}
