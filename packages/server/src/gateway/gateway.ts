import { methodSchemas, Status } from "@quorate/api";
import {
  type Call,
  type CallPeer,
  type CallServer,
  EvictingMemoryBudget,
  SharedMemoryBudget,
  type StreamCall,
  type UnaryCall,
} from "@quorate/base";
import { lastingPaths, methods } from "@quorate/calls";
import { type GrpcServer, parseTimeout, type ReadingClient } from "@quorate/grpc";
import type { HttpCall } from "../http/http-call.ts";
import { isCredentialHeader } from "../http/credential-headers.ts";
import { sendError } from "../http/responses.ts";
import { GatewayCall, type GatewayParts, type GatewayRoute } from "./gateway-call.ts";
import { jsonFailure } from "./json-errors.ts";
import { jsonLimitsOf } from "./json-values.ts";
import { schemaOf } from "./schema.ts";

const ignoredName = "CommonName of client sending a request against gateway will be ignored and not used as expected";
const tooManyStreams =
  "the server has too many connections with open streams; close some, or put many watches on one stream";

/** Returns the path after `/v3/`, or undefined if the URL is not one of the gateway. */
export const gatewayPath = (url: string): string | undefined => /^\/v3(?:beta)?\/([^?]*)/.exec(url)?.[1];

function refuse(call: HttpCall, code: number, message: string): void {
  const { status, headers, body } = jsonFailure(code, message, false);
  call.answer(status, body, headers);
}

/** Browsers cannot give a WebSocket headers. */
function webSocketToken(call: HttpCall): string | undefined {
  const protocol = /^Bearer, *(\S+)$/.exec(call.header("sec-websocket-protocol") ?? "")?.[1];
  return protocol ?? /(?:^|; *)token=([^;]+)/.exec(call.header("cookie") ?? "")?.[1];
}

/**
 * What the common name of a client certificate means. With a cluster key, it is a `user`, as over gRPC. Otherwise etcd's
 * rule holds: it is `refused` while it would be a user over gRPC, and `ignored` at other times.
 */
export type CommonNameRule = "user" | "refused" | "ignored";

/** Fair queuing knows a connection by the identity of its peer, so each connection keeps one object. */
const peersWithoutUser: WeakMap<CallPeer, CallPeer> = new WeakMap();

/** Returns the same client, but its certificate only appears in logs, and names no user. */
function withoutUser(peer: CallPeer): CallPeer {
  const plain = peersWithoutUser.get(peer) ?? { address: peer.address, port: peer.port, shownName: peer.commonName };
  peersWithoutUser.set(peer, plain);
  return plain;
}

/** Serves the methods as JSON over HTTP, with the handlers and the limits of the gRPC server. */
export class JsonGateway implements CallServer {
  readonly #handlers: Map<string, Pick<GatewayRoute, "method" | "handler">> = new Map();
  readonly #routes: Map<string, GatewayRoute> = new Map();
  readonly #parts: GatewayParts;
  readonly #commonNameRule: () => CommonNameRule;

  /** @param txnOpsMax the value of `--max-txn-ops`. */
  constructor(server: GrpcServer, commonNameRule: () => CommonNameRule, txnOpsMax: number) {
    const { clock, observer, scheduler, receiveMessageBytesMax: messageBytesMax, memory } = server.settings;
    // Events and large writes wait at the limit for responses. A burst of requests lowers that limit only for a moment.
    const budget = new SharedMemoryBudget(
      () =>
        memory.responses.bytesMax + memory.requests.bytes + memory.incompleteRequests.bytes + 2 * memory.reserveBytes,
    );
    const unreserved = new EvictingMemoryBudget<ReadingClient>(budget, "older", (client) => {
      server.answers.onDrop(client.peer, client.waitingBytes);
      client.dropUnread();
    });
    const jsonLimits = jsonLimitsOf(messageBytesMax, txnOpsMax);
    this.#parts = {
      clock,
      observer,
      lane: scheduler.clients,
      messageBytesMax,
      txnOpsMax,
      jsonLimits,
      server,
      unreserved,
    };
    this.#commonNameRule = commonNameRule;
  }

  unary(path: string, handler: (call: UnaryCall & StreamCall) => void): void {
    const method = methods.get(path);
    if (method !== undefined) for (const http of method.http) this.#handlers.set(http, { method, handler });
  }

  stream(path: string, handler: (stream: StreamCall) => void): void {
    this.unary(path, handler);
  }

  /** Prepares a route at its first use, because most members never get such a request. */
  #route(path: string): GatewayRoute | undefined {
    const known = this.#routes.get(path);
    const found = this.#handlers.get(path);
    if (known !== undefined || found === undefined) return known;
    const [request = "", response = ""] = methodSchemas[found.method.path] ?? [];
    const route = { ...found, request: schemaOf(request), response: schemaOf(response) };
    this.#routes.set(path, route);
    return route;
  }

  /** @param path the result of `gatewayPath`. */
  async handle(call: HttpCall, path: string): Promise<void> {
    const rule = this.#commonNameRule();
    // Without a name, the refusal must be "user name is empty", at which clients log in.
    const hasName = (call.peer.commonName ?? "") !== "";
    if (hasName && rule === "refused") return sendError(call, 400, ignoredName);
    const peer = hasName && rule === "user" ? call.peer : withoutUser(call.peer);
    const route = this.#route(path);
    const isWebSocket = call.webSocket !== undefined && call.header("upgrade")?.toLowerCase() === "websocket";
    if (route === undefined) return refuse(call, Status.notFound, "Not Found");
    if (call.method !== "POST" && !isWebSocket) return refuse(call, Status.unimplemented, "Method Not Allowed");
    const timeout = call.header("grpc-timeout");
    const timeoutMs = timeout === undefined ? undefined : parseTimeout(timeout);
    if (timeoutMs !== undefined && !(timeoutMs >= 0))
      return refuse(call, Status.invalidArgument, `invalid grpc-timeout: ${timeout}`);
    if ((lastingPaths.has(route.method.path) || isWebSocket) && !call.admitsStream())
      return refuse(call, Status.resourceExhausted, tooManyStreams);
    const credential = (name: string): string | undefined =>
      call.header(name) ?? (name === "authorization" && isWebSocket ? webSocketToken(call) : undefined);
    const metadata: Call["metadata"] = {
      get: (name) => (isCredentialHeader(name) ? credential(name) : undefined) ?? call.header(`grpc-metadata-${name}`),
      pairs: () => [],
    };
    const http = isWebSocket ? await call.webSocket?.(this.#parts.jsonLimits.bytesMax) : call.stream();
    if (http !== undefined) new GatewayCall(http, route, this.#parts, { metadata, peer, timeoutMs }).start();
  }
}
