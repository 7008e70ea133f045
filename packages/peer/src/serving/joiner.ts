/** The peer port of a machine that is not a member yet. */
import type { IncomingMessage } from "node:http";
import type { PeerBinaryAnswer } from "../host.ts";
import { defaultLimits } from "../limits.ts";
import { identityBytesMax } from "../queries/identity-call.ts";
import { listen, type Listening, type ListenOptions } from "./listener.ts";

/** The answers by path. */
export type JoinerRoutes = ReadonlyMap<string, (body: Buffer) => Promise<PeerBinaryAnswer>>;

/**
 * Members ask for a refused stream ten times a second, each time over a new connection. With TLS, a small machine would
 * have no time left to join. Closing the port ends this delay.
 */
const streamDelayMs = 3000;

async function bodyOf(request: IncomingMessage): Promise<Buffer> {
  const parts: Buffer[] = [];
  let bytes = 0;
  for await (const part of request as AsyncIterable<Buffer>) {
    bytes += part.length;
    if (bytes > identityBytesMax) throw new Error("request body too large");
    parts.push(part);
  }
  return Buffer.concat(parts);
}

/** Members that still call an earlier member at these URLs get the status 503, so they do not take it for etcd. */
export function listenAsJoiner(
  urls: readonly string[],
  routes: JoinerRoutes,
  options: Pick<ListenOptions, "clock" | "logger" | "tls">,
): Promise<Listening> {
  const handler: ListenOptions["handler"] = (request, response) => {
    const route = routes.get(request.url ?? "");
    if (route === undefined) {
      request.resume();
      const delayMs = request.url?.startsWith("/raft/stream/") === true ? streamDelayMs : 0;
      const timer = options.clock.startTimer(delayMs, () => response.writeHead(503).end());
      response.once("close", () => timer.cancel());
      return;
    }
    bodyOf(request)
      .then(route)
      .then(
        ({ status, body }) => response.writeHead(status).end(body),
        () => response.destroy(),
      );
  };
  return listen(urls, { ...options, handler, limits: defaultLimits });
}
