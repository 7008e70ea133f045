import { connect, type Socket } from "node:net";
import { connect as connectTls } from "node:tls";
import { WatchMethods } from "@quorate/api";
import type { Scope } from "../../support/index.ts";
import { anyCertificate, PlainClient, times, watchRequest } from "./plain-client.ts";

function dial(url: string): Socket {
  const address = { host: "127.0.0.1", port: Number(new URL(url).port) };
  return url.startsWith("https:") ? connectTls({ ...address, ...anyCertificate }) : connect(address);
}

/** Each opens a connection with a watch, and resolves with it, or with undefined if it is refused. */
const watchers = {
  // A refused client stays connected.
  gRPC: (scope: Scope, url: string): Promise<{ destroyed: boolean } | undefined> =>
    new Promise((resolve) => {
      const stream = new PlainClient(scope, url).open(WatchMethods.watch);
      stream.on("data", () => resolve(stream)).on("close", () => resolve(undefined));
      stream.write(watchRequest("key"));
    }),
  JSON: (scope: Scope, url: string): Promise<{ destroyed: boolean } | undefined> =>
    new Promise((resolve) => {
      const body = JSON.stringify({ create_request: { key: btoa("key") } });
      const socket = dial(url).on("error", () => undefined);
      scope.defer(() => void socket.destroy());
      socket.on("data", (chunk) => resolve(chunk.includes("HTTP/1.1 200") ? socket : undefined));
      socket.on("close", () => resolve(undefined));
      socket.write(`POST /v3/watch HTTP/1.1\r\nHost: x\r\nContent-Length: ${body.length}\r\n\r\n${body}`);
    }),
};

/** Opens watches, each with its own connection, until `most` are created, or 500 are refused. Returns the created ones. */
export async function crowd(scope: Scope, url: string, protocol: string, most: number) {
  const created: { destroyed: boolean }[] = [];
  for (let asked = 0; created.length < most && asked - created.length < 500; asked += 50)
    for (const watch of await Promise.all(times(50, () => watchers[protocol](scope, url))))
      if (watch !== undefined) created.push(watch);
  return created;
}
