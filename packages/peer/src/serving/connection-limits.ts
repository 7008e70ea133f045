import type { IncomingMessage, ServerResponse } from "node:http";
import type { Socket } from "node:net";
import type { Clock, Timer } from "@quorate/base";
import { IncompleteRequests } from "./incomplete-requests.ts";
import type { PeerLimits } from "../limits.ts";

/** A client that sends more requests without waiting for the responses is disconnected. Members wait for each one. */
const unansweredMax = 8;

/**
 * Limits the number of connections of a listener, and the time until a connection has sent its next request without the
 * body. Node itself has this time limit only for HTTP servers with their own listener.
 *
 * If there are too many connections, the one that has waited longest for a request is closed, or else the one with the
 * slowest body, or else the one that waits longest for a response. So an attacker with many silent or slow connections
 * cannot keep out other members, because they send their requests at once. Streams of members are never closed.
 */
export class PeerConnectionLimits {
  readonly #clock: Clock;
  readonly #limits: PeerLimits;
  /** All connections, with their numbers of unanswered requests. */
  readonly #unanswered: Map<Socket, number> = new Map();
  /** The connections without an unanswered request, and since when. The first one waits longest. */
  readonly #waiting: Map<Socket, number> = new Map();
  readonly #incomplete: IncompleteRequests;
  /** The last response of each connection with an unanswered request. The first one has waited longest. */
  readonly #responses: Map<Socket, ServerResponse> = new Map();
  #timer: Timer | undefined;

  constructor(clock: Clock, limits: PeerLimits) {
    this.#clock = clock;
    this.#incomplete = new IncompleteRequests(clock);
    this.#limits = limits;
  }

  /** @returns false if the connection was closed, because all others are streams or receive responses. */
  add(socket: Socket): boolean {
    if (this.#unanswered.size >= this.#limits.connectionsMax) {
      const [oldest] = this.#waiting.keys();
      const closed = oldest ?? this.#incomplete.slowest() ?? this.#longestUnanswered() ?? socket;
      this.#close(closed);
      if (closed === socket) return false;
    }
    this.#unanswered.set(socket, 0);
    socket.once("close", () => this.#forget(socket));
    this.#wait(socket);
    return true;
  }

  /** Called when the TLS handshake is complete. The time for the request starts now. */
  onSecure(socket: Socket): void {
    if (this.#waiting.has(socket)) this.#wait(socket);
  }

  /** @returns false if the connection is closed, so that the request must be ignored. */
  onRequest(socket: Socket, request: IncomingMessage, response: ServerResponse): boolean {
    const unanswered = this.#unanswered.get(socket);
    if (unanswered === undefined) return false;
    if (unanswered === unansweredMax) {
      this.#close(socket);
      return false;
    }
    this.#unanswered.set(socket, unanswered + 1);
    this.#waiting.delete(socket);
    this.#responses.set(socket, response);
    this.#incomplete.add(socket, request);
    let unread: Timer | undefined;
    response.once("prefinish", () => {
      // Without a socket, the client has already left. With TLS, it is another socket.
      if (response.socket !== null) unread = this.#expectReading(socket, response.socket);
    });
    response.once("close", () => {
      unread?.cancel();
      if (!this.#unanswered.has(socket)) return;
      const left = this.#count(socket) - 1;
      this.#unanswered.set(socket, left);
      if (left > 0) return;
      this.#incomplete.remove(socket);
      this.#responses.delete(socket);
      this.#wait(socket);
    });
    return true;
  }

  #longestUnanswered(): Socket | undefined {
    for (const [socket, response] of this.#responses) if (!response.headersSent) return socket;
    return undefined;
  }

  /**
   * Closes the connection if the client does not read the response, or reads it too slowly. The timeout of the socket is
   * not enough, because it starts again when the client sends anything.
   *
   * @param writer the socket that contains the response.
   */
  #expectReading(socket: Socket, writer: Socket): Timer {
    const { writeTimeoutMs, slowBodyMs, bodyBytesPerSecondMin } = this.#limits;
    writer.setTimeout(writeTimeoutMs);
    const limitMs = slowBodyMs + (1000 * writer.writableLength) / bodyBytesPerSecondMin;
    return this.#clock.startTimer(limitMs, () => this.#close(socket));
  }

  /** Whether a response is in progress. Nothing else may be written to the connection then. */
  isAnswering(socket: Socket): boolean {
    return this.#count(socket) > 0;
  }

  /** Closes all connections. */
  close(): void {
    this.#timer?.cancel();
    for (const socket of this.#unanswered.keys()) this.#close(socket);
  }

  #count(socket: Socket): number {
    return this.#unanswered.get(socket) ?? 0;
  }

  #close(socket: Socket): void {
    this.#forget(socket);
    socket.destroy();
  }

  #forget(socket: Socket): void {
    this.#unanswered.delete(socket);
    this.#waiting.delete(socket);
    this.#responses.delete(socket);
    this.#incomplete.remove(socket);
  }

  #wait(socket: Socket): void {
    this.#waiting.delete(socket);
    this.#waiting.set(socket, this.#clock.nowMs());
    this.#timer ??= this.#clock.startTimer(this.#limits.idleTimeoutMs, () => this.#closeLate());
  }

  #closeLate(): void {
    this.#timer = undefined;
    const limit = this.#clock.nowMs() - this.#limits.idleTimeoutMs;
    for (const [socket, sinceMs] of this.#waiting) {
      if (sinceMs > limit) {
        this.#timer = this.#clock.startTimer(sinceMs - limit, () => this.#closeLate());
        return;
      }
      this.#close(socket);
    }
  }
}
