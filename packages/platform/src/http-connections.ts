import type { IncomingMessage, ServerResponse, Server as HttpServer } from "node:http";
import type { Socket } from "node:net";
import type { Clock, Timer } from "@quorate/base";
import { InputBudget } from "./input-budget.ts";
import { ignoreRest } from "./one-by-one.ts";

/** Maximum number of HTTP/1.1 connections. Further ones are closed at once. */
const connectionsMax = 4096;
/** A connection is closed after this time without an answered request. */
const unansweredMs = 60_000;
const sweepMs = 5000;

const lasting: WeakSet<Socket> = new WeakSet();

/** Lets the current request of a connection take any time, as a watch does. */
export function keepWhileAnswering(socket: Socket): void {
  lasting.add(socket);
}

/**
 * Limits the connections of an HTTP server that gets them from another listener. Node itself limits connections and
 * ends slow ones only for servers with their own listener.
 */
export class HttpConnections {
  readonly #clock: Clock;
  /** Time of each connection's start or last response. */
  readonly #since: Map<Socket, number> = new Map();
  /** Connections whose current request is not answered yet. */
  readonly #busy: WeakSet<Socket> = new WeakSet();
  #sweeper: Timer | undefined;
  #closed = false;

  constructor(server: HttpServer, clock: Clock) {
    this.#clock = clock;
    // The sweep closes idle connections. Node would do so after 5 s, which is less than the pauses of many clients.
    server.keepAliveTimeout = 0;
    const input = new InputBudget(clock);
    server.on("connection", (socket: Socket) => {
      this.#add(socket);
      input.limit(socket);
    });
    // A request with an unknown `Expect` header. Node would answer each one itself, and thousands can arrive together.
    server.on("checkExpectation", ({ socket }: IncomingMessage, response: ServerResponse) => {
      response.writeHead(417, { Connection: "close" }).end();
      ignoreRest(socket);
    });
    server.on("request", (_request: unknown, response: ServerResponse) => {
      const { socket } = response;
      if (socket === null) return;
      this.#busy.add(socket);
      response.once("finish", () => {
        this.#busy.delete(socket);
        lasting.delete(socket);
        if (this.#closed) socket.destroySoon();
        if (this.#since.has(socket)) this.#since.set(socket, this.#clock.nowMs());
      });
    });
  }

  get count(): number {
    return this.#since.size;
  }

  #add(socket: Socket): void {
    if (this.#closed || this.#since.size >= connectionsMax) {
      socket.destroy();
      return;
    }
    this.#since.set(socket, this.#clock.nowMs());
    socket.once("close", () => this.#since.delete(socket));
    this.#sweeper ??= this.#clock.startTimer(sweepMs, () => this.#sweep());
  }

  #sweep(): void {
    this.#sweeper = undefined;
    const limit = this.#clock.nowMs() - unansweredMs;
    for (const [socket, sinceMs] of this.#since) if (sinceMs <= limit && !lasting.has(socket)) socket.destroy();
    if (this.#since.size > 0) this.#sweeper = this.#clock.startTimer(sweepMs, () => this.#sweep());
  }

  /** Like `close`, but a request that has arrived gets up to `graceMs` for its response. */
  async drain(graceMs: number): Promise<void> {
    this.#closed = true;
    const grace = this.#clock.startTimer(graceMs, () => this.close());
    const ends: Promise<unknown>[] = [];
    for (const socket of this.#since.keys()) {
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
    for (const socket of this.#since.keys()) socket.destroy();
  }
}
