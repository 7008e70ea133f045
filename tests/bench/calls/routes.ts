/** Sends the same request through gRPC or as JSON. Requests and responses have the form of the JSON gateway. */
import { once } from "node:events";
import { Agent, type IncomingMessage, request as httpRequest } from "node:http";
import { text } from "node:stream/consumers";
import { methodSchemas } from "@quorate/api";
import { methodOf, type MethodPath } from "@quorate/calls";
import { Metadata } from "@quorate/grpc";
import { requestFromJson, responseToJson, schemaOf } from "@quorate/server/testing";
import { connectTo } from "../../e2e/support/watches.ts";
import type { Scope } from "../../support/index.ts";

// oxlint-disable-next-line typescript/no-explicit-any -- the response of any method
export type Json = Record<string, any>;

export interface SendOptions {
  /** Ends a stream after the response for which it returns true. Without it, the server must end the call. */
  readonly until?: (response: Json) => boolean;
  readonly token?: string;
}

/** Returns the last response. Rejects if the call fails. */
export type Send = (path: MethodPath, request: Json, options?: SendOptions) => Promise<Json>;

const timeoutMs = 30_000;

export const base64 = (bytes: string | Uint8Array): string => Buffer.from(bytes).toString("base64");

export function grpcRoute(scope: Scope, url: string): Send {
  const client = connectTo(scope, url);
  return (path, request, { until, token } = {}) => {
    const [requestName = "", responseName = ""] = methodSchemas[path] ?? [];
    const parse = (message: Uint8Array): Json => JSON.parse(responseToJson(schemaOf(responseName), message));
    const { promise, resolve, reject } = Promise.withResolvers<Json>();
    const metadata = new Metadata();
    if (token !== undefined) metadata.add("token", token);
    const call = client.stream(path, { timeoutMs, metadata, waitForReady: true });
    let last: Uint8Array = new Uint8Array(0);
    call.onMessage((message) => {
      last = message;
      if (until?.(parse(message)) !== true) return;
      resolve(parse(message));
      call.cancel();
    });
    call.onStatus(({ code, message }) => (code === 0 ? resolve(parse(last)) : reject(new Error(message))));
    call.write(requestFromJson(schemaOf(requestName), request));
    if (methodOf(path).kind !== "bidi_stream") call.end();
    return promise;
  };
}

/** Returns the lines of the response to a GET, or to a POST of `body`. */
export type Fetch = (path: string, body?: string, token?: string) => AsyncGenerator<string>;

/** Its calls share a connection, as long as they read their responses to the end. */
export function httpRoute(scope: Scope, url: string): Fetch {
  const agent = new Agent({ keepAlive: true });
  scope.defer(() => agent.destroy());
  return async function* (path, body, token) {
    const method = body === undefined ? "GET" : "POST";
    const headers = token === undefined ? {} : { authorization: token };
    const request = httpRequest(url + path, { agent, method, headers, signal: AbortSignal.timeout(timeoutMs) });
    const [response] = (await once(request.end(body), "response")) as [IncomingMessage];
    if (response.statusCode !== 200) throw new Error(await text(response));
    let begun = "";
    for await (const chunk of response.setEncoding("utf8") as AsyncIterable<string>) {
      const lines = chunk.split("\n");
      lines[0] = begun + lines[0];
      begun = lines.pop() as string;
      yield* lines;
    }
    if (begun !== "") yield begun;
  };
}

export function jsonRoute(scope: Scope, url: string): Send {
  const fetchLines = httpRoute(scope, url);
  return async (path, request, { until, token } = {}) => {
    const { http, kind } = methodOf(path);
    let last: Json = {};
    for await (const line of fetchLines(`/v3/${http[0]}`, JSON.stringify(request), token)) {
      const parsed = JSON.parse(line) as Json;
      if (parsed["error"] !== undefined) throw new Error(line);
      last = kind === "unary" ? parsed : parsed["result"];
      if (until?.(last) === true) break;
    }
    return last;
  };
}
