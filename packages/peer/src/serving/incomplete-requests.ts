import type { IncomingMessage } from "node:http";
import type { Socket } from "node:net";
import type { Clock } from "@quorate/base";

/** Each request starts as if it had sent this number of bytes. Otherwise, new ones would be the slowest. */
const firstBytes = 64 * 1024;

interface StartedRequest {
  readonly request: IncomingMessage;
  readonly startedMs: number;
  /** The bytes of the connection before this request. */
  readonly bytesBefore: number;
}

/** The last request of each connection. Tells which one has the slowest body. */
export class IncompleteRequests {
  readonly #clock: Clock;
  readonly #started: Map<Socket, StartedRequest> = new Map();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** @param socket the connection. Below TLS, it is not the socket of the request. */
  add(socket: Socket, request: IncomingMessage): void {
    this.#started.set(socket, {
      request,
      startedMs: this.#clock.nowMs(),
      bytesBefore: request.socket.bytesRead,
    });
  }

  remove(socket: Socket): void {
    this.#started.delete(socket);
  }

  /** Returns the connection with the slowest body, or undefined if all bodies are complete. */
  slowest(): Socket | undefined {
    const nowMs = this.#clock.nowMs();
    let slowest: Socket | undefined;
    let least = Number.POSITIVE_INFINITY;
    for (const [socket, { request, startedMs, bytesBefore }] of this.#started) {
      if (request.complete) continue;
      const speed = (firstBytes + request.socket.bytesRead - bytesBefore) / (nowMs - startedMs + 1);
      if (speed >= least) continue;
      slowest = socket;
      least = speed;
    }
    return slowest;
  }
}
