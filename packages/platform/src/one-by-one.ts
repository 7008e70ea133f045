import type { Scheduler } from "@quorate/base";
import type { IncomingMessage, RequestListener, ServerResponse } from "node:http";
import type { Socket } from "node:net";
import { disconnect } from "./disconnect.ts";

/**
 * Maximum number of requests of a connection that wait for the response to an earlier one. If there are more, or if a
 * waiting request may have a body, the connection is closed.
 */
const waitingMax = 16;

/** The part of Node's parser that `ignoreRest` uses. It is not documented. */
interface Parser {
  onIncoming?: () => number;
}

/** Stops the parser of a connection. Otherwise Node would still create all requests of the received chunk. */
export function ignoreRest(socket: Socket): void {
  const { parser } = socket as { readonly parser?: Parser | null };
  // 2 means that the rest of the chunk is not HTTP.
  if (parser?.onIncoming !== undefined) parser.onIncoming = () => 2;
}

interface Waiting {
  readonly request: IncomingMessage;
  readonly response: ServerResponse;
}

/**
 * Handles the requests of a connection one after the other, and lets all connections share the time of a turn.
 *
 * Without this, Node calls `handle` for all requests that have arrived together. One chunk can contain thousands of them,
 * and their responses would all wait in memory.
 */
export function oneByOne({ clients }: Scheduler, handle: RequestListener): RequestListener {
  /** The waiting requests of connections whose current request is not answered yet. */
  const queues: WeakMap<Socket, Waiting[]> = new WeakMap();
  const start = (socket: Socket, { request, response }: Waiting): void => {
    response.once("close", () => {
      const next = socket.destroyed ? undefined : queues.get(socket)?.shift();
      if (next === undefined) queues.delete(socket);
      else start(socket, next);
    });
    clients.start(() => handle(request, response));
  };
  return (request, response) => {
    const { socket, method } = request;
    // Only few requests have a body. Without a reader, each of its chunks would stay in memory, even if it has one byte.
    const hasNoBody = method === "GET" || method === "HEAD";
    if (hasNoBody) request.resume();
    const queue = queues.get(socket);
    if (queue === undefined) {
      queues.set(socket, []);
      start(socket, { request, response });
    } else if (queue.length < waitingMax && hasNoBody) queue.push({ request, response });
    else {
      disconnect(socket, "too many pipelined requests, or one with a body");
      ignoreRest(socket);
    }
  };
}
